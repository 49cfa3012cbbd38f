// SPDX-License-Identifier: Apache-2.0
//
// The messages of etcd's API that the store uses, as protocol buffers. Readers
// throw a std::exception if the bytes are damaged.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace leasehold::internal::etcd {

struct key_range {
  std::string key;
  /// The first key after the range; empty for `key` alone.
  std::string end = {};
  std::int64_t limit = 0;
  /// The revision to read at; 0 for the newest.
  std::int64_t revision = 0;
};

/// Steps that etcd takes atomically, if the conditions hold.
class transaction {
public:
  /// A key that does not exist has the revision 0.
  transaction& if_revision_is(const std::string& key, std::int64_t revision);

  transaction& if_value_is_above(const std::string& key,
                                 const std::string& bound);

  transaction& get(const key_range& range);

  /// Writes a key. With a `timer`, which is a lease of etcd, the key is deleted
  /// when that ends.
  transaction& put(const std::string& key, const std::string& value,
                   std::int64_t timer = 0);

  /// Gives a key a new revision, and keeps its value.
  transaction& touch(const std::string& key);

  /// Deletes `key` or, with an `end`, all keys from `key` up to but excluding
  /// `end`.
  transaction& erase(const std::string& key, const std::string& end = {});

  /// Adds `inner` as one step. If its conditions do not hold, the other steps
  /// still run.
  transaction& nest(const transaction& inner);

  const std::string& bytes() const noexcept {
    return bytes_;
  }

private:
  transaction& add_step(std::uint32_t kind, const std::string& request);

  std::string bytes_;
};

struct key_value {
  std::string key;
  std::string value;
  std::int64_t revision = 0;
};

struct step_result {
  /// For a nested transaction: whether its conditions held.
  bool succeeded = false;
  /// The keys that a `get` has read, also within a nested transaction.
  std::vector<key_value> found;
};

struct transaction_result {
  std::int64_t cluster_id = 0;
  std::int64_t revision = 0;
  std::vector<step_result> steps;
};

transaction_result read_transaction(std::string_view reply);

std::string login_request(const std::string& user, const std::string& password);

/// Returns the login token for further calls.
std::string read_login(std::string_view reply);

std::string timer_request(std::chrono::seconds length);

std::int64_t read_timer(std::string_view reply);

std::string watch_request(const std::string& key);

struct watch_result {
  /// Whether the server has cancelled the watch, for a missing permission or
  /// after a compaction.
  bool is_cancelled = false;
  std::vector<key_value> written;
};

watch_result read_watch(std::string_view reply);

} // namespace leasehold::internal::etcd
