// SPDX-License-Identifier: Apache-2.0
#include "leasehold/pool_main.hpp"

#include "leasehold/identifier.hpp"

#include <cstdio>
#include <memory>
#include <utility>

namespace leasehold {

namespace {

void complain(const std::string& text) {
  std::fprintf(stderr, "%s\n", text.c_str());
}

class complaining_observer : public pool_observer {
public:
  void on_slot_lost(const token& tok, ec cause,
                    std::string_view detail) override {
    tell(tok.work_id(), "was lost", cause, detail);
  }

  void on_slot_backoff(std::string_view work_id, const token&, ec cause,
                       std::string_view detail, duration) override {
    tell(work_id,
         cause == ec::work_threw
           ? "will be tried again once its lease has lapsed"
           : "will be tried again",
         cause, detail);
  }

  void on_slot_dead(std::string_view work_id, ec cause,
                    std::string_view detail) override {
    tell(work_id, "is given up", cause, detail);
  }

private:
  static void tell(std::string_view work_id, const char* what, ec cause,
                   std::string_view detail) {
    complain(printable(work_id) + " " + what + ": "
             + render(cause, ec::none, std::string{detail}));
  }
};

} // namespace

caf::expected<pool_result> run_to_end(caf::actor_system& sys,
                                      pool_options options) {
  auto pool = spawn_pool(sys, std::move(options));
  if (!pool)
    return pool.error();
  caf::expected<pool_result> result{pool_result{}};
  caf::scoped_actor self{sys};
  // No timeout: work may take days.
  post(self, run_pool{})
    .request(*pool, caf::infinite)
    .receive([&](const pool_result& got) { result = got; },
             [&](const caf::error& why) { result = why; });
  caf::anon_send_exit(*pool, caf::exit_reason::user_shutdown);
  return result;
}

int pool_main(caf::actor_system& sys, const caf::expected<lease_actor>& lease,
              std::vector<std::string> work_ids, worker_factory work) {
  if (!lease) {
    complain(render(lease.error()));
    return 1;
  }
  pool_options options;
  options.lease = *lease;
  options.work_ids = std::move(work_ids);
  options.work = std::move(work);
  options.observer = std::make_shared<complaining_observer>();
  auto got = run_to_end(sys, std::move(options));
  caf::anon_send_exit(*lease, caf::exit_reason::user_shutdown);
  if (!got)
    complain(render(got.error()));
  return got && got->dead == 0 ? 0 : 1;
}

} // namespace leasehold
