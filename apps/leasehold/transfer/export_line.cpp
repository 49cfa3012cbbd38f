// SPDX-License-Identifier: Apache-2.0
#include "leasehold/transfer/export_line.hpp"

#include "leasehold/process/base64.hpp"
#include "leasehold/sql/schema.hpp"
#include "leasehold/support/digest.hpp"
#include "leasehold/support/format.hpp"

#include <nlohmann/json.hpp>

namespace leasehold::app {

namespace {

constexpr std::string_view check_field = R"(,"check":")";

/// A 64-bit number that is written as a string, because JSON tools would round
/// it.
struct wide_number {
  std::int64_t& value;
};

template <class F>
bool any_field(export_head& x, F f) {
  return f("leasehold_export", x.version) || f("moved", x.is_move);
}

template <class F>
bool any_field(export_end& x, F f) {
  return f("records", x.records) || f("last_token", x.last_token);
}

template <class F>
bool any_field(exported_record& named, F f) {
  auto& x = named.rec;
  wide_number schedule{x.schedule};
  return f("work_id", named.work_id) || f("holder_id", x.holder_id)
         || f("token", x.number) || f("held", named.is_held)
         || f("exit", x.exit) || f("reason", x.details.reason)
         || f("acquired_us", x.acquired_us) || f("updated_us", x.updated_us)
         || f("expires_us", x.expires_us)
         || f("previous_holder_id", x.previous_holder_id)
         || f("previous_exit", x.previous_exit)
         || f("previous_reason", x.previous_reason)
         || f("success_began_us", x.details.success_began_us)
         || f("success_ended_us", x.details.success_ended_us)
         || f("schedule", schedule) || f("note", x.note)
         || f("in_runs", x.is_recorded) || f("runs", x.past_runs)
         || f("failed_run", x.last_failed_run) || f("standing", x.standing)
         || f("state", x.state);
}

void require_field(bool holds, std::string_view field,
                   std::string_view problem) {
  if (!holds)
    throw internal::invalid_input{formatted("its {} {}", field, problem)};
}

/// Refuses a record that some kind of store could not hold.
void check_record(const exported_record& named) {
  auto& x = named.rec;
  auto check_id = [](std::string_view field, const std::string& id) {
    auto problem = internal::identifier_problem(id);
    require_field(problem.empty(), field, problem);
  };
  auto is_text = [](const std::string& text) {
    return text.find('\0') == text.npos && internal::is_utf8(text);
  };
  check_id("work_id", named.work_id);
  check_id("holder_id", x.holder_id);
  if (!x.previous_holder_id.empty())
    check_id("previous_holder_id", x.previous_holder_id);
  require_field(x.number > 0 && x.number < internal::implausible_token, "token",
                "is not between 1 and 2^62");
  require_field(x.exit != exit_mode::expired, "exit",
                "is not finished, abandoned or retired");
  require_field(is_text(x.note), "note", "is not text");
  require_field(is_text(x.standing)
                  && x.standing.size() <= backend::max_standing_bytes,
                "standing", "is too long, or not text");
  for (const auto* lines : {&x.past_runs, &x.last_failed_run})
    require_field(lines->empty() || (lines->front() == '\n' && is_text(*lines)),
                  "history", "is not lines of text");
  for (auto time : {x.acquired_us, x.updated_us, x.expires_us,
                    x.details.success_began_us, x.details.success_ended_us})
    require_field(internal::within_calendar(time) == time, "time",
                  "is not within the years 1 to 9999");
}

/// Writes the fields of a line. It leaves out empty ones, except for the first
/// field, which names the kind of line.
struct field_writer {
  std::string& to;
  bool is_first = true;

  template <class T>
  bool operator()(std::string_view name, const T& x) {
    if constexpr (std::is_same_v<T, wide_number>) {
      (*this)(name, x.value != 0 ? std::to_string(x.value) : "");
    } else if (x != T{} || is_first) {
      to.append(std::exchange(is_first, false) ? "{\"" : ",\"")
        .append(name)
        .append("\":");
      if constexpr (std::is_enum_v<T>)
        add(to_string(x));
      else
        add(x);
    }
    return false;
  }

private:
  void add(bool x) {
    to += x ? "true" : "false";
  }

  void add(std::int64_t x) {
    to += std::to_string(x);
  }

  void add(const std::optional<std::string>& state) {
    to.append("\"")
      .append(state ? process::encode_base64(*state) : "")
      .append("\"");
  }

