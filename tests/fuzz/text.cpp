// SPDX-License-Identifier: Apache-2.0
//
// What people and other programs write.
#include "leasehold/backend/open.hpp"
#include "leasehold/backend/rules.hpp"
#include "leasehold/config/load.hpp"
#include "leasehold/entity_records/entity_records.hpp"
#include "leasehold/etcd/entry.hpp"
#include "leasehold/etcd/member_date.hpp"
#include "leasehold/kubernetes/expiry.hpp"
#include "leasehold/kubernetes/http_channel.hpp"
#include "leasehold/process/checkpoint/checkpoint_protocol.hpp"
#include "leasehold/process/output/output_tail.hpp"
#include "leasehold/redis/redis_info.hpp"
#include "leasehold/schedule/calendar.hpp"
#include "leasehold/schedule/due_text.hpp"
#include "leasehold/session/password.hpp"
#include "leasehold/unit/next_run.hpp"
#include "leasehold/unit/reporter.hpp"
#include "leasehold/url/url_login.hpp"

#include "fuzz/driver.hpp"
#include "simulation/checker.hpp"

#include <algorithm>
#include <sstream>
#include <string>

namespace leasehold::fuzz {

namespace {

constexpr std::string_view secret = "hunter2-do-not-show";

bool shows_secret(std::string_view text) {
  return text.find(secret) != std::string_view::npos;
}

void configuration(std::string_view text) {
  if (shows_secret(text))
    return; // Then it is none.
  // Paths that start with ~ show the home, which is none.
  auto env = [](const std::string& name) {
    return std::optional<std::string>{name == "HOME" ? "/root" : secret};
  };
  auto got = config::load_text(text, "/nonexistent", env);
  for (auto& x : got.problems)
    HOLDS(!shows_secret(config::to_string(x, "fuzz.yaml")));
}

void unit_list(std::string_view text) {
  for (auto& id : config::parse_units(std::string{text}).units)
    HOLDS(internal::identifier_problem(id).empty()
          && id.find_first_of("\r\n") == id.npos);
}

void store_url(std::string_view text) {
  backend::store_source::parse(text);
  if (auto parts = internal::parts_of(text); !parts.scheme.empty())
    HOLDS(internal::parts_of(format_url(parts)).scheme == parts.scheme);
  // Schemes are shown in lower case.
  std::string lower{text};
  for (auto& c : lower)
    c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  if (shows_secret(lower))
    return;
  // With a password in front of each @ where one may stand.
  auto host = text.find("://");
  auto end = std::min(text.find_first_of("/?#", host + 3), text.size());
  if (host == std::string_view::npos || host != text.find(':')
      || text.starts_with("sqlite"))
    return; // There is no such place.
  for (auto at = text.find('@', host); at < end; at = text.find('@', at + 1)) {
    auto url = std::string{text.substr(0, at)} + ":" + std::string{secret}
               + std::string{text.substr(at)};
    auto got = backend::store_source::parse(url);
    if (auto* bad = std::get_if<backend::failure>(&got))
      HOLDS(!shows_secret(bad->detail));
    else
      HOLDS(!shows_secret(std::get<0>(got).display()));
  }
}

void redis_text(std::string_view text) {
  const internal::redis_info info{std::string{text}};
  info.risk({});
  for (auto& name : info.primaries())
    HOLDS(name.find('\n') == std::string::npos);
  if (auto place = internal::redis_endpoint{"here", 1}.redirection(text))
    HOLDS(!place->host.empty() && place->port != 0);
}

void kubernetes_reply(std::string_view text) {
  using namespace internal::kubernetes;
  std::string bytes{text};
  try {
    if (auto reply = make_reply_reader()(bytes))
      bytes = reply->body;
  } catch (const std::runtime_error&) {
    // The input may also be a body alone.
  }
  for (auto& x : read_answer(bytes).leases)
    if (x.damage.empty()) {
      lease_cache{}.note(x, {1, 1}, 1).record_at({2, 2});
      x.rec.exit = exit_mode::finished;
      HOLDS(read_answer(to_json("t", x)).leases.at(0).rec == x.rec);
    }
}

void etcd_reply(std::string_view text) try {
  using namespace internal::etcd;
  date_in(text);
  for (auto& step : read_transaction(text).steps)
    for (auto& found : step.found) {
      auto x = read_entry(found);
      HOLDS(read_entry({"", entry_bytes(x), found.revision}) == x);
    }
  read_watch(text);

} catch (const std::exception&) {

  // That is how damaged bytes are refused.
}

void secret_file(std::string_view text) {
  auto whole = std::string{text}.append(secret);
  try {
    credentials_of(internal::parts_of(internal::url_in("it", whole)));
  } catch (const std::runtime_error& e) {
    HOLDS(!shows_secret(e.what()));
  }
  try {
    auto password = internal::password_in("it", whole);
    HOLDS(!password.empty() && password.find_first_of("\r\n") == text.npos);
  } catch (const std::runtime_error& e) {
    HOLDS(!shows_secret(e.what()));
  }
}

void durations(std::string_view text) {
  if (auto x = internal::parse_duration(text))
    HOLDS(internal::parse_duration(internal::format_duration(*x)) == x);
}

void work_id(std::string_view text) {
  auto shown = internal::printable(text);
  for (auto c : shown)
    HOLDS(static_cast<unsigned char>(c) >= ' ' && c != 0x7f);
  if (internal::identifier_problem(text).empty())
    HOLDS(!text.empty() && text.size() <= internal::max_identifier_bytes);
}

void socket_line(std::string_view text) {
  auto got = process::parse_request(text, 1000);
  HOLDS(got.request.has_value() == got.refusal.empty());
  if (got.request) {
    auto line = process::format_request(*got.request);
    HOLDS(line.find('\n') == line.size() - 1);
    line.pop_back();
    auto again = process::parse_request(line, 1000);
    HOLDS(again.request && again.request->state == got.request->state);
  }
  process::parse_reply(text);
}

void history_lines(std::string_view text) {
  std::istringstream in{std::string{text}};
  proof::history_reader reader;
  if (reader.read(in, "fuzz").empty())
    proof::check(reader.take());
}

void stored_runs(std::string_view text) {
  backend::row record;
  record.work_id = "w";
  record.state = record.history = record.standing = text;
  fleet::view all{1};
  all.members.push_back({.roster = std::string{text}});
  for (auto& x : internal::unit_reporter{all}.judge(record, 1).runs)
    HOLDS(internal::encode_note(x.note).size() <= internal::max_note_bytes);
  static const fleet::options pool{.schedule = fleet::schedule{"0 2 * * *"}};
  constexpr std::int64_t now_us = 1'800'000'000'000'000;
  constexpr auto now = internal::to_time(now_us);
  auto plan = internal::plan_run(
    {pool, "a", {}, duration{1}, {internal::max_duration, 2, 3}, {}},
    {.work_id = "w",
     .now = now,
     .past = internal::past_of(record, now),
     .state = 1});
  HOLDS((!plan.until || plan.until > now)
        && internal::encode_note(plan.note).size() <= internal::max_note_bytes);
  auto alarm = fleet::decode_alarm(record.state);
  HOLDS(fleet::decode_alarm(encode(alarm)) == alarm);
  HOLDS(fleet::marker_in(text).at_us >= 0
        && fleet::decode_trouble_report(text).number >= 0);
  if (auto times = fleet::schedule::from_text(text))
    HOLDS(times->next(now_us) > now_us);
  if (auto stored = backend::record_from(text))
    HOLDS(backend::record_from(to_bytes(*stored)) == stored);
}

void standing(std::string_view text) {
  auto x = internal::decode_ledger(text);
  x.succeed(x.origin.due, true);
  auto stored = internal::encode_ledger(x);
  HOLDS(stored.size() <= backend::max_standing_bytes);
  HOLDS(internal::encode_ledger(internal::decode_ledger(stored)) == stored);
}

void due_time(std::string_view text) {
  static const fleet::schedule times{"0 2 * * 1-5", "Europe/Berlin"};
  if (auto got = internal::parse_due(text))
    HOLDS(*got > 0);
  if (auto got = internal::parse_due(text, &times))
    HOLDS(times.latest(*got) == *got);
}

void period(std::string_view text) {
  constexpr auto now = internal::to_time(1'803'859'200'000'000);
  auto got = internal::calendar::parse(text, now);
  if (!got)
    return HOLDS(!got.error().detail.empty());
  auto time = got->due_clock(now);
  HOLDS(got->latest(time) <= time && got->next(time) > time);
  auto stored = internal::calendar::from_text(got->text());
  HOLDS(stored && stored->has_same_times(*got));
}

void error_output(std::string_view text) {
  process::output_tail tail;
  tail.add(text);
  HOLDS(tail.text().size() <= 512
        && process::messages_in(tail.text(), 2).size() <= 512);
}

constexpr target all[] = {
  {"stored_runs", stored_runs},   {"configuration", configuration},
  {"durations", durations},       {"history", history_lines},
  {"redis_text", redis_text},     {"socket", socket_line},
  {"unit_list", unit_list},       {"store_url", store_url},
  {"work_id", work_id},           {"secret_file", secret_file},
  {"etcd_reply", etcd_reply},     {"due_time", due_time},
  {"error_output", error_output}, {"kubernetes_reply", kubernetes_reply},
  {"standing", standing},         {"period", period},
};

} // namespace

std::span<const target> targets() {
  return all;
}

} // namespace leasehold::fuzz
