// SPDX-License-Identifier: Apache-2.0
#include "leasehold/process/checkpoint/checkpoint_protocol.hpp"

#include "leasehold/backend/store.hpp"
#include "leasehold/exit_code.hpp"
#include "leasehold/process/base64.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/support/text.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>
#include <cmath>

namespace leasehold::process {

namespace {

/// In the order of checkpoint_op.
constexpr std::array<std::string_view, 9> op_names{
  "put",      "get",        "window",  "fail", "stop",
  "complete", "incomplete", "retract", "store"};

using json = nlohmann::ordered_json;

namespace exits = app::exit_code;

struct request_members {
  std::optional<std::string> op;
  std::optional<std::string> state;
  std::optional<std::string> state_base64;
  std::optional<std::string> progress;
};

/// Takes a flat object of strings and nothing else. Nesting is refused at its
/// first bracket, so a hostile line cannot build a tree that fills the memory.
/// @throws std::invalid_argument, or the errors of the parser.
request_members read_members(std::string_view line) {
  using event = json::parse_event_t;
  request_members result;
  std::optional<std::string>* member = nullptr;
  auto take = [&](int depth, event what, json& x) {
    if (what == event::object_end
        || (what == event::object_start && depth == 0))
      return true;
    if (depth == 0)
      throw std::invalid_argument{"a request must be a JSON object"};
    if (what == event::key) {
      member = x == "op"             ? &result.op
               : x == "state"        ? &result.state
               : x == "state_base64" ? &result.state_base64
               : x == "progress"     ? &result.progress
                                     : nullptr;
    } else if (!x.is_string()) {
      throw std::invalid_argument{"every member must be a string"};
    } else if (std::exchange(*member, std::move(x.get_ref<std::string&>()))) {
      throw std::invalid_argument{"duplicate member"};
    }
    if (member == nullptr)
      throw std::invalid_argument{"unknown member; the valid members are op, "
                                  "state, state_base64 and progress"};
    return true;
  };
  std::ignore = json::parse(line, take);
  return result;
}

parsed_request refused(int exit_code, std::string_view message,
                       ec code = ec::invalid_argument) {
  return {std::nullopt, format_error(to_string(code), exit_code, message)};
}

parsed_request parse_put(request_members& members,
                         std::size_t max_state_bytes) {
  if (members.state.has_value() == members.state_base64.has_value())
    return refused(exits::usage, "put needs either state or state_base64");
  auto state = std::move(members.state);
  if (!state)
    state = decode_base64(*members.state_base64);
  if (!state)
    return refused(exits::bad_data,
                   "state_base64 is not standard, padded base64");
  if (state->size() > max_state_bytes)
    return refused(exits::bad_data,
                   formatted("the state is {} bytes; the limit is {}",
                             state->size(), max_state_bytes),
                   ec::state_too_large);
  auto progress = internal::parse_progress(members.progress.value_or(""));
  if (members.progress && !progress)
    return refused(exits::usage,
                   R"(progress must look like "40/5000" or "40")");
  // A state this large is not read by `list` and `top`.
  if (!progress && state->size() > backend::small_state_bytes)
    progress = internal::progress_in(*state);
  return {child_request{checkpoint_op::put, std::move(state), progress}, {}};
}

std::string line_of(const json& document) {
  // `detail` may come from anywhere; invalid UTF-8 must not prevent the reply.
  return document.dump(-1, ' ', false, json::error_handler_t::replace) + '\n';
}

template <class T>
T member(const nlohmann::json& document, const char* name, T otherwise) {
  auto at = document.find(name);
  if (at == document.end())
    return otherwise;
  if constexpr (std::is_same_v<T, std::string>)
    return at->is_string() ? at->get<T>() : otherwise;
  else if constexpr (std::is_same_v<T, bool>)
    return at->is_boolean() ? at->get<T>() : otherwise;
  else
    return at->is_number() ? at->get<T>() : otherwise;
}

} // namespace

int checkpoint_exit_code(ec code, ec also) noexcept {
  if (also == ec::schema_missing || also == ec::not_a_store)
    return exits::bad_data;
  if (also == ec::unavailable)
    return exits::store_unavailable;
  if (also == ec::config_invalid)
    return exits::bad_config;
  switch (code) {
    case ec::none:
      return 0;
    case ec::fenced:
    case ec::lease_held:
    case ec::lease_expired:
    case ec::lease_window_exhausted:
      return exits::lost;
    case ec::unavailable:
    case ec::unknown_outcome:
    case ec::deadline_exceeded:
    case ec::cancelled:
      return exits::store_unavailable;
    case ec::state_too_large:
    case ec::state_unreadable:
    case ec::invalid_argument:
    case ec::schema_missing:
    case ec::not_a_store:
      return exits::bad_data;
    case ec::store_failed:
      return exits::refused;
    default:
      return exits::bug;
  }
}

parsed_request parse_request(std::string_view line,
                             std::size_t max_state_bytes) try {
  auto members = read_members(line);
  if (!members.op)
    return refused(exits::usage, "op is missing");
  if (*members.op == "put")
    return parse_put(members, max_state_bytes);
  const auto* name = std::ranges::find(op_names, *members.op);
  if (name == op_names.end())
    return refused(exits::usage,
                   "unknown op; the valid ops are put, get, window, fail, "
                   "stop, complete, incomplete and retract");
  if (members.state || members.state_base64 || members.progress)
    return refused(exits::usage, "only put takes a state or progress");
  auto op = static_cast<checkpoint_op>(name - op_names.begin());
  return {child_request{op, std::nullopt}, {}};

} catch (const std::invalid_argument& x) {

  return refused(exits::usage, x.what());

} catch (const json::exception&) {

  // The parser's own text quotes what it read, which may be state.
  return refused(exits::usage, "not valid JSON");
}

std::string format_request(const child_request& request) {
  if (request.op != checkpoint_op::put)
    return formatted("{{\"op\":\"{}\"}}\n",
                     op_names.at(static_cast<std::size_t>(request.op)));
  return R"({"op":"put","state_base64":")"
         + encode_base64(request.state.value_or(""))
         + (request.progress
              ? formatted(R"(","progress":"{}/{})", request.progress->done,
                          request.progress->total)
              : "")
         + "\"}\n";
}

