// SPDX-License-Identifier: Apache-2.0
#include "leasehold/http/timeline.hpp"

#include "leasehold/support/format.hpp"
#include "leasehold/text/escape.hpp"
#include "leasehold/text/runs.hpp"
#include "leasehold/unit/reporter.hpp"

#include <algorithm>
#include <array>
#include <set>

namespace leasehold::app::http {

namespace {

using namespace std::chrono_literals;

// The classes c0 to c7 of fleet.css.
constexpr std::size_t holder_color_count = 8;

constexpr std::array<duration, 7> timeline_spans{1min, 5min, 20min,  1h,
                                                 6h,   24h,  7 * 24h};

constexpr std::string_view failure_shape = "M-5 0h10l-5 9z";

duration fitting_span(const unit_refs& units, std::int64_t now_us) {
  auto oldest_us = now_us;
  for (auto* x : units)
    for (auto& run : x->runs)
      if (!run.is_detached && run.began_us != 0)
        oldest_us = std::min(oldest_us, run.began_us);
  // The span of a week is never chosen automatically, because the runs of last
  // night would be too narrow to see.
  return *std::find_if(timeline_spans.begin(), timeline_spans.end() - 2,
                       [&](auto x) { return x.count() >= now_us - oldest_us; });
}

} // namespace

void holder_colors::update(const fleet_snapshot& seen) {
  std::set<std::string_view> present;
  std::set<std::string_view> former;
  for (auto& x : seen.all->fleet.members)
    present.insert(x.holder_id);
  for (const auto& [holder, is_at_work] : *seen.holders)
    (is_at_work ? present : former).insert(holder);
  std::erase_if(indexes_, [&](auto& x) {
    return !present.contains(x.first) && !former.contains(x.first);
  });
  // How many present and former holders have each colour.
  std::array<std::pair<int, int>, holder_color_count> uses{};
  for (auto& [holder, index] : indexes_)
    ++(present.contains(holder) ? uses.at(index).first : uses.at(index).second);
  for (auto* holders : {&present, &former})
    for (auto holder : *holders) {
      auto least = std::ranges::min_element(uses);
      auto is_free = *least == std::pair{0, 0};
      if (indexes_.contains(holder) || (holders == &former && !is_free))
        continue;
      auto index = static_cast<std::size_t>(least - uses.begin());
      // Take the colour away from any former holder that has it.
      std::erase_if(indexes_, [&](auto& x) {
        return x.second == index && !present.contains(x.first);
      });
      indexes_.emplace(holder, index);
      *least = {least->first + 1, 0};
    }
}

std::string holder_colors::of(std::string_view holder) const {
  auto pos = indexes_.find(holder);
  return pos == indexes_.end() ? "other" : formatted("c{}", pos->second);
}

html holder_colors::label(std::string_view holder) const {
  return markup("<i class=\"swatch {}\"></i>{}", of(holder), shown_id(holder));
}

timeline::timeline(const unit_refs& units, const page_query& query,
                   std::int64_t now_us, const holder_colors& colors)
  : query_(query), colors_(colors), now_us_(now_us),
    span_(query.span >= 1s ? query.span : fitting_span(units, now_us)) {
  // nop
}

html timeline::choices() const {
  auto result = markup("<span class=choices>");
  auto other = query_;
  for (auto span : timeline_spans) {
    other.span = span;
    result += span == span_
                ? markup("<b>{}</b>", internal::format_duration(span))
                : markup("<a href=\"{}#timeline\">{}</a>", other.link(),
                         internal::format_duration(span));
  }
  return result + markup("</span>");
}

html timeline::axis() const {
  auto* format = span_ > 24h    ? "%b %d"
                 : span_ > 1h   ? "%a %H:%M"
                 : span_ > 5min ? "%H:%M"
                                : "%H:%M:%S";
  return markup(
    "<div class=axis><span>{}</span><span>{}</span><span>now</span></div>",
    local_time(now_us_ - span_.count(), format),
    local_time(now_us_ - span_.count() / 2, format));
}

double timeline::position(std::int64_t time_us) const {
  return std::clamp(100
                      - 100 * static_cast<double>(now_us_ - time_us)
                          / static_cast<double>(span_.count()),
                    0.0, 100.0);
}

html timeline::bar(std::int64_t from_us, std::int64_t to_us,
                   std::string_view kind, const std::string& title) const {
  constexpr double least_width = 0.5;
  if (to_us < now_us_ - span_.count())
    return {};
  auto width = std::max(position(to_us) - position(from_us), least_width);
  auto is_gap = kind == "gap";
  return markup("<rect class=\"{}\" x=\"{:.2f}%\" width=\"{:.2f}%\" "
                "y={} height={}><title>{}</title></rect>",
                kind, std::min(position(from_us), 100 - width), width,
                is_gap ? 10 : 5, is_gap ? 4 : 14, title);
}

html timeline::draw(const fleet::unit_report& x) const {
  html bars;
  html marks;
  // The loop below draws the runs from newest to oldest, each with the gap
  // after it in which nobody worked. `next_us` is the end of that gap: the
  // start of the next newer run, or the present for a unit in trouble. If it is
  // 0, no gap is drawn.
  auto next_us = internal::is_trouble(x.condition) ? now_us_ : 0;
  if (x.runs.empty() && next_us != 0)
    bars = bar(x.due_us, now_us_, "gap", "nobody has worked on it");
  for (auto& run : x.runs) {
    auto end_us = run.ended_us == 0 ? now_us_ : run.ended_us;
    // A crashed run stopped working before its lease ended, so its bar ends at
    // its last sign of life. A quarantined run without failure counts
    // (`standing`) was recorded by an older leasehold, and its bar ends where
    // it begins.
    auto work_end_us
      = run.ending == run_ending::crashed ? run.seen_us
        : run.ending == run_ending::quarantined && !run.note.standing
          ? run.began_us
          : end_us;
    auto gap_us = !is_success(run.ending) ? work_end_us
                  : next_us == now_us_    ? x.due_us
                                          : 0;
    if (!run.is_detached && gap_us != 0 && next_us - gap_us > 1'000'000)
      bars = bar(gap_us, next_us, "gap",
                 "nobody worked on it for "
                   + internal::approximate(duration{next_us - gap_us}))
             + bars;
    auto title = run_text(run, now_us_);
    if (run.began_us != 0)
      title += "; took " + internal::approximate(length_of(run, now_us_));
    bars += bar(run.began_us, work_end_us, "run " + colors_.of(run.holder_id),
                title);
    if (is_failure(run.ending) && work_end_us >= now_us_ - span_.count())
      marks += markup("<svg x=\"{:.2f}%\"><path class=failure "
                      "d=\"{}\"><title>{}</title></path></svg>",
                      position(work_end_us), failure_shape, title);
    next_us = run.began_us;
  }
  return markup("<svg class=runs role=img aria-label=\"{} runs\"><line "
                "x2=\"100%\" y1=12 y2=12 />{}{}</svg>",
                x.runs.size(), bars, marks);
}

html timeline::legend(const unit_refs& units) const {
  std::set<std::string_view> holders;
  auto has_others = false;
  for (auto* x : units)
    for (auto& run : x->runs) {
      if (run.ended_us != 0 && run.ended_us < now_us_ - span_.count())
        continue;
      if (colors_.of(run.holder_id) == "other")
        has_others = true;
      else
        holders.insert(run.holder_id);
    }
  auto result = markup("<div class=\"note legend\">");
  for (auto holder : holders)
    result += markup("<span>{}</span>", colors_.label(holder));
  if (has_others)
    result
      += markup("<span><i class=\"swatch other\"></i>former holders</span>");
  return result
         + markup("<span><svg viewBox=\"-6 -1 12 10\"><path class=failure "
                  "d=\"{}\"/></svg>went wrong</span><span><i "
                  "class=\"swatch gap\"></i>nobody worked on it</span>"
                  "<span>times in {}</span></div>",
                  failure_shape, local_time(now_us_, "%Z"));
}

} // namespace leasehold::app::http
