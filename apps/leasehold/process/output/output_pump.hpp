// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/process/output/output_sink.hpp"
#include "leasehold/process/output/output_tail.hpp"

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>

namespace leasehold::process {

/// Longest line that is written in one piece; longer ones are cut.
inline constexpr std::size_t max_line_bytes = 8 * 1024;

/// Cuts a stream into lines. Keeps at most one unfinished piece.
class line_splitter {
public:
  using consumer = std::function<void(std::string_view)>;

  /// Calls `consume` for every line that `bytes` completes.
  void feed(std::string_view bytes, const consumer& consume);

  /// Passes on the partial line, if there is one.
  void finish(const consumer& consume);

  /// Whether there is a partial line.
  bool has_piece() const noexcept {
    return !partial_.empty();
  }

private:
  std::string partial_;
};

/// The prefix for the lines of a child: `label | `. Control characters of the
/// label, which a work ID may contain, are replaced. For a terminal it has one
/// of six colours, always the same for the same label.
std::string line_prefix(std::string_view label, bool coloured = false);

/// Copies the lines of one pipe to a sink, each behind a prefix; text that has
/// no line end after a second, such as a progress bar, counts as a line.
/// Stops reading while the sink is full. Belongs to the loop's thread.
class output_pump {
public:
  output_pump(event_loop& loop, output_sink& sink, descriptor pipe,
              std::string prefix, output_tail_ptr tail = nullptr);

  ~output_pump();

  /// Copies the content of the pipe and ends, even if a writer still has it
  /// open. Ends later, when there is room, if the sink is full.
  void drain();

  /// Nothing more will come.
  bool done() const noexcept {
    return !pipe_;
  }

private:
  void resume();
  void on_readable();
  bool read_block();
  void put(std::string_view line);
  void show_piece();
  void end();

  event_loop& loop_;
  output_sink& sink_;
  descriptor pipe_;
  std::string prefix_;
  output_tail_ptr tail_;
  line_splitter lines_;
  event_loop::watch watch_;
  event_loop::timer piece_timer_;
  std::uint64_t ticket_ = 0;
  bool draining_ = false;
  /// The start of the current line has been shown.
  bool is_begun_ = false;
};

} // namespace leasehold::process
