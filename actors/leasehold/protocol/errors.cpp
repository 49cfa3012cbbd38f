// SPDX-License-Identifier: Apache-2.0
#include "leasehold/errors.hpp"

#include "leasehold/compat/error_text.hpp"

// On CAF 1.x, reading an error code needs its type ID, which this header
// declares.
#include "leasehold/messages.hpp"

#include <utility>

namespace leasehold {

namespace {

bool has_due_time(const caf::error& err) {
  return err == ec::not_due
         && err.context()
              .match_elements<std::string, std::uint8_t, std::int64_t>();
}

bool has_retirement(const caf::error& err) {
  return err == ec::not_due
         && err.context()
              .match_elements<std::string, std::uint8_t, std::int64_t,
                              std::string>();
}

bool has_our_context(const caf::error& err) {
  return has_due_time(err) || has_retirement(err)
         || ((internal::error_as<ec>(err)
              || err == caf::exit_reason::user_shutdown)
             && err.context().match_elements<std::string, std::uint8_t>());
}

/// Whether `err` is not a leasehold error and is the receiver's own answer, as
/// opposed to CAF's report that no answer came.
bool is_foreign_answer(const caf::error& err) {
  auto is_like
    = [&](const caf::error& x) { return err.category() == x.category(); };
  if (!err || internal::error_as<ec>(err) || is_like(caf::exit_reason::kill))
    return false;
  return !is_like(caf::sec::request_timeout)
         || err == caf::sec::invalid_argument
         || err == caf::sec::unexpected_message
         || err == caf::sec::unexpected_response;
}

} // namespace

caf::error fail(ec code, std::string detail, ec also) {
  return internal::make_named_error(code, std::move(detail),
                                    static_cast<std::uint8_t>(also));
}

internal::failure internal::to_failure(const caf::error& err) {
  if (!err)
    return {};
  auto detail = detail_of(err);
  if (detail.empty())
    detail
      = error_as<ec>(err) ? std::string{explain(code_of(err))} : render(err);
  return {code_of(err), also_of(err), std::move(detail)};
}

caf::error internal::to_error(const failure& why) {
  return fail(why.code, why.detail, why.also);
}

caf::error internal::to_error(const backend::outcome& x) {
  if (x.code == ec::not_due && x.also == ec::retire)
    return internal::make_named_error(x.code, x.detail,
                                      static_cast<std::uint8_t>(x.also),
                                      x.number, x.holder_id);
  if (x.code == ec::not_due && x.expires_us != 0)
    return internal::make_named_error(x.code, x.detail,
                                      static_cast<std::uint8_t>(x.also),
                                      std::int64_t{x.expires_us - x.now_us});
  return fail(x.code, x.detail, x.also);
}

std::optional<duration> due_in(const caf::error& err) {
  if (!has_due_time(err))
    return std::nullopt;
  return duration{err.context().get_as<std::int64_t>(2)};
}

std::optional<token> internal::retired_with(const caf::error& err,
                                            std::string work_id) {
  if (!has_retirement(err))
    return std::nullopt;
  return token_access::make(std::move(work_id),
                            err.context().get_as<std::string>(3),
                            err.context().get_as<std::int64_t>(2), 0);
}

caf::error internal::stop_for(ec why, std::string detail) {
  return internal::shutdown_with(std::move(detail),
                                 static_cast<std::uint8_t>(why));
}

bool matches(const caf::error& err, ec code) {
  return !is_foreign_answer(err)
         && (matches(code_of(err), code) || matches(also_of(err), code));
}

ec code_of(const caf::error& err) {
  if (!err)
    return ec::none;
  if (auto code = internal::error_as<ec>(err))
    return *code;
  return ec::unknown_outcome;
}

ec also_of(const caf::error& err) {
  auto result = ec::none;
  if (has_our_context(err))
    from_integer(err.context().get_as<std::uint8_t>(1), result);
  return result;
}

std::string detail_of(const caf::error& err) {
  if (has_our_context(err))
    return err.context().get_as<std::string>(0);
  return {};
}

std::string render(const caf::error& err) {
  if (!err)
    return "none";
  if (is_foreign_answer(err))
    return caf::to_string(err);
  if (err == caf::exit_reason::user_shutdown)
    return also_of(err) == ec::none
             ? "asked to stop"
             : "asked to stop ("
                 + render(also_of(err), ec::none, detail_of(err)) + ")";
  if (err == caf::sec::runtime_error)
    return "unknown_outcome: the actor has thrown an exception, or failed ("
           + caf::to_string(err) + ")";
  auto code = internal::error_as<ec>(err);
  if (!code)
    return "unknown_outcome: no answer (" + caf::to_string(err) + ")";
  return render(*code, also_of(err), detail_of(err));
}

std::string render(ec code, ec also, const std::string& detail) {
  auto result = to_string(code);
  if (also != ec::none)
    result += " (" + to_string(also) + ")";
  result += ": ";
  // `detail` may be a rendered error already, such as that of a failed release.
  // Do not put the same code in front of it again.
  if (detail.starts_with(result))
    return detail;
  result += detail.empty() ? std::string{explain(code)} : detail;
  return result;
}

} // namespace leasehold
