// SPDX-License-Identifier: Apache-2.0
//
// The interface between the files of this directory. README.md has the rules.
#pragma once

#include "leasehold/locks/lock_store.hpp"
#include "leasehold/redis/redis_connection.hpp"
#include "leasehold/sql/schema.hpp"
#include "leasehold/url/drivers.hpp"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace leasehold::internal {

struct redis_options : table_options {
  redis_group_ptr group;

  /// Whether keys have a hash tag even if the server does not call itself a
  /// cluster.
  bool hash_tag = false;
};

/// The names of the keys of a table.
struct redis_keys {
  std::string number;
  std::string names;
  std::string records;
  std::string prefix;
  std::string spare;
  std::string identity;

  redis_keys(const table_name& table, bool has_tag)
    : redis_keys(has_tag ? '{' + table.plain() + '}' : table.plain()) {
    // nop
  }

  /// The result is right only after a session has worked, which shows whether
  /// the servers form a cluster.
  explicit redis_keys(const redis_options& options)
    : redis_keys(options.table,
                 options.hash_tag || options.group->is_cluster() == true) {
    // nop
  }

  std::string operator()(std::string_view work_id) const {
    return prefix + std::string{work_id};
  }

  std::string work_id(std::string_view key) const {
    return std::string{key.substr(std::min(prefix.size(), key.size()))};
  }

private:
  explicit redis_keys(const std::string& stem)
    : number(stem + ":number"), names(stem + ":names"),
      records(stem + ":records"), prefix(stem + ":lease:"),
      spare(stem + ":spare"), identity(stem + ":identity") {
    // nop
  }
};

/// Indexes into `lease_scripts`.
enum lease_script : std::size_t {
  execute_script,
  list_script,
  changes_script,
  sweep_script,
  scan_script,
  renew_script,
  roaming_renew_script
};

std::vector<redis_script> lease_scripts(const table_options& options);

/// Prefixes a script with the Lua functions that read a record.
std::string with_record_functions(std::string_view script);

std::unique_ptr<table_transfer>
make_redis_transfer(const redis_options& options);

backend::store_ptr make_redis_store(const redis_options& options);

std::unique_ptr<backend::listener>
make_redis_listener(const redis_options& options, backend::on_freed tell);

/// See `store_source::inspect`.
backend::failure inspect_redis(const redis_group_ptr& group,
                               const std::function<backend::store_ptr()>& open);

source_parts redis_locks(const redis_options& options,
                         const lock_layout& names);

} // namespace leasehold::internal
