// SPDX-License-Identifier: Apache-2.0
#include "leasehold/store/packed_rows.hpp"

#include <algorithm>

namespace leasehold::app {

namespace {

/// Calls `take` with each field of `x`, and the same field of `before`.
template <class Seen, class Take>
void each_packed_field(Seen& x, const seen_row& before, Take take) {
  auto& a = x.row;
  auto& b = before.row;
  take(x.at_us, before.at_us);
  take(a.work_id, b.work_id);
  take(a.holder_id, b.holder_id);
  take(a.number, b.number);
  take(a.expires_us, b.expires_us);
  take(a.acquired_us, b.acquired_us);
  take(a.updated_us, b.updated_us);
  take(a.exit, b.exit);
  take(a.previous_exit, b.previous_exit);
  take(a.previous_holder_id, b.previous_holder_id);
  take(a.state_bytes, b.state_bytes);
  take(a.details.contact, b.details.contact);
  take(a.details.reason, b.details.reason);
  take(a.details.success_began_us, b.details.success_began_us);
  take(a.details.success_ended_us, b.details.success_ended_us);
}

using stored_size = std::optional<std::uint64_t>;

struct row_packer {
  std::string& out;

  /// Writes a varint: seven bits in each byte, and the top bit set if more
  /// follow.
  void put(std::uint64_t x) const {
    for (; x >= 0x80; x >>= 7)
      out += static_cast<char>(x | 0x80);
    out += static_cast<char>(x);
  }

  template <class Number>
  void operator()(Number x, Number before) const {
    put(static_cast<std::uint64_t>(x) ^ static_cast<std::uint64_t>(before));
  }

  void operator()(const stored_size& x, const stored_size&) const {
    put(x ? *x + 1 : 0);
  }

  void operator()(const std::string& x, const std::string& before) const {
    auto rest = std::ranges::mismatch(x, before).in1;
    put(static_cast<std::uint64_t>(rest - x.begin()));
    put(static_cast<std::uint64_t>(x.end() - rest));
    out.append(rest, x.end());
  }
};

struct row_unpacker {
  std::string_view& in;

  std::uint64_t get() const {
    std::uint64_t result = 0;
    for (auto shift = 0;; shift += 7) {
      auto byte = static_cast<unsigned char>(in.front());
      in.remove_prefix(1);
      result |= std::uint64_t{byte & 0x7Fu} << shift;
      if (byte < 0x80)
        return result;
    }
  }

  template <class Number>
  void operator()(Number& x, Number before) const {
    x = static_cast<Number>(get() ^ static_cast<std::uint64_t>(before));
  }

  void operator()(stored_size& x, const stored_size&) const {
    if (auto size = get(); size > 0)
      x = size - 1;
  }

  void operator()(std::string& x, const std::string& before) const {
    x.assign(before, 0, get());
    auto size = get();
    x += in.substr(0, size);
    in.remove_prefix(size);
  }
};

} // namespace

std::string pack_rows(std::span<const seen_row> rows) {
  std::string result;
  const seen_row none;
  for (std::size_t i = 0; i < rows.size(); ++i)
    each_packed_field(rows[i], i == 0 ? none : rows[i - 1], row_packer{result});
  result.shrink_to_fit();
  return result;
}

void unpack_rows(std::string_view packed, std::vector<seen_row>& to) {
  const seen_row none;
  for (auto is_first = true; !packed.empty(); is_first = false) {
    seen_row x;
    each_packed_field(x, is_first ? none : to.back(), row_unpacker{packed});
    to.push_back(std::move(x));
  }
}

} // namespace leasehold::app