std::string format_reply(checkpoint_op op, const child_reply& reply) {
  if (reply.code != ec::none)
    return format_error(
      to_string(reply.code), checkpoint_exit_code(reply.code, reply.also),
      reply.detail.empty() ? explain(reply.code) : reply.detail);
  json result{{"ok", true}};
  switch (op) {
    case checkpoint_op::get:
    case checkpoint_op::store:
      result["state"] = nullptr;
      result["state_base64"] = nullptr;
      if (reply.state) {
        // NULs would be six times as long, and indicate binary data.
        if (internal::is_utf8(*reply.state)
            && reply.state->find('\0') == std::string::npos)
          result["state"] = *reply.state;
        result["state_base64"] = encode_base64(*reply.state);
      }
      break;
    case checkpoint_op::window:
      result["window_left_seconds"]
        = std::chrono::duration<double>{reply.window_left}.count();
      result["max_state_bytes"] = reply.max_state_bytes;
      result["stop_requested"] = reply.stop_requested;
      if (!reply.stop_reason.empty())
        result["stop_reason"] = reply.stop_reason;
      break;
    default:
      result["stop_requested"] = reply.stop_requested;
      break;
  }
  return line_of(result);
}

std::string format_error(std::string_view error, int exit_code,
                         std::string_view message) {
  return line_of({{"ok", false},
                  {"error", error},
                  {"exit_code", exit_code},
                  {"message", message}});
}

std::optional<checkpoint_result> parse_reply(std::string_view line) {
  auto document = nlohmann::json::parse(line, nullptr, false);
  if (!document.is_object() || !document.contains("ok")
      || !document["ok"].is_boolean())
    return std::nullopt;
  checkpoint_result result;
  result.stop_requested = member(document, "stop_requested", false);
  result.stop_reason = member(document, "stop_reason", std::string{});
  if (!document["ok"].get<bool>()) {
    auto code = member(document, "exit_code", exits::bug);
    result.exit_code = code > 0 && code < 256 ? code : exits::bug;
    result.error = member(document, "error", std::string{"unavailable"});
    result.message = member(document, "message", std::string{});
    return result;
  }
  auto left = member(document, "window_left_seconds", 0.0);
  if (std::isfinite(left) && left > 0)
    result.window_left
      = std::min(internal::max_duration,
                 std::chrono::duration_cast<duration>(
                   std::chrono::duration<double>{std::min(left, 3.0e9)}));
  result.max_state_bytes = member(document, "max_state_bytes", std::size_t{0});
  if (auto at = document.find("state_base64");
      at != document.end() && at->is_string()) {
    result.state = decode_base64(at->get_ref<const std::string&>());
    if (!result.state)
      return std::nullopt;
  }
  return result;
}

} // namespace leasehold::process
