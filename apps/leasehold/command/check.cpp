// SPDX-License-Identifier: Apache-2.0
//
// The command `check`, a plugin for Nagios and for other monitoring systems
// that run Nagios plugins.

#include "leasehold/backend/catalogue.hpp"
#include "leasehold/command/command.hpp"
#include "leasehold/fleet/records.hpp"
#include "leasehold/store/entities.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/support/threads.hpp"
#include "leasehold/text/fleet.hpp"
#include "leasehold/text/runs.hpp"
#include "leasehold/text/warnings.hpp"
#include "leasehold/transfer/moving_store.hpp"
#include "leasehold/unit/absent_units.hpp"
#include "leasehold/unit/lateness.hpp"
#include "leasehold/unit/reporter.hpp"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <mutex>
#include <ranges>
#include <set>
#include <thread>

namespace leasehold::app {

namespace {

/// Judges a row that was listed without its state. It reads the state of a unit
/// that runs after a failure, since a new state shows a recovery.
fleet::unit_report judge_row(const internal::unit_reporter& reporter,
                             backend::store& from, backend::row record,
                             std::int64_t now_us) {
  auto has_state = record.state_bytes && fleet::is_held(record, now_us);
  auto unit = reporter.judge(std::move(record), now_us);
  if (has_state && unit.condition <= fleet::unit_condition::failing)
    if (auto got = list_one(from, unit.work_id, true); !got.rows.empty())
      return reporter.judge(std::move(got.rows.front()), got.now_us);
  return unit;
}

/// Whether a unit has a record only because of grants without work, such as dry
/// runs, and no member lists it.
bool is_only_probed(const fleet::unit_report& x,
                    const internal::unit_reporter& reporter) {
  return x.runs.empty()
         && (x.is_lock || x.condition == fleet::unit_condition::idle)
         && x.record && !internal::is_declarable(x.record->previous_exit)
         && !reporter.named().contains(x.work_id);
}

/// The exit codes that Nagios defines for plugins.
enum plugin_code : std::uint8_t { plugin_ok, plugin_warning, plugin_critical };

constexpr int plugin_unknown = 3;

constexpr std::array plugin_words{"OK", "WARNING", "CRITICAL"};

struct check_options {
  std::vector<std::string> work_ids;
  std::string prefix;
  std::string within;
  std::string warn;
  std::string time_limit;
};

/// Accepts an upper limit in the forms that Nagios defines: N, 0:N or ~:N.
std::string threshold_of(const std::string& text) {
  auto is_range = text.starts_with("0:") || text.starts_with("~:");
  return with_seconds(text.substr(is_range ? 2 : 0));
}

/// Judges units one by one, and remembers the worst.
class plugin_check {
public:
  explicit plugin_check(const check_options& options) {
    auto read = [](const char* flag, const std::string& value) {
      return value.empty()
               ? duration{0}
               : duration_flag(flag, threshold_of(value), duration{1000});
    };
    within_ = read("--within", options.within);
    warn_ = read("--warn", options.warn);
    if (within_.count() != 0 && warn_ >= within_)
      fail(exit_code::usage,
           formatted("--warn {} must be shorter than --within {}", options.warn,
                     options.within));
  }

  void take(const fleet::unit_report& x, const fleet::view& all,
            const internal::unit_reporter& reporter) {
    auto [code, text] = within_.count() != 0 || warn_.count() != 0
                          ? by_age(x, all)
                          : by_condition(x, all);
    if (!conflicts_)
      conflicts_ = schedule_conflicts(all);
    if (auto pos = conflicts_->find(x.pool); pos != conflicts_->end()) {
      code = std::max(code, plugin_warning);
      text += "; " + pos->second;
    }
    if (x.holds_back_times)
      text += "; to give it up, run: " + unit_command("cancel", x.work_id);
    if (x.has_warning()) {
      code = std::max(code, plugin_warning);
      text += "; " + warning_text(x, all);
    }
    removed_ += x.is_removed ? 1 : 0;
    auto has_no_members
      = !x.pool.empty()
        && std::ranges::count(all.members, x.pool, &fleet::member::pool) == 0;
    if (code == plugin_critical && has_no_members
        && pools_gone_.insert(x.pool).second) {
      text += "; its pool is not running, so start it, or if it is gone for "
              "good, run: leasehold remove --pool "
              + shell_word(as_name(x.pool));
    } else if (code == plugin_critical && !has_no_members
               && (!x.pool.empty() || x.standing.owed_us != 0)
               && x.condition >= fleet::unit_condition::uncovered
               && !(x.is_unlisted && internal::is_trouble(x.condition))
               && !reporter.named().contains(x.work_id)) {
      text += "; if it has left its pool, run: "
              + unit_command("remove", x.work_id);
    }
    add(code, x.work_id, text);
    if (auto type = std::string{fleet::type_in(x.work_id)};
        known_types_.contains(type)) {
      types_.insert(type);
      if (x.condition == fleet::unit_condition::paused)
        paused_types_.insert(type);
    }
    if (pools_.insert(x.pool).second)
      warn(failing_members(all)[x.pool]);
    if (auto success_us = counted_us(x, stricter_limit(), all.now_us);
        success_us != 0 && !x.is_removed)
      oldest_ = std::max(oldest_.value_or(duration{0}),
                         duration{all.now_us - success_us});
  }

