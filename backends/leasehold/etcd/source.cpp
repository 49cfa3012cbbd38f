// SPDX-License-Identifier: Apache-2.0
//
// Reads etcd:// URLs.
#include "leasehold/etcd/store.hpp"
#include "leasehold/session/first_session.hpp"
#include "leasehold/url/drivers.hpp"
#include "leasehold/url/url_reader.hpp"

#include <nghttp2/nghttp2ver.h>

namespace leasehold::internal::etcd {

namespace {

constexpr std::uint16_t default_port = 2379;

std::vector<host> hosts_in(const url_reader& in) {
  std::vector<host> result;
  for (auto& each : split(in.hosts, ',')) {
    auto address = split_address(each);
    if (address.host.empty())
      in.refuse("lacks a host; write etcd://host1,host2,host3");
    result.push_back(
      {address.bare_host(), address.port_number().value_or(default_port)});
  }
  return result;
}

void take_parameters(url_reader& in, table& to) {
  in.refuse_locks();
  in.take_table(dialect::mysql, to.options);
  if (to.options.tokens == token_source::clock)
    in.refuse("has tokens=clock, but etcd has no clock; remove it, and after a "
              "restore run `leasehold after-restore`");
  to.login = in.take_login();
  to.tls = store_tls::take(in, in.scheme == "etcds");
  if (!in.query.empty())
    in.refuse("has an unknown parameter " + printable(in.query.front().first)
              + "; use table, history, password-file, ssl-ca, ssl-cert, "
                "ssl-key or ssl-name");
}

/// Serves as both `schema check` and `schema apply`, since etcd needs no
/// schema. Connecting checks the login and its permission. It also remembers
/// the highest token among the first records, so that this process's next grant
/// raises the token counter if that is lower.
backend::failure check_cluster(const std::shared_ptr<table>& on,
                               backend::store& session) {
  constexpr std::size_t sample_records = 64;
  auto found = session.list({.limit = sample_records});
  for (auto& x : found.rows)
    if (x.number < implausible_token)
      on->options.issued.note(x.number);
  return result_of<backend::failure>(found);
}

source_parts configure(const std::string& url,
                       const backend::store_options& options) {
  auto on = table_of(url, options);
  return checked_by(
    [on](backend::store& session, bool) { return check_cluster(on, session); },
    {.display = on->options.display,
     .table = on->options.table.plain(),
     .open = [on] { return make_store(on); },
     .login = on->login,
     .inspect = [on] { return inspect(on); },
     .open_transfer = [on] { return make_transfer(on); },
     .read_space = std::bind_front(read_space, on)});
}

} // namespace

std::shared_ptr<table> table_of(const std::string& url,
                                const backend::store_options& options) {
  url_reader in{url, options};
  if ((in.hosts + in.path).find("://") != std::string::npos)
    in.refuse("has a scheme before a host; write etcd://host1,host2,host3, or "
              "etcds:// for TLS");
  auto result = std::make_shared<table>();
  take_parameters(in, *result);
  auto folder = in.database("etcd://host1,host2,host3");
  if (folder.contains(','))
    in.refuse("has a slash between its hosts; write etcd://host1,host2,host3");
  auto path = folder.empty() ? "" : '/' + folder + '/';
  result->hosts = hosts_in(in);
  result->keys.prefix = path + result->options.table.plain() + '/';
  result->timeout = in.timeout();
  result->options.display = in.display(in.scheme + "://" + in.shown_user()
                                       + in.hosts + percent_encode(path, "/"));
  return result;
}

LEASEHOLD_STORE_LINK(etcd) {
  static constexpr store_client client{
    configure, "nghttp2", [] { return std::string{NGHTTP2_VERSION}; }};
  link_client("etcd", client);
}

} // namespace leasehold::internal::etcd
