// SPDX-License-Identifier: Apache-2.0
#include "leasehold/http/fleet_page.hpp"

#include "leasehold/http/document.hpp"
#include "leasehold/http/fleet_parts.hpp"
#include "leasehold/http/timeline.hpp"
#include "leasehold/overview/packed_runs.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/text/escape.hpp"
#include "leasehold/text/fleet.hpp"
#include "leasehold/text/remedy.hpp"
#include "leasehold/text/runs.hpp"
#include "leasehold/text/warnings.hpp"
#include "leasehold/unit/reporter.hpp"

#include <algorithm>
#include <deque>
#include <set>

namespace leasehold::app::http {

namespace {

using fleet::unit_condition;
using fleet::unit_report;

// These limits keep each kind of trouble, and the first units of the timeline,
// on the first screen even if the fleet is large.
constexpr std::size_t crashes_shown = 3;
constexpr std::size_t troubles_shown = 3;
constexpr std::size_t errors_shown = 8;
constexpr std::size_t past_failures_shown = 2;
constexpr std::size_t loads_shown = 3;
constexpr std::size_t members_shown = 8;

constexpr std::size_t units_per_page = 50;
constexpr std::size_t most_map_squares = 2000;

class fleet_page {
public:
  fleet_page(const fleet::overview& all, const holder_colors& colors,
             const page_query& query)
    : all_(all), query_(query), now_us_(all.fleet.now_us), colors_(colors),
      loads_(loads_of(all)) {
    // nop
  }

  html body() const {
    auto units = find_units(all_, query_.text);
    std::erase_if(units,
                  [this](auto* x) { return !query_.selects(*x, now_us_); });
    if (query_.is_filtered() || query_.is_searching || query_.page > 1)
      return tiles() + runs(units);
    return markup("{}<div class=halves><div>{}</div><div>{}</div></div>{}",
                  tiles(), attention(units) + failures(units), members(),
                  runs(units) + schedules());
  }

private:
  html tiles() const {
    auto result = markup("<div class=tiles><a href=./><b>{}</b>unit{}</a>",
                         all_.units.size(), all_.units.size() == 1 ? "" : "s");
    auto counts = count_conditions(all_);
    for (std::size_t i = 0; i < counts.size(); ++i) {
      auto condition = static_cast<unit_condition>(i);
      page_query only{.condition = to_string(condition)};
      if (counts.at(i) > 0)
        result += markup(
          "<a{} href=\"{}\"><b>{}</b>{}</a>",
          only.condition == query_.condition ? markup(" class=chosen") : "",
          only.link(), counts.at(i), badge(condition));
    }
    // Add a link to the card that a phone shows only far down the page.
    if (auto count = std::ranges::count_if(all_.units, [this](auto& x) {
          return past_failure(x, now_us_) != nullptr;
        }))
      result
        += markup("<a href=./#failures><b>{}</b>went wrong earlier</a>", count);
    return result + markup("</div>\n");
  }

  /// Whether the first holder has more leases than any other.
  bool holds_most() const {
    return loads_.size() > 1 && loads_[1].held < loads_[0].held;
  }

  static html item(const html& mark, const html& text) {
    return markup("<div class=\"row item\">{}<div>{}</div></div>\n", mark,
                  text);
  }

  /// Units with one kind of trouble.
  struct group {
    unit_refs units;
    html mark;
    page_query link;
    /// How many of the first units have errors that differ.
    std::size_t distinct = 1;
    std::size_t shown = 0;
  };

  /// Moves one unit for each error to the front, and returns their number.
  static std::size_t put_errors_first(unit_refs& units) {
    std::set<std::string> errors;
    auto front = units.begin();
    for (auto x = front; x != units.end() && errors.size() < errors_shown; ++x)
      if (const auto* run = trouble_run(**x);
          errors
            .insert(run == nullptr ? ""
                                   : run->note.detail + error_of(*run).source())
            .second)
        std::rotate(front++, x, x + 1);
    return errors.size();
  }

