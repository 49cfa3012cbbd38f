// SPDX-License-Identifier: Apache-2.0
#include "leasehold/postgres/binary.hpp"

#include <limits>

namespace leasehold::internal {

namespace {

// Number of dimensions, null flag, element type, length, lower bound.
constexpr std::size_t null_flag_offset = 4;
constexpr std::size_t length_offset = 12;

// The header, and the size of the first element.
constexpr std::size_t first_offset = 24;

// Microseconds from 1970 to 2000, where PostgreSQL's time starts.
constexpr std::int64_t postgres_epoch_us = 946'684'800'000'000;

// Big-endian, `size` bytes at `to`.
void write(char* to, std::uint64_t value, std::size_t size) {
  for (auto i = size; i > 0; --i, value >>= 8)
    to[i - 1] = static_cast<char>(value & 0xFF);
}

void append(std::string& out, std::uint64_t value, std::size_t size) {
  char bytes[8];
  write(bytes, value, size);
  out.append(bytes, size);
}

} // namespace

binary_array::binary_array(pg_type element) {
  append(bytes_, 1, 4);
  append(bytes_, 0, 4);
  append(bytes_, static_cast<std::uint32_t>(element), 4);
  append(bytes_, 0, 4);
  append(bytes_, 1, 4);
}

void binary_array::add(std::string_view value) {
  append(bytes_, value.size(), 4);
  bytes_ += value;
  ++count_;
}

void binary_array::add(std::int64_t value) {
  add(binary_bigint(value));
}

void binary_array::add(duration value) {
  // Microseconds, and no days and months, which are of no fixed length.
  char item[20] = {};
  write(item, 16, 4);
  write(item + 4, static_cast<std::uint64_t>(value.count()), 8);
  bytes_.append(item, sizeof item);
  ++count_;
}

void binary_array::add_null() {
  append(bytes_, 0xFFFF'FFFF, 4);
  has_null_ = true;
  ++count_;
}

const std::string& binary_array::finish() {
  if (count_ == 0) {
    // An empty array has no dimensions.
    bytes_.resize(length_offset);
    write(bytes_.data(), 0, 4);
    return bytes_;
  }
  write(&bytes_[null_flag_offset], has_null_ ? 1 : 0, 4);
  write(&bytes_[length_offset], count_, 4);
  return bytes_;
}

std::optional<std::string_view> binary_array::only() const noexcept {
  if (has_null_)
    return std::nullopt;
  return std::string_view{bytes_}.substr(first_offset);
}

std::string binary_bigint(std::int64_t value) {
  std::string result;
  append(result, static_cast<std::uint64_t>(value), 8);
  return result;
}

std::int64_t read_integer(const char* data, std::size_t size) {
  std::uint64_t value = 0;
  if (size > 0 && (static_cast<unsigned char>(data[0]) & 0x80) != 0)
    value = ~std::uint64_t{0};
  for (std::size_t i = 0; i < size; ++i)
    value = (value << 8) | static_cast<unsigned char>(data[i]);
  return static_cast<std::int64_t>(value);
}

std::int64_t read_timestamp(const char* data) {
  constexpr auto most = std::numeric_limits<std::int64_t>::max();
  return std::min(read_integer(data, 8), most - postgres_epoch_us)
         + postgres_epoch_us;
}

} // namespace leasehold::internal
