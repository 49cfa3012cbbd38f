// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/kubernetes/cluster.hpp"

namespace leasehold::internal::kubernetes {

/// Checks use this record, which never exists because no work has such an ID.
inline constexpr auto probe_id = "leasehold:probe";

backend::store_ptr make_store(const std::shared_ptr<cluster>& on);

/// Tries each right that the store needs, and changes nothing.
backend::failure check_rights(const std::shared_ptr<cluster>& on);

/// Warns if the API server does not tell its time.
backend::failure inspect(const std::shared_ptr<cluster>& on);

} // namespace leasehold::internal::kubernetes
