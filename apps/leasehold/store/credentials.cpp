// SPDX-License-Identifier: Apache-2.0
#include "leasehold/store/credentials.hpp"

#include "leasehold/identifier.hpp"
#include "leasehold/process/capture.hpp"
#include "leasehold/session/password.hpp"
#include "leasehold/url/url_login.hpp"

#include <filesystem>
#include <future>
#include <stdexcept>
#include <utility>

namespace leasehold::app {

namespace {

constexpr std::chrono::seconds password_command_limit{10};

std::string run_password_command(const std::vector<std::string>& argv,
                                 const std::string& directory) {
  auto name = "store.password-command " + internal::printable(argv.front());
  auto got = process::capture_output(argv, password_command_limit,
                                     internal::max_secret_bytes, directory);
  if (!got.problem.empty())
    throw std::runtime_error{name + " " + got.problem
                             + "; run it by hand to see why"};
  return internal::password_in("the output of " + name, std::move(got.text));
}

/// Returns a function that gets the password from a command or a file. It is
/// empty if the password is in the URL.
std::function<std::string()>
separate_password(const config::store_options& store,
                  const internal::url& url) {
  if (!store.password_command.empty())
    return std::bind_front(run_password_command, store.password_command,
                           store.password_directory);
  if (!store.password_file.empty())
    return internal::password_reader("store.password-file",
                                     store.password_file);
  if (auto path = parameter_of(url, "password-file"))
    return internal::password_reader("password-file", *path);
  return {};
}

/// Returns the path of the renewed copy of the systemd credential `path`; empty
/// if there is none. systemd never updates a credential, so
/// leasehold-renew.service puts a new version into our runtime directory.
std::string renewed_credential(const std::string& path) {
  auto original = internal::environment_value("CREDENTIALS_DIRECTORY");
  auto folders = internal::environment_value("RUNTIME_DIRECTORY");
  auto copy = folders.substr(0, folders.find(':')) + "/renewed-store-url";
  std::error_code ignored;
  return !original.empty() && !folders.empty()
             && std::filesystem::equivalent(path, original + "/store-url",
                                            ignored)
             && std::filesystem::exists(copy, ignored)
           ? copy
           : "";
}

backend::credentials read_login_again(const std::string& path,
                                      const internal::url& running) {
  auto renewed = renewed_credential(path);
  const auto& used = renewed.empty() ? path : renewed;
  auto name = "store.url-file " + internal::printable(used);
  auto fresh = internal::parts_of(
    internal::url_in(name, internal::read_again("store.url-file", used)));
  if (fresh.scheme.empty())
    throw std::runtime_error{name
                             + " has no valid URL; run leasehold config check"};
  if (!is_same_server(fresh, running))
    throw std::runtime_error{name + " names another server; restart to use it"};
  // leasehold-renew.service gives every service a copy of the same URL, even a
  // service that has a credential of its own from a systemd drop-in. Refuse a
  // copy that would switch this service to another database user.
  if (!renewed.empty()
      && credentials_of(fresh).user != credentials_of(running).user)
    throw std::runtime_error{name + " names another user; restart to use it"};
  return credentials_of(fresh);
}

} // namespace

credentials_reader credentials_from(const config::store_options& store) {
  auto url = internal::parts_of(store.url);
  auto password = separate_password(store, url);
  std::error_code ignored;
  auto path
    = std::filesystem::is_other(store.url_file, ignored) ? "" : store.url_file;
  if (!takes_password(url) || (!password && path.empty()))
    return {};
  return [url, password, path, known = credentials_of(url),
          is_first = true]() mutable {
    try {
      if (!std::exchange(is_first, false) && !path.empty())
        known = read_login_again(path, url);
    } catch (const std::runtime_error&) {
      // A separate password may be a short-lived token, which must be renewed
      // even if the URL file cannot be read.
      if (!password)
        throw;
    }
    if (password)
      known.password = password();
    return known;
  };
}

credentials_reader read_ahead(credentials_reader read) {
  auto first = std::async(std::launch::deferred, std::ref(read)).share();
  first.wait();
  return [read = std::move(read), first]() mutable -> backend::credentials {
    if (first.valid())
      return std::exchange(first, {}).get();
    return read();
  };
}

} // namespace leasehold::app
