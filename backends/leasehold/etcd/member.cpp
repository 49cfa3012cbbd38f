// SPDX-License-Identifier: Apache-2.0
#include "leasehold/etcd/member.hpp"

#include "leasehold/session/server_io.hpp"
#include "leasehold/session/stop_descriptor.hpp"
#include "leasehold/support/digest.hpp"

#include <netdb.h>

#include <algorithm>
#include <map>

namespace leasehold::internal::etcd {

namespace {

call_failed mistake(const std::string& text) {
  return {ec::store_failed, text, remedy::none, ec::config_invalid};
}

/// Asks the host `to` which store it serves. Returns nothing if it does not
/// answer in time.
std::optional<store_fingerprint>
fingerprint_at(const std::shared_ptr<cluster>& all, const host& to,
               const member& own, int stop) {
  using namespace std::chrono_literals;
  for (auto& address : server_addresses(to.name, to.port).addresses) {
    try {
      auto end
        = limit_clock::now() + std::min<duration>(all->timeout / 8, 300ms);
      if (member other{all, to, address, end, stop};
          other.visit_as(own, end, stop))
        return other.fingerprint;
      member anew{all, to, address, limit_clock::now() + all->timeout, stop};
      anew.visit_with_new_login();
      return anew.fingerprint;
    } catch (const std::exception&) {
      // An address that fails does not count for the majority.
    }
  }
  return std::nullopt;
}

/// Accepts the store that `found` serves. If it is new to this process, a
/// majority of the hosts must serve it too, or this throws. For the first store
/// of this process, a majority of the hosts that answer is enough. Changing to
/// another store takes a majority of all hosts.
void require_majority(const std::shared_ptr<cluster>& all, const host& own,
                      member& found, int stop) {
  if (found.fingerprint == store_fingerprint{all->id, all->identity})
    return;
  std::size_t agreeing = 1;
  std::vector<std::string> foreign_hosts;
  auto hosts = all->hosts.size();
  for (auto& to : all->hosts) {
    auto fingerprint = &to == &own || agreeing * 2 > hosts
                         ? std::nullopt
                         : fingerprint_at(all, to, found, stop);
    // If the fingerprints differ, the key `identity` may have been written
    // between the two reads. So read the fingerprint of `found` again.
    if (fingerprint && fingerprint != found.fingerprint)
      found.probe(limit_clock::now() + all->timeout, stop);
    if (fingerprint == found.fingerprint)
      ++agreeing;
    else if (fingerprint)
      foreign_hosts.push_back(to.authority());
  }
  auto problem = (foreign_hosts.empty()
                    ? "has other data than before"
                    : "is not in one cluster with " + join(foreign_hosts))
                 + "; name only the members that `etcdctl member list` shows";
  if (all->id == 0 && agreeing == foreign_hosts.size())
    throw mistake(own.authority() + ' ' + problem);
  if (auto known = all->identity.load();
      known == 0 ? agreeing <= foreign_hosts.size()
                 : known != found.fingerprint.identity && agreeing * 2 <= hosts)
    throw call_failed{ec::unavailable, "it " + problem};
  all->id = found.fingerprint.cluster_id;
  all->identity = found.fingerprint.identity;
}

std::unique_ptr<member> open_member(const std::shared_ptr<cluster>& all,
                                    const host& to,
                                    const socket_address& address,
                                    socket_deadline end, int stop) {
  auto result = std::make_unique<member>(all, to, address, end, stop);
  result->log_in(end, stop);
  require_majority(all, to, *result, stop);
  // The login had a time limit of its own, so reading the cluster's time gets a
  // new deadline.
  end = limit_clock::now() + all->timeout;
  if (all->clock.is_unset() || !all->clock.has_date())
    set_clock(all->clock, open_socket(*all, to, address, "", end, stop), end);
  return result;
}

/// Collects why each member that was tried cannot be used.
class member_errors {
public:
  void add(const host& at, const std::exception& error) {
    is_transient_ |= dynamic_cast<const certificate_error*>(&error) == nullptr;
    if (auto& names = hosts_[error.what()]; !is_one_of(at.authority(), names))
      names.push_back(at.authority());
  }

