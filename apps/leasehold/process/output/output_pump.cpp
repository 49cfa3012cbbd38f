// SPDX-License-Identifier: Apache-2.0
#include "leasehold/process/output/output_pump.hpp"

#include "leasehold/identifier.hpp"

#include <sys/epoll.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <chrono>

namespace leasehold::process {

namespace {

constexpr std::size_t block_bytes = 64 * 1024;

// A detached process may write forever. The others cannot have left more than a
// pipe holds (1 MiB unless root raised the limit).
constexpr int last_blocks = 16;

// How long a partial line waits for its end before it is shown.
constexpr auto partial_line_delay = std::chrono::seconds{1};

/// The text after the last carriage return. A progress bar returns to the start
/// of the line, and would overwrite the prefix.
std::string_view last_shown(std::string_view piece) {
  piece = piece.substr(0, piece.find_last_not_of('\r') + 1);
  return piece.substr(piece.rfind('\r') + 1);
}

} // namespace

void line_splitter::feed(std::string_view bytes, const consumer& consume) {
  while (!bytes.empty()) {
    auto end = bytes.find('\n');
    auto piece = bytes.substr(0, end);
    auto room = max_line_bytes - partial_.size();
    if (piece.size() > room) {
      // Cut; what follows starts a line of its own.
      partial_.append(piece.substr(0, room));
      consume(partial_);
      partial_.clear();
      bytes.remove_prefix(room);
      continue;
    }
    if (end == std::string_view::npos) {
      partial_.append(piece);
      return;
    }
    if (partial_.empty()) {
      consume(piece);
    } else {
      partial_.append(piece);
      consume(partial_);
      partial_.clear();
    }
    bytes.remove_prefix(end + 1);
  }
}

void line_splitter::finish(const consumer& consume) {
  if (!partial_.empty())
    consume(std::exchange(partial_, {}));
}

std::string line_prefix(std::string_view label, bool coloured) {
  std::string result;
  for (std::size_t i = 0; i < label.size(); ++i) {
    auto hidden = internal::hidden_start(label.substr(i)).size;
    if (static_cast<unsigned char>(label[i]) < 0x20 || hidden > 0)
      result += '?';
    else
      result += label[i];
    i += hidden > 0 ? hidden - 1 : 0;
  }
  result += " | ";
  if (!coloured)
    return result;
  // Not std::hash: the colour stays the same from run to run.
  unsigned sum = 0;
  for (auto c : label)
    sum = sum * 31 + static_cast<unsigned char>(c);
  return "\x1b[3" + std::to_string(1 + sum % 6) + 'm' + result + "\x1b[0m";
}

output_pump::output_pump(event_loop& loop, output_sink& sink, descriptor pipe,
                         std::string prefix, output_tail_ptr tail)
  : loop_(loop), sink_(sink), pipe_(std::move(pipe)),
    prefix_(std::move(prefix)), tail_(std::move(tail)) {
  set_nonblocking(pipe_);
  resume();
}

output_pump::~output_pump() {
  if (ticket_ != 0)
    sink_.forget(ticket_);
}

void output_pump::drain() {
  draining_ = true;
  if (pipe_ && ticket_ == 0)
    on_readable();
}

void output_pump::resume() {
  ticket_ = 0;
  if (draining_)
    on_readable();
  else
    watch_ = loop_.add(pipe_.get(), EPOLLIN,
                       [this](std::uint32_t) { on_readable(); });
}

void output_pump::on_readable() {
  // One block per round while the child lives, so that other children get a
  // turn.
  auto more = true;
  for (auto blocks = draining_ ? last_blocks : 1; blocks > 0 && more;
       --blocks) {
    if (sink_.full()) {
      // Without a watch: a closed pipe would be reported again and again.
      watch_.reset();
      ticket_ = sink_.wait_for_room([this] { resume(); });
      return;
    }
    more = read_block();
    sink_.flush();
  }
  if (draining_ && pipe_)
    end();
}

bool output_pump::read_block() {
  std::array<char, block_bytes> block;
  auto n = ::read(pipe_.get(), block.data(), block.size());
  if (n > 0) {
    if (tail_)
      tail_->add({block.data(), static_cast<std::size_t>(n)});
    auto is_new = !lines_.has_piece();
    lines_.feed({block.data(), static_cast<std::size_t>(n)},
                [&](std::string_view line) {
                  put(line);
                  is_new = true;
                });
    if (!lines_.has_piece())
      piece_timer_.reset();
    else if (is_new)
      loop_.arm(piece_timer_, loop_.now() + partial_line_delay,
                [this] { show_piece(); });
    return true;
  }
  if (n == 0 || (errno != EAGAIN && errno != EINTR))
    end();
  return false;
}

void output_pump::put(std::string_view line) {
  // The rest of a line that was partly shown may be empty.
  if (std::exchange(is_begun_, false) && (line = last_shown(line)).empty())
    return;
  sink_.put(prefix_, line);
}

void output_pump::show_piece() {
  lines_.finish([this](std::string_view piece) {
    if (auto text = last_shown(piece); !text.empty())
      sink_.put(prefix_, text);
    is_begun_ = true;
  });
  sink_.flush();
}

void output_pump::end() {
  watch_.reset();
  pipe_.reset();
  piece_timer_.reset();
  lines_.finish([this](std::string_view line) { put(line); });
  sink_.flush();
}

} // namespace leasehold::process
