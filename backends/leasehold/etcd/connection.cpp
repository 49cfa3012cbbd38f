// SPDX-License-Identifier: Apache-2.0
#include "leasehold/etcd/connection.hpp"

#include "leasehold/random.hpp"
#include "leasehold/session/server_io.hpp"
#include "leasehold/support/digest.hpp"

namespace leasehold::internal::etcd {

namespace {

/// How long to wait for a silent member before the next one is tried as well.
constexpr std::chrono::milliseconds next_member_after{400};

} // namespace

connection::connection(const std::shared_ptr<cluster>& to)
  : cluster_(to),
    opener_(
      [to](const opening& how) {
        // A search among several members must not wait for a slow one.
        std::optional<login_watch> watch;
        if (!to->has_others && to->hosts.size() == 1)
          watch.emplace(how);
        return find_member(to, to->turn + static_cast<std::size_t>(how.others),
                           how.stop);
      },
      to->timeout, std::min<duration>(next_member_after, to->timeout / 2)) {
  // nop
}

void connection::begin_call() {
  end_ = limit_clock::now() + cluster_->timeout;
  patient_calls_ = std::max(patient_calls_ - 1, 0);
  if (member_
      && (has_moved() || cluster_->clock.is_unset()
          || !member_->channel().is_open()))
    member_.reset();
  connect();
}

void connection::connect() {
  if (member_)
    return;
  auto problem = opener_.connect(member_, end_, [this] {
    return member_->channel().is_open() ? ok_reply<server_reply>()
                                        : server_reply{};
  });
  if (problem.detail.ends_with("time limit"))
    problem.detail += "; `etcdctl endpoint health` shows which members work";
  if (!problem.ok())
    throw call_failed{problem.code, problem.detail, remedy::none, problem.also};
  cluster_->turn = member_->turn;
}

limit_clock::time_point connection::end_of_request() const {
  auto now = limit_clock::now();
  if (now >= end_)
    throw call_failed{ec::unavailable, "no time left for this operation"};
  // etcd never answers a request that was lost in a leader election, so half of
  // the time is kept for another member. After such a failure, the requests of
  // this call and the next get all of the time, in case the cluster is just
  // slow.
  return cluster_->has_others && patient_calls_ == 0 ? now + (end_ - now) / 2
                                                     : end_;
}

std::string connection::call(std::string_view method,
                             const std::string& request, bool is_write) {
  for (int attempt = 1;; ++attempt) {
    connect();
    try {
      return member_->call(method, request, is_write, end_of_request());
    } catch (const call_failed& error) {
      auto moves_on = error.cure == remedy::other_member;
      if (!moves_on && error.cure != remedy::new_login
          && (error.cure != remedy::new_user
              || !cluster_->login->renews_after_denial(denied_at_)))
        throw;
      if (auto turn = member_->turn; moves_on && cluster_->has_others)
        cluster_->turn.compare_exchange_strong(turn, turn + 1);
      member_.reset();
      if (moves_on)
        patient_calls_ = 2; // this call and the next
      if (error.code == ec::unknown_outcome || attempt == max_attempts
          || (moves_on && !cluster_->has_others) || limit_clock::now() >= end_)
        throw;
    }
  }
}

transaction_result connection::run(const transaction& steps, bool is_write) {
  auto got
    = read_transaction(call(transaction_method, steps.bytes(), is_write));
  cluster_->seen_revision.note(got.revision);
  return got;
}

transaction_result connection::read(const transaction& steps) {
  return run(steps, false);
}

transaction_result connection::write(const transaction& steps) {
  return run(steps, true);
}

std::int64_t connection::start_timer(std::chrono::seconds length) {
  return read_timer(call("Lease/LeaseGrant", timer_request(length), false));
}

void connection::give_identity() {
  if (cluster_->identity != 0 || cluster_->hosts.size() < 2)
    return;
  auto key = cluster_->keys.identity();
  auto name = hex_digits(system_random()->next());
  // etcd checks permissions only for steps that are not nested. The empty write
  // to the key `freed` is such a step, and makes etcd check that we may write.
  auto got = read(transaction{}
                    .nest(transaction{}.if_revision_is(key, 0).put(key, name))
                    .get({key})
                    .put(cluster_->keys.freed(), ""));
  cluster_->identity = digest_of(got.steps.at(1).found.at(0).value);
}

grpc_channel& connection::watch(const std::string& key) {
  member_.reset();
  begin_call();
  member_->begin("Watch/Watch", watch_request(key), true);
  return member_->channel();
}

} // namespace leasehold::internal::etcd
