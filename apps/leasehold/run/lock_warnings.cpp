// SPDX-License-Identifier: Apache-2.0
#include "leasehold/run/lock_warnings.hpp"

#include "leasehold/caf_extensions/callbacks.hpp"
#include "leasehold/fleet/options.hpp"
#include "leasehold/fleet/places.hpp"
#include "leasehold/fleet/records.hpp"
#include "leasehold/process/at_work.hpp"

#include <future>

namespace leasehold::app {

namespace {

/// Passes the lease `name`, or else its `places`, to `warning` if they are
/// held. It prints the first result that is not empty.
std::future<void> warn_of_holders(wait_display& display,
                                  const backend_actor& store,
                                  const std::string& name, std::uint32_t places,
                                  std::string (*warning)(const backend::row&)) {
  auto done = std::make_shared<std::promise<void>>();
  auto result = done->get_future();
  auto is_place = [=](const backend::row& x) {
    return fleet::is_place_of({{name, places}}, x.work_id)
           && (!x.history
               || fleet::kind_of(x, {}) == fleet::record_kind::place);
  };
  internal::ask_then<backend::listing>(
    store,
    list_request{{.prefix = fleet::semaphore_prefix(name),
                  .work_id = places == 0 ? name : "",
                  .limit = fleet::max_places,
                  .with_history = places != 0}},
    [=, &display](const caf::expected<backend::listing>& got) {
      std::string text;
      for (std::size_t i = 0; got && i < got->rows.size() && text.empty(); ++i)
        if (auto& x = got->rows[i];
            fleet::is_held(x, got->now_us) && (places == 0 || is_place(x)))
          text = warning(x);
      if (!text.empty())
        display.warn(text);
      done->set_value();
    });
  return result;
}

} // namespace

void warn_of_held_place(wait_display& display, const backend_actor& store,
                        const std::string& name) {
  warn_of_holders(display, store, name, fleet::max_places,
                  fleet::describe_other_form)
    .wait_for(std::chrono::seconds{1});
}

void warn_of_own_parent(wait_display& display, const backend_actor& store,
                        const std::string& name, std::uint32_t places) {
  warn_of_holders(display, store, name, places, [](const backend::row& x) {
    if (!process::is_held_by_ancestor(x.work_id, x.holder_id, x.number))
      return std::string{};
    return "this command may wait for ever, because its own parent holds "
           + printable(x.work_id)
           + "; leave out the inner lock, or give it another name";
  });
}

} // namespace leasehold::app
