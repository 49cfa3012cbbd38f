// SPDX-License-Identifier: Apache-2.0
//
// One spelling for CAF 0.17 and CAF 1.x. The library uses the
// vocabulary of CAF 1.x: result<R>(Args...) signatures, mail(...), monitoring
// with a callback, validated enums. On CAF 0.17 these headers implement it; on
// CAF 1.x they forward to CAF.
#pragma once

#include "leasehold/caf_extensions/passive_actor.hpp"
#include "leasehold/caf_extensions/threads.hpp"
#include "leasehold/compat/config.hpp"
#include "leasehold/compat/inspection.hpp"
#include "leasehold/compat/messaging.hpp"
#include "leasehold/compat/version.hpp"
