// SPDX-License-Identifier: Apache-2.0
#include "leasehold/command/command_line.hpp"

int main(int argc, char** argv) {
  leasehold::app::run_command_line(argc, argv);
}
