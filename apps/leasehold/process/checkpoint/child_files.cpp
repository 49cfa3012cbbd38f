// SPDX-License-Identifier: Apache-2.0
#include "leasehold/process/checkpoint/child_files.hpp"

#include "leasehold/identifier.hpp"
#include "leasehold/process/file_id.hpp"
#include "leasehold/support/format.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

namespace leasehold::process {

namespace {

using namespace std::chrono_literals;
using std::chrono::steady_clock;

// The files are touched this often, because cleaners of /tmp remove those that
// were unused for days.
constexpr auto touch_interval = 1h;

} // namespace

child_files::child_files(const runtime_folder& folder, std::uint64_t number,
                         const std::optional<identity>& user)
  : folder_(folder), user_(user), home_(folder.path()),
    socket_path_(formatted("{}/{}.sock", home_, number)),
    state_path_(formatted("{}/{}.state", home_, number)),
    next_touch_(steady_clock::now() + touch_interval) {
  // nop
}

child_files::~child_files() {
  if (state_ && has_state())
    ::unlink(state_path_.c_str());
}

socket_file child_files::make_socket() const {
  return socket_file::listen(
    socket_path_, [this](const auto& path) { return give_to_user(path); });
}

bool child_files::make_state(std::string_view bytes) {
  state_limit_ = std::max(bytes.size(), default_max_state_bytes);
  if (auto code = write_private_file(state_path_, bytes); code != 0) {
    errno = code;
    return false;
  }
  state_ = above_stdio(
    descriptor{::open(state_path_.c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW)});
  return state_ && give_to_user(state_path_);
}

socket_file child_files::renew(bool has_socket) {
  if (has_socket && has_state()) {
    touch_if_due();
    return {};
  }
  // The child knows only the old path of the folder. If another user has taken
  // that path, the files cannot be restored.
  if (!folder_.restore() || folder_.path() != home_)
    return {};
  if (!has_state()) {
    // Restore the state file from our open descriptor, unless the child has
    // made it longer than any checkpoint can be.
    std::string bytes;
    ::lseek(state_.get(), 0, SEEK_SET);
    if (read_all(state_.get(), state_limit_, bytes) != read_result::over_limit)
      make_state(bytes);
    else
      state_.reset();
  }
  return has_socket ? socket_file{} : make_socket();
}

bool child_files::has_state() const noexcept {
  return !state_ || file_id::of(state_path_) == file_id::of(state_.get());
}

// Makes the child's user the owner of `path`. For that user to reach it, other
// users are allowed to traverse the folder, but not to list it.
bool child_files::give_to_user(const std::string& path) const {
  return !user_
         || (folder_.let_others_pass()
             && ::lchown(path.c_str(), user_->user, user_->group) == 0);
}

void child_files::touch_if_due() {
  if (steady_clock::now() < next_touch_)
    return;
  next_touch_ = steady_clock::now() + touch_interval;
  touch(home_);
  touch(socket_path_);
  if (state_)
    touch(state_path_);
}

} // namespace leasehold::process
