// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/tls/tls.hpp"

#include <memory>
#include <mutex>
#include <optional>
#include <string>

namespace leasehold::internal {

class url_reader;

/// The TLS settings that all connections to one store share. Thread-safe.
class store_tls {
public:
  store_tls(tls_files files, std::string server_name);

  /// Takes `ssl-ca`, `ssl-cert`, `ssl-key` and `ssl-name` from a URL. Returns
  /// null if the URL has none of them and its scheme is not `is_secure`. Reads
  /// no file.
  static std::shared_ptr<store_tls> take(url_reader& in, bool is_secure);

  /// Starts a TLS session with the current contents of the files.
  /// @throws certificate_error
  tls_session start(const std::string& host, std::string_view protocol = {});

  /// Extends the message of a `certificate_error` by the URL parameter that may
  /// fix it.
  std::string explain(std::string problem) const;

private:
  const tls_files files_;
  const std::string server_name_;
  std::mutex mtx_;
  std::optional<tls_context> context_;
};

} // namespace leasehold::internal
