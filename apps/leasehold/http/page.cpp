// SPDX-License-Identifier: Apache-2.0
#include "leasehold/http/page.hpp"

#include "leasehold/support/format.hpp"
#include "leasehold/text/fleet.hpp"
#include "leasehold/text/quantity.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::app::http {

namespace {

// Keeps the page readable; /status.json has all units.
constexpr std::size_t shown_units = 200;

std::string span_of(std::chrono::steady_clock::duration x) {
  return elapsed(std::max(x, std::chrono::steady_clock::duration::zero()));
}

struct phase_style {
  std::string_view css_class;
  std::string_view mark;
  /// The sort order: units in trouble, running units, the rest.
  int rank;
};

// Each colour comes with a symbol.
phase_style style_of(const unit_status& x) {
  switch (x.phase) {
    case shown_phase::running:
      return {"good", "●", 2};
    case shown_phase::backoff:
    case shown_phase::stopping:
      return {"warn", "▲", 1};
    case shown_phase::dead:
    case shown_phase::quarantined:
      return {"bad", "✗", 0};
    case shown_phase::paused:
      return {"warn", "‖", 3};
    case shown_phase::retired:
      return {"soft", "✓", 4};
    default:
      return {"soft", "○", 3};
  }
}

html no_value() {
  return markup("<span class=soft>–</span>");
}

html window_cell(const unit_status& x, const pool_status& pool,
                 steady_time now) {
  if (x.number == 0)
    return no_value();
  auto left
    = std::max(x.window_end - now, std::chrono::steady_clock::duration::zero());
  auto percent = std::clamp<std::int64_t>(
    100 * left / std::max(pool.ttl, duration{1}), 0, 100);
  auto low = percent < 20;
  return markup("<div class=window><div class=\"track{}\"><i "
                "style=\"width:{}%\"></i></div><span>{}{}</span></div>",
                low ? " low" : "", percent, span_of(left),
                low ? markup(" <span class=warn>▲ low</span>") : "");
}

html remark_cell(const unit_status& x, steady_time now) {
  switch (x.phase) {
    case shown_phase::running:
      if (x.prior_holder.empty())
        return markup("<span class=soft>first run</span>");
      return markup("{}{} <span class=soft>({})</span>",
                    x.prior_exit == exit_mode::expired
                      ? markup("<span class=warn>▲</span> ")
                      : "",
                    x.prior_holder, to_string(x.prior_exit));
    case shown_phase::backoff:
      return markup("{}; {}{}",
                    x.again_at > now ? "again in " + span_of(x.again_at - now)
                                     : std::string{"waiting for its turn"},
                    x.problem,
                    x.failures_in_a_row > 1
                      ? markup(" ({} times in a row)", x.failures_in_a_row)
                      : "");
    case shown_phase::quarantined:
      return markup("{} ({} times in a row)", x.problem, x.failures_in_a_row);
    case shown_phase::stopping:
    case shown_phase::paused:
    case shown_phase::dead:
      return x.problem;
    default:
      return no_value();
  }
}

void add_unit(html& to, const unit_status& x, const pool_status& pool,
              steady_time now) {
  auto style = style_of(x);
  to += markup(
    "<tr><td class=id>{}</td><td><span class=\"{}\">{} {}</span></td>"
    "<td class=number>{}</td><td>{}</td><td>{}</td><td class=number>{}</td>"
    "<td>{}</td><td>{}</td></tr>\n",
    x.work_id, style.css_class, style.mark, name_of(x.phase),
    x.number != 0 ? std::to_string(x.number) : "–", window_cell(x, pool, now),
    x.stored_at ? span_of(now - *x.stored_at) + " ago" : no_value(),
    x.state_bytes ? short_size(*x.state_bytes) : no_value(),
    span_of(now - x.since), remark_cell(x, now));
}

std::vector<const unit_status*> sorted(const pool_status& pool) {
  std::vector<const unit_status*> result;
  for (auto& unit : pool.units)
    result.push_back(&unit);
  std::ranges::stable_sort(result, {},
                           [](auto* x) { return style_of(*x).rank; });
  return result;
}

html figure(std::string_view name, std::string_view value,
            std::string_view kind = "") {
  return markup("<div><dt>{}</dt><dd class=\"{}\">{}</dd></div>", name, kind,
                value);
}

void add_pool(html& to, const pool_status& pool, steady_time now) {
  auto counts = count(pool);
  auto failing = counts.in(shown_phase::backoff) + counts.in(shown_phase::dead)
                 + counts.in(shown_phase::quarantined);
  auto held = pool.max_held == 0
                ? std::to_string(counts.held)
                : formatted("{} of {}", counts.held, pool.max_held);
  to += markup(
    "<section class=card><div class=top><h2>{}<small>pool, ttl {}</small></h2>"
    "<dl>{}{}{}{}</dl></div>\n",
    pool.name, internal::format_duration(pool.ttl),
    figure("units", std::to_string(pool.units.size())),
    figure("held here", held),
    figure("held elsewhere", std::to_string(counts.in(shown_phase::elsewhere))),
    failing == 0 ? figure("failing", "0", "good")
                 : figure("failing", "▲ " + std::to_string(failing), "warn"));
  to += markup(
    "<div class=scroll><table><thead><tr><th scope=col>Work<th scope=col>"
    "State<th scope=col class=number>Token<th scope=col>Window<th "
    "scope=col>Checkpoint<th scope=col class=number>Size<th "
    "scope=col>Since<th scope=col>Taken over from, or problem</tr></thead>"
    "<tbody>\n");
  auto units = sorted(pool);
  for (std::size_t i = 0; i < std::min(units.size(), shown_units); ++i)
    add_unit(to, *units[i], pool, now);
  to += markup("</tbody></table></div>");
  if (units.size() > shown_units)
    to += markup("<div class=note>{} more units are in /status.json"
                 "</div>",
                 units.size() - shown_units);
  to += markup("</section>\n");
}

void add_elections(html& to, const process_status& x) {
  if (x.elections.empty())
    return;
  to += markup(
    "<section class=card><div class=top><h2>Elections</h2></div><div "
    "class=scroll><table><thead><tr><th scope=col>Election<th "
    "scope=col>State<th scope=col class=number>Token<th scope=col>Since<th "
    "scope=col>Taken over from</tr></thead><tbody>\n");
  for (auto& each : x.elections) {
    auto leads = each.number != 0;
    to += markup(
      "<tr><td class=id>{}</td><td>{}</td><td class=number>{}</td><td>{}</td>"
      "<td>{}</td></tr>\n",
      each.name,
      leads                ? markup("<span class=good>● leading</span>")
      : each.paused        ? markup("<span class=warn>‖ paused</span>")
      : each.led_elsewhere ? markup("<span class=soft>○ standby</span>")
                           : markup("<span class=soft>○ not leading</span>"),
      leads ? std::to_string(each.number) : "–", span_of(x.now - each.since),
      leads && !each.prior_holder.empty()
        ? markup("{} <span class=soft>({})</span>", each.prior_holder,
                 to_string(each.prior_exit))
        : no_value());
  }
  to += markup("</tbody></table></div></section>\n");
}

/// Adds nothing if there are no lines.
void add_lines(html& to, std::string_view title, const html& lines) {
  if (!lines.empty())
    to += markup("<section class=card><div class=top><h2>{}</h2></div>"
                 "<pre>{}</pre></section>\n",
                 title, lines);
}

} // namespace

std::string make_page(const process_status& x) {
  html body;
  html wishes;
  for (auto& wish : x.view.wishes)
    wishes += markup("{}\n", wish_text(wish));
  add_lines(body, "Pauses and handovers", wishes);
  for (auto& pool : x.pools)
    add_pool(body, pool, x.now);
  add_elections(body, x);
  html newest_first;
  for (auto line = x.events.rbegin(); line != x.events.rend(); ++line)
    newest_first += markup("{}\n", *line);
  add_lines(body, "Recent events", newest_first);
  return make_document(x, {.title = x.holder_id, .body = std::move(body)});
}

} // namespace leasehold::app::http
