// SPDX-License-Identifier: Apache-2.0
//
// Using actors from threads that CAF does not own.
#pragma once

namespace leasehold::internal {

/// Makes the calling thread drop its reference to the actor system that it used
/// last. CAF 0.17 keeps one for each thread, and the destructor of the system
/// would wait for it until that thread ends.
void forget_system();

} // namespace leasehold::internal
