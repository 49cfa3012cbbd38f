// SPDX-License-Identifier: Apache-2.0
#include "leasehold/http/fleet_parts.hpp"

#include "leasehold/http/document.hpp"
#include "leasehold/http/page_query.hpp"
#include "leasehold/text/escape.hpp"
#include "leasehold/text/runs.hpp"

#include <fmt/format.h>

namespace leasehold::app::http {

// Red and amber mean trouble, so no holder has them.
const std::string_view fleet_style = R"css(
.c0{--c:#3b7ddd}.c1{--c:#2e9e5b}.c2{--c:#a05bd6}.c3{--c:#17a2b0}
.c4{--c:#d165ab}.c5{--c:#8f9420}.c6{--c:#9c7454}.c7{--c:#6660c4}
.other{--c:#8792a0}.gap{--c:#d98a00}
main{overflow-wrap:anywhere}.card{margin:16px 0}.card>.top{padding:12px 20px}
.top .tools{margin-left:auto;display:flex;flex-wrap:wrap;gap:4px 24px}
.name{font-family:ui-monospace,"SF Mono",Menlo,"DejaVu Sans Mono",monospace;
font-size:14px}
.badge{white-space:nowrap}
.tiles{display:flex;flex-wrap:wrap;gap:8px;margin-top:16px}
.tiles a{background:var(--card);border:1px solid var(--line);border-radius:8px;
padding:6px 14px;color:var(--text)}.tiles b{font-size:18px;margin-right:6px}
.tiles .chosen{border-color:var(--bar)}
.halves{display:grid;grid-template-columns:minmax(0,1fr) minmax(0,1fr);gap:16px}
#failures .item{grid-template-columns:auto minmax(0,1fr)}
.row{padding:7px 20px;border-top:1px solid var(--line)}
.item{display:grid;grid-template-columns:132px minmax(0,1fr);gap:0 10px}
.member .line{display:flex;gap:10px;justify-content:space-between}
.member b{white-space:nowrap}.small{font-size:13px}
.load{height:10px;margin:3px 0;border-radius:3px;background:var(--track)}
.load i{display:block;height:100%;border-radius:3px;background:var(--c)}
.swatch{display:inline-block;width:10px;height:10px;margin-right:6px;
border-radius:2px;background:var(--c)}.swatch.gap{height:4px;vertical-align:3px}
.unit{display:grid;gap:0 12px;align-items:center;padding:3px 20px;
grid-template-columns:minmax(0,4fr) 132px minmax(0,4fr) minmax(0,4fr) minmax(0,10fr)}
.head{font-size:12px;font-weight:600;color:var(--soft);background:var(--tint)}
.axis{display:flex;justify-content:space-between;font-size:12px;color:var(--soft)}
.runs{display:block;width:100%;height:22px}.runs,.runs svg{overflow:visible}
.runs line{stroke:var(--line)}.runs rect{fill:var(--c)}
.runs .run{stroke:var(--card);stroke-width:.5}
.failure{fill:var(--bad);stroke:var(--card)}
.legend,.choices,.pages{display:flex;flex-wrap:wrap;gap:2px 16px}
.legend{font-size:13px}.legend svg{width:12px;height:10px;margin-right:6px}
.progress .track{width:100%;height:4px}
.map{display:flex;flex-wrap:wrap;gap:2px;padding-top:12px;padding-bottom:12px}
.map a{width:11px;height:11px;border-radius:2px;background:var(--c,var(--track))}
.map .bad{background:var(--bad);border-radius:50%}
.map .warn{background:#d98a00;border-radius:50%}
form{display:flex;gap:8px}input{flex:1;min-width:0}
input,button{font:inherit;padding:4px 10px}
.past{display:grid;gap:0 12px;grid-template-columns:160px 70px 132px
minmax(0,2fr) 90px 64px minmax(0,4fr)}.past [data-label]:before{display:none}
@media(max-width:900px){.halves{display:block}
.row,.note,.card>.top{padding-left:12px;padding-right:12px}
header{padding:8px 0}header .soft{display:none}header>div{gap:0 16px}
.tiles{gap:6px;font-size:13px}.tiles a{padding:2px 8px}.tiles b{font-size:15px}
.item{font-size:14px}.top .tools{margin-left:0}.item{display:block}.item>.badge{margin-right:10px}
.item>div{display:inline}
.unit{grid-template-columns:minmax(0,1fr) auto;font-size:14px}
.unit>:nth-child(even){justify-self:end}.unit>:last-child{grid-column:1/-1}
.head.unit>:not(:last-child),.head.past{display:none}
.past{display:flex;flex-wrap:wrap;gap:0 16px}.past>:last-child{flex-basis:100%}
.past [data-label]:before{display:inline;content:attr(data-label) " ";
color:var(--soft)}}
)css";

std::string badge(const std::string& text, tone color) {
  auto* kind = color == tone::bad         ? "bad"
               : color == tone::attention ? "warn"
               : color == tone::good      ? "good"
                                          : "soft";
  return fmt::format("<span class=\"badge {}\">{} {}</span>", kind,
                     canvas{.utf8 = true}.symbol(color), text);
}

std::string badge(fleet::unit_condition x) {
  return badge(to_string(x), tone_of(x));
}

std::string unit_link(const fleet::unit_report& x) {
  return fmt::format("<a class=name href=\"{}\">{}</a>",
                     page_query{.id = x.work_id}.link(),
                     escape_html(shown_id(x.work_id)));
}

std::string progress_bar(const fleet::unit_report& x) {
  if (!x.progress)
    return {};
  auto percent = percent_of(*x.progress);
  return fmt::format(
    "<div class=\"progress small\">{}{}</div>", progress_text(x.progress),
    percent ? fmt::format("<div class=track><i style=\"width:{}%\"></i></div>",
                          *percent)
            : "");
}

std::string card(std::string_view id, const std::string& title,
                 const std::string& body, const std::string& tools) {
  return fmt::format("<section class=card id={}><div class=top><h2>{}</h2><div "
                     "class=tools>{}</div></div>\n{}</section>\n",
                     id, title, tools, body);
}

std::string warnings_of(const fleet_snapshot& x) {
  std::string text;
  if (!x.failure.ok())
    text += fmt::format("<p>{} {}{}</p>",
                        badge("The fleet cannot be read.", tone::bad),
                        escape_html(x.failure.detail),
                        x.is_known() ? "<br>This is how it was at "
                                         + local_time(x.all->fleet.now_us) + '.'
                                     : "");
  else if (!x.is_known())
    text += "<p>Waiting for the store.</p>";
  if (!x.caveat.empty())
    text += "<p>" + escape_html(x.caveat) + "</p>";
  return text.empty() ? text
                      : "<section class=\"card alarm\">" + text + "</section>";
}

} // namespace leasehold::app::http
