// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/clock.hpp"
#include "leasehold/duration.hpp"
#include "leasehold/error.hpp"
#include "leasehold/exit_mode.hpp"
#include "leasehold/identifier.hpp"
#include "leasehold/token.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

/// The store contract: what every place that keeps leases must do.
///
/// A *lapsed* lease is one whose expiry has passed without a release; *now* is
/// always the store's clock. A row matches an operation if work ID, holder and
/// number are all equal; equality, not order, decides.
namespace leasehold::internal {

struct overlapping_calls;

} // namespace leasehold::internal

namespace leasehold::backend {

enum class op_kind : std::uint8_t {
  /// Claims an absent, released or lapsed lease: outcome `none` with the new
  /// number and the prior record, else `lease_held`. A refusal writes nothing.
  acquire,
  /// Reads the prior record: `fenced` without a matching row. Does not look at
  /// expiry and does not extend.
  read,
  /// Stores `state` *and* moves the expiry to now + ttl, together or not at
  /// all. Revives a lapsed lease that nobody took. `fenced` without a matching
  /// row, `lease_expired` after a release.
  checkpoint,
  /// Moves the expiry to now + ttl. Never revives: `fenced` without a matching
  /// row, `lease_expired` when lapsed or released.
  renew,
  /// Declares the exit and puts the expiry at least 1 ms into the past; row
  /// and state stay. `fenced` without a matching row, `lease_expired` when
  /// lapsed or released already.
  release,
  /// Deletes the matching row, held or not; `fenced` without one.
  forget,
  /// Ends a lease for its holder, who is asked nothing: gives the row a new
  /// number, so that no call with the old token matches again, and puts the
  /// expiry at least 1 ms into the past; with a ttl only so near that others
  /// wait until the holder, if it lives, has noticed. State, holder and prior
  /// record stay: the next holder reads *expired*. Held and lapsed leases
  /// alike; `fenced` without a matching row, `lease_expired` after a release.
  fence,
  /// Replaces the note of a run that has not been released. If the run has
  /// lapsed and has a successor, its history says from now on that it was lost.
  /// Changes nothing else and returns nothing; ok even if there is no such run.
  annotate,
};

/// "acquire", "read", ...
std::string to_string(op_kind kind);

bool from_string(std::string_view name, op_kind& kind);

bool from_integer(std::uint8_t raw, op_kind& kind);

/// When a free lease may be acquired. All conditions that are set must hold, by
/// the store's clock. A *success* is a release as finished or retired whose
/// reason is `none`. An interval ignores a success that is dated further in the
/// future than its own length and ten minutes.
struct due_rule {
  /// The last success ended at least this long ago, or the work is retired.
  duration since_end{0};

  /// The last success began at least this long ago.
  duration since_begin{0};

  /// A time of a schedule, in microseconds since the Unix epoch: it has come,
  /// and no success began at or after it.
  std::int64_t at_us = 0;

  /// After this time `at_us` is missed. It is then due only if the last grant
  /// began or was handed over since, or `schedule` is as stored. 0 = never.
  std::int64_t missed_us = 0;

  /// Identifies the schedule; a grant stores it, unless it is 0.
  std::int64_t schedule = 0;

  friend bool operator==(const due_rule&, const due_rule&) = default;
};

/// What only some acquires need. Each field is that of `operation`.
struct acquire_details {
  std::string contact = {};
  due_rule due = {};
  bool skips_retired = false;
  bool may_defer_state = false;
  /// If false, the operation gets the reason `unused`.
  bool is_run = true;
};

/// What only some releases need. Each field is that of `operation`.
struct release_details {
  release_reason reason = release_reason::none;
  std::string note = {};
  bool clears_state = false;
  std::string standing = {};
};

/// One operation on one work ID, made by one of its static functions. Each
/// field names the kinds for which it counts.
struct operation {
  op_kind kind = op_kind::acquire;

  std::string work_id;

  std::string holder_id;

  /// The fencing number; all kinds but acquire.
  std::int64_t number = 0;

  /// acquire, checkpoint, renew. Zero or less makes a row that has expired
  /// already; only tests want that. fence: the expiry comes no later than that
  /// from now, nor than it was.
  duration ttl{0};

  /// acquire: identifies this call, so that a repeat by the same holder after
  /// a lost reply is answered with the grant that it already got. Draw it at
  /// random for each acquisition and never use one again after an answer. 0 =
  /// not repeatable.
  std::int64_t request = 0;

  /// checkpoint: absent and empty both clear the stored state.
  std::optional<std::string> state;

  /// checkpoint: grows with each checkpoint of one token, so that a delayed
  /// duplicate cannot put an older state over a newer one. A sequence at or
  /// below the stored one extends the lease and leaves the state alone.
  /// 0 = always write.
  std::int64_t sequence = 0;

  /// release: finished, abandoned or retired. Anything else is answered with
  /// `invalid_exit_mode` before every other check.
  exit_mode exit = exit_mode::none;