  /// Appends a warning to the result, unless `text` is empty.
  void warn(const std::string& text) {
    if (!text.empty())
      warnings_ += "; " + text;
  }

  /// Collects the problems that members report: all of them if `wants_all`, and
  /// otherwise those of the pools whose units were judged so far.
  void take_problems(const internal::unit_reporter& reporter, bool wants_all) {
    auto is_wanted = [this](auto& pool) { return pools_.contains(pool); };
    for (auto& x :
         wants_all ? reporter.problems() : reporter.problems(is_wanted))
      problems_.push_back(std::move(x.text));
  }

  /// Reads which entity types the store has. Call it before the first unit is
  /// judged.
  void find_entity_types(const backend::store_source& source,
                         backend::store& from) {
    known_types_ = find_types(source, from);
  }

  /// Checks the health of each entity type that has a shard among the units
  /// passed to `take`.
  void take_entity_types(const backend::store_source& source,
                         backend::store& from, std::int64_t now_us) {
    auto got = read_type_health(from, types_);
    require_ok(source, got.failure);
    for (auto& x : got.types) {
      if (x.overdue + x.troubled == 0)
        continue;
      auto is_excused
        = x.troubled + x.failing == 0 && paused_types_.contains(x.type);
      worst_type_
        = std::max(worst_type_, is_excused ? plugin_warning : plugin_critical);
      types_text_ += (types_text_.empty() ? "" : "; ") + health_text(x, now_us);
    }
  }

  void add(plugin_code code, const std::string& work_id,
           const std::string& text) {
    ++counts_.at(code);
    if (auto& texts = texts_.at(code); texts.size() < most_named)
      texts.push_back(shown_id(work_id) + ' ' + text);
  }

  std::size_t total() const {
    return counts_[plugin_ok] + counts_[plugin_warning]
           + counts_[plugin_critical];
  }

  plugin_code code() const {
    auto warns = !warnings_.empty() || !problems_.empty();
    return std::max(
      {worst_unit(), worst_type_, warns ? plugin_warning : plugin_ok});
  }

  /// The text of the result. It names healthy units only if there is no problem
  /// to report.
  std::string text() const {
    std::vector<std::string> parts;
    if (!types_text_.empty())
      parts.push_back(types_text_);
    if (worst_unit() != plugin_ok || (parts.empty() && problems_.empty()))
      parts.push_back(units_text());
    parts.append_range(problems_ | std::views::take(most_named));
    if (problems_.size() > most_named)
      parts.push_back(formatted("leasehold members names {} more problems",
                                problems_.size() - most_named));
    return internal::join(parts, "; ") + warnings_;
  }

  plugin_code worst_unit() const {
    return counts_[plugin_critical] > 0  ? plugin_critical
           : counts_[plugin_warning] > 0 ? plugin_warning
                                         : plugin_ok;
  }

  std::string units_text() const {
    auto worst = worst_unit();
    if (total() == 1)
      return texts_.at(worst).front();
    if (worst == plugin_ok)
      return formatted(
        "all {} units are in order{}", total(),
        removed_ == 0 ? "" : formatted(", {} of them removed", removed_));
    return formatted("{} of {} units: {}{}", counts_.at(worst), total(),
                     internal::join(texts_.at(worst), " / "),
                     counts_.at(worst) > most_named ? " / ..." : "");
  }