  /// Lists the first unit of each group, then those with other errors, and
  /// further ones while fewer than `most` are listed in all. A link leads to
  /// the rest of each group.
  template <class Describe>
  static html items(std::vector<group> groups, std::size_t most,
                    Describe describe) {
    std::size_t count = 0;
    for (std::size_t round = 0; round < errors_shown; ++round)
      for (auto& x : groups)
        if (x.shown < x.units.size()
            && (round == 0
                || count < (round < x.distinct ? errors_shown : most))) {
          ++x.shown;
          ++count;
        }
    html result;
    for (auto& x : groups) {
      for (std::size_t i = 0; i < x.shown; ++i)
        result += item(x.mark,
                       unit_link(*x.units[i]) + " · " + describe(*x.units[i]));
      // The rest may have other errors than the unit before, so it gets a row.
      if (x.shown < x.units.size())
        result += item(x.mark, markup("<a href=\"{}\">and {} more</a>",
                                      x.link.link(), x.units.size() - x.shown));
    }
    return result;
  }

  html missing_members() const {
    html rows;
    if (lacks_members(all_))
      rows += item(badge("no members", tone::bad), "No pool is running.");
    for (auto& [pool, text] : failing_members(all_.fleet))
      rows += item(badge("member", tone::bad), text);
    for (std::size_t i = 0; i < std::min(all_.problems.size(), members_shown);
         ++i)
      rows += item(badge("member", tone::bad), all_.problems[i].text);
    for (auto& x : all_.types)
      if (auto text = health_text(x, all_.fleet.now_us); !text.empty())
        rows += item(badge("entities", tone::bad), text);
    std::size_t count = 0;
    for (auto& x : loads_)
      if (x.has_crashed() && ++count <= crashes_shown)
        rows += item(badge("member", tone::bad),
                     markup("<a class=name href=\"{}\">{}</a> · {}",
                            page_query{.holder = x.holder_id}.link(),
                            shown_id(x.holder_id), load_text(x, now_us_)));
    return rows;
  }

  html trouble_of(const unit_report& x) const {
    const auto* run = trouble_run(x);
    return markup("{}{} <code class=\"soft small\">{}</code>{}",
                  run != nullptr ? due_of(*run) : "",
                  condition_text(x, all_.fleet), remedy_of(x, all_.fleet),
                  run != nullptr ? error_of(*run) : "");
  }

  html unit_warnings(const unit_refs& units) const {
    html rows;
    std::size_t count = 0;
    for (const auto* x : units)
      if (x->has_warning() && ++count <= troubles_shown)
        rows += item(badge("warning", tone::attention),
                     unit_link(*x) + " · "
                       + warning_text(unpacked(*x, now_us_), all_.fleet));
    if (count > troubles_shown)
      rows += markup("<div class=note>and {} more, which <code>leasehold "
                     "list</code> shows</div>",
                     count - troubles_shown);
    return rows;
  }

  html past_trouble_of(const run_record& run) const {
    return due_of(run) + run_text(run, now_us_) + error_of(run);
  }

  html schedules() const {
    html rows;
    for (auto& [pool, text] : schedules_of(all_.fleet))
      rows += markup("<div class=row><span class=name>{}</span><div "
                     "class=\"soft small\">{}</div></div>\n",
                     pool, schedule_text(text, now_us_));
    return rows.empty() ? rows : card("schedules", "Schedules", rows);
  }

  html attention(const unit_refs& units) const {
    std::vector<group> groups;
    for (auto condition : {unit_condition::quarantined, unit_condition::failed,
                           unit_condition::failing, unit_condition::uncovered,
                           unit_condition::late}) {
      auto some = units;
      std::erase_if(some, [&](auto* x) { return x->condition != condition; });
      auto distinct = put_errors_first(some);
      groups.push_back({std::move(some),
                        badge(condition),
                        {.condition = to_string(condition)},
                        distinct});
    }
    auto rows
      = items(std::move(groups), troubles_shown,
              [this](auto& x) { return trouble_of(unpacked(x, now_us_)); })
        + unit_warnings(units) + missing_members();
    for (auto& [pool, text] : schedule_conflicts(all_.fleet))
      rows += item(badge("schedule", tone::attention), text);
    auto& wishes = all_.fleet.wishes;
    for (std::size_t i = 0; i < std::min(wishes.size(), members_shown); ++i)
      rows += item(badge(to_string(wishes[i].kind), tone::attention),
                   markup("<span title=\"{}\">{}</span>", wish_text(wishes[i]),
                          wish_summary(wishes[i], now_us_)));
    if (wishes.size() > members_shown)
      rows += markup("<div class=note><a href=process>and {} more "
                     "wishes</a></div>",
                     wishes.size() - members_shown);
    if (rows.empty())
      rows = markup(
        "<div class=row>{} is failing, uncovered, late or paused.</div>",
        badge("Nothing", tone::good));
    return card("attention", "Needs attention", rows);
  }

