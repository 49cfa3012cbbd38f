// SPDX-License-Identifier: Apache-2.0
#include "leasehold/store/same_store.hpp"

#include "leasehold/session/source_parts.hpp"
#include "leasehold/url/url_login.hpp"

#include <filesystem>
#include <utility>

namespace leasehold::app {

namespace {

std::string plain_spelling(const std::string& given) {
  auto url = internal::with_absolute_paths(given, ".", false);
  if (auto parts = internal::parts_of(url); internal::names_password(parts)) {
    parts.password.reset();
    if (parts.user == "")
      parts.user.reset();
    std::erase_if(parts.query, [](const auto& item) {
      return internal::is_one_of(item.first, {"password", "password-file"});
    });
    url = format_url(parts);
  }
  auto parsed = backend::store_source::parse(url);
  auto* source = std::get_if<backend::store_source>(&parsed);
  return source != nullptr ? source->display() : url;
}

std::filesystem::path file_of(const backend::store_source& source) {
  std::error_code ignored;
  auto path = std::filesystem::absolute(
    internal::parts_of(source.display()).path, ignored);
  auto real = std::filesystem::weakly_canonical(path, ignored);
  return real.empty() ? path : real;
}

std::unexpected<internal::failure>
unknown_by(const backend::store_source& source, const backend::failure& why) {
  return internal::fail_with(
    why.code, "store " + source.display() + ": " + why.detail, why.also);
}

} // namespace

bool is_same_url(const std::string& x, const std::string& y) {
  return plain_spelling(x) == plain_spelling(y);
}

internal::fallible<bool> compare_stores(const backend::store_source& first,
                                        const backend::store_source& other) {
  // The copy of a file has the identity of its original.
  if (first.kind() == "sqlite" && other.kind() == "sqlite")
    return file_of(first) == file_of(other) && first.table() == other.table();
  // A store that has an identity shows it to each later read. So one that is
  // read later and has none is another store.
  auto ours = first.parts().identity(true);
  if (ours.digest == 0 && !ours.is_missing)
    return unknown_by(first, ours.why);
  auto theirs = other.parts().identity(ours.digest == 0);
  if (theirs.digest == 0 && !theirs.is_missing)
    return unknown_by(other, theirs.why);
  if (ours.digest == 0 && theirs.digest == 0)
    return internal::fail_with(
      ec::store_failed,
      "neither has an identity yet, and none can be written, for "
      "lack of a table or a right, or because of a seal; to "
      "change that, run `schema apply` or `unseal` without the file");
  if (ours.digest == 0)
    ours = first.parts().identity(false);
  if (ours.digest == 0 && !ours.is_missing)
    return unknown_by(first, ours.why);
  return ours.digest == theirs.digest;
}

} // namespace leasehold::app
