// SPDX-License-Identifier: Apache-2.0
#include "leasehold/http/unit_page.hpp"

#include "leasehold/http/document.hpp"
#include "leasehold/http/fleet_parts.hpp"
#include "leasehold/http/timeline.hpp"
#include "leasehold/overview/packed_runs.hpp"
#include "leasehold/text/escape.hpp"
#include "leasehold/text/quantity.hpp"
#include "leasehold/text/runs.hpp"
#include "leasehold/unit/reporter.hpp"

namespace leasehold::app::http {

namespace {

html unit_facts(const fleet::unit_report& x, const fleet::view& all) {
  html result;
  auto add = [&result](std::string_view name, const html& value) {
    result += markup("<div class=\"row item\"><span class=\"badge soft\">"
                     "{}</span><div>{}</div></div>\n",
                     name, value);
  };
  const auto* run = trouble_run(x);
  add("condition",
      badge(x.condition) + " " + (run != nullptr ? due_of(*run) : "")
        + condition_text(x, all) + (run != nullptr ? output_of(*run) : ""));
  if (x.shard || x.progress)
    add(x.shard ? "entities" : "progress", progress_bar(x));
  for (auto& [name, text] : facts_of(x, all))
    add(name, name == "remedy" ? markup("<code>{}</code>", text) : html{text});
  return result;
}

html past_runs(const fleet::unit_report& x, std::int64_t now_us,
               const holder_colors& colors) {
  if (x.runs.empty())
    return markup("<div class=note>It has never run.</div>");
  auto result = markup(
    "<div class=\"row past head\"><div>Began</div><div>Due</div><div>Attempt"
    "</div><div>Took</div><div>Ending</div><div>Holder</div><div>Token</div>"
    "<div>State</div></div>\n");
  for (auto& run : x.runs) {
    if (run.is_detached)
      result += markup(
        "<div class=\"note small\">The last failure before these:</div>");
    result += markup(
      "<div class=\"row past small\"><div>{}</div><div data-label=due>{}</div>"
      "<div data-label=attempt>{}</div><div data-label=took>{}</div>"
      "<div>{}</div><div>{}</div><div data-label=token>{}</div><div "
      "data-label=state>{}</div><div class=why>{}</div></div>\n",
      local_time(run.began_us), run.note.due_us == 0 ? "–" : due_time_text(run),
      run.note.attempt == 0 ? "–" : std::to_string(run.note.attempt),
      run.began_us == 0 ? "-" : internal::approximate(length_of(run, now_us)),
      badge(ending_text(run.ending), tone_of(run.ending)),
      colors.label(run.holder_id), run.number,
      run.state_bytes == 0 ? "–" : short_size(run.state_bytes),
      html{why_text(run)} + output_of(run));
  }
  return result;
}

} // namespace

response make_unit_page(const process_status& server,
                        const fleet_snapshot& seen, const holder_colors& colors,
                        const page_query& query) {
  page_parts page{.title = query.id,
                  .body = warnings_of(seen),
                  .fleet_condition = fleet_badge(seen)};
  auto name = shown_id(query.id);
  auto* x = find_unit(*seen.all, query.id);
  if (x != nullptr) {
    auto& all = seen.all->fleet;
    auto whole = unpacked(*x, all.now_us);
    timeline axis{{&whole}, query, all.now_us, colors};
    page.has_trouble = internal::is_trouble(x->condition);
    page.body += card("unit", name, unit_facts(whole, all));
    page.body
      += card("timeline", "Last runs",
              markup("<div class=row>{}{}</div>", axis.draw(whole), axis.axis())
                + past_runs(whole, all.now_us, colors) + axis.legend({&whole}),
              axis.choices());
  } else if (seen.is_known()) {
    page.body
      += card("unit", name,
              seen.all->is_complete
                ? markup("<div class=note>There is no such unit. <a "
                         "href=\"./?find\">Find a unit</a></div>")
                : markup("<div class=note>It is not among the units shown. "
                         "<code>leasehold show</code> finds any unit.</div>"));
  }
  return {x == nullptr && seen.is_known() ? 404 : 200, html_text,
          make_document(server, page)};
}

} // namespace leasehold::app::http
