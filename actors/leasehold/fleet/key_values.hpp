// SPDX-License-Identifier: Apache-2.0
//
// Writes and reads the states of records that consist of `key value` lines.
// Readers skip keys that they do not know.
#pragma once

#include "leasehold/duration.hpp"
#include "leasehold/support/text.hpp"

#include <charconv>
#include <string>
#include <string_view>

namespace leasehold::fleet {

struct key_value_writer {
  std::string text;

  void operator()(std::string_view key, const std::string& value) {
    text.append(key).append(" ");
    text.append(internal::replace_all(internal::replace_all(value, "%", "%25"),
                                      "\n", "%0A"));
    text += '\n';
  }

  void operator()(std::string_view key, duration value) {
    (*this)(key, internal::format_duration(value));
  }

  template <class Number>
  void operator()(std::string_view key, const Number& value) {
    (*this)(key, std::to_string(value));
  }
};

/// Assigns the value of the current line to the field that has its key.
struct key_value_reader {
  std::string_view rest;
  std::string_view key{};
  std::string_view value{};

  bool next() {
    if (!rest.contains('\n'))
      return false;
    value = internal::take_until(rest, "\n");
    key = internal::take_until(value, " ");
    return true;
  }

  std::string text() const {
    return internal::replace_all(internal::replace_all(value, "%0A", "\n"),
                                 "%25", "%");
  }

  void operator()(std::string_view name, std::string& to) const {
    if (name == key && internal::is_utf8(value))
      to = text();
  }

  void operator()(std::string_view name, bool& to) const {
    if (name == key)
      to = value == "1";
  }

  void operator()(std::string_view name, duration& to) const {
    if (name == key)
      to = internal::parse_duration(value).value_or(to);
  }

  /// Ignores a negative value, since no valid record has one.
  template <class Number>
  void operator()(std::string_view name, Number& to) const {
    if (name == key && !value.starts_with('-'))
      std::from_chars(value.data(), value.data() + value.size(), to);
  }
};

} // namespace leasehold::fleet