  /// The performance data of a Nagios plugin.
  std::string figures() const {
    auto limit = [](duration x) {
      // Without a precision, 100000 would become 1e+05.
      return x.count() == 0 ? "" : formatted("{:.15g}", to_seconds(x));
    };
    auto result = formatted("units={} warning={} critical={}", total(),
                            counts_[plugin_warning], counts_[plugin_critical]);
    if (!problems_.empty())
      result += formatted(" problems={}", problems_.size());
    if (!oldest_)
      return result;
    return formatted("age={:.0f}s;{};{};0 {}", to_seconds(*oldest_),
                     limit(warn_), limit(within_), result);
  }

private:
  static constexpr std::size_t most_named = 3;

  using verdict = std::pair<plugin_code, std::string>;

  /// Since when the last success counts for `limit`: since its end, or for a
  /// late unit since its due time. A pause does not make a success newer.
  static std::int64_t counted_us(const fleet::unit_report& x, duration limit,
                                 std::int64_t now_us) {
    if (limit.count() == 0)
      return x.success_us();
    auto last = internal::timely_success(x, limit);
    auto is_late
      = x.is_late
        || (x.condition == fleet::unit_condition::paused
            && (x.has_skipped || (x.due_us != 0 && x.due_us < now_us)));
    return internal::to_us(is_late && last.due ? std::min(last.due, last.ended)
                                               : last.ended);
  }

  duration stricter_limit() const {
    return warn_.count() != 0 ? warn_ : within_;
  }

  static std::string state_text(const fleet::unit_report& x,
                                const fleet::view& all) {
    auto text = condition_text(x, all);
    if (const auto* run = trouble_run(x);
        run != nullptr && run->note.due_us != 0)
      text += "; the failed run was for " + due_time_text(*run);
    if (x.condition == fleet::unit_condition::paused)
      return "is " + text;
    if (x.condition == fleet::unit_condition::failed || x.is_removed)
      return text;
    return "is " + to_string(x.condition) + (text.empty() ? "" : ": " + text);
  }

  static verdict by_condition(const fleet::unit_report& x,
                              const fleet::view& all) {
    return {internal::is_trouble(x.condition)              ? plugin_critical
            : x.condition == fleet::unit_condition::paused ? plugin_warning
                                                           : plugin_ok,
            state_text(x, all)};
  }

  verdict by_age(const fleet::unit_report& x, const fleet::view& all) const {
    if (x.is_removed)
      return by_condition(x, all);
    auto is_older = [&](duration limit) {
      auto success_us = counted_us(x, limit, all.now_us);
      return limit.count() != 0 && x.condition != fleet::unit_condition::retired
             && (success_us == 0 || x.is_misdated
                 || all.now_us - success_us > limit.count());
    };
    auto ended_us
      = internal::to_us(internal::timely_success(x, stricter_limit()).ended);
    auto text = "last succeeded " + time_ago(ended_us, all.now_us);
    if (x.success_us() == 0)
      text = "has never succeeded";
    else if (ended_us != x.success_us()
             && (is_older(within_) || is_older(warn_)))
      text = "has lately succeeded only for earlier times";
    else if (auto from_us = counted_us(x, stricter_limit(), all.now_us);
             from_us != ended_us)
      text += " (counted from its due time, " + time_ago(from_us, all.now_us)
              + ")";
    if (x.condition != fleet::unit_condition::idle)
      text += ", and " + state_text(x, all);
    return {is_older(within_) || x.condition <= fleet::unit_condition::failed
              ? plugin_critical
            : is_older(warn_) ? plugin_warning
                              : plugin_ok,
            text};
  }

