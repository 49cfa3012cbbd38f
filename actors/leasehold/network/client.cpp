// SPDX-License-Identifier: Apache-2.0
#include "leasehold/network/client.hpp"

#include "leasehold/session/server_io.hpp"

#include <poll.h>

#include <algorithm>
#include <cstdint>
#include <utility>

namespace leasehold::network {

namespace {

std::vector<endpoint> parse_endpoints(const std::vector<std::string>& names) {
  if (names.empty())
    throw std::runtime_error{"no node is named; give HOST:PORT"};
  std::vector<endpoint> result;
  result.reserve(names.size());
  for (auto& name : names)
    if (result.emplace_back(parse_endpoint(name)).port == 0)
      throw std::runtime_error{printable(name).append(
        " has port 0; use the port that the node logged at startup")};
  return result;
}

} // namespace

node_list::node_list(const std::vector<std::string>& names,
                     connect_options settings)
  : options(std::move(settings)), endpoints(parse_endpoints(names)) {
  using namespace std::chrono_literals;
  if (options.timeout < 100ms || options.timeout > 10min)
    throw std::runtime_error{"the timeout is not between 100ms and 10m"};
  if (!options.server_name.empty() && options.tls.empty())
    throw std::runtime_error{
      "a server name needs TLS; set a CA, a certificate and a key"};
}

std::optional<tls_session> node_list::start_tls(const endpoint& to) {
  if (options.tls.empty())
    return std::nullopt;
  std::lock_guard lock{mtx_};
  if (!tls_)
    tls_.emplace(options.tls, tls_role::client);
  auto& name = options.server_name;
  return tls_session{tls_->current(), name.empty() ? to.host : name};
}

client::client(std::shared_ptr<node_list> nodes, int stop)
  : nodes_(std::move(nodes)), stop_(stop) {
  // nop
}

deadline client::connect(std::size_t which, deadline end) {
  index_ = which % nodes_->endpoints.size();
  auto& to = nodes_->endpoints[index_];
  // Unusable files end the turn of this endpoint.
  auto rest = std::exchange(addresses_, dialer{to});
  auto tls = nodes_->start_tls(to);
  if (rest.has_more())
    addresses_ = std::move(rest);
  // A node expects the greeting right after the connection.
  basp_session::prepare();
  link_.emplace(addresses_.dial(end, stop_), std::move(tls), side::client,
                INT32_MAX);
  try {
    while (!link_->next() && !session().is_ready())
      if (!exchange(end))
        throw std::runtime_error{std::string{internal::too_late}};
  } catch (const connection_closed&) {
    throw std::runtime_error{
      std::string{"it closed the connection during the handshake; check "}
      + (nodes_->options.tls.empty()
           ? "whether it needs TLS (ssl-ca, ssl-cert and ssl-key)"
           : "that it uses TLS")
      + ", and see its log: it may have too many connections"};
  }
  is_proven_ = false;
  return end;
}

std::size_t client::choose() {
  if (is_proven_
      && (index_ != nodes_->recommended
          || (addresses_.has_several() && addresses_.has_failed())))
    link_.reset();
  if (link_)
    addresses_.rewind();
  else
    addresses_ = dialer{};
  return link_ ? index_ : nodes_->preferred.load();
}

void client::recommend() {
  if (std::exchange(is_proven_, true))
    return;
  nodes_->recommended = nodes_->preferred = index_;
  addresses_.note_success();
}

void client::move_on() {
  link_.reset();
  addresses_.note_failure();
  auto ours = index_;
  nodes_->preferred.compare_exchange_strong(ours, (index_ + 1)
                                                    % nodes_->endpoints.size());
}

bool client::exchange(deadline end) {
  link_->flush();
  auto is_sent = link_->unsent_bytes() == 0;
  has_sent_ = has_sent_ || is_sent;
  auto state = internal::wait_for_socket(
    link_->fd(), is_sent ? POLLIN : POLLIN | POLLOUT,
    std::min(end, limit_clock::now() + heartbeat_interval), stop_);
  // Callers that allow long calls also allow long pauses.
  auto max_silence = std::clamp<duration>(
    nodes_->options.timeout, 3 * heartbeat_interval, 30 * heartbeat_interval);
  auto now = limit_clock::now();
  if (!link_->receive() && now - link_->last_heard() > max_silence)
    throw std::runtime_error{"it sent no heartbeat for "
                             + format_duration(max_silence)};
  return state != internal::readiness::stopped && now < end;
}

std::optional<packet> client::wait(deadline end) {
  has_sent_ = false;
  for (auto has_time = true;; has_time = exchange(end))
    if (auto result = link_->next(); result || !has_time)
      return result;
}

void client::keep_alive() {
  if (!link_)
    return;
  try {
    // The end of the connection may be queued behind a heartbeat.
    link_->receive();
    if (wait(limit_clock::now()))
      move_on();
  } catch (const std::exception&) {
    move_on();
  }
}

} // namespace leasehold::network
