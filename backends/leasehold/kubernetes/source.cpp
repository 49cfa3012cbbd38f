// SPDX-License-Identifier: Apache-2.0
//
// Reads kubernetes: URLs.
#include "leasehold/kubernetes/store.hpp"
#include "leasehold/session/first_session.hpp"
#include "leasehold/url/drivers.hpp"
#include "leasehold/url/url_reader.hpp"

namespace leasehold::internal::kubernetes {

namespace {

constexpr std::uint16_t https_port = 443;

constexpr auto url_with_host = "kubernetes://HOST:PORT/NAMESPACE";

void take_record_options(url_reader& in, cluster& to) {
  in.refuse_locks();
  in.take_table(dialect::mysql, to.options);
  if (to.options.tokens == token_source::clock)
    in.refuse("has tokens=clock; remove it, and after a restore of the cluster "
              "add token-offset");
  if (to.options.history_runs > backend::default_history_runs)
    in.refuse("has history=" + std::to_string(to.options.history_runs)
              + ", but each renewal writes the whole history; use at most "
              + std::to_string(backend::default_history_runs));
  auto text = in.take("token-offset", "0");
  to.token_offset = parse_number<std::int64_t>(text).value_or(-1);
  if (to.token_offset < 0 || to.token_offset >= token_limit)
    in.refuse("has token-offset=" + printable(text)
              + "; use what `date +%s000000` prints");
  if (to.token_offset != 0)
    in.show("token-offset", text);
}

void take_namespace(url_reader& in, cluster& to) {
  auto is_allowed
    = [](char c) { return is_digit(c) || c == '-' || (c >= 'a' && c <= 'z'); };
  auto& name = to.name_space;
  name = in.has_authority ? in.database(url_with_host) : in.path;
  if (name.size() > 63 || !std::ranges::all_of(name, is_allowed))
    in.refuse(
      "has the namespace " + printable(name)
      + ", which Kubernetes does not allow; write kubernetes: in a pod, "
        "or "
      + url_with_host);
  if (name.empty() && !in.hosts.empty())
    in.refuse(std::string{"has a host but no namespace; write "} + url_with_host
              + ", or in a pod kubernetes:NAMESPACE");
}

/// The token of the service account goes only to the pod's own API server.
void use_service_account(url_reader& in, cluster& to) {
  if (in.user || in.has("password-file") || store_tls::take(in, false))
    in.refuse(std::string{"has a login but no host; write "} + url_with_host
              + ", or kubernetes: alone for the pod's service account");
  to.is_in_pod = true;
  to.host = environment_value("KUBERNETES_SERVICE_HOST");
  to.port
    = parse_number<std::uint16_t>(environment_value("KUBERNETES_SERVICE_PORT"))
        .value_or(https_port);
  to.tls = std::make_shared<store_tls>(
    tls_files{std::string{account_folder} + "/ca.crt", {}, {}}, "");
  to.login = std::make_shared<login_source>(credentials{}, nullptr);
}

void take_host(url_reader& in, cluster& to) {
  auto [host, port] = in.single_host();
  if (host.empty() || !in.user.value_or("").empty())
    in.refuse(std::string{"needs a host, and no user; write "} + url_with_host
              + "?password-file=FILE&ssl-ca=FILE");
  to.host = host;
  to.port = parse_number<std::uint16_t>(port).value_or(https_port);
  to.login = in.take_login();
  to.tls = store_tls::take(in, true);
}

source_parts configure(const std::string& url,
                       const backend::store_options& options) {
  auto on = cluster_of(url, options);
  // A start costs the API server one read, and `schema check` tries all rights.
  auto parts = checked_by(check_by_listing({.work_id = probe_id}),
                          {.display = on->options.display,
                           .table = on->options.table.plain(),
                           .open = [on] { return make_store(on); },
                           .login = on->login,
                           .inspect = [on] { return inspect(on); }});
  parts.check_schema = parts.apply_schema = [on] { return check_rights(on); };
  return parts;
}

} // namespace

std::shared_ptr<cluster> cluster_of(const std::string& url,
                                    const backend::store_options& options) {
  url_reader in{url, options};
  if ((in.hosts + in.path).find("://") != std::string::npos)
    in.refuse(std::string{"has a scheme before its host; write "}
              + url_with_host);
  auto result = std::make_shared<cluster>();
  result->is_default_timeout = !options.timeout;
  result->timeout = options.timeout.value_or(webhook_timeout());
  take_record_options(in, *result);
  take_namespace(in, *result);
  in.hosts.empty() ? use_service_account(in, *result) : take_host(in, *result);
  if (!in.query.empty())
    in.refuse("has an unknown parameter " + printable(in.query.front().first)
              + "; the namespace comes before the ?, and after it table, "
                "history, token-offset, password-file, ssl-ca, ssl-cert, "
                "ssl-key or ssl-name");
  result->options.display = in.display(
    "kubernetes:"
    + (in.hosts.empty() ? "" : "//" + in.shown_user() + in.hosts + '/')
    + result->name_space);
  return result;
}

LEASEHOLD_STORE_LINK(kubernetes) {
  static constexpr store_client client{configure};
  link_client("kubernetes", client);
}

} // namespace leasehold::internal::kubernetes
