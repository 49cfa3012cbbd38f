// SPDX-License-Identifier: Apache-2.0
//
// Holder "a" is asked to stop after two invoices, and "b" resumes from its
// checkpoint. "c" comes too late for today's invoices.

#include <leasehold.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

constexpr int total = 5;

// Exits on an error. A lease that is still held then lapses after its ttl.
static void check(int code) {
  if (code != LEASEHOLD_OK) {
    fprintf(stderr, "%s: %s\n", leasehold_code_name(code), leasehold_message());
    exit(1);
  }
}

static void save(leasehold_job* job, int sent) {
  char state[16];
  int size = snprintf(state, sizeof state, "%d", sent);
  check(leasehold_checkpoint(job, state, (size_t)size));
}

static void send_invoices(leasehold_client* client, leasehold_job* job,
                          const leasehold_grant* grant, int stop_at) {
  const char* holder = grant->holder;
  int sent = grant->state ? atoi(grant->state) : 0;
  printf("%s: found %d sent, prior exit %s\n", holder, sent, grant->prior_exit);

  // This descriptor becomes readable at a stop request or a lost lease.
  struct pollfd stop = {.events = POLLIN};
  check(leasehold_watch(job, LEASEHOLD_ON_STOP, &stop.fd));
  while (sent < total && poll(&stop, 1, 100) == 0) {
    printf("%s: invoice %d\n", holder, ++sent);
    save(job, sent);
    if (sent == stop_at)
      check(leasehold_stop(client)); // as a service does when it shuts down
  }
  close(stop.fd);

  int exit_mode = sent < total ? LEASEHOLD_ABANDONED : LEASEHOLD_FINISHED;
  check(leasehold_release(job, exit_mode, nullptr));
}

static void run_tonight(const char* url, const char* holder, int stop_at) {
  leasehold_options options = {.size = sizeof options, .holder = holder};
  leasehold_client* client;
  check(leasehold_open(url, &options, &client));

  // A series first finishes an earlier night, if that was just cut short.
  leasehold_terms terms = {.size = sizeof terms, .every = "day"};
  check(leasehold_open_series(&terms.series));
  for (int has_sequel = 1; has_sequel;) {
    leasehold_job* job;
    const leasehold_grant* grant;
    int code = leasehold_acquire(client, "invoices", &terms, &job, &grant);
    if (code == LEASEHOLD_NOT_DUE) {
      printf("%s: the night is done\n", holder);
      break;
    }
    check(code);
    send_invoices(client, job, grant, stop_at);
    check(leasehold_has_sequel(terms.series, &has_sequel));
  }
  check(leasehold_close_series(terms.series));
  check(leasehold_close(client));
}

int main(int argc, char** argv) {
  const char* url = argc > 1 ? argv[1] : "sqlite:c.db";
  run_tonight(url, "a", 2);
  run_tonight(url, "b", -1);
  run_tonight(url, "c", -1);
}
