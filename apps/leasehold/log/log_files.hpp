// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

namespace leasehold::app {

class logger;

/// The files that our standard output and error were sent to, by their names.
class log_files {
public:
  /// @pre Nobody has renamed them yet.
  log_files();

  /// Begins new ones where somebody has moved them away, as logrotate does.
  void reopen(logger& log) const;

private:
  struct file {
    int fd;
    std::string path;
  };

  std::vector<file> files_;
};

} // namespace leasehold::app
