// SPDX-License-Identifier: Apache-2.0
//
// The two ways to connect to a node: `connect`, and `leasehold://` URLs.
#include "leasehold/network/connect.hpp"

#include "leasehold/backend_actor.hpp"
#include "leasehold/network/remote_store.hpp"
#include "leasehold/network/rules.hpp"
#include "leasehold/network/store_report.hpp"
#include "leasehold/session/first_session.hpp"
#include "leasehold/support/text.hpp"
#include "leasehold/url/drivers.hpp"
#include "leasehold/url/url_reader.hpp"

#include <utility>

namespace leasehold {

namespace {

connect_options take_parameters(internal::url_reader& in) {
  auto take = [&](const std::string& key) {
    auto is_given = in.has(key);
    auto value = in.take(key, "");
    if (in.has(key))
      in.refuse("has " + key + " twice; keep one");
    if (is_given && (value.empty() || value.contains("-----")))
      in.refuse(
        (key == "spread" ? "needs a duration after " : "needs a name after ")
        + key + "=");
    if (is_given)
      in.show(key, value);
    return value;
  };
  connect_options result;
  auto& tls = result.tls;
  tls = {take("ssl-ca"), take("ssl-cert"), take("ssl-key")};
  result.server_name = take("ssl-name");
  if (auto text = take("spread"); !text.empty()) {
    auto spread = internal::parse_duration(text);
    if (!spread)
      in.refuse("has spread=" + internal::printable(text)
                + ", which is no duration; use one such as spread=1m");
    result.spread = *spread;
  }
  if (!in.query.empty())
    in.refuse("has an unknown parameter "
              + internal::printable(in.query.front().first)
              + "; use ssl-ca, ssl-cert, ssl-key, ssl-name and spread, and set "
                "everything else on the node");
  if (!tls.empty()
      && (tls.ca.empty() || tls.certificate.empty() || tls.key.empty()))
    in.refuse("needs all of ssl-ca, ssl-cert and ssl-key for mutual TLS");
  return result;
}

internal::source_parts read_node_url(const std::string& text,
                                     const backend::store_options& options) {
  internal::url_reader in{text, options, true};
  if ((in.hosts + in.path).find("://") != std::string::npos)
    in.refuse("repeats its scheme; write leasehold://node-a:4800,node-b:4800");
  auto path = in.database("leasehold://node-a:4800,node-b:4800");
  if (in.user || in.has("password"))
    in.refuse("has a user or password, but nodes accept only certificates; use "
              "ssl-ca, ssl-cert and ssl-key");
  if (!path.empty())
    in.refuse("has a path, but the node chooses the database; remove it");
  if (options.table != backend::store_options{}.table)
    throw internal::invalid_input{"table " + internal::printable(options.table)
                                  + " cannot be chosen by a client of a node; "
                                    "set it on the node"};
  auto settings = take_parameters(in);
  settings.timeout = in.timeout();
  settings.max_state_bytes = options.max_state_bytes;
  auto names = internal::split_list(in.hosts, ',');
  std::shared_ptr<network::node_list> nodes;
  try {
    nodes = std::make_shared<network::node_list>(names, std::move(settings));
  } catch (const std::runtime_error& error) {
    in.refuse(error.what());
  }
  auto shown = in.display("leasehold://" + in.hosts);
  // The node is responsible for the table, so a client only checks that a list
  // works.
  auto result = internal::checked_by(
    internal::check_by_listing(network::probe_query()),
    {.display = internal::replace_all(shown, "%2F", "/"),
     .table = "",
     .open = [nodes] { return network::open_remote_store(nodes); }});
  result.pin = {nodes, &nodes->store};
  network::ask_node_about_store(result, nodes);
  return result;
}

} // namespace

void enable_node_urls() noexcept {
  static constexpr internal::store_client client{read_node_url};
  internal::link_client("leasehold", client);
}

spawned<backend_actor> connect(caf::actor_system& sys,
                               const std::vector<std::string>& endpoints,
                               connect_options options) {
  std::shared_ptr<network::node_list> nodes;
  try {
    nodes = std::make_shared<network::node_list>(endpoints, std::move(options));
    // Read the TLS files now, to report unusable ones early.
    nodes->start_tls(nodes->endpoints.front());
  } catch (const std::runtime_error& error) {
    return fail(ec::config_invalid, error.what());
  }
  return internal::spawn_backends(
    sys, [&] { return network::open_remote_store(nodes); }, 2);
}

} // namespace leasehold
