// SPDX-License-Identifier: Apache-2.0
#include "leasehold/session/password.hpp"

#include "leasehold/identifier.hpp"
#include "leasehold/session/text_file.hpp"
#include "leasehold/support/text.hpp"

#include <filesystem>
#include <stdexcept>
#include <utility>

namespace leasehold::internal {

namespace {

std::string read_secret(const std::string& origin, const std::string& path) {
  std::string text;
  if (auto why = read_text(path, max_secret_bytes, text); !why.empty())
    throw std::runtime_error{origin + " cannot be read: " + why};
  return text;
}

} // namespace

std::string password_in(const std::string& origin, std::string text) {
  auto lines = split(replace_all(to_utf8(std::move(text)), "\r", "\n"), '\n');
  std::erase_if(lines, [](auto& line) { return trimmed(line).empty(); });
  if (lines.size() == 1 && lines.front().find('\0') == std::string::npos)
    return lines.front();
  auto problem = lines.empty() ? " is empty"
                 : lines.size() == 1
                   ? " has a NUL byte"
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
