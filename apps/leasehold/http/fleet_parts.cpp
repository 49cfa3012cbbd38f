// SPDX-License-Identifier: Apache-2.0
#include "leasehold/http/fleet_parts.hpp"

#include "leasehold/http/page_query.hpp"
#include "leasehold/process/output/output_tail.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/support/text.hpp"
#include "leasehold/text/escape.hpp"
#include "leasehold/text/fleet.hpp"
#include "leasehold/text/quantity.hpp"
#include "leasehold/text/runs.hpp"
#include "leasehold/unit/reporter.hpp"

namespace leasehold::app::http {

namespace {

html quoted_output(const std::string& text) {
  if (text.empty())
    return {};
  html lines;
  for (auto& line : internal::split(text, '\n'))
    lines += markup("{}\n", line);
  return markup("<pre class=output>{}</pre>", lines);
}

} // namespace

html badge(std::string_view text, tone color) {
  auto* kind = color == tone::bad         ? "bad"
               : color == tone::attention ? "warn"
               : color == tone::good      ? "good"
                                          : "soft";
  return markup("<span class=\"badge {}\">{} {}</span>", kind,
                canvas{.utf8 = true}.symbol(color), text);
}

html badge(fleet::unit_condition x) {
  return badge(to_string(x), tone_of(x));
}

bool lacks_members(const fleet::overview& all) {
  return all.fleet.members.empty()
         && std::ranges::any_of(all.units, [](auto& x) {
              return !x.pool.empty()
                     && x.condition != fleet::unit_condition::retired
                     && !x.is_removed;
            });
}

html fleet_badge(const fleet_snapshot& x) {
  if (!x.failure.ok() || !x.is_known())
    return badge("fleet unknown", tone::bad);
  auto& all = *x.all;
  if (auto count = std::ranges::count_if(all.units, internal::is_trouble,
                                         &fleet::unit_report::condition))
    return badge(counted(count, "unit") + " in trouble", tone::bad);
  if (std::ranges::any_of(all.types,
                          [](auto& y) { return y.overdue + y.troubled != 0; }))
    return badge("entities in trouble", tone::bad);
  if (!all.problems.empty() || lacks_members(all)
      || !failing_members(all.fleet).empty()
      || !schedule_conflicts(all.fleet).empty())
    return badge("members need attention", tone::attention);
  if (auto count
      = std::ranges::count_if(all.units, &fleet::unit_report::has_warning))
    return badge(counted(count, "warning"), tone::attention);
  if (auto count = std::ranges::count(all.units, fleet::unit_condition::paused,
                                      &fleet::unit_report::condition))
    return badge(formatted("{} paused", count), tone::attention);
  return badge("fleet in order", tone::good);
}

html unit_link(const fleet::unit_report& x) {
  return markup("<a class=name href=\"{}\">{}</a>",
                page_query{.id = x.work_id}.link(), shown_id(x.work_id));
}

html progress_bar(const fleet::unit_report& x) {
  if (x.shard)
    return markup("<div class=\"progress small\">{}</div>", activity_text(x));
  if (!x.progress)
    return {};
  auto percent = percent_of(*x.progress);
  return markup(
    "<div class=\"progress small\">{}{}</div>", progress_text(x.progress),
    percent
      ? markup("<div class=track><i style=\"width:{}%\"></i></div>", *percent)
      : "");
}

html output_of(const run_record& run) {
  return quoted_output(run.note.output);
}

html error_of(const run_record& run) {
  return quoted_output(process::messages_in(run.note.output, 2));
}

html due_of(const run_record& run) {
  auto attempt = run.note.attempt;
  if (run.note.due_us == 0)
    return attempt == 0 ? html{} : markup("attempt {} · ", attempt);
  return markup("<b>due {}</b>{} · ", due_time_text(run),
                attempt == 0 ? "" : markup(", attempt {}", attempt));
}

html card(std::string_view id, const html& title, const html& body,
          const html& tools) {
  return markup("<section class=card id=\"{}\"><div class=top><h2>{}</h2><div "
                "class=tools>{}</div></div>\n{}</section>\n",
                id, title, tools, body);
}

html warnings_of(const fleet_snapshot& x) {
  html text;
  if (!x.failure.ok())
    text
      += markup("<p>{} {}{}</p>", badge("The fleet cannot be read.", tone::bad),
                x.failure.detail,
                x.is_known() ? markup("<br>This is how it was at {}.",
                                      local_time(x.all->fleet.now_us))
                             : "");
  else if (!x.is_known())
    text += markup("<p>Waiting for the store.</p>");
  if (!x.caveat.empty())
    text += markup("<p>{}</p>", x.caveat);
  return text.empty()
           ? text
           : markup("<section class=\"card alarm\">{}</section>", text);
}

} // namespace leasehold::app::http
