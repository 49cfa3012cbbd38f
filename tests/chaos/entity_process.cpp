// SPDX-License-Identifier: Apache-2.0
//
// The processes of entities.py. Both take the options of a lease_config first.
//
//   entity_process serve
//   entity_process send RATE ENTITIES moves|faults
//
// The sender prints how many requests it has made after each line of input.
// At the end of the input it checks the history, and waits for all alarms.
#include "leasehold/caf_extensions/callbacks.hpp"
#include "leasehold/entity_records/shards.hpp"
#include "leasehold/leasehold.hpp"
#include "leasehold/network/peers.hpp"
#include "leasehold/support/text.hpp"

#include "simulation/entity_calls.hpp"

#include <condition_variable>
#include <iostream>
#include <mutex>
#include <thread>

using namespace leasehold;
using namespace leasehold::proof;
using namespace std::chrono_literals;

namespace {

constexpr const char* entity_type = "list";

std::atomic<int> alarms_set = 0;
std::atomic<int> alarms_failed = 0;

caf::behavior lister(caf::event_based_actor* self, const assignment& job) {
  auto due = std::make_shared<entity_time>(
    duration{std::stoll(job.found.state.value_or("0"))});
  return {[=, state = job.found.state.value_or("")](std::int64_t id) mutable {
            auto reply = apply_request(state, id);
            return store_then(self, job, state, reply);
          },
          // Only the entities named "alarm-N" get this message. They keep no
          // list of requests: they set an alarm, and store its time as their
          // state.
          [=](std::int32_t delay_ms) {
            *due = set_entity_alarm(job, delay_ms * 1ms);
            return store_then(
              self, job, std::to_string(due->time_since_epoch().count()), true);
          },
          [=](entity_alarm) -> caf::result<void> {
            if (entity_now(job) < *due)
              return caf::unit;
            return delete_entity(self, job);
          }};
}

instant now() {
  return internal::system_window_clock().now() / 1us;
}

class sender {
public:
  sender(region_actor region, duration timeout, bool must_succeed)
    : region_(std::move(region)), limit_(timeout + 5s),
      must_succeed_(must_succeed),
      answers_(internal::inbox::make(
        region_->home_system(), [this](auto&, internal::envelope& got, auto*) {
          std::lock_guard guard{mtx_};
          if (note_answer(story_, got, now()).answers == 1 && --open_ == 0)
            answered_.notify_all();
        })) {
    // nop
  }

  void send(std::uint64_t number) {
    auto id = std::to_string(number);
    std::unique_lock guard{mtx_};
    auto index = story_.calls.size();
    story_.calls.push_back(
      {"sender", id, now(), now() + limit_.count(), must_succeed_});
    ++open_;
    guard.unlock();
    send_call(entity(region_, id), answers_, index);
  }

  /// Sends at a constant rate, whether or not answers come.
  void send_until(const std::stop_token& stop, std::int64_t rate,
                  std::uint64_t entities) {
    auto dice = seeded_random(1);
    auto began = now();
    for (std::int64_t sent = 0; !stop.stop_requested();) {
      for (auto due = (now() - began) * rate / 1'000'000; sent < due; ++sent) {
        send(dice->next() % entities);
        // Each "alarm-N" entity gets two requests: the first sets its alarm,
        // and the second moves it.
        if (sent % 10 == 0)
          internal::ask_then<bool>(
            entity<actor_with<caf::result<bool>(std::int32_t)>>(
              region_, "alarm-" + std::to_string(sent / 20)),
            static_cast<std::int32_t>(dice->next() % 2000),
            [](const caf::expected<bool>& got) {
              ++(got ? alarms_set : alarms_failed);
            });
      }
      std::this_thread::sleep_for(1ms);
    }
  }

  void await_answers() {
    std::unique_lock guard{mtx_};
    answered_.wait_for(guard, limit_, [this] { return open_ == 0; });
  }