  void add(const std::string& text) {
    auto is_plain
      = [](unsigned char c) { return c >= ' ' && c != '"' && c != '\\'; };
    if (std::ranges::all_of(text, is_plain))
      to.append("\"").append(text).append("\"");
    else
      to += nlohmann::json(text).dump();
  }
};

/// A SAX handler that reads one JSON object without nested values.
class field_reader : public nlohmann::json_sax<nlohmann::json> {
public:
  bool start_object(std::size_t) override {
    return !std::exchange(is_inside_, true);
  }

  bool end_object() override {
    return line.has_value();
  }

  bool key(std::string& name) override {
    name_ = name;
    return true;
  }

  bool boolean(bool x) override {
    return take(x);
  }

  bool number_integer(std::int64_t x) override {
    return take(x);
  }

  bool number_unsigned(std::uint64_t x) override {
    return std::in_range<std::int64_t>(x)
             ? number_integer(static_cast<std::int64_t>(x))
             : take(x);
  }

  bool number_float(double x, const std::string&) override {
    return take(x);
  }

  bool string(std::string& x) override {
    if (name_ != "check")
      return take(x);
    check = x;
    return true;
  }

  bool null() override {
    return false;
  }

  bool binary(binary_t&) override {
    return false;
  }

  bool start_array(std::size_t) override {
    return false;
  }

  bool end_array() override {
    return false;
  }

  bool parse_error(std::size_t at, const std::string&,
                   const nlohmann::json::exception&) override {
    throw internal::invalid_input{
      formatted("it is not JSON from byte {} on", at)};
  }

  std::optional<export_line> line;
  std::optional<std::string> check;

private:
  template <class To, class From>
  static bool convert(To& to, From& x) {
    constexpr auto is_text = std::is_same_v<From, std::string>;
    if constexpr (std::is_same_v<To, From>) {
      to = x;
      return true;
    } else if constexpr (is_text && std::is_enum_v<To>) {
      return from_string(x, to);
    } else if constexpr (is_text && std::is_same_v<To, wide_number>) {
      to.value = internal::parse_number<std::int64_t>(x).value_or(0);
      return to.value != 0;
    } else if constexpr (is_text
                         && std::is_same_v<To, std::optional<std::string>>) {
      to = x.empty() ? std::nullopt : process::decode_base64(x);
      return x.empty() || to;
    } else {
      return false;
    }
  }

  /// Stores the value of the current field. The name of the first field decides
  /// on the kind of line.
  template <class T>
  bool take(T& x) {
    auto fill = [&](auto& kind) {
      return any_field(kind, [&](std::string_view name, auto& to) {
        if (name == name_)
          require_field(convert(to, x), name, "has no valid value");
        return name == name_;
      });
    };
    auto begin = [&](auto kind) {
      return std::visit(fill, line.emplace(std::move(kind)));
    };
    if (is_inside_
        && !(line ? std::visit(fill, *line)
                  : begin(exported_record{}) || begin(export_head{0})
                      || begin(export_end{})))
      throw internal::invalid_input{"it has an unknown field "
                                    + internal::printable(name_)};
    return is_inside_;
  }

  bool is_inside_ = false;
  std::string name_;
};

std::string check_of(std::string_view text) {
  return internal::hex_digits(internal::digest_of(text));
}

} // namespace

void write_export_line(std::string& to, export_line what) {
  if (auto* x = std::get_if<exported_record>(&what))
    check_record(*x);
  auto start = to.size();
  std::visit([&](auto& x) { any_field(x, field_writer{to}); }, what);
  auto check = check_of(std::string_view{to}.substr(start));
  to.append(check_field).append(check).append("\"}\n");
}

export_line read_export_line(std::string_view text) {
  field_reader fields;
  // The JSON parser would treat a NUL as the end of the text.
  if (text.find('\0') != text.npos || !nlohmann::json::sax_parse(text, &fields)
      || !fields.line)
    throw internal::invalid_input{
      "it is not one JSON object with plain values"};
  if (fields.check
      && fields.check != check_of(text.substr(0, text.rfind(check_field))))
    throw internal::invalid_input{
      "it has been changed since the export (if on purpose, "
      "remove its \"check\")"};
  if (auto* x = std::get_if<exported_record>(&*fields.line))
    check_record(*x);
  if (auto* x = std::get_if<export_end>(&*fields.line))
    require_field(x->last_token >= 0
                    && x->last_token < internal::implausible_token,
                  "last_token", "is not between 0 and 2^62");
  return std::move(*fields.line);
}

} // namespace leasehold::app
