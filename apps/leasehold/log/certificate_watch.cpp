// SPDX-License-Identifier: Apache-2.0
#include "leasehold/log/certificate_watch.hpp"

#include "leasehold/fleet/control.hpp"
#include "leasehold/log/log.hpp"

#include <chrono>
#include <utility>

namespace leasehold::app {

certificate_watch::certificate_watch(const backend::store_source& source,
                                     const config::network_options& network,
                                     logger& log, on_check tell, duration delay)
  : store_files_(certificates_of(source)), tell_(std::move(tell)), log_(log) {
  if (!network.listen.empty())
    node_files_ = {network.ca, network.certificate, network.key};
  if (store_files_.empty() && node_files_.empty())
    return;
  if (delay == duration::zero())
    check_certificates();
  thread_ = std::jthread{[this, delay](const std::stop_token& stop) mutable {
    auto rest = fleet::wait_unless(stop);
    while (rest(std::exchange(delay, {}) + std::chrono::seconds{1}))
      check_certificates();
  }};
}

void certificate_watch::check_certificates() {
  auto now = std::chrono::steady_clock::now();
  auto reminds = now >= next_reminder_.load();
  if (reminds)
    next_reminder_ = now + std::chrono::days{1};
  auto refusal = read_changes();
  if (!refusal.empty() && (reminds || !known_.contains(refusal)))
    log_.write(log_level::warning, "certificate_rejected",
               {{"detail", refusal}});
  std::vector<certificate_status> result;
  for (auto& x : store_.terms())
    result.push_back({"store", x});
  if (node_)
    for (auto& x : node_->dates().terms())
      result.push_back({"node", x});
  if (tell_)
    tell_(result);
  std::set<std::string> texts{refusal};
  for (auto& [use, x] : result)
    if (auto is_new = !known_.contains(x.text);
        texts.insert(x.text).second && (is_new || reminds))
      report(x, is_new);
  known_ = std::move(texts);
}

std::string certificate_watch::read_changes() {
  // Read the files again if they have changed, or if the last attempt got
  // nothing, which a shortage of descriptors or memory may have caused.
  if (auto stamp = internal::stamp_of(store_files_);
      stamp != store_stamp_ || store_.terms().empty()) {
    store_ = internal::certificate_dates{store_files_};
    store_stamp_ = std::move(stamp);
  }
  try {
    if (node_)
      node_->refresh();
    else if (!node_files_.empty())
      node_.emplace(node_files_, internal::tls_role::server);
  } catch (const std::runtime_error& x) {
    // Report the error only if earlier files were usable. At startup, the node
    // reports unusable files itself.
    if (node_)
      return x.what() + std::string{"; the old files stay in use"};
  }
  return {};
}

void certificate_watch::report(const internal::certificate_term& x,
                               bool is_new) {
  if (!x.is_usable())
    log_.write(log_level::error, "certificate_invalid", {{"detail", x.text}});
  else if (x.state == internal::validity::expiring)
    log_.write(log_level::warning, "certificate_expiring",
               {{"detail", x.text}});
  else if (is_new)
    log_.write(log_level::info, "certificate_valid", {{"detail", x.text}});
}

} // namespace leasehold::app
