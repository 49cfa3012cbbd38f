// SPDX-License-Identifier: Apache-2.0
//
// Durations that depend on each other. Defaults adapt to the values that are
// set; an error shows both sides and a value that would work.
#include "leasehold/config/internal/check.hpp"
#include "leasehold/url/url.hpp"

#include <algorithm>
#include <chrono>
#include "leasehold/url/drivers.hpp"

namespace leasehold::config::internal {

namespace {

/// The smallest value that the option store.timeout accepts.
constexpr duration min_store_timeout = std::chrono::milliseconds{100};

/// The default for `renew`: half the ttl, or less if a renewal that runs into
/// the store's timeout would otherwise outlast the lease.
duration default_renew(duration ttl, duration timeout) {
  return timeout >= ttl - ttl / 2 && timeout < ttl ? (ttl - timeout) / 2
                                                   : ttl / 2;
}

duration default_margin(duration ttl) {
  return std::min<duration>(std::chrono::milliseconds{500}, ttl / 20);
}

/// Names a duration for a message, as in "ttl (30s, default)".
std::string setting(const scope& options, std::string_view key, duration x) {
  return concat(key, " (", x, options.has(key) ? ")" : ", default)");
}

std::string remedy(std::string_view key, duration x) {
  return concat("; use ", key, ": ", x);
}

void check_store_timeout(const scope& options, const pool& x,
                         duration timeout) {
  constexpr std::string_view key = "store.timeout";
  scope root{options.context, options.context.doc.root};
  auto slack = x.ttl - x.renew;
  if (timeout < slack || root.is_invalid(key))
    return;
  auto where = options.has("ttl")     ? options.where("ttl")
               : options.has("renew") ? options.where("renew")
                                      : root.where(key);
  // Suggest half of the slack, which leaves time for a second attempt.
  options.context.report.error(
    where, setting(root, key, timeout), " must be shorter than ttl - renew (",
    slack, " in ", options.title, ")",
    slack / 2 >= min_store_timeout ? remedy(key, slack / 2)
                                   : remedy("ttl", x.renew + 2 * timeout));
}

/// Checks that the durations of a pool fit together. Invalid options are
/// skipped, because `x` holds defaults for them that the user did not ask for.
void compare_durations(const scope& options, const pool& x, duration timeout) {
  if (options.is_invalid("ttl"))
    return;
  auto ttl
    = concat("the ", setting(options, "ttl", x.ttl), " of ", options.title);
  if (!options.is_invalid("renew")) {
    auto renew = setting(options, "renew", x.renew);
    auto advice = remedy("renew", x.ttl / 2);
    if (x.renew >= x.ttl)
      options.error("renew", renew, " must be shorter than ", ttl, advice);
    else if (x.renew > x.ttl / 2)
      options.warning("renew", renew, " is more than half of ", ttl,
                      "; one failed renewal may lose a lease", advice);
    if (x.renew < x.ttl)
      check_store_timeout(options, x, timeout);
  }
  if (!options.is_invalid("margin") && x.margin >= x.ttl / 4)
    options.error("margin", setting(options, "margin", x.margin),
                  " must be shorter than a quarter of ", ttl,
                  remedy("margin", default_margin(x.ttl)));
  if (!options.is_invalid("retry") && x.retry.first > x.retry.max)
    options.error("retry.first", setting(options, "retry.first", x.retry.first),
                  " must not be longer than ",
                  setting(options, "retry.max", x.retry.max), " of ",
                  options.title, remedy("retry.max", x.retry.first));
}

} // namespace

duration default_store_timeout(check_context& context) {
  auto timeout = store_options{}.timeout;
  for (auto* list : {&context.doc.pools, &context.doc.elections})
    for (auto& each : *list) {
      scope options{context, each};
      auto ttl = options.get("ttl", pool{}.ttl);
      auto slack = ttl - options.get("renew", ttl / 2);
      if (slack > duration::zero() && timeout >= slack)
        timeout = std::max(slack / 2, min_store_timeout);
    }
  return timeout;
}

void check_timing(const scope& options, const store_options& store, pool& x) {
  x.renew = options.get("renew", default_renew(x.ttl, store.timeout));
  x.margin = options.get("margin", default_margin(x.ttl));
  auto& retry = x.retry;
  retry.max = options.get("retry.max", std::max(retry.max, retry.first));
  retry.first = options.get("retry.first", std::min(retry.first, retry.max));
  compare_durations(options, x, store.timeout);
  const auto* driver = leasehold::internal::find_driver(
    leasehold::internal::url_scheme(store.url));
  if (driver != nullptr && is_one_of(driver->scheme, {"postgresql", "mysql"})
      && x.ttl < std::chrono::seconds{2})
    options.warning("ttl", "a ttl of ", x.ttl,
                    " leaves little time for network delays");
  if (options.has("progress.within") && x.progress_within <= x.min_interval)
    options.error("progress.within",
                  setting(options, "progress.within", x.progress_within),
                  " must be longer than ",
                  setting(options, "checkpoint.min-interval", x.min_interval),
                  " of ", options.title);
}

} // namespace leasehold::config::internal
