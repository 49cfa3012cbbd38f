// SPDX-License-Identifier: Apache-2.0
#include "leasehold/etcd/member.hpp"

#include "leasehold/session/server_io.hpp"

#include <netdb.h>

#include <algorithm>

namespace leasehold::internal::etcd {

namespace {

std::string authority_of(const host& x) {
  return url_host(x.name) + ':' + std::to_string(x.port);
}

server_socket open_socket(const cluster& all, const host& to,
                          const socket_address& address,
                          std::string_view protocol, socket_deadline end) {
  if (!all.tls)
    return {address, std::nullopt, end};
  return {address, all.tls->start(to.name, protocol), end};
}

std::unique_ptr<member> open_member(const std::shared_ptr<cluster>& all,
                                    const host& to,
                                    const socket_address& address,
                                    socket_deadline end) {
  auto result = std::make_unique<member>(all, to, address, end);
  result->log_in(end);
  if (all->clock.is_unset())
    all->clock.set(open_socket(*all, to, address, "", end), end);
  return result;
}

} // namespace

member::member(std::shared_ptr<cluster> all, const host& to,
               const socket_address& address, socket_deadline end)
  : cluster_(std::move(all)), authority_(authority_of(to)),
    channel_(open_socket(*cluster_, to, address, "h2", end)) {
  // nop
}

void member::log_in(socket_deadline end) {
  if (tries_shared_token(end))
    return;
  auto refusal = cluster_->login->log_in(
    [&](const credentials& as) { return authenticate(as, end); },
    [](std::string& why) { return why.empty() ? nullptr : &why; });
  if (!refusal.empty())
    throw call_failed{ec::store_failed, refusal};
  probe(end);
  share_token(token_);
}

bool member::tries_shared_token(socket_deadline end) try {
  {
    std::lock_guard guard{cluster_->token_mtx};
    token_ = cluster_->token;
  }
  if (!token_.empty())
    probe(end);
  return !token_.empty();

} catch (const call_failed& error) {

  // Also after silence: a restored cluster does not answer to older tokens.
  share_token("");
  if (error.cure != remedy::new_login)
    throw;
  return false;
}

std::string member::authenticate(const credentials& as,
                                 socket_deadline end) try {
  token_.clear();
  if (!as.user.empty())
    token_ = read_login(call("Auth/Authenticate",
                             login_request(as.user, as.password), false, end));
  return {};

} catch (const call_failed& error) {

  if (error.cure == remedy::no_login)
    return {};
  if (error.cure != remedy::new_credentials)
    throw;
  return error.what();
}

void member::probe(socket_deadline end) {
  call(transaction_method,
       transaction{}.get({cluster_->keys.lease("")}).bytes(), false, end);
}

void member::share_token(const std::string& token) {
  std::lock_guard guard{cluster_->token_mtx};
  cluster_->token = token;
}

void member::begin(std::string_view method, const std::string& request) {
  grpc_headers headers{{":method", "POST"},
                       {":scheme", cluster_->tls ? "https" : "http"},
                       {":path", "/etcdserverpb." + std::string{method}},
                       {":authority", authority_},
                       {"content-type", "application/grpc"},
                       {"te", "trailers"},
                       // A member that is cut off then refuses at once.
                       {"hasleader", "true"}};
  if (!token_.empty())
    headers.emplace_back("token", token_);
  channel_.begin(headers, request);
}

std::string member::call(std::string_view method, const std::string& request,
                         bool is_write, socket_deadline end) {
  std::string problem{too_late};
  try {
    begin(method, request);
    if (auto reply = channel_.finish(end))
      return std::move(*reply);
  } catch (const grpc_refusal& error) {
    throw classify(error.what(), cluster_->keys.prefix, is_write);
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

found_member find_member(const std::shared_ptr<cluster>& all,
                         std::size_t turn) {
  auto end = limit_clock::now() + all->timeout;
  auto hosts = all->hosts.size();
  std::vector<std::string> problems;
  auto may_pass = false;
  for (auto first = turn, count = hosts; turn < first + count; ++turn) {
    auto& to = all->hosts[turn % hosts];
    try {
      auto [addresses, error] = resolve_host(to.name, to.port);
      if (addresses.empty())
        throw std::runtime_error{::gai_strerror(error)};
      // DNS changes their order.
      std::ranges::sort(addresses, {},
                        [](socket_address x) { return x.host(); });
      count = std::max(count, hosts * addresses.size());
      all->has_others = count > 1;
      auto& address = addresses[turn / hosts % addresses.size()];
      return {open_member(all, to, address, end), count > 1 ? turn : 0};
    } catch (const std::exception& error) {
      auto* refusal = dynamic_cast<const call_failed*>(&error);
      if (refusal != nullptr && refusal->code == ec::store_failed)
        return {nullptr, turn, *refusal};
      may_pass |= dynamic_cast<const certificate_error*>(&error) == nullptr;
      if (auto text = authority_of(to) + ": " + error.what();
          !is_one_of(text, problems))
        problems.push_back(text);
    }
    if (limit_clock::now() >= end)
      break;
  }
  if (may_pass)
    throw std::runtime_error{join(problems, "; ")};
  return {nullptr, turn,
          call_failed{ec::store_failed, problems.front(), remedy::none,
                      ec::config_invalid}};
}

} // namespace leasehold::internal::etcd
