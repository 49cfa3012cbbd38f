// SPDX-License-Identifier: Apache-2.0
//
// What the users of one store did and saw, for the checker. Written by the
// simulator, by tests with real processes, and by whoever wants to know;
// tests/simulation/recordings.md describes the lines.
#pragma once

#include "leasehold/backend/store.hpp"

#include <cstdint>
#include <iosfwd>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

namespace leasehold::proof {

/// Microseconds on one clock that all processes of a history share.
using instant = std::int64_t;

/// Later than everything: of calls that were never answered, for example.
inline constexpr instant never = std::numeric_limits<instant>::max();

enum class answer : std::uint8_t {
  /// It took effect.
  ok,
  /// It surely did not.
  refused,
  /// Nobody knows, perhaps because its process died.
  unknown,
};

/// One operation on a work ID, from its call to its answer.
struct call {
  /// The process; after a restart it is another one.
  std::string by;
  std::string work;
  backend::op_kind op = backend::op_kind::acquire;
  instant begin = 0;
  instant end = never;
  answer got = answer::unknown;

  /// Of a refusal.
  ec code = ec::none;

  /// acquire: the number granted; else the one that was used.
  std::int64_t token = 0;

  /// What was written (checkpoint) or found (acquire, read). Any text that
  /// names the bytes; none and empty are the same.
  std::string state;

  /// acquire, read: whether the history says what was found.
  bool knows_state = false;

  /// What was declared (release) or found (acquire, read), if known.
  std::optional<exit_mode> exit;

  /// Microseconds; 0 = not known.
  std::int64_t ttl = 0;

  /// The store's clock at the answer, and the expiry by that clock; 0 = not
  /// known.
  std::int64_t now = 0;
  std::int64_t expires = 0;

  /// When exactly it took effect, which only a simulator knows; 0 = somewhere
  /// between `begin` and `end`.
  instant effect = 0;

  /// checkpoint: its place among those of its token, which a repeat keeps;
  /// 0 = the order of the calls.
  std::int64_t sequence = 0;

  /// acquire, release: with `unused`, the successor finds what this holder
  /// found.
  release_reason reason = release_reason::none;
};

enum class mark_kind : std::uint8_t {
  /// Work in the name of `token` starts, and has ended.
  begin,
  end,
  /// Work did something that others can see, in the name of `token`.
  wrote,
  /// The holder believes that it holds until `until`.
  held,
  /// The holder was told that the lease is lost.
  lost,
  /// A leader was told that it leads, that it lost that, that it gave it up.
  elected,
  deposed,
  relinquished,
  /// The process will not work on `work` again.
  retired,
  /// The process is gone, and all that it was doing.
  gone,
  /// The process had stood still since `since` and goes on.
  resumed,
  /// The store's clock was set forward.
  stepped,
  /// Between `since` and `at` old rows may have been deleted.
  swept,
  /// Nothing is broken any more: `work` has to be held by somebody at some
  /// time before `until`.
  wanted,
  /// The process was told to end, and has to be gone by `until`.
  stopping,
  /// The store has lost the writes to `work` that it confirmed since `since`.
  undone,
};

inline constexpr auto last_mark_kind = mark_kind::undone;

std::string_view to_string(mark_kind kind);

/// Something else that happened.
struct mark {
  mark_kind kind = mark_kind::begin;
  instant at = 0;
  std::string by;
  std::string work;
  std::int64_t token = 0;
  instant since = 0;
  instant until = 0;
};

struct history {
  std::vector<call> calls;
  std::vector<mark> marks;
};

/// Reads JSON lines; an answer stands behind its call.
class history_reader {
public:
  /// Adds all lines of `in`. Returns what is wrong with the first bad line, led
  /// by `name` and its number, or nothing. A last line that was cut off, by the
  /// death of its writer say, is left out.
  std::string read(std::istream& in, const std::string& name);

  /// What was read; calls without an answer are `unknown`.
  history take() {
    return std::move(out_);
  }

private:
  /// What is wrong with one line, or nothing.
  std::string add(std::string_view line);

  history out_;
  /// Process and id of a call -> its index.
  std::unordered_map<std::string, std::size_t> calls_;
};

/// Writes what history_reader reads, in order of time.
void write(std::ostream& out, const history& what);

} // namespace leasehold::proof
