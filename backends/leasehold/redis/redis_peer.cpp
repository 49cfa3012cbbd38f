// SPDX-License-Identifier: Apache-2.0
#include "leasehold/redis/redis_peer.hpp"

#include "leasehold/identifier.hpp"

#include <netdb.h>

#include <algorithm>
#include <utility>

namespace leasehold::internal {

namespace {

/// The host names to accept in the certificate of `endpoint`. Servers announce
/// each other by address, while their certificates often have only the name in
/// the URL.
std::vector<std::string> certificate_names(const redis_settings& settings,
                                           const redis_endpoint& endpoint) {
  auto name_of = [](auto& x) { return x.port == 0 ? "localhost" : x.host; };
  std::vector<std::string> result{name_of(endpoint)};
  if (!is_one_of(endpoint, settings.seeds))
    for (auto& seed : settings.seeds)
      if (!is_one_of(name_of(seed), result))
        result.push_back(name_of(seed));
  return result;
}

server_socket dial(redis_group& group, const redis_address& to,
                   duration wait_limit) {
  auto& settings = group.settings;
  auto names = certificate_names(settings, to.named);
  auto own_name = names.front();
  // Each name that the certificate does not match costs a TLS handshake. So the
  // endpoint's own name is tried last if it did not match before.
  if (group.is_misnamed(to.named))
    std::rotate(names.begin(), names.begin() + 1, names.end());
  std::string problem;
  for (auto& name : names) {
    try {
      std::optional<tls_session> tls;
      if (settings.tls)
        tls = settings.tls->start(name);
      server_socket made{to.socket, std::move(tls),
                         limit_clock::now() + wait_limit};
      group.note_misnamed(to.named, name != own_name);
      return made;
    } catch (const certificate_error& e) {
      problem = e.what();
    } catch (const std::runtime_error& e) {
      throw redis_connect_error::of(redis_loss(e.what()));
    }
  }
  throw redis_connect_error::mistake(settings.tls->explain(problem));
}

redis_answer
log_in(login_source& source,
       const std::function<redis_answer(const credentials&)>& attempt) {
  try {
    return source.log_in(attempt, [](redis_answer& got) {
      return is_refused_login(got) ? &got.message : nullptr;
    });
  } catch (const redis_connect_error&) {
    throw;
  } catch (const std::runtime_error& e) {
    throw redis_connect_error{redis_connect_error::kind::outage, e.what()};
  }
}

std::string what_it_watches(const redis_info& sentinel) {
  auto names = sentinel.primaries();
  for (auto& name : names)
    name = printable(name);
  return "watches " + (names.empty() ? "no primary" : join(names));
}

redis_connect_error unexpected_sentinel(const redis_info& info,
                                        const redis_settings& settings) {
  const auto& url = settings.display;
  auto names = info.primaries();
  return redis_connect_error::mistake(
    "the server is a Sentinel, which " + what_it_watches(info) + "; write "
    + url + (!url.contains('?') ? '?' : '&')
    + "sentinel=" + (names.size() == 1 ? percent_encode(names[0]) : "NAME")
    + (settings.has_replica_choice ? "" : "&replicas=1"));
}

/// A cluster takes the slot of a key from the CRC-16 of its hash tag.
std::int64_t slot_of(std::string_view tagged_key) {
  auto tag = tagged_key.substr(tagged_key.find('{') + 1);
  std::uint32_t crc = 0;
  for (auto byte : tag.substr(0, tag.find('}'))) {
    crc ^= std::uint32_t{static_cast<std::uint8_t>(byte)} << 8;
    for (int bit = 0; bit < 8; ++bit)
      crc = (crc << 1) ^ ((crc & 0x8000) != 0 ? 0x1021 : 0);
  }
  return crc % 16384;
}

} // namespace

std::vector<redis_address> addresses_of(const redis_endpoint& endpoint) {
  if (endpoint.port == 0) {
    if (auto file = socket_address::of_file(endpoint.host))
      return {{endpoint, endpoint, *file}};
    throw redis_connect_error::of(
      redis_loss("the path of the socket is too long"));
  }
  auto found = server_addresses(endpoint.host, endpoint.port);
  if (found.addresses.empty())
    throw redis_connect_error::of(redis_loss(::gai_strerror(found.error)));
  std::vector<redis_address> result;
  result.reserve(found.addresses.size());
  for (auto& each : found.addresses)
    result.push_back({endpoint, {each.host(), endpoint.port}, each});
  // IPv4 comes first, as in other clients, in case another server has the same
  // port on IPv6.
  std::ranges::stable_partition(
    result, [](auto& x) { return x.socket.storage.ss_family == AF_INET; });
  return result;
}

redis_peer::redis_peer(redis_group_ptr group, redis_address to,
                       duration its_wait_limit, std::stop_token stop)
  : address(std::move(to)), wait_limit(its_wait_limit),
    wire(dial(*group, address, wait_limit)), group_(std::move(group)) {
  wire.is_unwanted = [stop] { return stop.stop_requested(); };
}

redis_answer redis_peer::ask(const redis_words& command) {
  auto got = wire.exchange(command, limit_clock::now() + wait_limit);
  if (got.is_lost())
    throw redis_connect_error::of(got);
  return got;
}

redis_answer redis_peer::require(const redis_words& command) {
  auto got = ask(command);
  if (!got.ok())
    throw redis_connect_error::of(got);
  return got;
}

redis_answer redis_peer::authenticate(const credentials& login) {
  if (!login.user.empty()) {
    auto got = ask({"AUTH", login.user, login.password});
    // Redis has had user names only since version 6. An older server gets the
    // password alone.
    if (!got.message.contains("wrong number of arguments"))
      return got;
  }
  return login.password.empty() ? ok_reply<redis_answer>()
                                : ask({"AUTH", login.password});
}

void redis_peer::greet_server() {
  auto got = log_in(*group_->settings.login, [this](auto& login) {
    auto verdict = authenticate(login);
    // INFO is sent even if AUTH failed: a Sentinel without a password refuses
    // every AUTH, but its INFO shows that it is a Sentinel.
    auto about = wire.exchange({"INFO"}, limit_clock::now() + wait_limit);
    if (verdict.ok() && about.is_lost())
      throw redis_connect_error::of(about);
    info.text = about.view().text();
    if (about.message.starts_with("ERR unknown command"))
      about.message
        += "; leasehold needs INFO to tell whether the server keeps "
           "its keys: enable it, or connect past the proxy";
    return std::move(verdict.ok() ? about : verdict);
  });
  if (info.is_sentinel())
    throw unexpected_sentinel(info, group_->settings);
  if (!got.ok())
    throw redis_connect_error::of(got);
}

void redis_peer::greet_sentinel() {
  auto& own = group_->settings.sentinel_login;
  if (!own && ask({"PING"}).code != "NOAUTH")
    return;
  auto got = log_in(own ? *own : *group_->settings.login, [this](auto& login) {
    // Sentinels often have the password of the servers, but not their users.
    if (!authenticate(login).ok() && !login.user.empty())
      authenticate({"", login.password});
    return ask({"PING"});
  });
  if (is_refused_login(got))
    throw redis_connect_error{
      redis_connect_error::kind::setup,
      "the Sentinel refuses our login (" + got.message
        + "); give its own as sentinel-password or sentinel-password-file in "
          "the URL, with sentinel-user if it has users"};
}

redis_primary_report redis_peer::ask_sentinel() {
  auto& name = group_->settings.sentinel;
  // The epoch is read before the address, so that an old address is never
  // paired with a new epoch.
  auto about = ask({"SENTINEL", "MASTER", name});
  if (about.message.starts_with("ERR unknown command"))
    throw redis_connect_error::mistake(
      "the server is not a Sentinel; name the Sentinels in the URL (their "
      "usual port is 26379), or remove sentinel="
      + percent_encode(name));
  auto got = ask({"SENTINEL", "GET-MASTER-ADDR-BY-NAME", name});
  if (got.code == "NOPERM")
    throw redis_connect_error::mistake(
      got.message
      + "; grant the user +sentinel|get-master-addr-by-name, "
        "+sentinel|master and +sentinel|sentinels");
  if (!got.ok())
    throw redis_connect_error::of(got);
  if (auto endpoint = address.named.neighbour(got.view()[0].text(),
                                              got.view()[1].integer())) {
    auto facts = about.view();
    auto epoch = facts.field("config-epoch").integer();
    group_->note_primary(*endpoint, epoch);
    return {endpoint, epoch, facts.field("num-slaves").integer(),
            is_one_of(facts.field("failover-state").text(),
                      {"send_slaveof_noone", "wait_promotion"})};
  }
  info.text = ask({"INFO"}).view().text();
  throw redis_connect_error::mistake(
    "the Sentinel knows no primary " + printable(name)
    + (info.is_sentinel() ? ", and " + what_it_watches(info) : "")
    + "; correct sentinel= in the URL");
}

redis_primary_report redis_peer::ask_for_primary() {
  if (!group_->settings.sentinel.empty())
    return ask_sentinel();
  auto got = ask({"EXISTS", group_->settings.slot_key});
  if (got.ok() || is_moving(got))
    return {};
  auto endpoint = address.named.redirection(got.message);
  if (got.code != "MOVED" || !endpoint)
    throw redis_connect_error::of(got);
  return {group_->note_primary(*endpoint)};
}

const std::string& redis_peer::identity_key() const {
  return info.is_cluster() ? group_->settings.slot_identity_key
                           : group_->settings.identity_key;
}

std::vector<redis_endpoint> redis_peer::ask_for_replicas() {
  auto slot = slot_of(group_->settings.slot_key);
  auto got = ask({"CLUSTER", "SLOTS"});
  std::vector<redis_endpoint> found;
  for (std::size_t i = 0; i < got.view().size(); ++i) {
    auto range = got.view()[i];
    if (slot < range[0].integer() || slot > range[1].integer())
      continue;
    // A slot range lists its first slot, its last slot, its primary, and then,
    // from index 3 on, its replicas.
    for (std::size_t k = 3; k < range.size(); ++k)
      if (auto endpoint
          = address.named.neighbour(range[k][0].text(), range[k][1].integer()))
        found.push_back(*endpoint);
  }
  return found;
}

void redis_peer::read_identity() {
  auto database = group_->settings.database;
  if (identity_key().empty()
      || (database != 0 && !ask({"SELECT", std::to_string(database)}).ok()))
    return;
  if (auto got = ask({"GET", identity_key()}); got.ok())
    identity = got.view().text();
}

std::vector<redis_endpoint> redis_peer::ask_for_discovery_nodes() {
  std::vector<redis_endpoint> found;
  auto add = [&](redis_view host, redis_view port) {
    auto endpoint = address.named.neighbour(host.text(), port.integer());
    if (endpoint && !is_one_of(*endpoint, found))
      found.push_back(*endpoint);
  };
  if (auto& name = group_->settings.sentinel; !name.empty()) {
    auto got = ask({"SENTINEL", "SENTINELS", name});
    found.push_back(address.named);
    for (std::size_t i = 0; i < got.view().size(); ++i)
      // Skips Sentinels that are down, because a Sentinel keeps listing those
      // that have gone.
      if (!got.view()[i].field("flags").text().contains("s_down"))
        add(got.view()[i].field("ip"), got.view()[i].field("port"));
  } else {
    auto got = ask({"CLUSTER", "SLOTS"});
    // A range is its first slot, its last slot, and its nodes.
    for (std::size_t i = 0; i < got.view().size(); ++i)
      for (std::size_t k = 2; k < got.view()[i].size(); ++k)
        add(got.view()[i][k][0], got.view()[i][k][1]);
  }
  return found;
}

} // namespace leasehold::internal
