// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/support/immovable.hpp"

#include <dlfcn.h>

#include <array>
#include <csignal>
#include <string_view>

namespace leasehold::internal {

/// Restores the handlers of SIGINT and SIGTERM if Firebird's client replaces
/// them within this scope. Its handler would close all connections before the
/// leases are released.
class kept_signals : immovable {
public:
  kept_signals() {
    for (auto& x : all_)
      ::sigaction(x.number, nullptr, &x.action);
  }

  ~kept_signals() {
    for (auto& before : all_) {
      auto now = before;
      ::sigaction(now.number, nullptr, &now.action);
      if (now.is_taken() && !before.is_taken())
        ::sigaction(before.number, &before.action, nullptr);
    }
  }

private:
  struct handling {
    int number;
    struct sigaction action = {};

    bool is_taken() const {
      Dl_info symbol{};
      return ::dladdr(reinterpret_cast<void*>(action.sa_handler), &symbol) != 0
             && std::string_view{symbol.dli_fname}.contains("libfbclient");
    }
  };

  std::array<handling, 2> all_{{{SIGINT}, {SIGTERM}}};
};

} // namespace leasehold::internal
