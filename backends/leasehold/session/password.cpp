// SPDX-License-Identifier: Apache-2.0
#include "leasehold/session/password.hpp"

#include "leasehold/identifier.hpp"
#include "leasehold/input/text_file.hpp"

#include <filesystem>
#include <stdexcept>
#include <utility>

namespace leasehold::internal {

namespace {

std::string read_secret(const std::string& origin, const std::string& path) {
  auto text = read_text(path, max_secret_bytes);
  if (!text)
    throw std::runtime_error{origin
                             + " cannot be read: " + text.error().detail};
  return *std::move(text);
}

} // namespace

std::string password_in(const std::string& origin, std::string text) {
  auto lines = lines_in(origin, std::move(text));
  std::erase_if(lines, [](auto& line) { return trimmed(line).empty(); });
  if (lines.size() == 1)
    return lines.front();
  auto problem = lines.empty()
                   ? " is empty"
                   : " has " + std::to_string(lines.size()) + " lines";
  throw std::runtime_error{origin + problem
                           + "; it must be the password alone, on one line"};
}

std::string read_again(const std::string& origin, const std::string& path) {
  if (std::error_code ignored; std::filesystem::is_other(path, ignored))
    throw std::runtime_error{origin + " " + printable(path)
                             + " can be read only once; use a regular file"};
  return read_secret(origin, path);
}

std::function<std::string()> password_reader(std::string origin,
                                             const std::string& path) {
  // The path is made absolute, because the program may change its directory.
  // Symbolic links are still followed at each call.
  std::error_code ignored;
  return [origin = std::move(origin),
          path = std::filesystem::absolute(path, ignored).string(),
          was_read = false]() mutable {
    auto text = was_read ? read_again(origin, path) : read_secret(origin, path);
    was_read = true;
    return password_in(origin + " " + printable(path), std::move(text));
  };
}

} // namespace leasehold::internal
