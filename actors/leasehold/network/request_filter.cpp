// SPDX-License-Identifier: Apache-2.0
#include "leasehold/network/request_filter.hpp"

#include "leasehold/backend/catalogue.hpp"
#include "leasehold/caf_extensions/callbacks.hpp"
#include "leasehold/session/store_call.hpp"

#include <algorithm>
#include <cstdint>
#include <ranges>
#include <stdexcept>
#include <utility>

namespace leasehold::network {

namespace {

using backend::listing;
using backend::op_kind;
using backend::sweep_result;
using internal::result_of;

template <class Result>
Result unanswered(ec code) {
  return result_of<Result>({code, ec::none, "the node's store has shut down"});
}

/// Keeps a relative time limit, and drops an absolute one, because a point on
/// the client's clock means nothing on the node.
actor_time relative_only(actor_time limit) {
  return limit >= within(internal::max_duration) ? limit : 0;
}

listing unless_stale(listing answer) {
  // Refuse the answer of a replica, because the client would take its stale
  // rows for current ones.
  if (answer.is_replica)
    return internal::failed_with<listing>(
      ec::unavailable,
      "the node's database is a replica; point the node at the primary");
  return answer;
}

/// Keeps the state of `got` in the reply if it is small and fits into `room`,
/// and then subtracts its size from `room`. Any other state of 1 KiB or more is
/// left out, for the client to read later.
void defer_beyond(std::size_t& room, backend::outcome& got) {
  auto bytes = got.ok() && got.previous.state ? got.previous.state->size() : 0;
  if (bytes <= std::min<std::size_t>(room, backend::small_state_bytes))
    room -= bytes;
  else if (bytes >= 1024)
    got.defer_state(bytes);
}

} // namespace

/// The answer to a client's list request while it is being put together. The
/// store is asked for each prefix that the client may see, and then for the
/// fleet's records.
struct request_filter::partial_list {
  list_request request;
  /// The prefixes that are still to be listed.
  std::vector<std::string> prefixes;
  std::optional<backend::list_query> fleet;
  on_reply reply;
  std::string cursor = request.query.after;
  std::vector<backend::row> rows = {};

  list_request next_part() const {
    auto part = request;
    if (prefixes.empty() && fleet) {
      part.query = *fleet;
    } else {
      part.query.prefix = prefixes.front();
      part.query.after = cursor;
      part.query.limit -= static_cast<std::uint32_t>(rows.size());
    }
    return part;
  }

  void add_work(std::vector<backend::row>& page, const access_rules& rules) {
    if (rows.size() + page.size() < request.query.limit)
      prefixes.erase(prefixes.begin());
    else
      cursor = rules.cursor_after(page.back().work_id);
    // Filter the rows again: a work prefix such as "l" also matches records
    // under "leasehold", which belong to the fleet or to entities that the
    // client may not see.
    for (auto& x : page)
      if (!rules.hides_work()
          || (!fleet::is_fleet_record(x.work_id) && rules.may_see(x.work_id)))
        rows.push_back(std::move(x));
    if (rows.size() < request.query.limit)
      return;
    prefixes.clear();
    if (cursor < internal::reserved_prefix)
      fleet.reset();
  }

