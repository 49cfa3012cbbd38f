// SPDX-License-Identifier: Apache-2.0
#include "leasehold/process/checkpoint/child_files.hpp"

#include "leasehold/identifier.hpp"
#include "leasehold/process/file_id.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>

namespace leasehold::process {

namespace {

using namespace std::chrono_literals;
using std::chrono::steady_clock;

// Cleaners count in days.
constexpr auto touch_pause = 1h;

/// Nothing if it is longer than `limit`.
std::optional<std::string> content_of(const descriptor& file,
                                      std::size_t limit) {
  std::string result;
  std::array<char, 65536> block{};
  while (result.size() <= limit) {
    auto n = ::pread(file.get(), block.data(), block.size(),
                     static_cast<off_t>(result.size()));
    if (n < 0 && errno == EINTR)
      continue;
    if (n <= 0)
      return result;
    result.append(block.data(), static_cast<std::size_t>(n));
  }
  return std::nullopt;
}

} // namespace

child_files::child_files(const runtime_folder& folder, std::uint64_t number,
                         const std::optional<identity>& user)
  : folder_(folder), user_(user), home_(folder.path()),
    socket_path_(fmt::format("{}/{}.sock", home_, number)),
    state_path_(fmt::format("{}/{}.state", home_, number)),
    next_touch_(steady_clock::now() + touch_pause) {
  // nop
}

child_files::~child_files() {
  if (state_ && has_state())
    ::unlink(state_path_.c_str());
}

socket_file child_files::make_socket() const {
  auto result = socket_file::listen(socket_path_);
  if (result && !hand_over(socket_path_))
    return {};
  return result;
}

bool child_files::make_state(std::string_view bytes) {
  state_limit_ = std::max(bytes.size(), default_max_state_bytes);
  if (auto code = write_private_file(state_path_, bytes); code != 0) {
    errno = code;
    return false;
  }
  state_ = above_stdio(
    descriptor{::open(state_path_.c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW)});
  return state_ && hand_over(state_path_);
}

socket_file child_files::renew(bool has_socket) {
  if (has_socket && has_state()) {
    look_used_now();
    return {};
  }
  // Where somebody else has taken the name of the folder there is nothing to be
  // done for this child.
  if (!folder_.restore() || folder_.path() != home_)
    return {};
  if (!has_state()) {
    // The child may have written to it, and no checkpoint is that long.
    if (auto bytes = content_of(state_, state_limit_))
      make_state(*bytes);
    else
      state_.reset();
  }
  return has_socket ? socket_file{} : make_socket();
}

bool child_files::has_state() const noexcept {
  return !state_ || file_id::of(state_path_) == file_id::of(state_.get());
}

// Whoever it is may pass through the folder, and read nothing else there.
bool child_files::hand_over(const std::string& path) const {
  return !user_
         || (folder_.let_others_pass()
             && ::lchown(path.c_str(), user_->user, user_->group) == 0);
}

void child_files::look_used_now() {
  if (steady_clock::now() < next_touch_)
    return;
  next_touch_ = steady_clock::now() + touch_pause;
  look_used(home_);
  look_used(socket_path_);
  if (state_)
    look_used(state_path_);
}

} // namespace leasehold::process
