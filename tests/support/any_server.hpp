// SPDX-License-Identifier: Apache-2.0
// The server of the wrapper in tests/support that runs a test, whichever it is.
#pragma once

#include <cstdint>
#include <cstdlib>
#include <stdexcept>
#include <string>

namespace leasehold::test {

struct any_server {
  any_server() {
    for (auto name : {"LEASEHOLD_TEST_POSTGRES", "LEASEHOLD_TEST_MYSQL",
                      "LEASEHOLD_TEST_ETCD", "LEASEHOLD_TEST_REDIS",
                      "LEASEHOLD_TEST_FIREBIRD"})
      if (auto found = std::getenv(name)) {
        url = found;
        script = std::getenv((std::string{name} + "_SERVER").c_str());
        return;
      }
    throw std::runtime_error{"run this through a wrapper in tests/support"};
  }

  /// stop, stop immediate, start, freeze, thaw
  void operator()(const std::string& command) const {
    if (std::system(("'" + script + "' " + command).c_str()) != 0)
      throw std::runtime_error{command + " failed"};
  }

  std::uint16_t port() const {
    return static_cast<std::uint16_t>(std::stoi(url.substr(port_at())));
  }

  /// Empty unless the test is to use the SOCI store.
  static std::string soci_database() {
    auto* found = std::getenv("LEASEHOLD_TEST_SOCI");
    return found == nullptr ? "" : found;
  }

  /// As SOCI takes it.
  std::string connection_string(std::uint16_t port) const {
    auto kind = url.substr(0, url.find(':'));
    auto number = std::to_string(port);
    if (soci_database() == "odbc")
      return "odbc://Driver={PostgreSQL Unicode};Server=127.0.0.1;Port="
             + number + ";Database=lease;Uid=lease;Pwd=lease";
    return kind + "://user=lease password=lease "
           + (kind == "firebird"
                ? "service=127.0.0.1/" + number + ":lease"
                : "host=127.0.0.1 dbname=lease port=" + number);
  }

  std::string url_on(std::uint16_t port) const {
    if (!soci_database().empty())
      return "soci:" + connection_string(port);
    auto result = url;
    return result.replace(port_at(), url.rfind('/') - port_at(),
                          std::to_string(port));
  }

  std::size_t port_at() const {
    return url.rfind(':') + 1;
  }

  std::string url;
  std::string script;
};

} // namespace leasehold::test
