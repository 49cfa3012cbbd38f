// SPDX-License-Identifier: Apache-2.0
#include "leasehold/http/page.hpp"

#include "leasehold/internal/text.hpp"
#include "leasehold/text/escape.hpp"
#include "leasehold/text/fleet.hpp"
#include "leasehold/text/quantity.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace leasehold::app::http {

namespace {

// A page that nobody can overlook helps nobody; /status.json has all of them.
constexpr std::size_t shown_units = 200;

constexpr std::string_view style = R"css(
:root{color-scheme:light dark;--bg:#f5f6f8;--card:#fff;--text:#1b2430;
--soft:#5a6675;--line:#dfe3e9;--good:#17703a;--warn:#8a5300;--bad:#b3261e;
--bar:#2f6fd0;--track:#e4e9f0;--tint:#eef1f5}
@media(prefers-color-scheme:dark){:root{--bg:#11151b;--card:#1a2028;
--text:#e6eaf0;--soft:#9aa7b6;--line:#2c3540;--good:#5fd08a;--warn:#f0b35a;
--bad:#ff8a80;--bar:#6ea8ff;--track:#2a333f;--tint:#222a34}}
*{box-sizing:border-box}
body{margin:0;background:var(--bg);color:var(--text);
font:15px/1.5 system-ui,-apple-system,"Segoe UI",Roboto,"DejaVu Sans",sans-serif}
main,header>div{max-width:1180px;margin:0 auto;padding:0 24px}
header{background:var(--card);border-bottom:1px solid var(--line);
padding:18px 0}
header>div{display:flex;flex-wrap:wrap;gap:6px 28px;align-items:baseline}
h1{font-size:20px;margin:0;letter-spacing:-.01em}
h1 small{font-weight:400;font-size:14px;color:var(--soft);margin-left:6px}
h2{font-size:17px;margin:0}h2 small{font-weight:400;font-size:14px;
color:var(--soft);margin-left:8px}
header .right{margin-left:auto;display:flex;flex-wrap:wrap;gap:4px 20px}
.soft{color:var(--soft)}.good{color:var(--good)}.warn{color:var(--warn)}
.bad{color:var(--bad)}.good,.warn,.bad{font-weight:600}
.card{background:var(--card);border:1px solid var(--line);border-radius:10px;
margin:22px 0;overflow:hidden}
.card>.top{display:flex;flex-wrap:wrap;gap:10px 32px;align-items:center;
padding:16px 20px}
dl{display:flex;flex-wrap:wrap;gap:6px 26px;margin:0 0 0 auto}
dl div{text-align:right}dt{font-size:12px;color:var(--soft)}
dd{margin:0;font-size:18px;font-weight:600;font-variant-numeric:tabular-nums}
.scroll{overflow-x:auto}
table{width:100%;border-collapse:collapse;font-variant-numeric:tabular-nums}
th{font-size:12px;font-weight:600;color:var(--soft);text-align:left;
background:var(--tint)}
th,td{padding:8px 12px;border-top:1px solid var(--line);vertical-align:middle;
white-space:nowrap}
th:first-child,td:first-child{padding-left:20px}
th:last-child,td:last-child{padding-right:20px;white-space:normal;
overflow-wrap:anywhere;min-width:160px}
.number{text-align:right}
.id{font-family:ui-monospace,"SF Mono",Menlo,"DejaVu Sans Mono",monospace;
font-size:14px;max-width:320px;overflow:hidden;text-overflow:ellipsis}
.window{display:flex;align-items:center;gap:10px}
.track{width:130px;height:8px;border-radius:4px;background:var(--track);
overflow:hidden;flex:none}
.track i{display:block;height:100%;border-radius:4px;background:var(--bar)}
.track.low i{background:var(--warn)}
.note{padding:10px 20px;border-top:1px solid var(--line);color:var(--soft)}
.alarm{border-color:var(--bad)}.alarm p{margin:0;padding:12px 20px}
pre{margin:0;padding:14px 20px;border-top:1px solid var(--line);
font:13px/1.65 ui-monospace,"SF Mono",Menlo,"DejaVu Sans Mono",monospace;
white-space:pre-wrap;overflow-wrap:anywhere}
footer{color:var(--soft);padding:0 24px 28px;max-width:1180px;margin:0 auto;
font-size:13px}
)css";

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

void add_header(std::string& to, const process_status& x, bool ready) {
  auto store_good = x.store.known && x.store.code == ec::none && !x.outage;
  to += fmt::format(
    "<header><div><h1>leasehold<small>{}</small></h1><span>{}</span><span "
    "class=soft>up {}</span><span class=right>",
    escape_html(x.version), escape_html(x.holder_id),
    span_of(x.now - x.started));
  to += ready        ? "<span class=good>● ready</span>"
        : x.draining ? "<span class=warn>▲ draining</span>"
                     : "<span class=bad>✗ not ready</span>";
  if (store_good)
    to += fmt::format("<span class=soft>store {}</span><span class=soft>clock "
                      "{}{}</span>",
                      short_time(x.store.took),
                      x.store.clock_offset < duration::zero() ? "" : "+",
                      short_time(x.store.clock_offset));
  to += "</span></div></header>\n";
}

void add_problems(std::string& to, const std::vector<health_check>& checks) {
  to += "<section class=\"card alarm\">";
  for (auto& check : checks)
    if (!check.good)
      to += fmt::format("<p><span class=bad>✗ {}</span> {}</p>", check.name,
                        escape_html(check.detail));
  to += "</section>\n";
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

std::string escape_html(std::string_view text) {
  constexpr std::pair<std::string_view, std::string_view> entities[]
    = {{"&", "&amp;"},
       {"<", "&lt;"},
       {">", "&gt;"},
       {"\"", "&quot;"},
       {"'", "&#39;"}};
  auto result = on_one_line(text);
  for (auto [character, entity] : entities)
    result = internal::replace_all(result, character, entity);
  return result;
}

std::string make_page(const process_status& x) {
  auto checks = check_health(x);
  auto ready = is_ready(checks);
  std::string result
    = fmt::format("<!doctype html>\n<html lang=en><head><meta charset=utf-8>"
                  "<meta name=viewport content=\"width=device-width\"><meta "
                  "http-equiv=refresh content=5><title>{} {} · leasehold"
                  "</title><style>{}</style></head><body>\n",
                  ready ? "●" : "✗", escape_html(x.holder_id), style);
  add_header(result, x, ready);
  result += "<main>";
  if (!ready)
    add_problems(result, checks);
  add_wishes(result, x.view.wishes);
  for (auto& pool : x.pools)
    add_pool(result, pool, x.now);
  add_elections(result, x);
  add_events(result, x.events);
  result += fmt::format(
    "</main><footer>process {} · store {} · refreshes every 5 s · <a "
    "href=/status.json>status.json</a> · <a href=/metrics>metrics</a> · <a "
    "href=\"/readyz?verbose\">readyz</a></footer></body></html>\n",
    x.pid, escape_html(x.store_name));
  return result;
}

} // namespace leasehold::app::http
