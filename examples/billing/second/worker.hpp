// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "messages.hpp"

inline caf::behavior bill(caf::event_based_actor* self, const assignment& job,
                          int total) {
  auto go_on = [=](int done) {
    if (done >= total)
      return finish(self, job, retired());
    invoice next{job.tok.work_id(), done + 1};
    post(self, next).delay(100ms).send(caf::actor{self});
  };
  go_on(std::stoi(job.found.state.value_or("0")));
  return {[=](const invoice& x) {
    send_invoice(x);
    checkpoint(self, job, std::to_string(x.number)).then([=](confirmation) {
      go_on(x.number);
    });
  }};
}
