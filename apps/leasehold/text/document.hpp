// SPDX-License-Identifier: Apache-2.0
//
// Documents for programs, in the format that was asked for.
#pragma once

#include "leasehold/globals.hpp"

#include <nlohmann/json.hpp>

#include <string>

namespace leasehold::app {

/// Whether `--output` asks for a document: json, ndjson or yaml.
bool wants_document(const globals& flags);

/// The text of one document, with a newline at its end. Bytes that are not
/// UTF-8 are replaced.
std::string to_document(const nlohmann::ordered_json& what,
                        const std::string& output);

/// Block style; strings are those of JSON, which YAML reads as well.
std::string to_yaml(const nlohmann::ordered_json& what);

/// JSON that is safe for a terminal; on one line if `indent` is -1.
std::string to_json_text(const nlohmann::ordered_json& what, int indent);

nlohmann::ordered_json text_or_null(const std::string& text);

/// RFC 3339; null for 0.
nlohmann::ordered_json time_or_null(std::int64_t time_us);

} // namespace leasehold::app
