// SPDX-License-Identifier: Apache-2.0
#include "leasehold/entities.hpp"
#include "leasehold/pool/stop_signals.hpp"

#include <cstdio>

namespace leasehold {

int entities_main(caf::actor_system& sys,
                  const std::vector<region_actor>& regions) {
  auto stop_all = [&](stop_mode how) {
    for (auto& x : regions)
      post_anon(x, stop_entities{how});
  };
  auto is_cut_short = false;
  auto has_failed = false;
  {
    internal::stop_signals signals{
      internal::stop_in_steps(sys, [&](stop_mode how) {
        is_cut_short = how == stop_mode::now;
        stop_all(how);
      })};
    caf::scoped_actor self{sys};
    for (auto& x : regions)
      x->attach_functor([to = caf::actor{self}](const caf::error& why) {
        post_anon(to, entities_stopped{}, why);
      });
    for (std::size_t i = 0; i < regions.size(); ++i) {
      self->receive([&](entities_stopped, const caf::error& why) {
        if (!why || why == caf::exit_reason::user_shutdown)
          return;
        has_failed = true;
        std::fprintf(stderr, "%s\n", render(why).c_str());
      });
      stop_all(stop_mode::stop);
    }
  }
  return has_failed || is_cut_short ? 1 : 0;
}

} // namespace leasehold
