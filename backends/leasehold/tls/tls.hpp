// SPDX-License-Identifier: Apache-2.0
//
// TLS on buffers in memory.
#pragma once

#include "leasehold/tls/certificate_dates.hpp"
#include "leasehold/tls_files.hpp"

#include <cstdint>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>

struct ssl_ctx_st;
struct ssl_st;

namespace leasehold::internal {

/// A certificate was refused or cannot be used; a retry does not help.
struct certificate_error : std::runtime_error {
  using std::runtime_error::runtime_error;
};

enum class tls_role : std::uint8_t {
  /// `server` and `client` are for connections between leasehold processes:
  /// mutual TLS 1.3, which needs a CA file, a certificate and a key.
  server,
  client,
  /// To the server of a store: TLS 1.2 or later. Without a CA file the system's
  /// authorities are trusted, and a client certificate is optional.
  store_client,
};

/// The loaded `tls_files`. Not thread-safe.
class tls_context {
public:
  /// @throws certificate_error
  tls_context(tls_files files, tls_role role);

  /// Loads the files again if they have changed. After an error, the old ones
  /// stay in use.
  /// @throws certificate_error, or std::system_error if resources are short.
  void refresh();

  /// As `refresh`, but ignores errors and keeps the old files, because the new
  /// ones may be half written.
  const tls_context& current();

  /// The dates of the certificates in use.
  const certificate_dates& dates() const noexcept {
    return dates_;
  }

private:
  friend class tls_session;

  tls_files files_;
  tls_role role_;
  std::string stamps_;
  certificate_dates dates_;
  std::shared_ptr<ssl_ctx_st> native_;
};

/// One side of one connection. Errors are std::runtime_error.
class tls_session {
public:
  /// A client passes the `server_name` that it expects, and a server passes an
  /// empty one. A client may offer a `protocol`, such as "h2".
  tls_session(const tls_context& context, const std::string& server_name,
              std::string_view protocol = {});

  /// Takes bytes from the network and appends their content to `plain`.
  void decrypt(std::string_view bytes, std::string& plain);

  bool is_established() const;

  /// @pre is_established()
  void encrypt(std::string_view plain, std::string& out);

  /// Appends the pending output, such as handshake messages or an alert, to
  /// `out`.
  void drain(std::string& out);

private:
  [[noreturn]] void give_up();

  std::shared_ptr<ssl_st> native_;
};

} // namespace leasehold::internal
