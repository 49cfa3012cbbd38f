// SPDX-License-Identifier: Apache-2.0
#include "leasehold/lease_options.hpp"

#include <algorithm>
#include <utility>

namespace leasehold {

namespace {

using std::chrono::milliseconds;

caf::error check_ttl(duration ttl) {
  if (ttl < milliseconds{1} || ttl > internal::max_duration)
    return fail(ec::ttl_invalid,
                "a ttl of " + internal::format_duration(ttl)
                  + " is out of range; use 1ms to 100 years",
                ec::config_invalid);
  return {};
}

internal::lease_terms complete_terms(duration ttl, duration renew,
                                     std::optional<duration> margin,
                                     std::optional<duration> warn_below) {
  internal::lease_terms result;
  result.ttl = ttl;
  result.renew = std::min(renew > duration::zero() ? renew : ttl / 2,
                          internal::max_duration);
  result.margin = std::clamp(margin.value_or(ttl / 100 + milliseconds{10}),
                             duration::zero(), ttl / 4);
  auto spare = result.window() - result.renew;
  result.warn_below
    = std::clamp(warn_below.value_or(spare / 2), duration::zero(), ttl);
  return result;
}

} // namespace

caf::error check(const lease_options& options) {
  if (auto err = check_ttl(options.ttl))
    return err;
  if (auto checked = internal::check_identifier("holder ID", options.holder_id);
      !checked)
    return fail(ec::holder_invalid,
                checked.error().detail
                  + "; give this process a name, such as that of its host",
                ec::config_invalid);
  if (auto checked = internal::check_identifier("contact", options.contact);
      !checked && !options.contact.empty())
    return fail(ec::config_invalid, checked.error().detail);
  if (options.peers)
    if (auto contact = options.peers->contact(options.contact); !contact)
      return contact.error();
  return internal::check_store_timeout(options.store_timeout);
}

caf::error internal::check_store_timeout(std::optional<duration> timeout) {
  if (timeout && timeout <= duration::zero())
    return fail(ec::config_invalid, "a store_timeout of "
                                      + internal::format_duration(*timeout)
                                      + " is invalid; it must be positive");
  return {};
}

lease_options internal::filled_in(lease_options options) {
  auto terms = complete_terms(options.ttl, options.renew, options.margin,
                              options.warn_below);
  options.renew = terms.renew;
  options.margin = terms.margin;
  options.warn_below = terms.warn_below;
  options.retry = internal::normalized(options.retry);
  if (options.peers)
    if (auto contact = options.peers->contact(options.contact))
      options.contact = std::move(*contact);
  if (!options.observer)
    options.observer = stream_events_to({});
  if (!options.random)
    options.random = internal::system_random();
  return options;
}

internal::lease_terms internal::default_terms(const lease_options& options) {
  return {options.ttl, options.renew, *options.margin, *options.warn_below};
}

caf::expected<internal::lease_terms> internal::own_terms(duration ttl,
                                                         duration renew) {
  if (auto err = check_ttl(ttl))
    return err;
  return complete_terms(ttl, renew, std::nullopt, std::nullopt);
}

} // namespace leasehold
