// SPDX-License-Identifier: Apache-2.0
#include "series.hpp"

using namespace leasehold::c;

int leasehold_open_series(leasehold_series** series) {
  return guarded([&] {
    auto& handle = output("series", series);
    handle = all_series::add(std::make_shared<series_state>());
  });
}

int leasehold_has_sequel(leasehold_series* series, int* has_sequel) {
  return guarded([&] {
    auto& result = output("has_sequel", has_sequel);
    result = all_series::get(series)->has_sequel ? 1 : 0;
  });
}

int leasehold_close_series(leasehold_series* series) {
  return guarded([&] { all_series::take(series); });
}
