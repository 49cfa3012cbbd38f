// SPDX-License-Identifier: Apache-2.0
//
// A job of the C interface that ends as it is told: ending_job ENDING
// It prints the name of the code that its release returns.
#include "leasehold.h"

#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <string_view>

int main(int argc, char** argv) {
  const std::string_view ending = argc == 2 ? argv[1] : "";
  leasehold_terms terms{};
  terms.size = sizeof terms;
  terms.afresh = 1;
  terms.time_limit = ending == "late" ? 1 : 0;
  terms.grace = ending == "outlasts" ? 0.1 : 0;
  auto completes = ending == "completes" || ending == "outlasts";
  leasehold_client* client = nullptr;
  leasehold_job* job = nullptr;
  const leasehold_grant* grant = nullptr;
  if (leasehold_open(nullptr, nullptr, &client) != 0
      || leasehold_acquire(client, "w", &terms, &job, &grant) != 0)
    return 64;
  if (completes || ending == "unread")
    leasehold_stop(client);
  // NOLINTNEXTLINE(cert-env33-c,*-mt-unsafe)
  if (ending == "outlasts" && std::system("./outlast") != 0)
    return 64;
  // NOLINTNEXTLINE(cert-env33-c,*-mt-unsafe)
  if (ending == "lost" && std::system("./take-away") != 0)
    return 64;
  if (int has_come = 0; ending == "late")
    leasehold_wait(job, LEASEHOLD_ON_STOP, 600, &has_come);
  if (ending == "unstored")
    leasehold_checkpoint(job, "", SIZE_MAX);
  auto code = leasehold_release(
    job, completes ? LEASEHOLD_FINISHED : LEASEHOLD_RETURNED, nullptr);
  std::puts(leasehold_code_name(code));
  return leasehold_close(client);
}
