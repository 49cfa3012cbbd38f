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
  /// 0 for the newest.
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

  /// The key is deleted when the `timer`, a lease of etcd, ends.
  transaction& put(const std::string& key, const std::string& value,
                   std::int64_t timer = 0);

  /// Gives a key a new revision, and keeps its value.
  transaction& touch(const std::string& key);

  /// With an `end`, all keys before that.
  transaction& erase(const std::string& key, const std::string& end = {});

  /// If its conditions do not hold, the other steps are still taken.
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
  /// Of a nested transaction.
  bool succeeded = false;
  /// By a `get`, also within a nested transaction.
  std::vector<key_value> found;
};

struct transaction_result {
  std::int64_t cluster_id = 0;
  std::int64_t revision = 0;
  std::vector<step_result> steps;
};

transaction_result read_transaction(std::string_view reply);

std::string login_request(const std::string& user, const std::string& password);

/// The token for further calls.
std::string read_login(std::string_view reply);

std::string timer_request(std::chrono::seconds length);

std::int64_t read_timer(std::string_view reply);

std::string watch_request(const std::string& key);

struct watch_result {
  /// By the server: for a missing permission, or after a compaction.
  bool is_cancelled = false;
  std::vector<key_value> written;
};

watch_result read_watch(std::string_view reply);

} // namespace leasehold::internal::etcd
