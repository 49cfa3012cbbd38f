// SPDX-License-Identifier: Apache-2.0
#pragma once

namespace leasehold::app {

using main_function = int(int argc, char** argv);

/// Loads the rest of the program: from its file if that is of the same build,
/// and else from the copy inside the front. Ends the process if that fails.
main_function* load_module();

} // namespace leasehold::app
