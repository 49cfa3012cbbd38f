// SPDX-License-Identifier: Apache-2.0
//
// The JSON Schema of the configuration file.
#include "leasehold/config_text/config_text.hpp"
#include "leasehold/support/text.hpp"
#include "leasehold/text/document.hpp"

#include <utility>

namespace leasehold::app {

namespace {

using config::option_kind;
using json = nlohmann::ordered_json;

json schema_of(const config::option& decl) {
  json result;
  result["description"] = decl.help;
  // Numeric options also accept a string, for `${VARIABLE}`, and string options
  // also accept a number.
  switch (decl.kind) {
    case option_kind::count:
    case option_kind::size:
      result["type"] = {"integer", "string"};
      break;
    case option_kind::ratio:
      result["type"] = {"number", "string"};
      break;
    case option_kind::choice: {
      auto& words = result["enum"] = internal::split(decl.bounds, ' ');
      if (decl.bounds == "true false")
        words = {true, false};
      break;
    }
    case option_kind::words:
      result["type"] = "array";
      result["items"]["type"] = {"string", "number", "boolean"};
      break;
    case option_kind::codes:
      result["type"] = "array";
      result["items"]["type"] = {"integer", "string"};
      break;
    case option_kind::variables:
      result["type"] = "object";
      result["additionalProperties"]["type"] = {"string", "number", "boolean"};
      break;
    case option_kind::output: {
      json file;
      file["type"] = "object";
      file["properties"]["file"]["type"] = "string";
      file["required"] = {"file"};
      file["additionalProperties"] = false;
      result["anyOf"] = json::array(
        {json{{"enum", internal::split(decl.bounds, ' ')}}, std::move(file)});
      break;
    }
    case option_kind::text:
      result["type"] = {"string", "number"};
      break;
    default:
      result["type"] = "string";
      break;
  }
  if (decl.path == "defaults.backoff" || decl.path == "pools[].backoff") {
    result["type"] = {"string", "object"};
    for (const auto* key : {"first", "max"}) {
      result["properties"][key]["type"] = "string";
      result["required"].push_back(key);
    }
    result["additionalProperties"] = false;
  }
  if (decl.path == "pools[].schedule.cron") {
    result["type"] = {"string", "array"};
    result["items"]["type"] = "string";
  }
  if (!decl.standard.empty())
    result["default"] = decl.standard;
  result["examples"] = {decl.example};
  return result;
}

json& closed_object(json& schema) {
  schema["type"] = "object";
  schema["additionalProperties"] = false;
  return schema;
}

/// Finds or adds the schema of a group, or of the elements of "pools[]".
json& group_schema(json& parent, const std::string& key) {
  auto& group = parent["properties"][plain_path(key)];
  if (!key.ends_with("[]"))
    return closed_object(group);
  group["type"] = "array";
  auto& element = closed_object(group["items"]);
  element["required"] = {"name", "run"};
  return element;
}

} // namespace

std::string configuration_schema() {
  json root;
  root["$schema"] = "https://json-schema.org/draft/2020-12/schema";
  root["title"] = "leasehold.yaml";
  closed_object(root);
  for (auto& decl : config::all_options()) {
    auto* group = &root;
    auto keys = internal::split(decl.path, '.');
    for (std::size_t i = 0; i + 1 < keys.size(); ++i)
      group = &group_schema(*group, keys[i]);
    (*group)["properties"][keys.back()] = schema_of(decl);
  }
  root["required"] = {"version", "store"};
  return to_document(root, "json");
}

} // namespace leasehold::app
