// SPDX-License-Identifier: Apache-2.0
#include "leasehold/each/batch_worker.hpp"

#include "leasehold/child_worker/child_worker.hpp"
#include "leasehold/support/digest.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/worker.hpp"

#include <utility>

namespace leasehold::app {

namespace {

/// The least time between two checkpoints of a batch.
constexpr duration batch_checkpoint_pause = std::chrono::seconds{1};

std::string lines_field(std::uint64_t digest) {
  return formatted(R"("lines":"{:016x}")", digest);
}

class batch_worker : public caf::event_based_actor {
public:
  batch_worker(caf::actor_config& cfg, assignment job, std::uint64_t digest)
    : caf::event_based_actor(cfg), job_(std::move(job)), digest_(digest),
      watches_(this) {
    // nop
  }

  const char* name() const override {
    return "leasehold.batch_worker";
  }

protected:
  caf::behavior make_behavior() override {
    watches_.add(this, job_.hold, [this](const caf::error&) { give_way(); });
    // Other processes need the digest to join in.
    if (!has_lines(job_.found.state, digest_))
      checkpoint(this, job_, state())
        .then([](const confirmation&) {}, [](const caf::error&) {});
    return exit_aware(
      this, [this](caf::exit_msg&) { give_way(); },
      [this](note_request& x) {
        note_ = std::move(x.note);
        store_if_changed();
      },
      [this](work_result& x) { end(std::move(x)); },
      [](actor_task& x) { x.run(); });
  }

  void on_exit() override {
    job_ = assignment{};
  }

private:
  std::string state() const {
    auto text = '{' + lines_field(digest_);
    if (const auto& x = note_.progress)
      text += formatted(R"(,"done":{},"total":{})", x->done, x->total);
    return text + '}';
  }

  void end(work_result result) {
    result.note.progress = note_.progress;
    if (result.code != ec::none || result.reason != release_reason::none)
      result.state = state();
    finish(this, job_, std::move(result));
  }

  void give_way() {
    auto result = succeeded();
    result.reason = job_.control->stop_reason();
    if (result.reason == release_reason::none)
      result.reason = release_reason::stop;
    end(std::move(result));
  }

  /// The note shows the progress in the history. The checkpoint has it too, so
  /// that a batch which gets on between two crashes does not count as failing.
  void store_if_changed() {
    if (is_pausing_ || stored_ == note_.progress)
      return;
    is_pausing_ = true;
    stored_ = note_.progress;
    post_anon(job_.lease, note_request(job_.tok, note_));
    checkpoint(this, job_, state())
      .then([this](const confirmation&) { pause_storing(); },
            [this](const caf::error&) { pause_storing(); });
  }

  void pause_storing() {
    auto resume = [this] {
      is_pausing_ = false;
      store_if_changed();
    };
    post(this, actor_task{resume})
      .delay(batch_checkpoint_pause)
      .send(caf::actor{this});
  }

  assignment job_;
  const std::uint64_t digest_;
  internal::watches watches_;
  run_note note_;
  std::optional<run_progress> stored_;
  bool is_pausing_ = false;
};

} // namespace

std::uint64_t digest_of_lines(std::span<const std::string> work_ids) {
  std::uint64_t sum = 0;
  for (const auto& id : work_ids)
    sum += internal::digest_of(id);
  return sum;
}

bool has_lines(const std::optional<std::string>& state, std::uint64_t digest) {
  return state && state->contains(lines_field(digest));
}

caf::actor spawn_batch_worker(caf::actor_system& sys, assignment job,
                              std::uint64_t digest) {
  return caf::actor{sys.spawn<batch_worker>(std::move(job), digest)};
}

void note_batch_progress(const caf::actor& worker, run_progress progress) {
  post_anon(worker, note_request({}, {.progress = progress}));
}

void end_batch(const caf::actor& worker, work_result result) {
  post_anon(worker, std::move(result));
}

} // namespace leasehold::app
