// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace leasehold::app::http {

struct request {
  /// Without the query: "/readyz".
  std::string path;
  /// What stands behind the question mark; may be empty.
  std::string query;
};

inline constexpr const char* plain_text = "text/plain; charset=utf-8";
inline constexpr const char* html_text = "text/html; charset=utf-8";

struct response {
  int status = 200;
  std::string content_type = plain_text;
  std::string body;
};

/// Called in three threads at once.
using handler = std::function<response(const request&)>;

struct server_options {
  /// "127.0.0.1:9470" or "[::1]:9470"; port 0 means any.
  std::string listen;
  /// Names that it answers to, beside its own; see may_answer_to.
  std::vector<std::string> hosts;
  /// Paths that nobody who asks for others keeps waiting.
  std::vector<std::string> probes;
  /// Paths whose answer must not be older than its request. Each request gets
  /// its own, in the server's thread, so the handler must return at once.
  std::vector<std::string> instant{};
};

/// Answers GET and HEAD and refuses everything else: asking changes nothing.
///
/// One thread reads and writes all connections, so that one that says nothing
/// costs only its descriptor, and is closed when there are too many. Who asks
/// for the same at the same time gets the same copy.
class server {
public:
  /// @pre The standard streams are open, so that no connection gets their
  /// numbers.
  /// @throws std::runtime_error that names the address and says why.
  server(server_options options, handler answer);

  /// Waits for answers that are being made.
  ~server();

  /// Where it listens, with the port that it got.
  const std::string& address() const noexcept;

private:
  class impl;
  std::unique_ptr<impl> impl_;
};

} // namespace leasehold::app::http
