// SPDX-License-Identifier: Apache-2.0
#include "leasehold/run/term_report.hpp"

#include "leasehold/exit_code.hpp"
#include "leasehold/text/escape.hpp"

#include <nlohmann/json.hpp>

namespace leasehold::app {

namespace {

using kind = process::child_exit::kind;

} // namespace

std::string cause_of(const term_report& x) {
  if (x.lost)
    return "lost";
  if (x.gave_up != 0)
    return "gave_up";
  if (x.io_failed)
    return "state_file";
  if (x.child)
    switch (x.child->how) {
      case kind::not_started:
        return "not_started";
      case kind::signalled:
        return "signalled";
      default:
        return x.child->code == 0 && x.code != ec::none ? "store" : "exited";
    }
  if (x.code == ec::none)
    return "already_retired";
  return x.number == 0 && x.code == ec::lease_held ? "held" : "store";
}

int exit_code_of(const term_report& x, int held_exit) {
  if (x.lost)
    return exit_code::lost;
  if (x.child)
    if (auto code = process::shell_exit_code(*x.child); code != 0)
      return code;
  if (x.gave_up != 0)
    return 128 + x.gave_up;
  if (x.io_failed)
    return exit_code::io_failed;
  if (x.number == 0 && x.code == ec::lease_held)
    return held_exit;
  return exit_code_of(x.code, x.also);
}

std::string to_json_line(const term_report& x, int exit_code) {
  nlohmann::ordered_json line;
  line["work_id"] = x.work_id;
  line["holder_id"] = x.holder_id;
  line["token"] = nullptr;
  if (x.number != 0)
    line["token"] = x.number;
  line["cause"] = cause_of(x);
  line["exit_code"] = exit_code;
  line["child_exit_code"] = nullptr;
  line["child_signal"] = nullptr;
  if (x.child && x.child->how == kind::exited)
    line["child_exit_code"] = x.child->code;
  if (x.child && x.child->how == kind::signalled)
    line["child_signal"] = x.child->code;
  line["prior_exit"] = to_string(x.prior);
  line["prior_holder"] = x.prior_holder;
  line["recorded_exit"] = to_string(x.recorded);
  line["error"] = to_string(x.code);
  line["detail"] = x.detail;
  // Whatever bytes a message carries, the line is one.
  return visible(
           line.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace))
         + '\n';
}

} // namespace leasehold::app
