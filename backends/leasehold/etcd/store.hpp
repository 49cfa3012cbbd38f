// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/etcd/table.hpp"
#include "leasehold/session/source_parts.hpp"

namespace leasehold::internal::etcd {

/// Parses an etcd:// URL. Throws `invalid_input`.
std::shared_ptr<table> table_of(const std::string& url,
                                const backend::store_options& options);

/// Runs the costly checks of `schema check`: whether all hosts are in one
/// cluster, and whether etcd is in danger of filling up.
backend::failure inspect(const std::shared_ptr<table>& on);

/// Reads how much of its quota etcd uses. It stops waiting once the descriptor
/// `stop` is readable.
store_space read_space(const std::shared_ptr<table>& on, int stop);

std::unique_ptr<table_transfer> make_transfer(const std::shared_ptr<table>& on);

backend::store_ptr make_store(const std::shared_ptr<table>& on);

std::unique_ptr<backend::listener>
make_listener(const std::shared_ptr<cluster>& on, backend::on_freed tell);

} // namespace leasehold::internal::etcd
