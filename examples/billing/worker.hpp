// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "messages.hpp"

inline caf::behavior mailer() {
  return {[](const invoice& x) {
    send_invoice(x);
    return x.number;
  }};
}

inline caf::behavior bill(caf::event_based_actor* self, const assignment& job,
                          int total) {
  auto child = spawn_worker_child(self, job, mailer);
  auto done = std::make_shared<int>(std::stoi(job.found.state.value_or("0")));
  auto go_on = [=] {
    if (*done >= total)
      return finish(self, job, retired(std::to_string(*done)));
    invoice next{job.tok.work_id(), *done + 1};
    post(self, next).delay(100ms).send(caf::actor{self});
  };
  auto on_sent = [=](int number) {
    *done = number;
    if (number % 10 != 0)
      return go_on();
    checkpoint(self, job, std::to_string(number)).then([=](confirmation) {
      go_on();
    });
  };
  auto on_exit = [=](caf::exit_msg& msg) {
    if (msg.reason)
      finish(self, job, failed("interrupted", std::to_string(*done)));
  };
  go_on();
  return exit_aware(self, on_exit, [=](const invoice& x) {
    post(self, x).request(child, 1min).await(on_sent);
  });
}

inline caf::behavior remind(caf::event_based_actor* self,
                            const assignment& job) {
  post(self, caf::tick_atom_v).send(caf::actor{self});
  return {[=](caf::tick_atom) {
    std::fprintf(stderr, "%s sends reminders\n", job.tok.holder_id().c_str());
    post(self, caf::tick_atom_v).delay(5s).send(caf::actor{self});
  }};
}
