// SPDX-License-Identifier: Apache-2.0
#include "leasehold/fleet_actor/trigger_alarms.hpp"

#include "leasehold/unit/reporter.hpp"

#include <ranges>

namespace leasehold::fleet {

namespace {

// Each alarm has a marker: a second record that files it by time in a list. The
// marker of a failing alarm is in the list `wake` only while the alarm's
// backoff is shorter than this. Later it is in the list `retry`.
constexpr duration longest_early_pause = std::chrono::seconds{15};

std::string type_of_entity(const std::string& name) {
  return name.substr(0, name.find(':'));
}

std::string alarm_of_entity(const std::string& name) {
  return alarm_work_id(type_of_entity(name), name.substr(name.find(':') + 1));
}

/// Visits the alarms of these entities. The row is null if there is none.
template <class F>
void each_alarm(session& steps, const std::set<std::string>& names, F visit) {
  std::map<std::string, const std::string*> entity_of;
  std::vector<std::string> ids;
  for (auto& name : names)
    entity_of[ids.emplace_back(alarm_of_entity(name))] = &name;
  auto decode = [&](const std::string& id, const backend::row* x) {
    visit(*entity_of.at(id), x,
          x != nullptr ? decode_alarm(x->state) : alarm_record{});
  };
  steps.each_row(std::move(ids),
                 {.with_state = true, .only_small_states = true}, decode);
}

/// The entities under `prefix` whose alarms may be failing.
std::set<std::string> entities_with_retries(session& steps,
                                            const std::string& prefix) {
  auto type = type_of_entity(prefix);
  std::set<std::string> result;
  for (auto list : {marker_list::retry, marker_list::wake}) {
    backend::list_query query{.prefix = marker_prefix(type, list),
                              .limit = page_rows};
    for (auto has_more = true; has_more && result.size() < most_triggered;) {
      auto page = steps.list(query);
      has_more = page.rows.size() == page_rows;
      for (auto& x : page.rows) {
        auto marker = marker_in(query.after = x.work_id);
        auto name = type + ':' + std::string{marker.id};
        if (list == marker_list::wake
            && duration{marker.at_us - page.now_us} > longest_early_pause)
          has_more = false;
        else if (name.starts_with(prefix) && result.size() < most_triggered)
          result.insert(std::move(name));
      }
    }
  }
  return result;
}

/// Writes a trigger for failing alarms, and polls them until their handlers
/// have begun or ended.
class alarm_call {
public:
  alarm_call(session& steps, const trigger_request& request,
             const entity_alarms& alarms)
    : steps_(steps), request_(request),
      before_(alarms), wish_{
                         wish_kind::trigger, {}, request.by, request.reason} {
    // nop
  }

  std::vector<triggered_unit> run(const view& all) {
    choose(all);
    if (!open_.empty())
      steps_.withdraw_after(wish_, [this] { await(); });
    return {std::from_range, std::views::values(reports_)};
  }

private:
  void choose(const view& all) {
    for (auto& [name, x] : before_) {
      auto& report = reports_[name] = {name, ec::invalid_argument};
      auto server
        = std::ranges::find(all.members, type_of_entity(name), &member::pool);
      if (x.times.empty() || x.marker.empty()) {
        report.detail = "the entity " + internal::printable(name)
                        + " has no alarm; to start it, send it a message";
      } else if (x.failures == 0) {
        report.detail = "the alarm of " + internal::printable(name)
                        + " has not failed, and comes at "
                        + internal::rfc3339(x.times.front())
                        + "; only its entity can move it";
      } else if (server == all.members.end()) {
        report.detail
          = "no process serves " + internal::printable(name) + "; start one";
      } else {
        report.code = ec::deadline_exceeded;
        report.detail = "no server tried the alarm of "
                        + internal::printable(name) + " within "
                        + internal::format_duration(request_.timeout)
                        + "; its shard may be paused, or have no holder";
        wish_.units[x.marker.work_id()]
          = {x.marker.holder_id(), x.marker.number()};
        open_.insert(name);
      }
    }
    wish_.subject = trigger_subject(wish_);
  }

  void await() {
    const auto* warning = "the alarm may be tried all the same";
    steps_.write(wish_, request_.timeout, warning);
    while (!open_.empty()) {
      steps_.rest(open_.size());
      auto count = open_.size();
      each_alarm(steps_, std::set{open_},
                 std::bind_front(&alarm_call::follow, this));
      // Extend the trigger while alarms make progress: the remaining ones may
      // have been waiting for their turn.
      if (open_.size() < count && !open_.empty()
          && wish_.until_us - steps_.now_us() < request_.timeout.count() / 2)
        steps_.write(wish_, request_.timeout, warning);
    }
  }

  void follow(const std::string& name, const backend::row* record,
              const alarm_record& now) {
    auto& was = before_.at(name);
    auto& report = reports_.at(name);
    auto has_succeeded = now.due_us != was.due_us;
    auto has_ended = has_succeeded || now.failures != was.failures;
    if (has_ended || now.has_begun) {
      report = {.work_id = name,
                .holder_id = record != nullptr ? record->holder_id
                                               : was.marker.holder_id(),
                .number = record != nullptr ? record->number : 0};
      if (has_ended)
        report.ending
          = has_succeeded ? run_ending::succeeded : run_ending::failed;
      if (report.ending == run_ending::failed)
        report.note.detail = now.error;
    }
    if (report.code == ec::none ? has_ended || !request_.wait
                                : steps_.now_us() >= wish_.until_us)
      open_.erase(name);
  }

  session& steps_;
  const trigger_request& request_;
  const entity_alarms& before_;
  wish wish_;
  std::map<std::string, triggered_unit> reports_;
  /// The entities that have no final result.
  std::set<std::string> open_;
};

} // namespace

std::optional<entity_alarms>
find_alarms(session& steps, const internal::unit_reporter& reporter,
            std::set<std::string>& names, const std::string& prefix) {
  // A type of entities is recognised by the record of its shard 0, which exists
  // once that shard has had a holder.
  std::map<std::string, bool> has_shards;
  auto may_be_entity = [&](const std::string& name) {
    auto type = type_of_entity(name);
    if (type == name || name.size() > max_alarm_name_bytes + 1)
      return false;
    auto [pos, is_new] = has_shards.emplace(type, false);
    if (is_new)
      pos->second
        = !steps.list({.work_id = shard_work_id(type, 0)}).rows.empty();
    return pos->second && !reporter.named().contains(name);
  };
  std::vector<std::string> likely;
  std::ranges::copy_if(names, std::back_inserter(likely), may_be_entity);
  std::set<std::string> named;
  steps.each_past(std::move(likely), [&](auto& id, auto* own_record) {
    if (own_record == nullptr)
      named.insert(names.extract(id));
  });
  auto is_type = may_be_entity(prefix);
  if (named.empty() && !is_type)
    return std::nullopt;
  auto entities = is_type ? entities_with_retries(steps, prefix) : named;
  entities.insert(named.begin(), named.end());
  entity_alarms result;
  each_alarm(steps, entities, [&](auto& name, auto*, const alarm_record& x) {
    if (x.failures != 0 || named.contains(name))
      result[name] = x;
  });
  return result;
}

std::vector<triggered_unit> trigger_alarms(session& steps, const view& all,
                                           const trigger_request& request,
                                           const entity_alarms& alarms) {
  if (!request.due.empty() && !alarms.empty())
    reject("an alarm keeps its own due time; name none");
  return alarm_call{steps, request, alarms}.run(all);
}

} // namespace leasehold::fleet
