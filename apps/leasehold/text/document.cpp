// SPDX-License-Identifier: Apache-2.0
#include "leasehold/text/document.hpp"

#include "leasehold/duration.hpp"
#include "leasehold/process/base64.hpp"
#include "leasehold/text/escape.hpp"
#include "leasehold/text/output.hpp"

#include <algorithm>
#include <charconv>
#include <cstdlib>
#include <cstring>
#include <utility>

namespace leasehold::app {

document_writer::document_writer(std::string_view output, std::size_t indent)
  : is_yaml_(output == "yaml"), is_one_line_(output == "ndjson"),
    indent_(indent) {
  // nop
}

namespace {

[[gnu::always_inline]] inline char* put_bytes(char* to,
                                              std::string_view bytes) {
  std::memcpy(to, bytes.data(), bytes.size());
  return to + bytes.size();
}

[[gnu::always_inline]] inline char* put_line_start(char* to,
                                                   std::size_t indent) {
  *to++ = '\n';
  return std::fill_n(to, indent, ' ');
}

bool needs_escapes(std::string_view text) {
  static constexpr auto is_special = [] {
    std::array<bool, 256> result{};
    for (std::size_t c = 0; c < result.size(); ++c)
      result[c] = c < ' ' || c > '~' || c == '"' || c == '\\';
    return result;
  }();
  auto found = false;
  for (auto c : text)
    found |= is_special[static_cast<unsigned char>(c)];
  return found;
}

} // namespace

char* document_writer::start_value(std::string_view key, std::size_t bytes) {
  auto* to = make_room(key.size() + bytes);
  if (levels_.empty())
    return to;
  auto& parent = levels_.back();
  auto is_first = std::exchange(parent.is_empty, false);
  if (is_yaml_) {
    // The first key of an item shares the line of its dash.
    auto depth = levels_.size() - 1;
    if (!is_first || (depth > 0 && !levels_[depth - 1].is_list))
      to = put_line_start(to, indent_ * depth);
    if (parent.is_list)
      return put_bytes(to, "- ");
    return put_bytes(put_bytes(to, key), bytes > 0 ? ": " : ":");
  }
  if (!is_first)
    *to++ = ',';
  if (!is_one_line_)
    to = put_line_start(to, indent_ * levels_.size());
  if (parent.is_list)
    return to;
  *to++ = '"';
  return put_bytes(put_bytes(to, key), "\": ") - (is_one_line_ ? 1 : 0);
}

void document_writer::begin(std::string_view key, bool is_list) {
  auto* to = start_value(key, 0);
  if (!is_yaml_)
    *to++ = is_list ? '[' : '{';
  keep(to);
  levels_.push_back({is_list});
}

void document_writer::end() {
  auto* to = make_room(0);
  auto ended = levels_.back();
  levels_.pop_back();
  if (!is_yaml_) {
    if (!ended.is_empty && !is_one_line_)
      to = put_line_start(to, indent_ * levels_.size());
    *to++ = ended.is_list ? ']' : '}';
  } else if (ended.is_empty) {
    if (!levels_.empty() && !levels_.back().is_list)
      *to++ = ' ';
    to = put_bytes(to, ended.is_list ? "[]" : "{}");
  }
  if (levels_.empty())
    *to++ = '\n';
  keep(to);
}

void document_writer::tree(std::string_view key,
                           const nlohmann::ordered_json& x) {
  if (x.is_string())
    return text(key, x.get_ref<const std::string&>());
  if (!x.is_structured())
    return x.is_null() ? null(key) : literal(key, x.dump());
  begin(key, x.is_array());
  for (auto item = x.begin(); item != x.end(); ++item) {
    auto name = x.is_array() ? std::string{} : item.key();
    if (needs_escapes(name)) {
      name = to_json_string(name).substr(1);
      name.pop_back();
    }
    tree(name, *item);
  }
  end();
}

void document_writer::null(std::string_view key) {
  keep(put_bytes(start_value(key, 4), "null"));
}

void document_writer::literal(std::string_view key, std::string_view value) {
  keep(put_bytes(start_value(key, value.size()), value));
}

void document_writer::quoted(std::string_view key, std::string_view value) {
  auto* to = start_value(key, value.size() + 2);
  keep(put_bytes(put_bytes(put_bytes(to, "\""), value), "\""));
}

void document_writer::text(std::string_view key, std::string_view value) {
  if (!needs_escapes(value))
    quoted(key, value);
  else
    literal(key, to_json_string(value));
}

void document_writer::text_or_null(std::string_view key,
                                   std::string_view value) {
  if (value.empty())
    null(key);
  else
    text(key, value);
}

void document_writer::seconds(std::string_view key, std::int64_t microseconds) {
  constexpr std::int64_t second = 1'000'000;
  constexpr std::size_t room = 32;
  auto* to = start_value(key, room);
  if (microseconds < 0)
    *to++ = '-';
  auto* point = std::to_chars(to, to + 20, std::abs(microseconds / second)).ptr;
  // Writing 1,000,000 plus the fraction keeps the fraction's leading zeros. The
  // decimal point then overwrites the leading 1.
  std::to_chars(point, point + 7, second + std::abs(microseconds % second));
  *point = '.';
  for (to = point + 7; to > point + 2 && to[-1] == '0';)
    --to;
  keep(to);
}

void document_writer::time(std::string_view key, std::int64_t time_us) {
  auto millis
    = std::chrono::floor<std::chrono::milliseconds>(duration{time_us});
  auto& known
    = times_[static_cast<std::size_t>(millis.count()) % times_.size()];
  if (known.second.empty() || known.first != millis)
    known = {millis, internal::rfc3339(time_us)};
  quoted(key, known.second);
}

void document_writer::time_or_null(std::string_view key, std::int64_t time_us) {
  if (time_us == 0)
    null(key);
  else
    time(key, time_us);
}

void document_writer::print() {
  app::print(written());
  size_ = 0;
}

bool document_writer::print_if_full() {
  auto is_full = size_ >= std::size_t{64} * 1024;
  if (is_full)
    print();
  return is_full;
}

nlohmann::ordered_json
make_object(const std::function<void(document_writer&)>& write) {
  document_writer out{"ndjson"};
  out.begin_object();
  write(out);
  out.end();
  return nlohmann::ordered_json::parse(out.written());
}

list_printer::list_printer(std::string_view output, std::string_view key)
  : out_(output), is_one_document_(output != "ndjson") {
  if (!is_one_document_)
    return;
  out_.begin_object();
  out_.begin_list(key);
}

void list_printer::finish() {
  if (is_one_document_) {
    out_.end();
    out_.end();
  }
  out_.print();
}

void list_printer::break_off() const {
  if (is_one_document_ && has_printed_)
    print("\n");
}

bool wants_document(const globals& flags) {
  return flags.output == "json" || flags.output == "ndjson"
         || flags.output == "yaml";
}

bool asks_for_document(const globals& flags) {
  return wants_document(flags)
         && !is_exported("LEASEHOLD_OUTPUT", flags.output);
}

std::string to_document(const nlohmann::ordered_json& what,
                        const std::string& output) {
  document_writer out{output};
  out.tree({}, what);
  return std::string{out.written()} + (what.is_structured() ? "" : "\n");
}

void print_document(const globals& flags, const nlohmann::ordered_json& what) {
  print(to_document(what, flags.output));
}

void print_result(const globals& flags, const nlohmann::ordered_json& what,
                  std::string_view words) {
  if (wants_document(flags))
    print_document(flags, what);
  else if (!flags.quiet)
    print_stderr(words);
}

std::string to_json_text(const nlohmann::ordered_json& what, int indent) {
  document_writer out{indent < 0 ? "ndjson" : "json",
                      static_cast<std::size_t>(std::max(indent, 0))};
  out.tree({}, what);
  return std::string{
    out.written().substr(0, out.written().find_last_not_of('\n') + 1)};
}

nlohmann::ordered_json text_or_null(const std::string& text) {
  return text.empty() ? nullptr : nlohmann::ordered_json(text);
}

nlohmann::ordered_json base64_or_null(const std::optional<std::string>& state) {
  return state ? nlohmann::ordered_json(process::encode_base64(*state))
               : nullptr;
}

nlohmann::ordered_json time_or_null(std::int64_t time_us) {
  return text_or_null(time_us == 0 ? "" : internal::rfc3339(time_us));
}

} // namespace leasehold::app
