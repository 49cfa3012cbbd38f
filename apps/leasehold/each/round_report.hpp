// SPDX-License-Identifier: Apache-2.0
//
// How a round has ended, for the record of the batch and for the user.
#pragma once

#include "leasehold/each/line_round.hpp"
#include "leasehold/run/run_settings.hpp"
#include "leasehold/work_result.hpp"

namespace leasehold::app {

/// The result of the unit NAME/ after a round in which no line runs any more.
work_result result_of_round(const line_round& round, bool is_stopped);

/// Lists the lines that are not done on standard error, and says how they get
/// done. A complete round is counted only if `counts_always`.
void print_round(const line_round& round, const run_settings& batch,
                 bool counts_always);

} // namespace leasehold::app
