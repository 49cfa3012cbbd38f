// SPDX-License-Identifier: Apache-2.0
#include "leasehold/network/client.hpp"

#include "leasehold/caf_extensions/inbox.hpp"
#include "leasehold/random.hpp"
#include "leasehold/session/server_io.hpp"

#include <poll.h>

#include <algorithm>
#include <cstdint>
#include <utility>

namespace leasehold::network {

namespace {

constexpr duration longest_silence = 30 * heartbeat_interval;

std::vector<endpoint> parse_endpoints(const std::vector<std::string>& names) {
  if (names.empty())
    throw std::runtime_error{"no node is named; give HOST:PORT"};
  std::vector<endpoint> result;
  result.reserve(names.size());
  for (auto& name : names)
    if (result.emplace_back(parse_endpoint(name)).port == 0)
      throw std::runtime_error{internal::printable(name).append(
        " has port 0; use the port that the node logged at startup")};
  return result;
}

bool is_silent(const connection& link) {
  return limit_clock::now() - link.last_heard() > 2 * heartbeat_interval;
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
  if (options.spread == 0s)
    return;
  if (options.spread < 1s || options.spread > 24h)
    throw std::runtime_error{"the spread of "
                             + internal::format_duration(options.spread)
                             + " is not between 1s and 24h"};
  recommended = preferred
    = internal::system_random()->next() % endpoints.size();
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
  : nodes_(std::move(nodes)), stop_(stop),
    picks_at_random_(nodes_->options.spread > duration::zero()) {
  // nop
}

deadline client::connect(std::size_t which, deadline end) {
  index_ = which % nodes_->endpoints.size();
  auto& to = nodes_->endpoints[index_];
  // Reset the dialer before reading the TLS files. If they are unusable, the
  // remaining addresses of this endpoint are then skipped.
  auto rest = std::exchange(addresses_,
                            dialer{to, std::exchange(picks_at_random_, false)});
  auto tls = nodes_->start_tls(to);
  if (rest.has_more())
    addresses_ = std::move(rest);
  // Do the slow setup before connecting, because a node expects the handshake
  // right after the connection.
  basp_session::prepare();
  link_ = std::make_unique<connection>(addresses_.dial(end, stop_),
                                       std::move(tls), side::client, INT32_MAX);
  reset_link_state();
  try {
    shake_hands(end);
  } catch (const connection_closed&) {
    throw std::runtime_error{
      std::string{"it closed the connection during the handshake; check "}
      + (nodes_->options.tls.empty()
           ? "whether it needs TLS (ssl-ca, ssl-cert and ssl-key)"
           : "that it uses TLS")
      + ", and see its log: it may have too many connections"};
  }
  return end;
}

void client::reset_link_state() {
  is_proven_ = is_greeted_ = owes_answer_ = false;
  since_ = limit_clock::now();
  if (auto spread = nodes_->options.spread; spread > duration::zero())
    lifetime_ = std::chrono::duration_cast<limit_clock::duration>(
      spread * (0.5 + internal::system_random()->fraction()));
}

void client::shake_hands(deadline end) {
  auto patience = nodes_->options.timeout / 3;
  while (!link_->next() && !session().is_ready()) {
    if (age() >= patience ? restore_previous_link()
                          : restore_link_after_stall())
      return;
    auto poll_until
      = previous_.link ? std::min(end, limit_clock::now() + patience / 8) : end;
    if (!exchange(poll_until) && poll_until == end)
      throw std::runtime_error{std::string{internal::too_late}};
  }
}

void client::spread(deadline end) {
  leave();
  addresses_ = dialer{};
  picks_at_random_ = true;
  connect(internal::system_random()->next(), end);
}

void client::leave() {
  // Keep only a link with empty buffers. The rest of a request must not be sent
  // later, and the rest of a large reply is not worth receiving.
  if (link_ && session().is_ready() && link_->buffered_bytes() == 0) {
    auto was_silent = is_silent(*link_);
    previous_ = {std::move(link_), index_,     addresses_,
                 owes_answer_,     was_silent, is_greeted_};
  }
  link_.reset();
}

bool client::poll_previous_link() {
  constexpr std::size_t most_bytes = std::size_t{64} * 1024;
  auto& link = previous_.link;
  if (!link)
    return false;
  try {
    while (link->buffered_bytes() < most_bytes && link->receive())
      while (link->next())
        previous_.owes_answer = false;
    link->flush();
  } catch (const std::exception&) {
    close_previous_link();
    return false;
  }
  if (link->buffered_bytes() >= most_bytes
      || limit_clock::now() - link->last_heard() > longest_silence)
    close_previous_link();
  return link && !previous_.owes_answer && !is_silent(*link);
}

bool client::restore_previous_link() {
  if (!poll_previous_link())
    return false;
  link_ = std::move(previous_.link);
  index_ = previous_.index;
  addresses_ = std::move(previous_.addresses);
  reset_link_state();
  is_greeted_ = previous_.is_greeted;
  return true;
}

bool client::restore_link_after_stall() {
  return poll_previous_link() && previous_.was_silent
         && previous_.index == nodes_->recommended && restore_previous_link();
}

caf::message client::round_trip(const outgoing& request, deadline end) {
  session().request(++last_id_, request);
  owes_answer_ = true;
  auto got = wait(end);
  if (!got)
    throw std::runtime_error{std::string{internal::too_late}};
  if (internal::answered_request(got->id) != last_id_)
    throw std::runtime_error{"it answered a request that was not made"};
  return std::move(got->content);
}

std::size_t client::choose() {
  if (is_proven_ && nodes_->options.spread == duration::zero()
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
  leave();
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
  // The longer the timeout of a call, the longer a node may be silent.
  auto max_silence = std::clamp<duration>(
    nodes_->options.timeout, 3 * heartbeat_interval, longest_silence);
  // `stop_` is set only in the client that listens for notifications. If there
  // is no other address to try, that client tolerates a longer silence, because
  // notifications are not worth a new handshake with an overloaded node.
  if (stop_ >= 0 && has_one_address())
    max_silence = longest_silence;
  auto now = limit_clock::now();
  if (!link_->receive() && now - link_->last_heard() > max_silence)
    throw std::runtime_error{"it sent no heartbeat for "
                             + internal::format_duration(max_silence)};
  return state != internal::readiness::stopped && now < end;
}

std::optional<packet> client::wait(deadline end) {
  has_sent_ = false;
  for (auto has_time = true;; has_time = exchange(end))
    if (auto result = link_->next(); result || !has_time) {
      owes_answer_ = owes_answer_ && !result;
      return result;
    }
}

void client::keep_alive() {
  if (!link_ && !restore_link_after_stall())
    return;
  try {
    // Read twice, here and in `wait`, because the end of the connection may be
    // queued behind a heartbeat.
    link_->receive();
    if (wait(limit_clock::now()))
      move_on();
  } catch (const std::exception&) {
    move_on();
  }
}

} // namespace leasehold::network
