// SPDX-License-Identifier: Apache-2.0
#include "leasehold/vacuum.hpp"

#include "leasehold/backend/calls.hpp"
#include "leasehold/backend/store_requests.hpp"
#include "leasehold/vacuum/record_sweep.hpp"

#include <functional>
#include <utility>

namespace leasehold {

caf::error check(const vacuum_options& options) {
  if (!options.store)
    return fail(ec::nil_backend, {}, ec::config_invalid);
  if (options.retention <= duration::zero())
    return fail(
      ec::retention_required,
      "a retention of " + internal::format_duration(options.retention)
        + " would delete records that may still be needed; it must be positive",
      ec::config_invalid);
  for (auto& prefix : options.all_under)
    if (auto checked = fleet::check_sweep_prefix(prefix); !checked)
      return fail(ec::invalid_argument,
                  "the prefix " + internal::printable(prefix) + " "
                    + checked.error().detail,
                  ec::config_invalid);
  return {};
}

namespace internal {

namespace {

using std::chrono::duration_cast;

// How long to wait for an answer, in addition to the time within which the
// BACKEND must start the request.
constexpr auto answer_slack = std::chrono::seconds{1};

} // namespace

using vacuum_impl = actor_with<caf::result<swept>(sweep_now),
                               // From the VACUUM itself: the next sweep is
                               // due.
                               caf::result<void>(wake)>;

/// See vacuum_actor.
class vacuum : public vacuum_impl::base {
public:
  vacuum(caf::actor_config& cfg, vacuum_options options)
    : vacuum_impl::base(cfg), options_(std::move(options)) {
    if (!options_.observer)
      options_.observer = stream_events_to({});
  }

  const char* name() const override {
    return "leasehold.vacuum";
  }

protected:
  behavior_type make_behavior() override {
    schedule_sweep();
    return {
      [this](const sweep_now&) -> caf::result<swept> {
        auto promise = make_response_promise<swept>();
        sweep([promise](const backend::sweep_result& got) mutable {
          if (got.code == ec::none)
            promise.deliver(swept{got.deleted});
          else
            promise.deliver(internal::to_error(internal::to_failure(got)));
        });
        return promise;
      },
      [this](const wake&) {
        // Schedule the next sweep before this one starts, so that a slow sweep
        // does not delay it, and an unanswered sweep does not prevent it.
        schedule_sweep();
        if (walks_ == 0)
          sweep([](const backend::sweep_result&) {});
      },
    };
  }

  void on_exit() override {
    options_.store = nullptr;
  }

private:
  void schedule_sweep() {
    if (options_.every > duration::zero())
      post(this, wake{}).delay(options_.every).send(vacuum_impl{this});
  }

  /// Asks the store; `then` gets its answer.
  void sweep(std::function<void(const backend::sweep_result&)> then) {
    auto began = clock().now();
    auto settle = [this, began,
                   then = std::move(then)](const backend::sweep_result& got) {
      result_info info{got.code, got.also, got.detail,
                       duration_cast<duration>(clock().now() - began)};
      options_.observer->on_event({.kind = event_kind::sweep,
                                   .result = info,
                                   .span = options_.retention,
                                   .include_expired = options_.include_expired,
                                   .deleted = got.deleted});
      then(got);
    };
    backend::sweep_query query{options_.retention, options_.include_expired};
    auto go_on = [this, query, settle](const backend::sweep_result& first) {
      if (first.code != ec::none)
        return settle(first);
      ++walks_;
      fleet::sweep_records(calls(),
                           {.query = query,
                            .all_under = options_.all_under,
                            .replaces_store_sweep = options_.dry_run,
                            .dry_run = options_.dry_run},
                           [this, settle, first](backend::sweep_result got) {
                             --walks_;
                             got.deleted += first.deleted;
                             settle(got);
                           });
    };
    if (options_.dry_run)
      return go_on({});
    ask<backend::sweep_result>(sweep_request{query}, go_on, [](auto& err) {
      return failed_with<backend::sweep_result>(code_of(err), render(err));
    });
  }

  fleet::sweep_calls calls() {
    auto list = [this](backend::list_query query,
                       fleet::port::on_listing then) {
      ask<backend::listing>(
        list_request{std::move(query)}, then, [](auto& err) {
          return failed_with<backend::listing>(ec::unavailable, render(err));
        });
    };
    auto execute = [this](std::vector<backend::operation> ops,
                          fleet::port::on_outcomes then) {
      auto unanswered = [count = ops.size()](auto& err) {
        return failed_reply(count, ec::unknown_outcome, render(err));
      };
      ask<store_reply>(
        store_request{std::move(ops)},
        [then](store_reply& got) { then(got.outcomes); }, unanswered);
    };
    return {list, execute};
  }

  /// Sends `request` to the store, and calls `then` with the answer. If the
  /// request fails, `otherwise` turns the error into an answer for `then`.
  template <class Answer, class Request, class F, class G>
  void ask(Request request, F then, G otherwise) {
    request.not_after = limit_for(this, options_.store, options_.timeout);
    post(this, std::move(request))
      .request(options_.store, options_.timeout + answer_slack)
      .then([then](Answer& got) { then(got); },
            [then, otherwise](const caf::error& err) {
              auto none = otherwise(err);
              then(none);
            });
  }

  /// How many sweeps are listing and deleting records at the moment.
  int walks_ = 0;
  vacuum_options options_;
};

} // namespace internal

spawned<vacuum_actor> spawn_vacuum(caf::actor_system& sys,
                                   vacuum_options options) {
  if (auto err = check(options))
    return err;
  return vacuum_actor{sys.spawn<internal::vacuum>(std::move(options))};
}

} // namespace leasehold