  std::size_t count() {
    std::lock_guard guard{mtx_};
    return story_.calls.size();
  }

  /// Prints the figures of all but the first `skipped` requests as JSON.
  bool report(const backend::listing& records, std::size_t skipped) {
    std::lock_guard guard{mtx_};
    for (const auto& row : records.rows)
      if (!fleet::entity_id_in(row.work_id).starts_with("alarm-"))
        story_.states.emplace(fleet::entity_id_in(row.work_id),
                              row.state.value_or(""));
    auto found = check(story_);
    for (std::size_t i = 0; i < std::min<std::size_t>(found.size(), 10); ++i)
      std::cerr << found[i].rule << ' ' << found[i].work << ": "
                << found[i].text << '\n';
    std::map<ec, std::size_t> counts;
    instant longest = 0;
    for (auto i = skipped; i < story_.calls.size(); ++i) {
      auto& x = story_.calls[i];
      ++counts[x.code];
      longest = std::max(longest, x.answered - x.sent);
    }
    std::cout << R"({"replies": )" << counts[ec::none]
              << R"(, "not_delivered": )" << counts[ec::not_delivered]
              << R"(, "unknown_outcome": )" << counts[ec::unknown_outcome]
              << R"(, "alarms_set": )" << alarms_set << R"(, "alarms_failed": )"
              << alarms_failed << R"(, "longest_ms": )" << longest / 1000
              << R"(, "violations": )" << found.size() << "}" << std::endl;
    return found.empty() && alarms_set > 0
           && (alarms_failed == 0 || !must_succeed_);
  }

private:
  region_actor region_;
  /// The timeout of a request, plus an allowance for a busy machine.
  duration limit_;
  bool must_succeed_;
  std::mutex mtx_;
  std::condition_variable answered_;
  entity_history story_;
  std::size_t open_ = 0;
  caf::strong_actor_ptr answers_;
};

backend::listing read_records(const std::string& id_prefix) {
  auto source = std::get<backend::store_source>(backend::store_source::parse(
    internal::environment_value("LEASEHOLD_STORE")));
  auto got = source.open()->list(
    {.prefix = fleet::entity_work_id(entity_type, id_prefix),
     .with_state = true});
  if (got.code != ec::none)
    throw std::runtime_error{got.detail};
  return got;
}

/// Waits until each entity that has stored an alarm time has received its
/// alarm, on which it deletes itself.
void await_alarms() {
  for (auto end = now() + 2min / 1us;; std::this_thread::sleep_for(200ms)) {
    auto rows = read_records("alarm-").rows;
    std::erase_if(rows, [](auto& x) { return !x.state; });
    if (rows.empty())
      return;
    if (now() > end)
      throw std::runtime_error{"no alarm has come for " + rows.front().work_id};
  }
}

} // namespace

int main(int argc, char** argv) try {
  enable_node_urls();
  peer_system sys{argc, argv};
  const auto& words = sys.arguments();
  entity_options options{entity_type,
                         *open_lease(sys, {.peers = *open_peers(sys)})};
  if (words.at(0) == "serve") {
    options.make = worker_from(lister);
    lease_service service{sys};
    service.add_entities(options);
    return service.run();
  }
  auto entities = std::stoul(words.at(2));
  auto must_succeed = words.at(3) == "moves";
  options.timeout = must_succeed ? 60s : 5s;
  sender all{*spawn_entities(sys, options), options.timeout, must_succeed};
  for (std::uint64_t i = 0; i < entities; ++i)
    all.send(i);
  all.await_answers();
  {
    std::jthread load{[&](const std::stop_token& stop) {
      all.send_until(stop, std::stol(words.at(1)), entities);
    }};
    for (std::string line; std::getline(std::cin, line);)
      std::cout << all.count() - entities << std::endl;
  }
  all.await_answers();
  await_alarms();
  return all.report(read_records(""), entities) ? 0 : 1;

} catch (const std::exception& error) {

  std::cerr << error.what() << '\n';
  return 1;
}
