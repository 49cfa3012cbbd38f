// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/input/invalid_input.hpp"
#include "leasehold/locks/lock_store.hpp"
#include "leasehold/session/login.hpp"
#include "leasehold/sql/schema.hpp"
#include "leasehold/url/url.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace leasehold::internal {

/// Whether the value of a URL parameter must never be shown.
bool is_secret_parameter(std::string_view key);

/// Helps a driver read its URL: `take...` removes a parameter from `query`, and
/// the URL for messages is built along the way. Errors are `invalid_input`.
class url_reader : public url {
public:
  struct address {
    std::string host;
    std::string port;
  };

  /// `options` must outlive the reader.
  url_reader(std::string_view text, const backend::store_options& options,
             bool allows_secret_parameters = false);

  /// Throws `invalid_input` with the message "store URL SCHEME: " followed by
  /// `what`.
  [[noreturn]] void refuse(const std::string& what) const;

  /// The time limit of the store's calls.
  duration timeout() const {
    return options_.timeout.value_or(usual_timeout);
  }

  bool has(std::string_view key) const;

  std::string take(std::string_view key, std::string_view fallback);

  /// Takes a parameter with two possible values. Returns whether it is `other`.
  bool take_switch(const std::string& key, const std::string& fallback,
                   const std::string& other);

  /// Takes the parameter `layout`. For layout=locks, a table of locks without
  /// fencing tokens, also takes the column names. Otherwise returns nothing.
  std::optional<lock_layout> take_lock_columns();

  /// As `take_lock_columns`, but takes the prefix of the keys instead of column
  /// names.
  std::optional<lock_layout> take_lock_prefix();

  /// Takes `table`, `tokens` and `history`. Call it after `take_lock_columns`
  /// or `take_lock_prefix`.
  void take_table(dialect kind, table_options& out);

  /// Takes `password-file`. Returns where the user and the password come from.
  std::shared_ptr<login_source> take_login();

  /// For a store without a table: refuses layout=locks.
  void refuse_locks();

  void check_port(std::string_view port) const;

  /// Checks that "//" follows the scheme and that the ports are valid, and
  /// returns the name of the database. `example` is a valid URL for the error.
  std::string database(const std::string& example) const;

  /// The URL's only host, for drivers that connect to one host or to a
  /// `socket`.
  address single_host() const;

  /// Adds a parameter to the URL for messages.
  void show(const std::string& key, std::string_view value);

  /// The login for a message: "USER:***@", or as much of it as the URL has.
  std::string shown_user() const;

  /// The URL for messages: `start` and the parameters.
  std::string display(const std::string& start) const;

private:
  bool take_layout();

  std::uint32_t take_history();

  const backend::store_options& options_;
  std::string default_table_;

  // The parameters of the URL for messages, each starting with "&". Those of
  // the layout are shown last.
  std::string shown_;
  std::string shown_layout_;
};

} // namespace leasehold::internal
