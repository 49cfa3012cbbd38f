// SPDX-License-Identifier: Apache-2.0
#include "leasehold/session/login.hpp"

#include "leasehold/input/text_file.hpp"
#include "leasehold/support/text.hpp"

#include <algorithm>
#include <stdexcept>
#include <utility>

namespace leasehold::internal {

namespace {

constexpr duration shortest_read_pause = std::chrono::milliseconds{100};
constexpr duration longest_read_pause = std::chrono::seconds{2};

bool has_stray_ends(std::string_view password) {
  auto is_within = [&](char quote) {
    return password.starts_with(quote) && password.ends_with(quote);
  };
  return trimmed(password) != password || is_within('"') || is_within('\'');
}

} // namespace

login_source::login_source(credentials of_url,
                           std::function<credentials()> read,
                           const window_clock& clock)
  : of_url_(std::move(of_url)), read_(std::move(read)), clock_(clock) {
  // nop
}

void login_source::refresh(std::unique_lock<std::mutex>& guard) {
  if (is_reading_)
    return read_ended_.wait(guard, [this] { return !is_reading_; });
  if (!std::exchange(is_stale_, false) && clock_.now() < next_read_)
    return;
  is_reading_ = true;
  guard.unlock();
  std::optional<credentials> fresh;
  std::string problem;
  try {
    fresh = read_();
    if (fresh->user.empty())
      fresh->user = of_url_.user;
  } catch (const std::exception& e) {
    problem = e.what();
  } catch (...) {
    problem = "get_credentials threw something that is no std::exception";
  }
  guard.lock();
  if (fresh)
    known_ = std::move(fresh);
  problem_ = std::move(problem);
  next_read_ = clock_.now() + pause_;
  pause_ = std::clamp(pause_ * 2, shortest_read_pause, longest_read_pause);
  is_reading_ = is_denied_ = false;
  read_ended_.notify_all();
}

credentials login_source::current() {
  if (!read_)
    return of_url_;
  std::unique_lock guard{mtx_};
  // Stale credentials are still returned while another thread reads new ones,
  // because that read may hang.
  if (!known_ || is_denied_ || (is_stale_ && !is_reading_))
    refresh(guard);
  if (!known_)
    throw std::runtime_error{"no password: " + problem_};
  return *known_;
}

bool login_source::has_changed(const credentials& used) {
  if (!read_)
    return false;
  std::unique_lock guard{mtx_};
  if (known_ == used)
    refresh(guard);
  return known_ != used;
}

void login_source::accepted() {
  std::lock_guard guard{mtx_};
  has_worked_ = true;
  refused_since_.reset();
  pause_ = {};
  next_read_ = {};
}

std::string login_source::refused(const credentials& used,
                                  std::string message) {
  message = without_secret(std::move(message), used.password);
  if (!read_)
    return message;
  std::lock_guard guard{mtx_};
  if (!problem_.empty())
    message += "; " + problem_;
  else if (has_stray_ends(used.password))
    message += "; spaces or quotes around the password count as a part of it";
  auto now = clock_.now();
  refused_since_ = refused_since_.value_or(now);
  if (has_worked_ && now - *refused_since_ < longest_rotation)
    throw std::runtime_error{message + "; waiting for a new password"};
  return message;
}

bool login_source::renews_after_denial(std::optional<window_time>& last_time) {
  auto now = clock_.now();
  if (!read_ || (last_time && now - *last_time < std::chrono::seconds{1}))
    return false;
  last_time = now;
  std::lock_guard guard{mtx_};
  is_stale_ = is_denied_ = true;
  return true;
}

void login_source::forget() {
  std::lock_guard guard{mtx_};
  is_stale_ = true;
}

} // namespace leasehold::internal
