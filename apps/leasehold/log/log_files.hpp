// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

namespace leasehold::app {

class logger;

/// The paths of the files that standard output and error are redirected to.
class log_files {
public:
  /// @pre The files have not been renamed yet.
  log_files();

  /// Opens a new file at each path whose file was moved, as by logrotate.
  void reopen(logger& log) const;

private:
  struct file {
    int fd;
    std::string path;
  };

  std::vector<file> files_;
};

} // namespace leasehold::app
