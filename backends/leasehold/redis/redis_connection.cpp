// SPDX-License-Identifier: Apache-2.0
#include "leasehold/redis/redis_connection.hpp"

#include "leasehold/random.hpp"
#include "leasehold/redis/redis_search.hpp"
#include "leasehold/support/lent_call.hpp"

#include <algorithm>
#include <thread>
#include <utility>

namespace leasehold::internal {

namespace {

std::int64_t micros(limit_clock::time_point x) {
  return std::chrono::duration_cast<duration>(x.time_since_epoch()).count();
}

/// A hint to append to a connection error that names no cause.
std::string guess_cause(const redis_group& group, std::string_view problem) {
  auto says = [&](auto part) { return problem.contains(part); };
  if (auto primary = group.believed().primary)
    return says(primary->text())
             ? ""
             : "; the primary was announced as " + primary->text();
  // If only one side uses TLS, the server hangs up or waits for more bytes. A
  // server with TLS also hangs up when it has too many clients.
  if (group.has_worked()
      || !(says("time limit") || says("closed") || says("reset") || says("TLS")
           || says("Protocol error")))
    return {};
  return group.settings.tls
           ? "; if the server has no TLS on this port, write redis://; if it "
             "has, it may have reached its maxclients"
           : "; if the server expects TLS, write rediss://";
}

} // namespace

redis_connection::redis_connection(redis_group_ptr group,
                                   std::vector<redis_script> scripts,
                                   std::optional<redis_endpoint> importer)
  : group_(std::move(group)), scripts_(std::move(scripts)),
    importer_(std::move(importer)),
    opener_(
      [of = group_, wanted = scripts_, only = importer_](const opening& how) {
        // A search among several servers must not wait for a slow one.
        std::optional<login_watch> watch;
        if (!of->has_discovery_nodes() && of->settings.seeds.size() == 1)
          watch.emplace(how);
        try {
          return std::make_unique<redis_session>(of, wanted, only, how.stop);
        } catch (const redis_connect_error& e) {
          if (e.is_permanent(of->has_worked()))
            throw session_error{ec::store_failed, e.what(), e.also};
          throw;
        }
      },
      group_->settings.timeout) {
  // nop
}

void redis_connection::drop() noexcept {
  session_.reset();
  has_unread_reply_ = false;
}

redis_answer redis_connection::connect(limit_clock::time_point end) {
  // Checks that the server has not closed the idle connection. If that showed
  // only after a command was sent, we could not tell whether the command ran.
  auto check = [this] {
    return session_->peer.wire.is_quiet() && !session_->is_replaced()
             ? ok_reply<redis_answer>()
             : redis_loss("the server went away");
  };
  // In a group or with replicas, a call may be more than its script.
  auto is_plain = session_ && !session_->asks_first
                  && !group_->has_discovery_nodes()
                  && group_->settings.replicas == 0;
  if (!is_plain && lent_call::leave())
    return {};
  if (has_unread_reply_ || (session_ && check().ok()))
    return ok_reply<redis_answer>();
  if (lent_call::leave())
    return {};
  drop();
  auto problem = opener_.connect(session_, end, check);
  if (problem.code == ec::unavailable)
    return redis_loss(problem.detail + guess_cause(*group_, problem.detail));
  if (!problem.ok()) {
    auto result = redis_refusal(problem.detail);
    result.code.clear(); // so that no command is repeated
    result.no_session = problem.also;
    return result;
  }
  if (!watch_ && group_->has_discovery_nodes())
    watch_ = watch_primary(group_);
  return ok_reply<redis_answer>();
}

redis_answer redis_connection::run(std::size_t script, const redis_words& keys,
                                   const redis_words& arguments,
                                   limit_clock::time_point end) {
  auto roams = scripts_[script].use == redis_script::kind::roaming;
  for (int attempts = 1;;) {
    auto got = run_here(script, keys, arguments, end);
    if (got.ok() && !roams) {
      move_seen_.reset();
      detour_.reset();
    }
    if (roams && got.code == "ASK")
      if (auto to = session_->peer.address.named.redirection(got.message))
        return detour_to(*to).run_here(script, keys, arguments, end);
    auto tries_again = is_moving(got)
                         ? await_move(end)
                         : leave_after(got) && attempts++ < max_attempts;
    if (!tries_again)
      return got;
  }
}

bool redis_connection::leave_after(const redis_answer& got) {
  if (got.code == "MOVED")
    if (auto to = session_->peer.address.named.redirection(got.message))
      group_->note_primary(*to);
  if (is_denial(got)
      && group_->settings.login->renews_after_denial(denied_at_)) {
    drop();
    return true;
  }
  auto is_demoted = is_one_of(got.code, {"MOVED", "READONLY", "MASTERDOWN"});
  // A new connection may reach the current primary.
  if (is_demoted
      || is_one_of(got.code, {"NOREPLICAS", "CLUSTERDOWN", "NOAUTH"}))
    drop();
  return got.code == "NOAUTH" || (is_demoted && group_->has_discovery_nodes());
}

bool redis_connection::await_move(limit_clock::time_point end) {
  using namespace std::chrono_literals;
  constexpr auto pause = 20ms;
  auto now = limit_clock::now();
  if (!move_seen_)
    move_seen_ = now;
  // The wait is short, because renewals, which work during a migration, may be
  // queued behind this call.
  auto longest = std::min<duration>(group_->settings.timeout / 4, 500ms);
  if (now + pause >= std::min(end, *move_seen_ + longest))
    return false;
  std::this_thread::sleep_for(pause);
  return true;
}

redis_connection& redis_connection::detour_to(const redis_endpoint& importer) {
  if (!detour_ || detour_->importer_ != importer)
    detour_ = std::make_unique<redis_connection>(group_, scripts_, importer);
  return *detour_;
}

redis_answer redis_connection::run_here(std::size_t script,
                                        const redis_words& keys,
                                        const redis_words& arguments,
                                        limit_clock::time_point end) {
  conversation whole{*this};
  // A second attempt is needed if the script found its deadline passed only
  // because the server's clock was changed.
  for (int i = 0; i < 2; ++i) {
    if (auto state = connect(end); !state.ok())
      return state;
    if (scripts_[script].use == redis_script::kind::confirmed
        && session_->peer.identity == "")
      give_identity(end);
    if (!session_)
      return redis_loss(too_late);
    auto& loaded = session_->scripts[script];
    redis_words rest;
    rest.add(
      static_cast<std::int64_t>(keys.count() + loaded.more_keys.count()));
    rest.add(keys);
    rest.add(loaded.more_keys);
    rest.add(ahead_ ? micros(end) + *ahead_ : 0);
    rest.add(arguments);
    if (session_->asks_first)
      if (auto why = ask_to_write(keys.first(), end); !why.ok())
        return why;
    auto left = limit_clock::now();
    auto result = evaluate(loaded, rest, end);
    if (!result.ok())
      return result;
    // Estimates how far the server's clock is ahead of ours. Measuring from the
    // time of sending errs on the high side, so the server never skips a call
    // as late while it is still in time.
    ahead_ = result.view()[0].integer() - micros(left);
    if (result.view()[1].text() == "late")
      continue;
    if (loaded.needs_replicas)
      if (auto why = await_replicas(end); !why.ok())
        return why;
    return result;
  }
  return redis_loss(too_late);
}

redis_answer redis_connection::ask_to_write(const redis_words& key,
                                            limit_clock::time_point end) {
  redis_words command{"SETRANGE"};
  command.add(key);
  command.add(redis_words{"0", ""});
  auto result = exchange(command, end);
  // Only this test write was sent, so the caller's script has had no effect.
  result.sent = false;
  if (!result.is_lost() && result.code != "NOREPLICAS")
    result.state = redis_answer::status::ok; // the script meets the same error
  return result;
}

redis_answer redis_connection::evaluate(const loaded_script& script,
                                        const redis_words& rest,
                                        limit_clock::time_point end) {
  auto send = [&](redis_words command) {
    if (importer_)
      if (auto got = exchange({"ASKING"}, end); !got.ok())
        return redis_loss(redis_connect_error::of(got).what());
    command.add(rest);
    return exchange(command, end);
  };
  auto result = send({"EVALSHA", script.digest});
  // The server's script cache was flushed. EVAL loads the script again.
  if (result.code == "NOSCRIPT")
    result = send({"EVAL", script.text});
  return result;
}

redis_answer redis_connection::await_replicas(limit_clock::time_point end) {
  auto wanted = group_->settings.replicas;
  // WAIT gets a timeout, so that the server stops waiting for a client that has
  // left.
  auto limit
    = std::chrono::ceil<std::chrono::milliseconds>(group_->settings.timeout);
  auto got = exchange(
    {"WAIT", std::to_string(wanted), std::to_string(limit.count())}, end);
  if (auto count = got.view().integer(); got.ok() && count >= wanted)
    return group_->has_discovery_nodes() ? await_successors(count, end)
                                         : std::move(got);
  drop();
  return redis_loss("too few replicas confirmed the call for replicas="
                      + std::to_string(wanted) + " ("
                      + (got.ok() ? std::string{too_late} : got.message)
                      + "); `info replication` on the primary shows them",
                    true);
}

redis_answer redis_connection::await_successors(std::int64_t count,
                                                limit_clock::time_point end) {
  using namespace std::chrono_literals;
  auto& replicas = session_->replicas;
  auto wait_limit
    = std::min<limit_clock::duration>((end - limit_clock::now()) / 3, 1s);
  auto until = limit_clock::now() + wait_limit;
  auto is_unchanged = true;
  do {
    if (count < replicas.wanted())
      count = exchange({"WAIT", std::to_string(replicas.wanted()), "50"}, end)
                .view()
                .integer();
    if (session_ && is_unchanged && replicas.is_all(count))
      return ok_reply<redis_answer>();
    auto got
      = session_ ? exchange({"INFO"}, end) : redis_loss("the server went away");
    if (!got.ok())
      return redis_loss(got.message, true);
    is_unchanged = replicas.review({std::string{got.view().text()}});
    if (count < replicas.wanted() && limit_clock::now() >= until)
      replicas.skip_slow_replicas();
  } while (count < replicas.wanted());
  if (is_unchanged)
    return ok_reply<redis_answer>();
  // A replica has connected or disconnected, perhaps because it was promoted.
  // So this reconnects, and confirms the write only if the same server is still
  // the primary.
  auto before = session_->peer.info;
  drop();
  auto got = connect(end);
  if (got.ok() && session_->peer.info["run_id"] == before["run_id"]
      && session_->peer.info["master_replid"] == before["master_replid"])
    return got;
  return redis_loss(got.ok() ? "the primary has been replaced" : got.message,
                    true);
}

void redis_connection::give_identity(limit_clock::time_point end) {
  session_->peer.identity.reset();
  auto& key = session_->peer.identity_key();
  // Errors are ignored, because the store also works without an identity.
  if (exchange({"SET", key, hex_digits(system_random()->next()), "NX"}, end)
        .ok())
    if (auto got = exchange({"GET", key}, end); got.ok())
      group_->note_identity(std::string{got.view().text()});
}

redis_answer redis_connection::exchange(const redis_words& command,
                                        limit_clock::time_point end) {
  if (lent_call::leave_unless_first())
    return {};
  const auto* lent = lent_call::current();
  auto& wire = session_->peer.wire;
  auto result
    = std::exchange(has_unread_reply_, false)
        ? wire.receive(end)
        : wire.exchange(command, lent != nullptr ? lent->reply_by : end);
  if (result.message == too_late && result.sent && lent_call::leave()) {
    has_unread_reply_ = true;
    return result;
  }
  if (result.message == too_late)
    group_->note_silence(session_->peer.address.numeric, true);
  if (result.is_lost())
    drop();
  return result;
}

redis_answer redis_connection::subscribe(std::string_view channel,
                                         limit_clock::time_point end) {
  conversation whole{*this};
  if (auto state = connect(end); !state.ok())
    return state;
  return exchange({"SUBSCRIBE", channel}, end);
}

redis_answer redis_connection::next_message(limit_clock::time_point end,
                                            int stop) {
  conversation whole{*this};
  auto result = session_ ? session_->peer.wire.receive(end, stop)
                         : redis_loss("no connection");
  if (result.is_lost())
    drop();
  return result;
}

} // namespace leasehold::internal