  html failures(const unit_refs& units) const {
    std::vector<group> groups;
    for (auto ending :
         {run_ending::failed, run_ending::quarantined, run_ending::crashed,
          run_ending::lost, run_ending::broken}) {
      auto some = units;
      std::erase_if(some, [&](auto* x) {
        auto* run = past_failure(*x, now_us_);
        return run == nullptr || run->ending != ending;
      });
      std::ranges::stable_sort(some, std::greater{}, [](auto* x) {
        return x->last_failure()->ended_us;
      });
      groups.push_back({std::move(some),
                        badge(to_string(ending), tone::quiet),
                        {.failure = to_string(ending)}});
    }
    auto rows = items(std::move(groups), past_failures_shown, [this](auto& x) {
      return past_trouble_of(*x.last_failure());
    });
    return rows.empty() ? rows
                        : card("failures",
                               markup("Went wrong earlier<small>in the last 7 "
                                      "days</small>"),
                               rows);
  }

  html members() const {
    auto count
      = std::ranges::count_if(loads_, [](auto& x) { return !x.pools.empty(); });
    html rows;
    for (std::size_t i = 0; i < loads_.size(); ++i) {
      auto& x = loads_[i];
      auto most = loads_.front().held;
      if (i == loads_shown)
        rows += markup("<details><summary class=note>{} more</summary>",
                       loads_.size() - i);
      rows += markup(
        "<div class=\"row member {}\"><div class=line><a class=name "
        "href=\"{}\">{}</a><b>{}{} held</b></div><div class=load><i "
        "style=\"width:{}%\"></i></div><div class=\"soft small\">{}</div>"
        "</div>\n",
        colors_.of(x.holder_id), page_query{.holder = x.holder_id}.link(),
        shown_id(x.holder_id),
        i == 0 && holds_most() ? markup("<span class=soft>most: </span>") : "",
        x.held, most == 0 ? 0 : 100 * x.held / most, load_text(x, now_us_));
    }
    if (loads_.size() > loads_shown)
      rows += markup("</details>");
    if (count == 0)
      rows += markup("<div class=note>No pool is running.</div>");
    auto others = std::ranges::count_if(
      loads_, [](auto& x) { return x.pools.empty() && x.held > 0; });
    return card(
      "members",
      markup("Members<small>{}{}</small>", count,
             others == 0 ? "" : markup(", and {} outside of pools", others)),
      rows);
  }

  /// Draws one small square for each unit, so that all units are visible
  /// although the list has several pages.
  html map(const unit_refs& units) const {
    if (units.size() <= units_per_page || units.size() > most_map_squares)
      return {};
    auto result = markup("<div class=\"row map\">");
    for (auto* x : units) {
      auto color = tone_of(x->condition);
      result += markup(
        "<a class=\"{}\" tabindex=-1 href=\"{}\" title=\"{}: {}\"></a>",
        color == tone::bad         ? "bad"
        : color == tone::attention ? "warn"
        : color == tone::good      ? colors_.of(x->holder_id)
                                   : "",
        page_query{.id = x->work_id}.link(), x->work_id,
        to_string(x->condition));
    }
    return result + markup("</div>\n");
  }

  /// The last success of periodic work, and its next run if a pool will start
  /// one.
  html timing_of(const unit_report& x) const {
    auto text = x.success_us() == 0 ? html{"no success yet"}
                                    : markup("last success {}",
                                             time_ago(x.success_us(), now_us_));
    auto next_us = std::max(x.due_us, x.retry_us);
    if (x.awaits_place)
      text += markup("<br>waits for a place");
    else if (next_us > now_us_ && has_running_pool(x, all_.fleet)
             && x.condition != unit_condition::paused
             && x.condition != unit_condition::quarantined)
      text += markup("<br>next run in {}",
                     internal::approximate(duration{next_us - now_us_}));
    return markup("<div class=\"soft small\">{}</div>", text);
  }

