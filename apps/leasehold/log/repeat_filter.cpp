// SPDX-License-Identifier: Apache-2.0
#include "leasehold/log/repeat_filter.hpp"

namespace leasehold::app {

log_level repeat_filter::on_failure(std::string_view work_id,
                                    std::string_view detail,
                                    clock::time_point now) {
  std::lock_guard guard{mtx_};
  // Forget the series that have had no failure for a whole interval: their
  // failures have become rare, or their unit has left the pool.
  if (now - tidied_at_ >= summary_interval) {
    tidied_at_ = now;
    std::erase_if(all_, [now](auto& each) {
      return now - each.second.failed_at >= summary_interval;
    });
  }
  auto& x = all_[std::string{work_id}];
  x.failed_at = now;
  if (++x.failures <= shown_failures)
    return log_level::warning;
  if (x.failures == shown_failures + 1
      || now - x.summed_at >= summary_interval) {
    x.summed_at = now;
    log_.write(log_level::warning, "repeated",
               {owner_,
                {"work", work_id.empty() ? "-" : std::string{work_id}},
                {"of", std::string{event_}},
                {"times", std::to_string(x.failures)},
                {"detail", std::string{detail}}});
  }
  return log_level::debug;
}

void repeat_filter::on_success(std::string_view work_id) {
  std::lock_guard guard{mtx_};
  if (auto pos = all_.find(work_id); pos != all_.end()) {
    if (pos->second.failures > shown_failures)
      log_.write(log_level::info, "recovered",
                 {owner_,
                  {"work", work_id.empty() ? "-" : std::string{work_id}},
                  {"of", std::string{event_}},
                  {"times", std::to_string(pos->second.failures)}});
    all_.erase(pos);
  }
}

log_level repeat_filter::level_of(std::string_view work_id) const {
  std::lock_guard guard{mtx_};
  auto pos = all_.find(work_id);
  auto is_summed = pos != all_.end() && pos->second.failures > shown_failures
                   && clock::now() - pos->second.failed_at < summary_interval;
  return is_summed ? log_level::debug : log_level::info;
}

} // namespace leasehold::app
