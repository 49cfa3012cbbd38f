// SPDX-License-Identifier: Apache-2.0
// The Redis servers that redis_server or redis_group runs tests with.
#pragma once

#include "support/server.hpp"

#include <boost/test/unit_test.hpp>
#include <hiredis/hiredis.h>

#include <memory>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

namespace leasehold::test {

/// redis://default:password@host:port/database, or the URL of a group.
inline std::string redis_url(const std::string& parameters = {}) {
  auto url = environment("LEASEHOLD_TEST_REDIS");
  if (!parameters.empty())
    url += (url.find('?') == std::string::npos ? '?' : '&') + parameters;
  return url;
}

/// Only its URL has no database.
inline bool is_redis_cluster() {
  return redis_url().find("/?") != std::string::npos;
}

/// How keys begin that must share a slot.
inline std::string redis_stem(const std::string& name) {
  return is_redis_cluster() ? '{' + name + "}:" : name + ':';
}

inline backend::store_source redis_source(const std::string& url,
                                          backend::store_options options = {}) {
  return source_of(url, std::move(options));
}

/// The tests' own way to the server, past the code under test.
class side_connection {
public:
  explicit side_connection(const std::string& socket = "socket",
                           bool is_sentinel = false)
    : conn_(
      redisConnectUnix(
        (environment("LEASEHOLD_TEST_REDIS_FOLDER") + "/" + socket).c_str()),
      redisFree) {
    if (is_sentinel)
      return;
    run({"AUTH", "lease"});
    if (!is_redis_cluster())
      run({"SELECT", "1"});
  }

  /// Runs a command and returns its answer, if that is a text or a number;
  /// of an array, the last element.
  std::string run(const std::vector<std::string>& words) {
    std::vector<const char*> texts;
    std::vector<std::size_t> sizes;
    for (auto& word : words) {
      texts.push_back(word.data());
      sizes.push_back(word.size());
    }
    std::unique_ptr<redisReply, decltype(&freeReplyObject)> got{
      static_cast<redisReply*>(redisCommandArgv(conn_.get(),
                                                static_cast<int>(words.size()),
                                                texts.data(), sizes.data())),
      freeReplyObject};
    if (!got)
      throw std::runtime_error{conn_->errstr};
    if (got->type == REDIS_REPLY_ERROR)
      throw std::runtime_error{std::string{got->str, got->len}};
    if (got->type == REDIS_REPLY_INTEGER)
      return std::to_string(got->integer);
    auto* last
      = got->elements > 0 ? got->element[got->elements - 1] : got.get();
    return last->str != nullptr ? std::string{last->str, last->len} : "";
  }

private:
  std::unique_ptr<redisContext, decltype(&redisFree)> conn_;
};

/// redis_server stop, start, freeze or thaw.
inline void server(const std::string& command) {
  run_server("LEASEHOLD_TEST_REDIS_SERVER", command);
}

} // namespace leasehold::test
