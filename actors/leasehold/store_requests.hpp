// SPDX-License-Identifier: Apache-2.0
//
// Kept for programs that include this path.
#pragma once

#include "leasehold/internal/store_requests.hpp"
