// SPDX-License-Identifier: Apache-2.0
//
// The program of docs/guides/cpp/first-worker.md. The later pages replace the
// two files of this folder with those of its parent.
#include "worker.hpp"

int main(int argc, char** argv) {
  lease_system<caf::id_block::billing> sys{argc, argv};
  return pool_main(sys, open_lease(sys), {"eu", "us"}, worker_from(bill, 50));
}