  void add_fleet(std::vector<backend::row> shown) {
    fleet.reset();
    auto pos = std::ranges::lower_bound(
      rows, std::string{internal::reserved_prefix}, {}, &backend::row::work_id);
    rows.insert_range(pos, shown | std::views::as_rvalue);
    rows.resize(std::min<std::size_t>(rows.size(), request.query.limit));
  }
};

request_filter::request_filter(caf::actor_system& sys,
                               const backend_actor& store,
                               const node_options& options,
                               const std::shared_ptr<internal::mailbox>& thread,
                               std::function<void(const freed&)> announce)
  : rules_(options.rights), max_state_bytes_(options.max_state_bytes),
    on_store_(options.on_store), announce_(std::move(announce)), store_(store),
    thread_(thread), reporter_(options.source, thread),
    sink_(internal::make_sink<freed>(sys, [this, thread](const freed& notice) {
      thread->post([this, notice] { on_freed(notice); });
    })) {
  if (!store)
    throw std::runtime_error{std::string{explain(ec::nil_backend)}};
  if (rules_.hides_work())
    screen_.emplace(rules_);
}

template <class Request, class Reply, class F>
void request_filter::ask(Request request, Reply fallback, F then) {
  ++unanswered_;
  auto take = [this, fallback = std::move(fallback),
               then = std::move(then)](caf::expected<Reply>& got) {
    --unanswered_;
    if (!got)
      return then(fallback);
    if constexpr (std::is_same_v<Reply, store_reply>)
      note_health(std::span{got->outcomes});
    else if constexpr (std::is_same_v<Reply, listing>)
      note_health(std::span{&*got, 1});
    then(std::move(*got));
  };
  internal::ask_then<Reply>(
    store_, std::move(request),
    [thread = thread_, take = std::move(take)](auto got) mutable {
      thread->post(std::bind_front(std::move(take), std::move(got)));
    });
}

outgoing request_filter::refusal(caf::message& request, ec code,
                                 const std::string& detail) {
  backend::failure why{code, code == ec::store_failed ? not_allowed : ec::none,
                       detail};
  if (request.match_elements<list_request>())
    return result_of<listing>(why);
  if (request.match_elements<sweep_request>())
    return result_of<sweep_result>(why);
  if (request.match_elements<changes_request>())
    return changes{result_of<listing>(why)};
  if (request.match_elements<report_request>())
    return result_of<store_report>(why);
  auto* batch = content_as<store_request>(request);
  // One outcome stands for all operations of a request that is too large.
  if (batch == nullptr || batch->ops.size() > max_batch)
    return result_of(why);
  store_reply reply;
  reply.outcomes.assign(batch->ops.size(), result_of(why));
  return reply;
}

void request_filter::handle(packet request, const on_reply& reply) {
  auto& content = request.content;
  auto refuse = [&](ec code, const std::string& detail) {
    reply(refusal(content, code, detail));
  };
  if (auto* batch = content_as<store_request>(content)) {
    if (batch_length(batch->ops, SIZE_MAX) == batch->ops.size())
      return execute(std::move(*batch), reply);
    refuse(ec::invalid_argument,
           "a request may have " + std::to_string(max_batch)
             + " operations, and " + std::to_string(max_state_copies)
             + " acquires or reads of one work ID; split it");
  } else if (auto* wanted = content_as<list_request>(content)) {
    list(std::move(*wanted), reply);
  } else if (auto* since = content_as<changes_request>(content)) {
    if (since->query.prefix != internal::reserved_prefix
        && since->query.prefix != internal::wish_prefix)
      return refuse(ec::invalid_argument,
                    "only the changes of the fleet's records can be listed");
    list_changes(since->query, since->not_after, reply);
  } else if (auto* about = content_as<report_request>(content)) {
    if (about->question == internal::store_question::identity)
      return tell_identity(about->identity, reply);
    reporter_.ask(about->question, reply);
  } else if (auto* sweep = content_as<sweep_request>(content)) {
    if (rules_.is_restricted())
      return refuse(ec::store_failed,
                    "this node's clients cannot sweep; use the database, or a "
                    "node without prefixes");
    auto& retention = sweep->query.retention;
    retention
      = std::clamp(retention, -internal::max_duration, internal::max_duration);
    sweep->not_after = relative_only(sweep->not_after);
    ask(*sweep, unanswered<sweep_result>(ec::unknown_outcome), reply);
  } else {
    refuse(ec::state_too_large,
           "a request of " + std::to_string(request.bytes)
             + " bytes is too large for this node, whose limit for a state is "
             + std::to_string(max_state_bytes_)
             + "; store less, or raise the node's limit");
  }
}

void request_filter::execute(store_request request, const on_reply& reply) {
  store_request allowed{{}, relative_only(request.not_after)};
  auto result = std::make_shared<store_reply>();

  /// What the reply needs to know about an operation that goes to the store.
  struct op_origin {
    std::size_t index;
    /// The work ID that the operation frees if it succeeds; otherwise empty.
    std::string freed_id;
    bool is_screened;
    bool may_defer_state;
  };

  std::vector<op_origin> origins;
  for (auto& op : request.ops) {
    auto verdict = backend::check(op, max_state_bytes_);
    auto admitted = rules_.check(op);
    auto is_screened = screen_ && fleet::is_fleet_record(op.work_id);
    if (admitted && screen_)
      admitted = screen_->admit(op);
    if (verdict.ok() && !admitted)
      verdict = result_of(admitted.error());
    if (verdict.ok()) {
      // For an acquire that has a request ID, drop the deadline, because a
      // BACKEND releases a lease that is granted after it. By then the client
      // may have repeated the acquire through another node, and be working
      // under that same grant.
      if (op.kind == op_kind::acquire && op.request != 0)
        allowed.not_after = 0;
      auto frees = op.kind == op_kind::release || op.kind == op_kind::forget
                   || op.kind == op_kind::fence;
      origins.push_back({result->outcomes.size(), frees ? op.work_id : "",
                         is_screened, op.may_defer_state});
      allowed.ops.push_back(std::move(op));
      verdict = unanswered<backend::outcome>(ec::unknown_outcome);
    }
    result->outcomes.push_back(std::move(verdict));
  }
  ask(std::move(allowed), store_reply{},
      [this, reply, result, at = std::move(origins)](store_reply answer) {
        freed notice;
        auto room = inline_state_bytes;
        if (answer.outcomes.size() == at.size())
          for (std::size_t i = 0; i < at.size(); ++i) {
            if (answer.outcomes[i].ok() && !at[i].freed_id.empty())
              notice.work_ids.push_back(at[i].freed_id);
            if (at[i].is_screened)
              fleet_screen::conceal(answer.outcomes[i]);
            if (at[i].may_defer_state)
              defer_beyond(room, answer.outcomes[i]);
            result->outcomes[at[i].index] = std::move(answer.outcomes[i]);
          }
        reply(std::move(*result));
        if (!store_announces_ && !notice.work_ids.empty())
          announce_(notice);
      });
}

void request_filter::list(list_request request, const on_reply& reply) {
  auto& query = request.query;
  auto prefixes = rules_.visible_parts(query.prefix);
  auto fleet = screen_ ? fleet_screen::source_for(query) : std::nullopt;
  if (!query.work_id.empty())
    prefixes.assign(!fleet && rules_.may_see(query.work_id) ? 1 : 0, "");
  if (prefixes.empty() && !fleet) {
    query = probe_query();
    prefixes = {""};
  }
  // Ask for one row more than a reply may have, to learn whether the reply
  // would be incomplete.
  if (query.limit == 0 || query.limit > max_batch)
    query.limit = max_batch + 1;
  request.not_after = relative_only(request.not_after);
  list_next(std::make_shared<partial_list>(partial_list{
    std::move(request), std::move(prefixes), std::move(fleet), reply}));
}

void request_filter::list_changes(const internal::change_query& wanted,
                                  actor_time not_after, const on_reply& reply) {
  backend::list_query whole{.prefix = wanted.prefix, .with_state = true};
  ask(list_request{whole, relative_only(not_after)},
      unanswered<listing>(ec::unavailable),
      [this, wanted, whole, reply](listing got) {
        auto result = unless_stale(std::move(got));
        if (result.code != ec::none)
          return reply(changes{std::move(result)});
        if (screen_)
          result.rows = screen_->show(result, whole);
        auto found = changes_in(std::move(result), wanted);
        // If there are too many changes, send none. The client then finds that
        // the checksum is wrong, and reads all records in pages.
        if (found.recent.rows.size() > max_batch)
          found.recent.rows.clear();
        reply(std::move(found));
      });
}

void request_filter::list_next(const std::shared_ptr<partial_list>& job) {
  ask(job->next_part(), unanswered<listing>(ec::unavailable),
      [this, job](listing got) {
        auto result = unless_stale(std::move(got));
        if (result.code == ec::none) {
          if (job->prefixes.empty() && screen_)
            job->add_fleet(screen_->show(result, job->request.query));
          else
            job->add_work(result.rows, rules_);
          if (!job->prefixes.empty() || job->fleet)
            return list_next(job);
          result.rows = std::move(job->rows);
        }
        if (result.rows.size() > max_batch)
          result = result_of<listing>({ec::invalid_argument, ec::none,
                                       "the list has more than "
                                         + std::to_string(max_batch)
                                         + " rows; read it in pages"});
        job->reply(std::move(result));
      });
}

void request_filter::tell_identity(std::uint64_t expected,
                                   const on_reply& reply) {
  if (!identity_.empty()
      && expected == internal::digest_of_identity(identity_)) {
    store_report known;
    known.identity = expected;
    return reply(known);
  }
  greetings_.push_back(reply);
  if (greetings_.size() == 1)
    search_identity(
      std::make_shared<internal::identity_search>(true, identity_),
      internal::identity_search::first());
}

void request_filter::search_identity(
  const std::shared_ptr<internal::identity_search>& search,
  internal::identity_search::step next) {
  if (auto* query = std::get_if<backend::list_query>(&next))
    return ask(list_request{*query}, unanswered<listing>(ec::unavailable),
               [this, search](const listing& got) {
                 search_identity(search, search->after(got));
               });
  if (auto* op = std::get_if<backend::operation>(&next))
    return ask(store_request{{*op}},
               store_reply{{unanswered<backend::outcome>(ec::unavailable)}},
               [this, search](const store_reply& got) {
                 search_identity(search, search->after(got.outcomes.at(0)));
               });
  const auto& found = std::get<internal::found_identity>(next);
  // A store that takes no identity, as when it is sealed, can still be read.
  auto works = found.is_missing && found.why.also != ec::schema_missing;
  auto answer = result_of<store_report>(works ? backend::failure{} : found.why);
  answer.identity = found.digest;
  if (found.digest != 0)
    identity_ = search->name();
  for (auto& reply : std::exchange(greetings_, {}))
    reply(answer);
}

void request_filter::watch_releases() {
  if (!std::exchange(is_watching_, true))
    post_anon(store_, watch_freed{sink_});
}

template <class Answer>
void request_filter::note_health(std::span<Answer> answers) {
  if (answers.empty())
    return;
  auto is_fault = [](auto& x) { return is_store_fault(x.code, x.also); };
  auto is_down = std::ranges::all_of(answers, is_fault);
  if (on_store_)
    on_store_(is_down ? answers[0].code : ec::none,
              is_down ? answers[0].detail : std::string{});
  for (auto& x : answers)
    if (is_fault(x))
      x.detail.insert(0, "its database: ");
}

void request_filter::on_freed(freed notice) {
  store_announces_ = true;
  auto hidden = std::erase_if(notice.work_ids, [this](auto& x) {
    return !fleet::is_fleet_record(x) && !rules_.may_see(x);
  });
  for (auto& x : notice.work_ids)
    if (screen_ && fleet::is_fleet_record(x))
      fleet_screen::conceal(x);
  if (hidden == 0 || !notice.work_ids.empty())
    announce_(notice);
}

} // namespace leasehold::network