  html unit_row(const unit_report& x, const timeline& axis) const {
    const auto& holder = x.holder_id;
    auto progress = progress_bar(x);
    if (x.due_us != 0 && (x.standing.owed_us != 0 || holder.empty()))
      progress += timing_of(x);
    else if (progress.empty() && x.condition == unit_condition::idle)
      progress = markup("<span class=\"soft small\">{}</span>",
                        condition_text(x, all_.fleet));
    auto result = markup(
      "<div class=\"row unit\"><div>{}</div><div>{}</div><div class=small>{}"
      "</div><div>{}</div>{}</div>\n",
      unit_link(x), badge(x.condition),
      holder.empty() ? markup("<span class=soft>–</span>")
                     : colors_.label(holder),
      progress, axis.draw(x));
    // A filtered view also says what is wrong with each unit, because the "and
    // N more" links in the lists of troubled units lead to it.
    auto* failure = past_failure(x, now_us_);
    if (!query_.failure.empty() && failure != nullptr)
      return result + remark(past_trouble_of(*failure));
    if (query_.is_filtered() && x.condition <= unit_condition::paused)
      return result + remark(trouble_of(x));
    return result;
  }

  static html remark(const html& text) {
    return markup("<div class=\"row soft small\" "
                  "style=\"border:0;padding-top:0\">{}</div>\n",
                  text);
  }

  html pages(std::size_t page, std::size_t count) const {
    if (count <= 1)
      return {};
    auto to = [this](std::size_t number, const char* text) {
      auto other = query_;
      other.page = number;
      return markup("<a href=\"{}#timeline\">{}</a>", other.link(), text);
    };
    return markup(
      "<div class=\"note pages\"><span>page {} of {}</span>{}{}</div>", page,
      count, page > 1 ? to(1, "first") + to(page - 1, "previous") : "",
      page < count ? to(page + 1, "next") + to(count, "last") : "");
  }

  html runs(const unit_refs& units) const {
    auto count = (units.size() + units_per_page - 1) / units_per_page;
    auto page = std::clamp<std::size_t>(count, 1, query_.page);
    std::deque<unit_report> whole;
    unit_refs shown;
    for (auto i = (page - 1) * units_per_page;
         i < std::min(page * units_per_page, units.size()); ++i)
      shown.push_back(&whole.emplace_back(unpacked(*units[i], now_us_)));
    timeline axis{shown, query_, now_us_, colors_};
    html rows;
    if (query_.is_searching)
      rows += markup(
        "<form class=row action=./><input name=q type=search autofocus "
        "aria-label=\"Find units\" placeholder=\"Part of a work ID, holder or "
        "pool\" value=\"{}\"><button>Find</button></form>",
        query_.text);
    rows += map(units);
    rows += markup("<div class=\"row unit head\"><div>Work</div><div>Condition"
                   "</div><div>Holder</div><div>Progress</div>{}</div>\n",
                   axis.axis());
    for (auto* x : shown)
      rows += unit_row(*x, axis);
    if (units.empty())
      rows += markup("<div class=note>{}</div>",
                     all_.units.empty() ? "No work has run in this store yet."
                                        : "No unit matches.");
    html title = "Timeline";
    if (query_.is_filtered())
      title += markup(
        "<small>{} of {} units: {} · <a href=./>show all</a></small>",
        units.size(), all_.units.size(),
        query_.text + query_.condition + query_.holder + query_.failure);
    return card(
      "timeline", title, rows + pages(page, count) + axis.legend(shown),
      markup("{}<a href=\"{}\">Find a unit</a>", axis.choices(),
             page_query{.text = query_.text, .is_searching = true}.link()));
  }

  const fleet::overview& all_;
  const page_query& query_;
  std::int64_t now_us_;
  const holder_colors& colors_;
  std::vector<holder_load> loads_;
};

} // namespace

std::string make_fleet_page(const process_status& server,
                            const fleet_snapshot& seen,
                            const holder_colors& colors,
                            const page_query& query) {
  auto trouble = std::ranges::count_if(
    seen.all->units, [](auto& x) { return internal::is_trouble(x.condition); });
  trouble += std::ssize(seen.all->problems);
  auto plain = query;
  plain.id.clear();
  return make_document(
    server,
    {.title = trouble == 0 ? "fleet" : formatted("{} in trouble", trouble),
     .body
     = warnings_of(seen)
       + (seen.is_known() ? fleet_page{*seen.all, colors, plain}.body() : ""),
     .fleet_condition = fleet_badge(seen),
     .has_trouble = trouble > 0,
     .refreshes = !query.is_searching});
}

} // namespace leasehold::app::http
