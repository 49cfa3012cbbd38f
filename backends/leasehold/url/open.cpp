// SPDX-License-Identifier: Apache-2.0
#include "leasehold/backend/open.hpp"

#include "leasehold/session/first_session.hpp"
#include "leasehold/support/text.hpp"
#include "leasehold/url/default_timeout.hpp"
#include "leasehold/url/drivers.hpp"
#include "leasehold/url/lasting_openssl.hpp"
#include "leasehold/url/url_login.hpp"
#include "leasehold/url/url_reader.hpp"

#include <soci/soci.h>
#include <soci/version.h>

#include <algorithm>
#include <stdexcept>
#include <utility>

namespace leasehold::backend {

namespace {

constexpr auto highest_state_limit = std::size_t{512} * 1024 * 1024;

failure invalid(std::string detail) {
  return {ec::config_invalid, ec::none, std::move(detail)};
}

store_source or_throw(std::variant<store_source, failure> got) {
  if (auto* why = std::get_if<failure>(&got))
    why->or_throw();
  return std::get<store_source>(std::move(got));
}

} // namespace

void failure::or_throw() const {
  if (!ok())
    throw std::runtime_error{detail.empty() ? std::string{explain(code)}
                                            : detail};
}

store_source::store_source(std::string_view url, store_options options)
  : store_source(or_throw(parse(url, std::move(options)))) {
  // nop
}

std::variant<store_source, failure> store_source::parse(std::string_view text,
                                                        store_options options) {
  using namespace std::chrono_literals;
  if (options.timeout && (options.timeout < 100ms || options.timeout > 10min))
    return invalid(
      "store timeout "
      + internal::format_duration(std::max(*options.timeout, duration{0}))
      + " is not between 100ms and 10m");
  if (options.max_state_bytes > highest_state_limit)
    return invalid("the size limit for checkpoints is over 512MiB");
  if (!options.clock)
    return invalid("a store needs a clock");
  std::string url{text};
  auto* driver = internal::find_driver(internal::url_scheme(url));
  if (driver == nullptr)
    return invalid(internal::explain_scheme(url));
  auto has_server = !driver->port.empty() || driver->scheme == "soci";
  if (has_server)
    internal::keep_openssl_at_exit();
  try {
    auto parts = internal::client_of(*driver).configure(url, options);
    parts.has_lock_layout
      = internal::parameter_of(internal::parts_of(url), "layout") == "locks";
    store_source result;
    result.parts_ = std::make_shared<internal::source_parts>(std::move(parts));
    result.kind_ = driver->scheme;
    result.single_writer_ = !has_server;
    return result;
  } catch (const internal::invalid_input& e) {
    return invalid(e.what());
  }
}

std::variant<store_source, failure>
store_source::of(soci::session& sql, store_options options,
                 std::string_view parameters) {
  if (sql.get_backend() == nullptr)
    return invalid("the SOCI session is not connected; open it first");
  try {
    auto* driver = internal::find_driver(sql.get_backend_name());
    if (driver == nullptr || internal::client_of(*driver).url_of == nullptr)
      return invalid("SOCI backend "
                     + internal::printable(sql.get_backend_name())
                     + " keeps no leases; use postgresql, mysql or sqlite3");
    if (parameters.starts_with('?'))
      parameters.remove_prefix(1);
    auto url = internal::client_of(*driver).url_of(sql);
    // The parameters go before the password. After it, a mistake in them would
    // be reported as a part of the password.
    if (!parameters.empty())
      url.insert(url.find('?') + 1, std::string{parameters} + "&");
    url.pop_back();
    return parse(url, std::move(options));
  } catch (const internal::invalid_input& e) {
    return invalid(e.what());
  } catch (const soci::soci_error& e) {
    auto message = e.get_error_message();
    return failure{ec::store_failed, ec::none,
                   "the SOCI session cannot say where it is connected: "
                     + message.substr(0, message.find('\n'))
                     + "; roll it back, or connect it again"};
  }
}

std::variant<store_source, failure>
store_source::of(soci::connection_pool& pool, store_options options,
                 std::string_view parameters) {
  using namespace std::chrono_literals;
  auto limit = std::clamp<duration>(
    options.timeout.value_or(internal::usual_timeout), 0ms, 10min);
  std::size_t position = 0;
  if (!pool.try_lease(position, static_cast<int>(limit / 1ms)))
    return failure{ec::unavailable, ec::none,
                   "no session of the SOCI pool became free within "
                     + internal::format_duration(limit)
                     + "; pass one that you have leased instead"};
  auto give_back = [&](soci::session*) { pool.give_back(position); };
  std::unique_ptr<soci::session, decltype(give_back)> borrowed{
    &pool.at(position), give_back};
  return of(*borrowed, std::move(options), parameters);
}

store_source::store_source(soci::session& sql, store_options options,
                           std::string_view parameters)
  : store_source(or_throw(of(sql, std::move(options), parameters))) {
  // nop
}

store_source::store_source(soci::connection_pool& pool, store_options options,
                           std::string_view parameters)
  : store_source(or_throw(of(pool, std::move(options), parameters))) {
  // nop
}

store_source::store_source(internal::source_parts parts, std::string_view kind,
                           store_options options)
  : store_source("memory:", std::move(options)) {
  internal::keep_openssl_at_exit();
  parts_ = std::make_shared<internal::source_parts>(std::move(parts));
  kind_ = kind;
  single_writer_ = false;
}

store_ptr store_source::open() const {
  return parts_->open();
}

void store_source::reload_credentials() const {
  if (parts_->login)
    parts_->login->forget();
}

const std::string& store_source::table() const noexcept {
  return parts_->table;
}

std::string store_source::display() const {
  return parts_->display;
}

std::vector<std::string> store_source::schema_statements() const {
  return parts_->statements;
}

failure store_source::check_schema() const {
  return parts_->check_schema();
}

failure store_source::inspect() const {
  return parts_->inspect ? parts_->inspect() : failure{};
}

failure store_source::apply_schema() const {
  return parts_->apply_schema();
}

failure store_source::prepare_schema(schema_policy policy) const {
  switch (policy) {
    case schema_policy::check: {
      auto found = parts_->check_briefly
                     ? parts_->check_briefly(parts_->pass_on)
                     : check_schema();
      return found.heals ? failure{} : found;
    }
    case schema_policy::apply:
      return apply_schema();
    default:
      return {};
  }
}

} // namespace leasehold::backend

