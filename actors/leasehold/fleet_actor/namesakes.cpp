// SPDX-License-Identifier: Apache-2.0
#include "leasehold/fleet_actor/namesakes.hpp"

#include "leasehold/fleet/records.hpp"
#include "leasehold/fleet/view_reading.hpp"
#include "leasehold/fleet_actor/session.hpp"
#include "leasehold/unit/reporter.hpp"

namespace leasehold::fleet {

blocking::result<namesakes> read_namesakes(backend::store& store,
                                           const std::string& name) {
  return attempt([&] {
    session steps{store, {}};
    auto all = to_view(steps.list(view_query()));
    const internal::unit_reporter reporter{all};
    namesakes result;
    auto add = [&](const std::string& id) {
      if (id == name)
        result.is_known = true;
      else if (result.longer.empty() && id.starts_with(name))
        result.longer = id;
    };
    steps.each_unit(name, [&](const backend::row& x) {
      // The places of a semaphore obey the pause of its name.
      if (auto place = place_in(x.work_id);
          place.semaphore != name || place.number == 0 || x.state_bytes)
        add(x.work_id);
    });
    for (const auto& x : reporter.named())
      add(x.first);
    return result;
  });
}

} // namespace leasehold::fleet
