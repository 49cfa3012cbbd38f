// SPDX-License-Identifier: Apache-2.0
#include "leasehold/internal/outbox.hpp"

#include <algorithm>
#include <exception>
#include <utility>

namespace leasehold::internal {

outbox::outbox(lease_impl::base* self, backend_actor store,
               const lease_options& options)
  : self_(self), clock_(options.clock),
    requests_(std::move(store), options.store_timeout) {
  // nop
}

void outbox::submit(backend::operation op, on_outcome then) {
  if (ops_.empty())
    post(self_, flush{}).send(lease_impl{self_});
  if ((op.reason != release_reason::none || !op.note.empty())
      && is_remote(self_, store())) {
    op.reason = release_reason::none;
    op.note.clear();
  }
  ops_.push_back(std::move(op));
  callbacks_.push_back(std::move(then));
}

void outbox::annotate(const token& tok, const run_note& note, on_outcome then) {
  forget_note(tok);
  send_note(backend::operation::annotate(tok, encode_note(note)),
            std::move(then));
}

void outbox::annotate_later(const token& tok, const run_note& note) {
  keep_note(backend::operation::annotate(tok, encode_note(note)));
}

void outbox::forget_note(const token& tok) {
  unsent_notes_.erase(tok.number());
}

void outbox::send_note(backend::operation op, on_outcome then) {
  submit(op, [this, op, then = std::move(then)](backend::outcome& got,
                                                const send_time& sent) {
    if (is_outage(got.code))
      keep_note(op);
    if (then)
      then(got, sent);
  });
}

void outbox::keep_note(backend::operation op) {
  constexpr std::size_t most = 100'000;
  if (unsent_notes_.size() < most)
    unsent_notes_.insert_or_assign(op.number, std::move(op));
}

void outbox::on_flush() {
  if (ops_.empty())
    return;
  auto then = std::exchange(callbacks_, {});
  send_time sent;
  sent.actor = self_->clock().now();
  // Read last: windows count from before the request leaves.
  sent.window = clock_->now();
  requests_.send(self_, lease_impl{self_}, std::exchange(ops_, {}),
                 [this, then = std::move(then), sent](store_reply& reply) {
                   auto is_back
                     = !unsent_notes_.empty()
                       && std::ranges::none_of(reply.outcomes, is_outage,
                                               &backend::outcome::code);
                   for (std::size_t i = 0; i < then.size(); ++i)
                     then[i](reply.outcomes[i], sent);
                   if (is_back)
                     for (auto& [number, op] : std::exchange(unsent_notes_, {}))
                       send_note(std::move(op), {});
                 });
}

void outbox::on_wake() {
  requests_.look(self_, lease_impl{self_});
}

void outbox::close() {
  constexpr const char* why = "the lease actor ended";
  // The LEASE may be ending because an observer threw, and it may throw again.
  try {
    requests_.fail_all(ec::unknown_outcome, why);
    send_time never{window_time{}, self_->clock().now()};
    backend::outcome none;
    none.code = ec::cancelled;
    none.detail = why;
    for (auto& then : std::exchange(callbacks_, {})) {
      auto copy = none;
      then(copy, never);
    }
  } catch (const std::exception&) {
    // The remaining callers run into their own timeouts.
  }
  ops_.clear();
  requests_.clear();
}

result_info outbox::info_of(const backend::outcome& got,
                            const send_time& sent) const {
  result_info result{
    got.code,
    got.also,
    got.detail,
    std::chrono::duration_cast<duration>(self_->clock().now() - sent.actor),
    {}};
  if (got.free_since_us != 0)
    result.free_for
      = duration{std::max<std::int64_t>(got.now_us - got.free_since_us, 0)};
  return result;
}

} // namespace leasehold::internal
