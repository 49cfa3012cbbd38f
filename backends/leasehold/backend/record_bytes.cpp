// SPDX-License-Identifier: Apache-2.0
//
// A record is stored as "LH1" and its fields, each as SIZE:TEXT. Numbers are
// decimal. New fields go at the end, and must be optional.
#include "leasehold/backend/rules.hpp"

#include <charconv>
#include <type_traits>

namespace leasehold::backend {

namespace {

constexpr std::string_view record_magic = "LH1";

template <class Record, class F>
bool each_field(Record& x, F f) {
  return f(x.holder_id) && f(x.number) && f(x.request) && f(x.sequence)
         && f(x.expires_us) && f(x.acquired_us) && f(x.updated_us) && f(x.state)
         && f(x.exit) && f(x.previous_exit) && f(x.previous_holder_id)
         && f(x.previous_reason) && f(x.schedule) && f(x.details.contact)
         && f(x.details.reason) && f(x.details.success_began_us)
         && f(x.details.success_ended_us) && f(x.note) && f(x.past_runs)
         && f(x.last_failed_run) && f(x.is_recorded);
}

template <class T>
void write_field(std::string& to, const T& x) {
  if constexpr (std::is_scalar_v<T>)
    write_field(to, std::to_string(static_cast<std::int64_t>(x)));
  else if constexpr (std::is_same_v<T, std::string>)
    to.append(std::to_string(x.size())).append(":").append(x);
  else
    write_field(to, x.value_or(""));
}

template <class T>
bool read_value(std::string_view text, T& x) {
  if constexpr (std::is_enum_v<T>) {
    std::uint8_t raw = 0;
    return read_value(text, raw) && from_integer(raw, x);
  } else if constexpr (std::is_same_v<T, bool>) {
    x = text == "1";
    return x || text == "0";
  } else if constexpr (std::is_integral_v<T>) {
    auto got = std::from_chars(text.data(), text.data() + text.size(), x);
    return got.ec == std::errc{} && got.ptr == text.data() + text.size();
  } else {
    // An empty field leaves the default, so an empty state reads as no state.
    if (!text.empty())
      x = std::string{text};
    return true;
  }
}

template <class T>
bool read_field(std::string_view& from, T& x) {
  auto colon = from.find(':');
  std::size_t size = 0;
  if (colon == std::string_view::npos
      || !read_value(from.substr(0, colon), size)
      || size >= from.size() - colon)
    return false;
  auto text = from.substr(colon + 1, size);
  from.remove_prefix(colon + 1 + size);
  return read_value(text, x);
}

} // namespace

std::string to_bytes(const record& rec) {
  std::string result{record_magic};
  each_field(rec, [&](const auto& x) {
    write_field(result, x);
    return true;
  });
  if (!rec.standing.empty())
    write_field(result, rec.standing);
  return result;
}

std::optional<record> record_from(std::string_view bytes) {
  if (!bytes.starts_with(record_magic))
    return std::nullopt;
  bytes.remove_prefix(record_magic.size());
  record result;
  if (!each_field(result, [&](auto& x) { return read_field(bytes, x); }))
    return std::nullopt;
  if (!bytes.empty() && !read_field(bytes, result.standing))
    return std::nullopt;
  for (std::string later; !bytes.empty();)
    if (!read_field(bytes, later))
      return std::nullopt;
  return result;
}

} // namespace leasehold::backend
