// SPDX-License-Identifier: Apache-2.0
#include "leasehold/each/round_report.hpp"

#include "leasehold/identifier.hpp"
#include "leasehold/store/query.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/text/escape.hpp"
#include "leasehold/text/output.hpp"
#include "leasehold/unit/done.hpp"

namespace leasehold::app {

namespace {

/// Whether the batch has succeeded for the time of this round.
bool is_settled(const line_round& x) {
  return x.is_counted && x.counts.done + x.left_out.size() == x.counts.total;
}

std::string count_of_lines(std::string_view how,
                           const std::vector<line_problem>& some,
                           std::size_t total) {
  return formatted("{} of {} lines {}, such as {}", some.size(), total, how,
                   internal::printable(some.front().work_id));
}

std::string next_step_after(const line_round& x, const run_settings& batch) {
  if (x.is_complete())
    return {};
  if (is_settled(x))
    return "; the others are left out, and later times go on";
  if (x.is_cancelled)
    return "; the others were cancelled";
  if (!x.due)
    return "; the next start runs the others";
  if (batch.request.missed == fleet::missed_mode::all)
    return "; later times wait until another start has run the others, or "
           "until: leasehold cancel "
           + shell_word(as_name(batch.work_id + '/')) + batch.store_flags;
  return x.is_earlier ? "" : "; another start in this period runs the others";
}

} // namespace

work_result result_of_round(const line_round& round, bool is_stopped) {
  const auto& counts = round.counts;
  if (is_settled(round)) {
    auto result = work_results::completed();
    if (!round.left_out.empty())
      result.note.detail
        = count_of_lines("were left out", round.left_out, counts.total);
    return result;
  }
  if (is_stopped || round.is_paused) {
    auto result = work_results::succeeded();
    result.reason = is_stopped ? release_reason::stop : release_reason::pause;
    return result;
  }
  if (round.failed.empty())
    return work_results::failed(formatted(
      "{} of {} lines are not done", counts.total - counts.done, counts.total));
  return work_results::failed(
    count_of_lines("have failed", round.failed, counts.total) + ": "
    + round.failed.front().why);
}

void print_round(const line_round& round, const run_settings& batch,
                 bool counts_always) {
  if (!round.is_counted)
    return;
  auto time = round.is_earlier && round.due
                ? " for " + internal::night_name(*round.due)
                : "";
  for (const auto* some : {&round.failed, &round.left_out})
    for (const auto& [work_id, why] : *some)
      print_diagnostic(
        formatted("{}{}: {}",
                  internal::printable(work_id.substr(batch.work_id.size() + 1)),
                  time, why));
  if (!round.is_complete() || counts_always)
    print_diagnostic(formatted("{} of {} lines are done{}{}", round.counts.done,
                               round.counts.total, time,
                               next_step_after(round, batch)));
}

} // namespace leasehold::app