namespace leasehold::internal {

backend::store_options options_for(std::string_view url,
                                   std::optional<duration> store_timeout,
                                   std::size_t max_state_bytes) {
  using namespace std::chrono_literals;
  backend::store_options result;
  if (store_timeout)
    result.timeout = std::clamp<duration>(
      *store_timeout, 100ms, has_webhooks(url) ? 10min : usual_timeout);
  result.max_state_bytes = max_state_bytes;
  return result;
}

prepared_store prepare_store(const backend::store_source& source,
                             std::optional<backend::schema_policy> schema) {
  auto own = passing_login_on(source);
  auto why = own.prepare_schema(
    schema.value_or(source.single_writer() ? backend::schema_policy::apply
                                           : backend::schema_policy::check));
  if (!why.ok())
    return {std::move(why)};
  return {{}, [own] { return own.open(); }, source.default_sessions()};
}

prepared_store prepare_store(std::string_view url,
                             backend::store_options options,
                             std::optional<backend::schema_policy> schema) {
  auto got = backend::store_source::parse(url, std::move(options));
  if (auto* why = std::get_if<backend::failure>(&got))
    return {std::move(*why)};
  return prepare_store(std::get<backend::store_source>(got), schema);
}

std::vector<std::pair<std::string, std::string>> library_versions() {
  std::vector<std::pair<std::string, std::string>> result{
    {"soci", replace_all(SOCI_LIB_VERSION, "_", ".")}};
  for (auto& driver : store_drivers())
    if (auto* client = driver.client.load(); client && client->library_version)
      result.emplace_back(client->library, client->library_version());
  return result;
}

} // namespace leasehold::internal
