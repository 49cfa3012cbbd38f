// SPDX-License-Identifier: Apache-2.0
#include "leasehold/text/document.hpp"

#include "leasehold/duration.hpp"
#include "leasehold/text/escape.hpp"

namespace leasehold::app {

namespace {

using json = nlohmann::ordered_json;

std::string scalar(const json& x) {
  return x.is_string() ? to_json_string(x.get_ref<const std::string&>())
                       : to_json_text(x, -1);
}

bool is_block(const json& x) {
  return x.is_structured() && !x.empty();
}

// The first line of an item of a list goes behind its dash.
void append_yaml(std::string& out, const json& x, std::size_t indent,
                 bool after_dash = false) {
  auto start = [&] {
    if (!after_dash)
      out.append(indent, ' ');
    after_dash = false;
  };
  if (!is_block(x)) {
    start();
    out += scalar(x) + '\n';
    return;
  }
  if (x.is_array()) {
    for (auto& item : x) {
      start();
      out += "- ";
      append_yaml(out, item, indent + 2, true);
    }
    return;
  }
  for (auto& [key, value] : x.items()) {
    start();
    out += key + ':';
    if (is_block(value)) {
      out += '\n';
      append_yaml(out, value, indent + 2);
    } else {
      out += ' ' + scalar(value) + '\n';
    }
  }
}

} // namespace

bool wants_document(const globals& flags) {
  return flags.output == "json" || flags.output == "ndjson"
         || flags.output == "yaml";
}

std::string to_yaml(const json& what) {
  std::string result;
  append_yaml(result, what, 0);
  return result;
}

std::string to_document(const json& what, const std::string& output) {
  if (output == "yaml")
    return to_yaml(what);
  return to_json_text(what, output == "ndjson" ? -1 : 2) + '\n';
}

std::string to_json_text(const json& what, int indent) {
  return visible(what.dump(indent, ' ', false, json::error_handler_t::replace));
}

json text_or_null(const std::string& text) {
  return text.empty() ? json(nullptr) : json(text);
}

json time_or_null(std::int64_t time_us) {
  return time_us == 0 ? json(nullptr) : json(rfc3339(time_us));
}

} // namespace leasehold::app
