// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <memory>
#include <mutex>
#include <string>

namespace leasehold::process {

/// The last bytes of a stream. Thread-safe.
class output_tail {
public:
  void add(std::string_view bytes) {
    std::lock_guard guard{mtx_};
    text_ += last_of(bytes);
    text_.erase(0, text_.size() - last_of(text_).size());
  }

  /// Without the line end after it, without NUL, and without the rest of a
  /// character that was cut.
  std::string text() const {
    std::lock_guard guard{mtx_};
    auto result = text_.substr(0, text_.find_last_not_of(" \t\r\n") + 1);
    std::erase(result, '\0');
    auto is_rest = [](char c) { return (c & 0xC0) == 0x80; };
    result.erase(result.begin(), std::ranges::find_if_not(result, is_rest));
    return result;
  }

private:
  static std::string_view last_of(std::string_view bytes) {
    constexpr std::size_t limit = 512;
    return bytes.substr(bytes.size() - std::min(bytes.size(), limit));
  }

  mutable std::mutex mtx_;
  std::string text_;
};

using output_tail_ptr = std::shared_ptr<output_tail>;

} // namespace leasehold::process
