// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/random.hpp"
#include "leasehold/session/bounded_call.hpp"
#include "leasehold/session/session_opener.hpp"
#include "leasehold/soci/soci_table.hpp"

namespace leasehold::internal {

/// Runs transactions within a time limit, and connects again after a fault.
class soci_link {
public:
  explicit soci_link(const soci_options& options)
    : timeout_(options.timeout), login_(options.login),
      opener_(
        [options, late = std::make_shared<late_refusal>()](const opening& how) {
          if (auto earlier = late->exchange(nullptr))
            throw session_error{*earlier};
          return std::make_unique<session>(options, how, late);
        },
        timeout_) {
    // nop
  }

  soci_link& begin_call() {
    end_ = limit_clock::now() + timeout_;
    // A session that only reads reconnects every 20 seconds, because it would
    // not notice that its server is no longer the primary.
    if (session_ && !session_->has_written
        && limit_clock::now() > session_->began + std::chrono::seconds{20})
      session_.reset();
    return *this;
  }

  /// Whether a call has used less than this share of its time.
  bool has_used_less_than(double share) const {
    return limit_clock::now() < end_ - timeout_ * (1 - share);
  }

  /// Closes the session. The next transaction reconnects, and may reach another
  /// server.
  void drop() {
    session_.reset();
  }

  /// Runs `body(table)` in a transaction and returns its result, or throws
  /// `soci_failure`. `body` may be repeated, and may outlive this call.
  template <class Body>
  auto run(bool writes, Body body) {
    auto result = std::make_shared<std::invoke_result_t<Body, soci_table&>>();
    const job own = [=](soci_table& x) { *result = body(x); };
    auto is_old = session_ != nullptr;
    auto fault = attempt(writes, own);
    auto& why = fault.why;
    // Tries once more in three cases. After access was denied, a new login may
    // help. After a connection from an earlier call failed, a new one may help,
    // because only a call reveals that an idle connection was closed.
    // And an altered table can make a statement "not supported" in old
    // sessions.
    if (fault.is_denial()
          ? login_->renews_after_denial(denied_at_)
          : fault.is_unsupported
              || (is_old && fault.reconnect && why.code == ec::unavailable)) {
      fault = attempt(writes, own);
      opener_.end_pause();
    }
    if (why.ok())
      return std::move(*result);
    why.detail.insert(0, "SOCI: ");
    throw soci_failure{std::move(fault)};
  }

private:
  using job = std::function<void(soci_table&)>;

  /// A lasting refusal of a login that was given up, for the next attempt. A
  /// pooler may queue each login for longer than its limit, and then refuse it.
  using late_refusal = std::atomic<std::shared_ptr<backend::failure>>;

  struct session {
    session(soci_options options, const opening& how,
            const std::shared_ptr<late_refusal>& late) {
      how.progress->ignores_stop = true;
      options.open = [open = options.open, how](soci::session& sql) {
        const login_watch watch{how};
        login_watch::ignore_stop();
        open(sql);
        login_watch::note_answer();
      };
      auto end = limit_clock::now() + options.timeout + default_attempt_delay;
      auto log_in = [options, end, late, to = table] {
        try {
          *to = std::make_unique<soci_table>(options);
        } catch (const session_error& e) {
          if (e.also == ec::config_invalid && limit_clock::now() >= end)
            *late = std::make_shared<backend::failure>(e.why());
          throw;
        }
      };
      if (!call_until(end, log_in))
        throw std::runtime_error{how.progress->explain_timeout()};
    }

    ~session() {
      try {
        call_until(limit_clock::now() + std::chrono::milliseconds{100},
                   [last = std::move(table)] {});
      } catch (const std::exception&) {
        // No thread could be started for closing the session, so it was closed
        // on the calling thread.
      }
    }

    limit_clock::time_point began = limit_clock::now();
    bool has_written = false;
    std::shared_ptr<std::unique_ptr<soci_table>> table
      = std::make_shared<std::unique_ptr<soci_table>>();
  };

  /// Runs `body` in a transaction, without the commit. Repeats it after a
  /// conflict until three quarters of the time are used, or after a lock
  /// timeout until half is used, which leaves time for another wait for the
  /// lock.
  static void prepare(soci_table& x, bool writes, const job& body) {
    auto start = limit_clock::now();
    for (int attempts = 1;; ++attempts) {
      try {
        x.begin(writes);
        body(x);
        return x.flush();
      } catch (const soci::soci_error& e) {
        auto fault = x.diagnose(e);
        auto until = start + (x.end - start) * (fault.locked_row ? 2 : 3) / 4;
        if (!(fault.retry || fault.locked_row) || fault.reconnect
            || limit_clock::now() >= until)
          throw soci_failure{std::move(fault)};
        std::this_thread::sleep_for(
          std::chrono::milliseconds{std::min(attempts, 20)}
          * system_random()->fraction());
      }
    }
  }

  statement_fault attempt(bool writes, job body) {
    statement_fault fault{{ec::unavailable, ec::none, std::string{too_late}}};
    if (limit_clock::now() >= end_)
      return fault;
    if (!session_)
      if (auto got = opener_.connect(session_, end_, ok_reply<server_reply>);
          !got.ok())
        return {got};
    (*session_->table)->end = end_;
    session_->has_written |= writes;
    // The worker thread sets this flag to commit, and the caller sets it to
    // give up. Whichever is first decides whether the commit is sent.
    auto is_decided = std::make_shared<std::atomic<bool>>(false);
    try {
      if (call_until(end_, [=, own = std::move(body), x = session_->table] {
            prepare(**x, writes, own);
            is_decided->exchange(true) ? (*x)->sql->rollback() : (*x)->commit();
          }))
        return {};
    } catch (const soci_failure& e) {
      fault = e.fault;
    } catch (const session_error& e) {
      fault.why = e.why();
    } catch (const std::exception& e) {
      fault.why.detail = soci_message(e);
      fault.reconnect = true;
    }
    if (is_decided->exchange(true) && writes)
      fault = {{ec::unknown_outcome, ec::none, fault.why.detail}};
    session_.reset();
    return fault;
  }

  const duration timeout_;
  const std::shared_ptr<login_source> login_;
  session_opener<session> opener_;
  std::unique_ptr<session> session_;
  limit_clock::time_point end_;
  std::optional<window_time> denied_at_;
};

} // namespace leasehold::internal
