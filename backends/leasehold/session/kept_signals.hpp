// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <dlfcn.h>

#include <array>
#include <csignal>
#include <string_view>

namespace leasehold::internal {

/// Takes INT and TERM back from Firebird's client, if that takes them within
/// this scope. It would close all connections before the leases are released.
class kept_signals {
public:
  kept_signals() {
    for (auto& x : all_)
      ::sigaction(x.number, nullptr, &x.action);
  }

  kept_signals(const kept_signals&) = delete;
  kept_signals& operator=(const kept_signals&) = delete;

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
      Dl_info place{};
      return ::dladdr(reinterpret_cast<void*>(action.sa_handler), &place) != 0
             && std::string_view{place.dli_fname}.find("libfbclient")
                  != std::string_view::npos;
    }
  };

  std::array<handling, 2> all_{{{SIGINT}, {SIGTERM}}};
};

} // namespace leasehold::internal
