// SPDX-License-Identifier: Apache-2.0
#include "leasehold/http/document.hpp"

#include "leasehold/support/text.hpp"
#include "leasehold/text/escape.hpp"
#include "leasehold/text/quantity.hpp"

#include <fmt/format.h>

#include <utility>

namespace leasehold::app::http {

namespace {

constexpr std::string_view style = R"css(
:root{color-scheme:light dark;--bg:#f5f6f8;--card:#fff;--text:#1b2430;
--soft:#5a6675;--line:#dfe3e9;--good:#17703a;--warn:#8a5300;--bad:#b3261e;
--bar:#2563c4;--track:#e4e9f0;--tint:#eef1f5}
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
a{color:var(--bar);text-decoration:none}a:hover{text-decoration:underline}
nav{display:flex;flex-wrap:wrap;gap:4px 20px}nav,footer,.alarm{overflow-wrap:anywhere}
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
@media(max-width:700px){main,header>div,footer{padding-left:12px;padding-right:12px}
header .right{margin-left:0}}
)css";

void add_header(std::string& to, const process_status& x, bool ready) {
  auto store_good = x.store.known && x.store.code == ec::none && !x.outage;
  to += fmt::format(
    "<header><div><h1>leasehold<small>{}</small></h1><nav><a href=./>Fleet</a>"
    "<a href=process>This process: {}</a></nav><span class=soft>up {}</span>"
    "<span class=right>",
    escape_html(x.version), escape_html(x.holder_id),
    elapsed(x.now - x.started));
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

std::string make_document(const process_status& x, const page_parts& page) {
  auto checks = check_health(x);
  auto ready = is_ready(checks);
  std::string result = fmt::format(
    "<!doctype html>\n<html lang=en><head><meta charset=utf-8>"
    "<meta name=viewport content=\"width=device-width\">{}<title>{} {} · "
    "leasehold</title><style>{}{}</style></head><body>\n",
    page.refreshes ? "<meta http-equiv=refresh content=5>" : "",
    !ready             ? "✗"
    : page.has_trouble ? "▲"
                       : "●",
    escape_html(page.title), style, page.style);
  add_header(result, x, ready);
  result += "<main>";
  if (!ready)
    add_problems(result, checks);
  result += page.body;
  result += fmt::format(
    "</main><footer>process {} · store {} · {}<a "
    "href=status.json>status.json</a> · <a href=metrics>metrics</a> · <a "
    "href=\"readyz?verbose\">readyz</a></footer></body></html>\n",
    x.pid, escape_html(x.store_name),
    page.refreshes ? "refreshes every 5 s · " : "");
  return result;
}

} // namespace leasehold::app::http
