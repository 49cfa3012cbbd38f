// SPDX-License-Identifier: Apache-2.0
#include "leasehold/http/document.hpp"

#include "leasehold/support/format.hpp"
#include "leasehold/text/quantity.hpp"

namespace leasehold::app::http {

namespace {

// apps/CMakeLists.txt turns each style sheet into a string literal.
constexpr std::string_view document_css =
#include "document.css.inc"
  ;

constexpr std::string_view fleet_css =
#include "fleet.css.inc"
  ;

void add_header(html& to, const process_status& x, bool ready,
                const html& fleet_condition) {
  auto store_good = x.store.known && x.store.code == ec::none && !x.outage;
  to += markup(
    "<header><div><h1>leasehold<small>{}</small></h1><nav><a href=./>Fleet</a>"
    "<a href=process>This process: {}</a></nav><span class=soft>up {}</span>"
    "<span class=right>",
    x.version, x.holder_id, elapsed(x.now - x.started));
  to += !fleet_condition.empty() ? fleet_condition
        : ready                  ? markup("<span class=good>● ready</span>")
        : x.draining ? markup("<span class=warn>▲ draining</span>")
                     : markup("<span class=bad>✗ not ready</span>");
  if (store_good)
    to += markup("<span class=soft>store {}</span><span class=soft>clock "
                 "{}{}</span>",
                 short_time(x.store.took),
                 x.store.clock_offset < duration::zero() ? "" : "+",
                 short_time(x.store.clock_offset));
  to += markup("</span></div></header>\n");
}

void add_problems(html& to, const std::vector<health_check>& checks) {
  to += markup("<section class=\"card alarm\">");
  for (auto& check : checks)
    if (!check.good)
      to += markup("<p><span class=bad>✗ {}</span> {}</p>", check.name,
                   check.detail);
  to += markup("</section>\n");
}

} // namespace

std::string make_document(const process_status& x, const page_parts& page) {
  auto checks = check_health(x);
  auto ready = is_ready(checks);
  html body;
  add_header(body, x, ready, page.fleet_condition);
  body += markup("<main>");
  if (!ready)
    add_problems(body, checks);
  body += page.body;
  body += markup(
    "</main><footer>process {} · store {} · {}<a "
    "href=fleet.json>fleet.json</a> · <a "
    "href=status.json>status.json</a> · <a href=metrics>metrics</a> · <a "
    "href=\"readyz?verbose\">readyz</a></footer></body></html>\n",
    x.pid, x.store_name, page.refreshes ? "refreshes every 5 s · " : "");
  auto head = markup(
    "<!doctype html>\n<html lang=en><head><meta charset=utf-8>"
    "<meta name=viewport content=\"width=device-width\">{}<title>{} {} · "
    "leasehold</title>",
    page.refreshes ? markup("<meta http-equiv=refresh content=5>") : "",
    !ready             ? "✗"
    : page.has_trouble ? "▲"
                       : "●",
    page.title);
  return formatted("{}<style>{}{}</style></head><body>\n{}", head.source(),
                   document_css, page.fleet_condition.empty() ? "" : fleet_css,
                   body.source());
}

} // namespace leasehold::app::http