  call_failed verdict(const cluster& all) const {
    std::vector<std::string> parts;
    parts.reserve(hosts_.size());
    for (auto& [problem, names] : hosts_)
      parts.push_back(join(names) + ": " + problem);
    // If the certificates have worked before, they may just be in the middle of
    // a renewal, so their error is not permanent.
    auto has_worked = all.id != 0;
    if (!is_transient_ && !has_worked)
      return mistake(all.tls->explain(parts.front()));
    if (all.tls && !has_worked && parts.back().ends_with("connection"))
      parts.emplace_back(
        "if it has no TLS, write etcd:// without ssl- parameters");
    return {ec::unavailable, join(parts, "; ")};
  }

private:
  /// The hosts that failed, by error message.
  std::map<std::string, std::vector<std::string>> hosts_;
  bool is_transient_ = false;
};

} // namespace

server_socket open_socket(const cluster& all, const host& to,
                          const socket_address& address,
                          std::string_view protocol, socket_deadline end,
                          int stop) {
  if (!all.tls)
    return {address, std::nullopt, end, stop};
  return {address, all.tls->start(to.name, protocol), end, stop};
}

member::member(std::shared_ptr<cluster> all, const host& to,
               const socket_address& address, socket_deadline end, int stop)
  : cluster_(std::move(all)), authority_(to.authority()),
    channel_(open_socket(*cluster_, to, address, "h2", end, stop)) {
  // nop
}

bool member::probe_as_nobody(socket_deadline end, int stop) {
  user_ = cluster_->login->current().user;
  try {
    probe(end, stop);
    return true;
  } catch (const call_failed& error) {
    if (user_.empty() || error.code != ec::store_failed)
      throw;
    return false;
  }
}

bool member::visit_as(const member& own, socket_deadline end, int stop) {
  auto wait_limit = end - limit_clock::now();
  if (probe_as_nobody(end, stop))
    return true;
  token_ = own.token_;
  try {
    probe(limit_clock::now() + wait_limit, stop);
    return true;
  } catch (const call_failed&) {
    return false;
  }
}

void member::visit_with_new_login() {
  login_token unshared;
  user_ = cluster_->login->current().user;
  take_token(unshared);
  probe(limit_clock::now() + cluster_->timeout);
}

void member::log_in(socket_deadline end, int stop) {
  // Probes without a login first, so that the shared login never waits for a
  // broken member.
  probe_as_nobody(end, stop);
  if (user_.empty() || probe_with_token(true))
    return;
  if (!probe_with_token(false))
    throw call_failed{ec::unavailable, "it refuses the token of a new login"};
}

void member::take_token(login_token& from) {
  token_.clear();
  token_ = from.get(
    *cluster_->login,
    [this](const credentials& as, duration limit) {
      return read_login(call("Auth/Authenticate",
                             login_request(as.user, as.password), false,
                             limit_clock::now() + limit));
    },
    cluster_->timeout);
}

bool member::probe_with_token(bool may_change_user) {
  take_token(cluster_->token);
  try {
    probe(limit_clock::now() + cluster_->timeout);
    return true;
  } catch (const call_failed& error) {
    // The token is also dropped after a timeout, because a restored cluster
    // does not answer requests with older tokens.
    if (error.cure != remedy::none && error.cure != remedy::new_user)
      cluster_->token.forget(token_);
    std::optional<window_time> never;
    if (error.cure != remedy::new_login
        && (error.cure != remedy::new_user || !may_change_user
            || !cluster_->login->renews_after_denial(never)))
      throw;
    return false;
  }
}

void member::probe(socket_deadline end, int stop) {
  auto key = cluster_->keys.token_offset();
  auto known_revision = cluster_->seen_revision.get();
  auto got = read_transaction(
    call(transaction_method,
         transaction{}.get({key}).get({cluster_->keys.identity()}).bytes(),
         false, end, stop));
  if ((cluster_->id != 0 && got.cluster_id != cluster_->id)
      || got.revision < known_revision)
    throw call_failed{ec::unavailable,
                      "it has other data than before: it is of another "
                      "cluster, or was restored or emptied; check the URL with "
                      "`leasehold schema check`, or after a restore run "
                      "`leasehold after-restore` and restart all processes"};
  for (auto& found : got.steps.at(0).found)
    read_token_offset(found);
  fingerprint = {got.cluster_id};
  for (auto& found : got.steps.at(1).found)
    fingerprint.identity = digest_of(found.value);
}

void member::begin(std::string_view method, const std::string& request,
                   bool is_stream) {
  grpc_headers headers{{":method", "POST"},
                       {":scheme", cluster_->tls ? "https" : "http"},
                       {":path", "/etcdserverpb." + std::string{method}},
                       {":authority", authority_},
                       {"content-type", "application/grpc"},
                       {"te", "trailers"},
                       // With this header, a member without a leader refuses at
                       // once.
                       {"hasleader", "true"}};
  if (!token_.empty())
    headers.emplace_back("token", token_);
  channel_.begin(headers, request, is_stream);
}

std::string member::call(std::string_view method, const std::string& request,
                         bool is_write, socket_deadline end, int stop) {
  std::string problem{too_late};
  try {
    begin(method, request);
    if (auto reply = channel_.finish(end, stop))
      return std::move(*reply);
  } catch (const grpc_refusal& error) {
    throw classify(error.what(), cluster_->keys.prefix, user_, is_write);
  } catch (const certificate_error&) {
    throw;
  } catch (const std::exception& error) {
    problem = error.what();
    if (!cluster_->tls && !channel_.has_answered())
      problem += "; if it uses TLS, write etcds:// or add ?ssl-ca=FILE";
  }
  throw call_failed{is_write && channel_.is_sent() ? ec::unknown_outcome
                                                   : ec::unavailable,
                    problem, remedy::other_member};
}

std::unique_ptr<member> find_member(const std::shared_ptr<cluster>& all,
                                    std::size_t turn,
                                    const std::stop_token& stop) {
  if (auto who = all->login->current();
      who.user.empty() != who.password.empty())
    throw mistake("a login needs both a user and a password, as in "
                  "etcd://USER@HOST?password-file=FILE; give neither to log "
                  "in by a client certificate");
  auto end = limit_clock::now() + all->timeout;
  auto hosts = all->hosts.size();
  const stop_descriptor stopped{stop};
  member_errors met;
  for (auto first = turn, count = hosts; turn < first + count; ++turn) {
    auto& to = all->hosts[turn % hosts];
    try {
      auto [addresses, error]
        = server_addresses(to.name, to.port, turn / hosts);
      if (addresses.empty())
        throw std::runtime_error{::gai_strerror(error)};
      count = std::max(count, hosts * addresses.size());
      all->has_others = count > 1;
      auto result = open_member(all, to, addresses.front(), end, stopped.get());
      result->turn = count > 1 ? turn : 0;
      return result;
    } catch (const std::exception& error) {
      auto* refusal = dynamic_cast<const call_failed*>(&error);
      if (refusal != nullptr && refusal->code == ec::store_failed)
        throw;
      met.add(to, error);
    }
    if (limit_clock::now() >= end || stop.stop_requested())
      break;
  }
  throw met.verdict(*all);
}

} // namespace leasehold::internal::etcd
