// SPDX-License-Identifier: Apache-2.0
//
// Mutual TLS 1.3 on buffers in memory.
#pragma once

#include "leasehold/network/options.hpp"

#include <openssl/ossl_typ.h>

#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>

namespace leasehold::network {

/// A certificate was refused or cannot be used; a retry does not help.
struct certificate_error : std::runtime_error {
  using std::runtime_error::runtime_error;
};

/// The loaded `tls_files`. Not thread-safe.
class tls_context {
public:
  /// @throws certificate_error
  tls_context(tls_files files, bool is_server);

  /// Loads the files again if they have changed.
  /// @throws certificate_error, and then keeps the old ones.
  void refresh();

  /// As `refresh`, but the old files silently stay in use: the new ones may be
  /// half written.
  const tls_context& current();

private:
  friend class tls_session;

  tls_files files_;
  bool is_server_;
  std::string stamps_;
  std::shared_ptr<SSL_CTX> native_;
};

/// One side of one connection. Errors are std::runtime_error.
class tls_session {
public:
  /// A client names the server that it expects; a server names nothing.
  tls_session(const tls_context& context, const std::string& server_name);

  /// Takes bytes from the network and appends their content to `plain`.
  void decrypt(std::string_view bytes, std::string& plain);

  bool is_established() const;

  /// @pre is_established()
  void encrypt(std::string_view plain, std::string& out);

  /// Appends what the handshake or an alert has to send.
  void drain(std::string& out);

private:
  [[noreturn]] void give_up();

  std::shared_ptr<SSL> native_;
};

} // namespace leasehold::network