  /// release: this repeats a call whose outcome was unknown; if the row shows
  /// that the first one took effect with the same mode, the answer is ok.
  bool is_repeat = false;

  /// release: why the run ended, if not by itself. acquire: `unused` if the
  /// grant is no run, as for a lock. However that grant ends, it then gets no
  /// entry in the history, and the next holder finds what this one found,
  /// unless its release gives another reason.
  release_reason reason = release_reason::none;

  /// acquire: where the holder can be reached while this grant lasts. Empty, or
  /// text that follows the rules of identifiers.
  std::string contact = {};

  /// acquire: a free lease that is not due is refused with `not_due`, and
  /// nothing is written.
  due_rule due = {};

  /// release, fence, annotate: printable text for the history of the run.
  std::string note = {};

  /// acquire: a retired record stays as it is, and the answer is `not_due` and
  /// `retire`, with the number and the holder of the record. This comes before
  /// `due`. A store may ignore it, so the caller must check its grant as well.
  bool skips_retired = false;

  /// acquire, read: the store may leave a large state out, by
  /// `outcome::defer_state`. It need not.
  bool may_defer_state = false;

  /// release: the stored state is cleared in the same step.
  bool clears_state = false;

  /// release, annotate: unless it is empty, this printable text replaces the
  /// record's ledger in the same step, if the token is current. No store reads
  /// it. It says which due times are done, and which the state is for. Despite
  /// its name, it is no `unit_standing`.
  std::string standing = {};

  static operation acquire(std::string work_id, std::string holder_id,
                           duration ttl, std::int64_t request = 0,
                           acquire_details details = {});
  static operation read(const token& tok);
  /// A read with `may_defer_state`.
  static operation read_if_small(const token& tok);
  static operation checkpoint(const token& tok, duration ttl,
                              std::optional<std::string> state,
                              std::int64_t sequence = 0);
  static operation renew(const token& tok, duration ttl);
  static operation release(const token& tok, exit_mode exit,
                           release_details details = {});
  static operation forget(const token& tok);
  static operation fence(const token& tok, duration ttl = duration{0},
                         std::string note = {});
  static operation annotate(const token& tok, std::string note,
                            std::string standing = {});

  /// What to send after the outcome of `first` was unknown.
  static operation repeat_of(operation first);

  friend bool operator==(const operation&, const operation&) = default;
};

/// The answer to one operation.
struct outcome {
  /// `none` means that it took effect.
  ec code = ec::none;

  /// A second code that says more, for example schema_missing.
  ec also = ec::none;

  /// acquire: the number granted, or, with lease_held, that of the holder.
  std::int64_t number = 0;

  /// Store time of the answer, microseconds since the Unix epoch.
  std::int64_t now_us = 0;

  /// Expiry by the store's clock: of the lease granted or extended, or, with
  /// lease_held, of the lease that is in the way. `expires_us - now_us` is the
  /// time left. With not_due: when it will be due, or 0 if `due.at_us` is done
  /// or missed.
  std::int64_t expires_us = 0;

  /// acquire and read: what the holder finds.
  prior previous = {};

  /// acquire: since when the lease that it was granted had been free, by the
  /// store's clock; 0 if it is new, or the store cannot tell.
  std::int64_t free_since_us = 0;

  /// acquire with lease_held: who has it.
  std::string holder_id = {};

  /// For people; holds neither bound values nor credentials nor state.
  std::string detail = {};

  /// acquire and read: the size of a state that `previous` lacks, and that the
  /// caller reads by itself; otherwise 0.
  std::uint64_t deferred_bytes = 0;

  bool ok() const noexcept {
    return code == ec::none;
  }

  /// Leaves out a state of this size.
  void defer_state(std::uint64_t bytes) {
    previous.state.reset();
    deferred_bytes = bytes;
  }

  friend bool operator==(const outcome&, const outcome&) = default;
};

/// Hears of leases that others give back; see `store::listen`. Its destructor
/// waits for a call that is being made.
class listener {
public:
  virtual ~listener();
};

/// Told which work IDs became free, or nothing where any may have. Called on a
/// thread of the listener; must not throw.
using on_freed = std::function<void(std::span<const std::string>)>;

/// Selects rows for `store::list`.
struct list_query {
  /// Only work IDs that start with these bytes.
  std::string prefix = {};

  /// Only this work ID; wins over `prefix`.
  std::string work_id = {};

  /// Only work IDs greater (byte-wise) than this one: the cursor for paging.
  std::string after = {};

  /// At most so many rows, in byte order of the work ID; 0 = no limit.
  std::uint32_t limit = 0;

  /// Whether rows carry the state itself and not only its size.
  bool with_state = false;

  /// Whether rows carry their `details`.
  bool with_details = false;

  /// Whether rows carry their `history` and `standing`. A server then reads up
  /// to `history_page_rows` in one statement.
  bool with_history = false;

  /// With `with_state`: omit states of more than `small_state_bytes`.
  bool only_small_states = false;

