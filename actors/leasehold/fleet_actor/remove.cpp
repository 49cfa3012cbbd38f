// SPDX-License-Identifier: Apache-2.0
//
// Implements an operator's request to record that units no longer belong to
// their pool.
#include "leasehold/backend/operator_grant.hpp"
#include "leasehold/fleet/records.hpp"
#include "leasehold/fleet/view_reading.hpp"
#include "leasehold/fleet_actor/session.hpp"
#include "leasehold/unit/past.hpp"
#include "leasehold/unit/removal.hpp"
#include "leasehold/unit/reporter.hpp"

namespace leasehold::fleet {

namespace {

class removal_call {
public:
  removal_call(session steps, const removal_request& request)
    : steps_(std::move(steps)), request_(request),
      by_(name_or_operator(request.by)) {
    // nop
  }

  std::vector<removed_unit> run() {
    check_request();
    auto all = to_view(steps_.list(view_query()));
    internal::unit_reporter reporter{all};
    std::set named(request_.work_ids.begin(), request_.work_ids.end());
    auto ids = named;
    if (!request_.prefix.empty() || !request_.pool.empty())
      steps_.each_unit(request_.prefix,
                       [&](auto& x) { ids.insert(x.work_id); });
    std::vector<removed_unit> result;
    std::size_t listed = 0;
    steps_.each_past({ids.begin(), ids.end()}, [&](auto& id, auto* record) {
      auto found = record != nullptr
                     ? internal::list_status_of(*record, steps_.now())
                     : internal::list_status{};
      if (!named.contains(id) && !is_selected(record, found))
        return;
      const auto* lister = lister_of(id, record, found, all, reporter);
      if (lister == nullptr)
        result.push_back(remove(id, record, found, reporter));
      else if (named.contains(id))
        result.push_back({id, ec::invalid_argument,
                          internal::printable(id) + " is still listed by "
                            + internal::printable(lister->holder_id)
                            + " in pool " + internal::printable(lister->pool)
                            + "; take it off that list"});
      else
        ++listed;
    });
    if (result.empty())
      reject(listed != 0 ? "running members list all of these units; take them "
                           "off those lists"
                         : "no unit has that prefix or pool; check its name");
    tell_members();
    return result;
  }

private:
  void check_request() const {
    if (request_.work_ids.empty() && request_.prefix.empty()
        && request_.pool.empty())
      reject("the request selects nothing; name units, a prefix or a pool");
    for (const auto& id : request_.work_ids)
      check_work_id(id);
    check_text("prefix", request_.prefix);
    check_text("pool", request_.pool);
    check_text("name", request_.by);
    check_text("reason", request_.reason);
  }

  const member* lister_of(const std::string& id, const backend::row* record,
                          const internal::list_status& found, const view& all,
                          const internal::unit_reporter& reporter) const {
    if (auto pos = reporter.named().find(id); pos != reporter.named().end())
      return pos->second;
    if (record == nullptr || !reporter.may_be_run(id))
      return nullptr;
    // No member publishes this work ID, but the published lists may be
    // incomplete. If a member still runs with the same list of units (`list`)
    // that last included this one, assume that it still has the unit, since it
    // would otherwise have recorded the removal. Do not assume that for a unit
    // that needs attention, since that recording may have failed.
    auto pos = std::ranges::find_if(all.members, [&found](const member& x) {
      return x.pool == found.pool && x.list == found.list;
    });
    if (pos == all.members.end() || found.is_removed || !found.is_of_pool)
      return nullptr;
    auto unit = reporter.judge(*record, steps_.now_us());
    return internal::is_trouble(unit.condition) || unit.is_unlisted ? nullptr
                                                                    : &*pos;
  }

  bool is_selected(const backend::row* record,
                   const internal::list_status& found) const {
    if (record == nullptr || kind_of(*record) == record_kind::place)
      return false;
    return request_.pool.empty() || found.pool == request_.pool;
  }

  removed_unit remove(const std::string& id, const backend::row* record,
                      const internal::list_status& found,
                      const internal::unit_reporter& reporter) {
    if (record == nullptr)
      return {id, ec::invalid_argument,
              "there is no record of " + internal::printable(id)
                + "; check its name"};
    if (!record->history)
      reject("this store keeps no history, and so no removals; forget "
             + internal::printable(id) + " instead");
    auto now_us = steps_.now_us();
    if (!internal::list_status_needs_update(*record, internal::to_time(now_us),
                                            true))
      return {id};
    auto holder = internal::operator_holder(by_, record->exit);
    auto got
      = steps_.apply(internal::acquire_listed(*record, holder, writer_ttl));
    if (got.also == ec::retire)
      return {id};
    removed_unit busy{id, ec::lease_held,
                      internal::printable(id)
                        + " is in use; take it off its list, or "
                          "try again when its run has ended"};
    if (got.code == ec::lease_held)
      return busy;
    std::optional<run_note> mark;
    if (internal::is_unchanged(*record, steps_.or_throw(got)))
      mark = {.by = by_,
              .reason = request_.reason,
              .pool = found.pool,
              .is_removed = true};
    steps_.or_throw(
      steps_.apply(internal::end_grant(*record, holder, got, mark)));
    if (mark && reporter.may_be_run(id)
        && internal::past_of(*record, internal::to_time(now_us)).last)
      hint_.units[id] = {};
    return mark ? removed_unit{.work_id = id, .is_changed = true} : busy;
  }

  /// Makes the members read the records of the removed units, by storing a
  /// trigger. A trigger with token 0 counts as answered by any earlier run, so
  /// it starts none. A member that still has such a unit, although its
  /// published list had no room for the name, then takes the removal back.
  void tell_members() {
    hint_.by = by_;
    hint_.reason = "no run starts; members look at a declared removal";
    hint_.subject = trigger_subject(hint_);
    if (!hint_.units.empty())
      failure_in([this] { steps_.write(hint_, writer_ttl, {}); });
  }

  session steps_;
  const removal_request& request_;
  std::string by_;
  wish hint_{wish_kind::trigger};
};

} // namespace

blocking::result<std::vector<removed_unit>>
declare_removed(backend::store& store, const removal_request& request,
                const waiter& wait) {
  return attempt([&] { return removal_call{{store, wait}, request}.run(); });
}

} // namespace leasehold::fleet