  duration within_{0};
  duration warn_{0};
  std::optional<duration> oldest_;
  std::optional<std::map<std::string, std::string>> conflicts_;
  /// The pools of the judged units, and the warnings about their members and
  /// the store.
  std::set<std::string> pools_;
  std::set<std::string> pools_gone_;
  std::string warnings_;
  std::vector<std::string> problems_;
  std::size_t removed_ = 0;
  /// The entity types that the store has, those among the judged units, and
  /// those with a paused shard.
  std::set<std::string> known_types_;
  std::set<std::string> types_;
  std::set<std::string> paused_types_;
  std::string types_text_;
  plugin_code worst_type_ = plugin_ok;
  std::array<std::size_t, plugin_words.size()> counts_{};
  std::array<std::vector<std::string>, plugin_words.size()> texts_;
};

/// A check prints only one result. The first thread to call this may print it;
/// any other blocks here until the process exits.
void claim_result() {
  static std::recursive_mutex mtx;
  mtx.lock();
}

void print_plugin_line(std::string_view word, std::string text,
                       const std::string& figures) {
  // Nagios takes the first "|" for the start of the performance data.
  std::ranges::replace(text, '|', '/');
  print(formatted("LEASEHOLD {} - {}{}{}\n", word, on_one_line(text),
                  figures.empty() ? "" : " | ", figures));
}

int answer_unknown(std::string_view why) {
  claim_result();
  std::string text{why};
  std::ranges::replace(text, '\n', ' ');
  print_plugin_line("UNKNOWN", text, {});
  std::fflush(stdout);
  return plugin_unknown;
}

/// Limits the time of the whole check. The store's timeout is not enough: it
/// applies to each call, and not to reading files or resolving names.
void limit_check_time(const std::string& text) {
  auto limit = duration_flag("-t", with_seconds(text), duration{1000});
  internal::start_thread([limit] {
    std::this_thread::sleep_for(limit);
    fail_at_once(plugin_unknown, "no result within "
                                   + internal::format_duration(limit)
                                   + "; check the store, or raise -t");
  }).detach();
}

void check_named(const backend::store_source& source,
                 const check_options& options, plugin_check& result) {
  auto session = source.open();
  auto all = require_value(source, fleet::read_view(*session));
  internal::unit_reporter reporter{all};
  result.find_entity_types(source, *session);
  for (auto& work_id :
       std::set(options.work_ids.begin(), options.work_ids.end())) {
    require_work_id(work_id);
    backend::list_query query{
      .work_id = work_id, .with_details = true, .with_history = true};
    auto got = reporter.named().contains(work_id)
                 ? session->list(query)
                 : list_work_or_entity(*session, query, false);
    require_ok(source, got);
    all.now_us = got.now_us;
    std::optional<fleet::unit_report> unit;
    if (!got.rows.empty())
      unit = judge_row(reporter, *session, std::move(got.rows.front()),
                       got.now_us);
    else if (reporter.named().contains(work_id))
      unit = reporter.judge_absent(work_id);
    if (unit && !is_only_probed(*unit, reporter))
      result.take(*unit, all, reporter);
    else
      result.add(plugin_critical, work_id,
                 "has never run, or its record was deleted");
  }
  result.take_entity_types(source, *session, all.now_us);
  result.take_problems(reporter, false);
}

void check_all(const backend::store_source& source, const std::string& prefix,
               plugin_check& result) {
  auto session = source.open();
  auto all = require_value(source, fleet::read_view(*session));
  internal::unit_reporter reporter{all};
  result.find_entity_types(source, *session);
  internal::absent_units absent{reporter, prefix};
  std::vector<std::string> missing;
  auto miss = [&missing](auto& work_id) { missing.push_back(work_id); };
  auto query = fleet::overview_query(prefix);
  query.with_state = query.only_small_states = false;
  auto has_work = false;
  auto take = [&](backend::listing& page) {
    all.now_us = page.now_us;
    for (auto& x : page.rows) {
      if (!reporter.is_work(x, true))
        continue;
      absent.before(x.work_id, miss);
      auto unit = judge_row(reporter, *session, std::move(x), page.now_us);
      if (is_only_probed(unit, reporter))
        continue;
      has_work = true;
      if (!unit.is_lock)
        result.take(unit, all, reporter);
    }
    return true;
  };
  require_ok(source,
             list_pages(*session, query, take, {.fits_histories = true}));
  absent.rest(miss);
  for (auto& work_id : missing) {
    // The listing above skips the records of entities. So if a unit that seems
    // to have no record is an entity, read its record separately.
    auto own = fleet::is_entity_record(work_id) ? list_one(*session, work_id)
                                                : backend::listing{};
    require_ok(source, own);
    result.take(own.rows.empty() ? reporter.judge_absent(work_id)
                                 : reporter.judge(own.rows.front(), own.now_us),
                all, reporter);
  }
  result.take_entity_types(source, *session, all.now_us);
  result.take_problems(reporter, prefix.empty() || result.total() == 0);
  if (!has_work && result.total() == 0 && result.code() == plugin_ok)
    fail(exit_code::no,
         formatted("store {} has no work{}", source.display(),
                   prefix.empty()
                     ? ""
                     : " that starts with " + internal::printable(prefix)));
}

int check_units(const globals& flags, const check_options& options) {
  plugin_check result{options};
  if (!options.time_limit.empty())
    limit_check_time(options.time_limit);
  auto source = choose_lease_store(flags, "check");
  if (options.work_ids.empty())
    check_all(source, options.prefix, result);
  else
    check_named(source, options, result);
  if (auto why = seal_warning(source); !why.empty())
    return report(source, {ec::store_failed, ec::none, why});
  if (auto& read_space = source.parts().read_space)
    result.warn(read_space(-1).warning);
  claim_result();
  auto* word = plugin_words.at(result.code());
  if (asks_for_document(flags))
    print_document(flags, {{"result", word}, {"text", result.text()}});
  else
    print_plugin_line(word, result.text(), result.figures());
  return result.code();
}

} // namespace

void name_plugin_options(std::vector<std::string>& words) {
  for (auto at = words.begin(); at != words.end() && *at != "--"; ++at) {
    auto is_short = at->starts_with("-c");
    if (!is_short && *at != "--timeout" && !at->starts_with("--timeout="))
      continue;
    auto joined
      = at->substr(std::min(is_short ? 1 : at->find('='), at->size() - 1) + 1);
    auto value = joined.empty() && at + 1 != words.end() ? at[1] : joined;
    auto rest = joined.empty() ? "" : '=' + joined;
    if (is_short && internal::parse_duration(threshold_of(value))
        && access(value.c_str(), F_OK) != 0)
      *at = "--within" + rest;
    else if (!is_short && with_seconds(value) != value)
      *at = "--time-limit" + rest;
  }
}

int run_as_plugin(const std::function<int()>& command) {
  report_sudden_failures(answer_unknown);
  std::vector<std::string> messages;
  hold_messages(&messages);
  auto code = plugin_unknown;
  try {
    code = std::min(command(), plugin_unknown);
  } catch (const command_failed&) {
    // The command has already reported its error.
  } catch (const std::exception& x) {
    print_diagnostic(x.what());
  }
  hold_messages(nullptr);
  if (code == plugin_unknown)
    answer_unknown(internal::join(messages, "; "));
  else
    std::ranges::for_each(messages, print_stderr);
  return std::min(finish_output(code), plugin_unknown);
}

void add_check(CLI::App& app, globals& flags, chosen& run) {
  auto* cmd = app.add_subcommand(
    "check", "Tell a monitoring system whether work succeeds in time");
  cmd->footer(R"(Examples:
  leasehold check nightly --within 26h -c leasehold.yaml
  leasehold check nightly -w 25h -c 26h -t 10
  leasehold check --prefix shard-

Prints one line and exits as Nagios plugins do: 0 OK, 1 WARNING, 2 CRITICAL,
3 UNKNOWN (also for a usage error or a store that does not answer).

With --within or --warn, the end of the last success decides, unless it has only
made up or repeated an old night. If the unit is late, that success counts from
its due time. Retired and removed work is always OK.

Without them, a unit is CRITICAL if it is quarantined, failing, uncovered or
late, and a WARNING if it is paused. Either way it is CRITICAL from its last
attempt until a success. It is a WARNING if members disagree about its schedule,
one of them fails what others complete, or one reports a problem such as a
failing work.command. It is also a WARNING if the checkpoint of a run that was
stopped or crashed has been discarded, or if its list of due times is damaged.

With any of its shards, a type of entities is checked too. It is CRITICAL if
alarms are overdue, or if callers report that a holder fails their requests.

As in other plugins, a number without a unit means seconds, and -c DURATION is
--critical, unless a file has that name.

To check a configuration file, use: leasehold config check)");
  auto& options = set_action(*cmd, flags, run, check_units);
  auto* work = cmd->add_option("work", options.work_ids,
                               "The work IDs (default: all work)");
  cmd->add_option("--prefix", options.prefix, "Only work IDs with this prefix")
    ->excludes(work);
  cmd->add_option("--within,--critical", options.within,
                  "CRITICAL without a success in this time, such as 26h");
  cmd->add_option("-w,--warn,--warning", options.warn,
                  "WARNING without a success in this time");
  cmd->add_option("-t,--time-limit", options.time_limit,
                  "UNKNOWN if the whole check takes longer");
}

} // namespace leasehold::app
