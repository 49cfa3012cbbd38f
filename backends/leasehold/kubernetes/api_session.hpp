// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/kubernetes/cluster.hpp"
#include "leasehold/kubernetes/http_channel.hpp"
#include "leasehold/session/session_opener.hpp"

#include <deque>
#include <list>

namespace leasehold::internal::kubernetes {

struct api_request {
  verb kind = verb::get;
  /// The Lease; empty for `list` and `create`.
  std::string name{};
  /// Each parameter begins with '&'.
  std::string parameters{};
  std::string body{};
  /// Whether another write has got ahead of this one. Is asked only while the
  /// answer is slow.
  std::function<bool()> is_outrun{};
};

struct api_result {
  /// Not ok unless the API server has done the request, or `is_stale`.
  backend::failure why{};
  /// The account's Role does not allow the request.
  bool lacks_right = false;
  /// The Lease is absent or has changed, or the page of a list has expired.
  bool is_stale = false;
  api_answer answer{};
};

/// Sends the requests of one session on the Leases of a namespace, several at
/// once. Not thread-safe.
class api_session {
public:
  using on_result = std::function<void(api_result&)>;

  explicit api_session(std::shared_ptr<cluster> to);

  /// `then` is called once, within `run`. The requests that it adds go before
  /// those that wait, so that what has begun also ends.
  void add(api_request request, on_result then);

  /// Sends all requests, and ends them within `limit`. Once `gives_up` is set,
  /// those that wait after a 429 fail.
  void run(duration limit, const std::atomic<bool>& gives_up = {});

  /// False if this run is slow, and a write like the last would outlast it.
  bool has_time_to_write() const;

  cluster& shared;

private:
  struct connection {
    http_channel channel;
    std::string name_space;
    std::string token;
  };

  struct exchange {
    api_request request;
    on_result then;
    bool is_repeat = false;
    std::unique_ptr<connection> on{};
    limit_clock::time_point sent_at{};
    /// After a 429: its text, and when the request may be sent again.
    backend::failure refusal{};
    limit_clock::time_point not_before{};
  };

  static std::unique_ptr<connection> connect(const cluster& to,
                                             const opening& how);

  /// An idle connection, or a new one.
  fallible<std::unique_ptr<connection>> take_connection();

  /// Sends the first request that waits. Returns false if it has to wait on.
  bool send_next();

  std::string text_of(const api_request& request, connection& on) const;

  /// Ends the exchange that is answered first, so that a slow one delays no
  /// other. Returns after a short while if there is none.
  void receive_next();

  /// Ends `x`, and returns true, if its answer or the time for one has come.
  bool try_to_end(exchange& x);

  /// Moves the refused requests whose pause is over to `waiting_`, or fails
  /// them if their time is up.
  void review_refused(bool gives_up);

  void on_reply(exchange x, const http_reply& reply);

  api_result result_of(const exchange& x, const http_reply& reply) const;

  /// Ends an exchange whose connection has failed.
  void lose(exchange x, bool was_sent, const std::string& problem);

  std::shared_ptr<cluster> owner_;
  session_opener<connection> opener_;
  std::vector<std::unique_ptr<connection>> idle_;
  std::deque<exchange> waiting_;
  std::list<exchange> in_flight_;
  std::list<exchange> refused_;
  bool is_running_ = false;
  /// For a while in this run, no request was answered.
  bool is_slow_ = false;
  limit_clock::time_point end_;
  /// Why this run sends nothing more; ok while it does.
  backend::failure stopped_by_;
  std::optional<window_time> last_new_login_;
};

} // namespace leasehold::internal::kubernetes