  friend bool operator==(const list_query&, const list_query&) = default;
};

inline constexpr std::uint32_t history_page_rows = 4096;
inline constexpr std::uint32_t small_state_bytes = 4096;

/// How many runs of each unit a store keeps, unless its URL says otherwise.
inline constexpr std::uint32_t default_history_runs = 10;

inline constexpr std::size_t max_standing_bytes = 2048;

/// The details of a row. Empty on worklease's table.
struct row_details {
  /// Of the present grant, and only while it is held.
  std::string contact = {};

  /// Why the present holder released the lease; `unused` from the start if
  /// its grant is no run.
  release_reason reason = release_reason::none;

  /// When the last success began and ended; 0 if none is known.
  std::int64_t success_began_us = 0;
  std::int64_t success_ended_us = 0;

  friend bool operator==(const row_details&, const row_details&) = default;
};

/// One lease as it stands in the store.
struct row {
  std::string work_id = {};
  std::string holder_id = {};
  std::int64_t number = 0;
  std::int64_t expires_us = 0;
  std::int64_t acquired_us = 0;
  std::int64_t updated_us = 0;

  /// The exit that the present holder declared; `none` if it has not.
  exit_mode exit = exit_mode::none;

  exit_mode previous_exit = exit_mode::none;
  std::string previous_holder_id = {};

  /// Bytes of state; nothing if there is no state.
  std::optional<std::uint64_t> state_bytes = {};

  /// The state, if the query asked for it.
  std::optional<std::string> state = {};

  /// If the query asked for them.
  row_details details = {};

  /// If the query asked for it and the store keeps one. `runs_of` reads it.
  std::optional<std::string> history = {};

  /// The ledger, which comes with the history: see `operation::standing`.
  std::string standing = {};

  friend bool operator==(const row&, const row&) = default;
};

struct listing {
  ec code = ec::none;
  ec also = ec::none;
  std::int64_t now_us = 0;
  std::vector<row> rows;
  std::string detail;

  /// Whether the server that answered follows another one, so that all of this
  /// may have changed since. Does not travel between processes.
  bool is_replica = false;

  friend bool operator==(const listing&, const listing&) = default;
};

/// Selects rows for `store::sweep`: not held, last updated more than
/// `retention` ago, and retired, or, with `include_expired`, lapsed. Spares
/// lapsed rows under `wish_prefix` or `entity_prefix`, which are still in use.
/// Of a row whose grant is `unused`, the exit before that grant counts.
struct sweep_query {
  duration retention{0};
  bool include_expired = false;

  friend bool operator==(const sweep_query&, const sweep_query&) = default;
};

struct sweep_result {
  ec code = ec::none;
  ec also = ec::none;
  std::uint64_t deleted = 0;
  std::string detail;

  friend bool operator==(const sweep_result&, const sweep_result&) = default;
};

/// How far a fence lets the expiry be from now: never zero.
duration reach_of_fence(const operation& op) noexcept;

/// What is checked before a store is asked: IDs, ttl, exit mode, state size.
/// Returns an outcome with code `none` if the operation may be sent.
outcome check(const operation& op, std::size_t max_state_bytes);

/// A place that keeps leases. One store object is one session: it is *not*
/// thread-safe, has one user at a time (a BACKEND), and heals by itself: after
/// a fault the next call connects again.
///
/// No member throws; whatever goes wrong is an outcome. Each call ends within
/// the limit that the store was opened with. A store never waits for a lease
/// and never retries on behalf of the caller, save inside one call for what
/// the database itself asks to be repeated (deadlock, serialization).
class store {
public:
  virtual ~store();

  /// Applies operations and returns one outcome each, in the same order.
  /// Several operations on one work ID behave as if run one after the other,
  /// in order. Each operation is atomic; the batch as a whole is not.
  ///
  /// `unavailable` says that the operation was surely not applied,
  /// `unknown_outcome` that nobody knows: its `operation::repeat_of` is
  /// idempotent.
  virtual std::vector<outcome> execute(std::span<const operation> ops) = 0;

  /// Rows in byte order of their work ID. Reads committed data only.
  virtual listing list(const list_query& query) = 0;

  /// Deletes what the query selects, each row only if it still qualifies at
  /// the moment of its deletion.
  virtual sweep_result sweep(const sweep_query& query) = 0;

  /// Starts to listen, on a thread and a session of its own, to what other
  /// processes release or delete; null where the store has no such thing. What
  /// is told is a hint: some may be missing, late or wrong, so whoever waits
  /// must look by itself as well. Heals by itself; tells that any lease may be
  /// free when it begins, and after each gap.
  virtual std::unique_ptr<listener> listen(on_freed tell);

  /// Whether a call may make its thread wait (for a server, a disk), so that it
  /// needs one of its own.
  virtual bool may_wait() const noexcept {
    return true;
  }

  /// Internal: not null if calls may overlap.
  virtual internal::overlapping_calls* overlap() noexcept {
    return nullptr;
  }
};

using store_ptr = std::unique_ptr<store>;

} // namespace leasehold::backend
