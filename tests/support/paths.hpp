// SPDX-License-Identifier: Apache-2.0
//
// Paths that differ between clones. CMake generates a file that defines them.
// As flags of the compiler, they would keep clones from sharing its results.
#pragma once

namespace leasehold::test_paths {

/// The top folder of the sources.
extern const char* const sources;

/// These programs are empty in a build without `apps/`.
extern const char* const guard;
extern const char* const process_helper;

} // namespace leasehold::test_paths
