// SPDX-License-Identifier: Apache-2.0
#include "leasehold/http/page.hpp"

#include "leasehold/text/fleet.hpp"
#include "leasehold/text/quantity.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace leasehold::app::http {

namespace {

// A page that nobody can overlook helps nobody; /status.json has all of them.
constexpr std::size_t shown_units = 200;

std::string span_of(std::chrono::steady_clock::duration x) {
  return elapsed(std::max(x, std::chrono::steady_clock::duration::zero()));
}

struct look {
  std::string_view kind;
  std::string_view mark;
  /// The order: what needs attention, then what runs, then the rest.
  int rank;
};

// Never by colour alone.
look look_of(const unit_status& x) {
  switch (x.phase) {
    case unit_phase::running:
      return {"good", "●", 2};
    case unit_phase::backoff:
    case unit_phase::stopping:
      return {"warn", "▲", 1};
    case unit_phase::dead:
    case unit_phase::quarantined:
      return {"bad", "✗", 0};
    case unit_phase::paused:
      return {"warn", "‖", 3};
    case unit_phase::retired:
      return {"soft", "✓", 4};
    default:
      return {"soft", "○", 3};
  }
}

std::string window_cell(const unit_status& x, const pool_status& pool,
                        steady_time now) {
  if (x.number == 0)
    return "<span class=soft>–</span>";
  auto left
    = std::max(x.window_end - now, std::chrono::steady_clock::duration::zero());
  auto percent = std::clamp<std::int64_t>(
    100 * left / std::max(pool.ttl, duration{1}), 0, 100);
  auto low = percent < 20;
  return fmt::format("<div class=window><div class=\"track{}\"><i "
                     "style=\"width:{}%\"></i></div><span>{}{}</span></div>",
                     low ? " low" : "", percent, span_of(left),
                     low ? " <span class=warn>▲ low</span>" : "");
}

std::string checkpoint_cell(const unit_status& x, steady_time now) {
  if (x.stored_at)
    return span_of(now - *x.stored_at) + " ago";
  return "<span class=soft>–</span>";
}

std::string size_cell(const unit_status& x) {
  return x.state_bytes ? short_size(*x.state_bytes)
                       : "<span class=soft>–</span>";
}

std::string remark_cell(const unit_status& x, steady_time now) {
  switch (x.phase) {
    case unit_phase::running:
      if (x.prior_holder.empty())
        return "<span class=soft>first run</span>";
      return fmt::format(
        "{}{} <span class=soft>({})</span>",
        x.prior_exit == exit_mode::expired ? "<span class=warn>▲</span> " : "",
        escape_html(x.prior_holder), to_string(x.prior_exit));
    case unit_phase::backoff:
      return fmt::format(
        "{}; {}{}",
        x.again_at > now ? "again in " + span_of(x.again_at - now)
                         : std::string{"waiting for its turn"},
        escape_html(x.problem),
        x.failures_in_a_row > 1
          ? fmt::format(" ({} times in a row)", x.failures_in_a_row)
          : "");
    case unit_phase::quarantined:
      return fmt::format("{} ({} times in a row)", escape_html(x.problem),
                         x.failures_in_a_row);
    case unit_phase::stopping:
    case unit_phase::paused:
    case unit_phase::dead:
      return escape_html(x.problem);
    default:
      return "<span class=soft>–</span>";
  }
}

void add_unit(std::string& to, const unit_status& x, const pool_status& pool,
              steady_time now) {
  auto seen = look_of(x);
  to += fmt::format(
    "<tr><td class=id>{}</td><td><span class={}>{} {}</span></td>"
    "<td class=number>{}</td><td>{}</td><td>{}</td><td class=number>{}</td>"
    "<td>{}</td><td>{}</td></tr>\n",
    escape_html(x.work_id), seen.kind, seen.mark, name_of(x.phase),
    x.number != 0 ? std::to_string(x.number) : "–", window_cell(x, pool, now),
    checkpoint_cell(x, now), size_cell(x), span_of(now - x.since),
    remark_cell(x, now));
}

std::vector<const unit_status*> sorted(const pool_status& pool) {
  std::vector<const unit_status*> result;
  for (auto& unit : pool.units)
    result.push_back(&unit);
  std::ranges::stable_sort(result, {},
                           [](auto* x) { return look_of(*x).rank; });
  return result;
}

std::string figure(std::string_view name, std::string_view value,
                   std::string_view kind = "") {
  return fmt::format("<div><dt>{}</dt><dd class=\"{}\">{}</dd></div>", name,
                     kind, value);
}

void add_pool(std::string& to, const pool_status& pool, steady_time now) {
  auto counts = count(pool);
  auto failing = counts.in(unit_phase::backoff) + counts.in(unit_phase::dead)
                 + counts.in(unit_phase::quarantined);
  auto held = pool.max_held == 0
                ? std::to_string(counts.held)
                : fmt::format("{} of {}", counts.held, pool.max_held);
  to += fmt::format(
    "<section class=card><div class=top><h2>{}<small>pool, ttl {}</small></h2>"
    "<dl>{}{}{}{}</dl></div>\n",
    escape_html(pool.name), format_duration(pool.ttl),
    figure("units", std::to_string(pool.units.size())),
    figure("held here", held),
    figure("held elsewhere", std::to_string(counts.in(unit_phase::elsewhere))),
    failing == 0 ? figure("failing", "0", "good")
                 : figure("failing", "▲ " + std::to_string(failing), "warn"));
  to += "<div class=scroll><table><thead><tr><th scope=col>Work<th scope=col>"
        "State<th scope=col class=number>Token<th scope=col>Window<th "
        "scope=col>Checkpoint<th scope=col class=number>Size<th "
        "scope=col>Since<th scope=col>Taken over from, or problem</tr></thead>"
        "<tbody>\n";
  auto units = sorted(pool);
  for (std::size_t i = 0; i < std::min(units.size(), shown_units); ++i)
    add_unit(to, *units[i], pool, now);
  to += "</tbody></table></div>";
  if (units.size() > shown_units)
    to += fmt::format("<div class=note>{} more units are in /status.json"
                      "</div>",
                      units.size() - shown_units);
  to += "</section>\n";
}

void add_elections(std::string& to, const process_status& x) {
  if (x.elections.empty())
    return;
  to += "<section class=card><div class=top><h2>Elections</h2></div><div "
        "class=scroll><table><thead><tr><th scope=col>Election<th "
        "scope=col>State<th scope=col class=number>Token<th scope=col>Since<th "
        "scope=col>Taken over from</tr></thead><tbody>\n";
  for (auto& each : x.elections) {
    auto leads = each.number != 0;
    to += fmt::format(
      "<tr><td class=id>{}</td><td>{}</td><td class=number>{}</td><td>{}</td>"
      "<td>{}</td></tr>\n",
      escape_html(each.name),
      leads                ? "<span class=good>● leading</span>"
      : each.paused        ? "<span class=warn>‖ paused</span>"
      : each.led_elsewhere ? "<span class=soft>○ standby</span>"
                           : "<span class=soft>○ not leading</span>",
      leads ? std::to_string(each.number) : "–", span_of(x.now - each.since),
      leads && !each.prior_holder.empty() ? fmt::format(
        "{} <span class=soft>({})</span>", escape_html(each.prior_holder),
        to_string(each.prior_exit))
                                          : "<span class=soft>–</span>");
  }
  to += "</tbody></table></div></section>\n";
}

void add_wishes(std::string& to, const std::vector<fleet::wish>& wishes) {
  if (wishes.empty())
    return;
  to += "<section class=card><div class=top><h2>Pauses and "
        "handovers</h2></div><pre>";
  for (auto& x : wishes)
    to += escape_html(wish_text(x)) + '\n';
  to += "</pre></section>\n";
}

void add_events(std::string& to, const std::vector<std::string>& events) {
  if (events.empty())
    return;
  to += "<section class=card><div class=top><h2>Recent events</h2></div><pre>";
  // The newest first.
  for (auto pos = events.rbegin(); pos != events.rend(); ++pos)
    to += escape_html(*pos) + '\n';
  to += "</pre></section>\n";
}

} // namespace

std::string make_page(const process_status& x) {
  std::string body;
  add_wishes(body, x.view.wishes);
  for (auto& pool : x.pools)
    add_pool(body, pool, x.now);
  add_elections(body, x);
  add_events(body, x.events);
  return make_document(x, {.title = x.holder_id, .body = std::move(body)});
}

} // namespace leasehold::app::http
