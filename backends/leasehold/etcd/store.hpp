// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/etcd/table.hpp"
#include "leasehold/session/source_parts.hpp"

namespace leasehold::internal::etcd {

/// Reads a URL that has been through `tidy_url`. Throws `invalid_url`.
std::shared_ptr<table> table_of(const std::string& url,
                                const backend::store_options& options);

/// See `store_source::inspect`.
failure inspect(const std::shared_ptr<table>& on);

/// See `source_parts::read_space`.
store_space read_space(const std::shared_ptr<table>& on, int stop);

std::unique_ptr<table_transfer> make_transfer(const std::shared_ptr<table>& on);

backend::store_ptr make_store(const std::shared_ptr<table>& on);

std::unique_ptr<backend::listener>
make_listener(const std::shared_ptr<cluster>& on, backend::on_freed tell);

} // namespace leasehold::internal::etcd
