// SPDX-License-Identifier: Apache-2.0
#include "leasehold/run/lock_warnings.hpp"

#include "leasehold/caf_extensions/callbacks.hpp"
#include "leasehold/fleet/options.hpp"
#include "leasehold/fleet/places.hpp"
#include "leasehold/fleet/records.hpp"

#include <future>

namespace leasehold::app {

void warn_of_held_place(wait_display& display, const backend_actor& store,
                        const std::string& name) {
  auto done = std::make_shared<std::promise<void>>();
  auto answer = done->get_future();
  auto is_place = [name](const backend::row& x) {
    return fleet::is_place_of({{name, internal::max_places}}, x.work_id)
           && (!x.history
               || fleet::kind_of(x, {}) == fleet::record_kind::place);
  };
  internal::ask_then<backend::listing>(
    store,
    list_request{{.prefix = fleet::semaphore_prefix(name),
                  .limit = internal::max_places,
                  .with_history = true}},
    [=, &display](const caf::expected<backend::listing>& got) {
      for (std::size_t i = 0; got && i < got->rows.size(); ++i)
        if (auto& x = got->rows[i];
            fleet::is_held(x, got->now_us) && is_place(x)) {
          display.warn(fleet::describe_other_form(x));
          break;
        }
      done->set_value();
    });
  answer.wait_for(std::chrono::seconds{1});
}

} // namespace leasehold::app
