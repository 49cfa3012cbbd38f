// SPDX-License-Identifier: Apache-2.0
//
// JSON and YAML: the one writer of both, and documents in the format of
// `--output`.
#pragma once

#include "leasehold/globals.hpp"

#include <nlohmann/json.hpp>

#include <array>
#include <charconv>
#include <chrono>
#include <concepts>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace leasehold::app {

/// Whether `--output` asks for a document: json, ndjson or yaml.
bool wants_document(const globals& flags);

/// Like `wants_document`, but false if the format is that of the environment
/// variable LEASEHOLD_OUTPUT. It is for commands whose plain output other
/// programs read.
bool asks_for_document(const globals& flags);

/// The text of one document, with a newline at its end. Bytes that are not
/// UTF-8 are replaced.
std::string to_document(const nlohmann::ordered_json& what,
                        const std::string& output);

/// Prints a document in the format of `--output`.
void print_document(const globals& flags, const nlohmann::ordered_json& what);

/// Prints what a command has done: `what` if `--output` asks for a document,
/// and else `words` on standard error, unless `--quiet` is given.
void print_result(const globals& flags, const nlohmann::ordered_json& what,
                  std::string_view words);

/// JSON that is safe for a terminal; on one line if `indent` is -1.
std::string to_json_text(const nlohmann::ordered_json& what, int indent);

nlohmann::ordered_json text_or_null(const std::string& text);

nlohmann::ordered_json base64_or_null(const std::optional<std::string>& state);

/// Returns the time in RFC 3339 format, or null for 0.
nlohmann::ordered_json time_or_null(std::int64_t time_us);

/// Writes JSON or YAML field by field, so that a long list need not be held in
/// memory. YAML is in block style, with strings quoted as in JSON. Keys must
/// need no escaping. For the items of a list, pass an empty key.
class document_writer {
public:
  /// `output` is json, ndjson or yaml.
  explicit document_writer(std::string_view output, std::size_t indent = 2);

  void begin_object(std::string_view key = {}) {
    begin(key, false);
  }

  void begin_list(std::string_view key) {
    begin(key, true);
  }

  /// Ends the innermost object or list.
  void end();

  /// Writes a JSON value of any type. Keys inside of it are escaped as needed.
  void tree(std::string_view key, const nlohmann::ordered_json& x);

  void null(std::string_view key);

  void flag(std::string_view key, bool value) {
    literal(key, value ? "true" : "false");
  }

  void text(std::string_view key, std::string_view value);

  /// Writes a string, or null if it is empty.
  void text_or_null(std::string_view key, std::string_view value);

  template <std::integral Number>
  void number(std::string_view key, Number value, bool is_known = true) {
    if (!is_known)
      return null(key);
    constexpr std::size_t room = 20;
    auto* to = start_value(key, room);
    keep(std::to_chars(to, to + room, value).ptr);
  }

  void seconds(std::string_view key, std::int64_t microseconds);

  /// Writes a time in RFC 3339 format.
  void time(std::string_view key, std::int64_t time_us);

  /// Writes a time, or null for 0.
  void time_or_null(std::string_view key, std::int64_t time_us);

  std::string_view written() const noexcept {
    return {buffer_.data(), size_};
  }

  /// Prints the buffer and empties it.
  void print();

  /// Calls `print` if the buffer is full enough to be worth a system call.
  /// Returns whether it did.
  bool print_if_full();

private:
  struct level {
    bool is_list = false;
    bool is_empty = true;
  };

  void begin(std::string_view key, bool is_list);

  /// Returns a pointer at which up to `bytes` can be written. Afterwards, pass
  /// the end of what was written to `keep`.
  char* make_room(std::size_t bytes) {
    // Reserve extra room for indentation and punctuation.
    auto needed = size_ + bytes + indent_ * levels_.size() + 16;
    if (buffer_.size() < needed) [[unlikely]]
      buffer_.resize(2 * needed);
    return buffer_.data() + size_;
  }

  /// Writes the key and the punctuation before a value, and returns a pointer
  /// as `make_room` does. `bytes` is 0 for an object or a list.
  char* start_value(std::string_view key, std::size_t bytes);

  void keep(const char* end) {
    size_ = static_cast<std::size_t>(end - buffer_.data());
  }

  void literal(std::string_view key, std::string_view value);

  void quoted(std::string_view key, std::string_view value);

  const bool is_yaml_;
  const bool is_one_line_;
  const std::size_t indent_;
  std::vector<level> levels_;
  /// A cache of formatted times, since a record shows most of its times twice.
  std::array<std::pair<std::chrono::milliseconds, std::string>, 7> times_;
  std::string buffer_;
  std::size_t size_ = 0;
};

/// An object with the fields that `write` writes.
nlohmann::ordered_json
make_object(const std::function<void(document_writer&)>& write);

/// Returns an object with the fields that `write_fields` writes for `xs`.
template <class... Ts>
nlohmann::ordered_json to_object(const Ts&... xs) {
  return make_object([&](document_writer& out) { write_fields(out, xs...); });
}

/// Prints a list item by item: as `{KEY: [...]}`, or one object a line.
class list_printer {
public:
  list_printer(std::string_view output, std::string_view key);

  template <class... Ts>
  void add(const Ts&... xs) {
    out_.begin_object();
    write_fields(out_, xs...);
    out_.end();
    has_printed_ |= out_.print_if_full();
  }

  void finish();

  /// Call it after an error. It ends the current line but leaves the document
  /// unclosed, so that the list does not look complete.
  void break_off() const;

private:
  document_writer out_;
  const bool is_one_document_;
  bool has_printed_ = false;
};

} // namespace leasehold::app
