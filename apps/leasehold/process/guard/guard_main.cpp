// SPDX-License-Identifier: Apache-2.0
//
// lease-guard
//
// Starts the command that its environment describes, and stays its parent; see
// start_order.hpp and guard_loop.hpp. It is a separate program because there
// may be thousands of guards, and it needs far less memory and time than a fork
// of leasehold.
//
// lease-guard --end-service
//
// This form cleans up after a systemd service; see service_end.hpp.
#include "leasehold/process/guard/guard_start.hpp"
#include "leasehold/process/guard/service_end.hpp"
#include "leasehold/process/guard/start_order.hpp"

#include <elf.h>

#include <cstring>

using namespace leasehold::process;

namespace {

/// An ELF note with the protocol's signature, by which leasehold recognizes a
/// compatible guard program. `strip` leaves notes in the file.
struct protocol_note {
  Elf32_Nhdr header{sizeof(protocol_signature), 0, NT_VERSION};
  protocol_signature name;
};

[[gnu::used, gnu::section(".note.leasehold"),
  gnu::aligned(4)]] constexpr protocol_note note;

} // namespace

int main(int argc, char** argv, char** environment) {
  if (argc == 1)
    carry_out_order(environment);
  if (argc == 2 && std::strcmp(argv[1], "--end-service") == 0)
    return end_service();
  return 64;
}
