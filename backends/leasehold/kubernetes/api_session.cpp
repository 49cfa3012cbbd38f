// SPDX-License-Identifier: Apache-2.0
#include "leasehold/kubernetes/api_session.hpp"

#include "leasehold/input/text_file.hpp"
#include "leasehold/session/password.hpp"
#include "leasehold/session/server_io.hpp"

#include <netdb.h>
#include <poll.h>

#include <thread>

namespace leasehold::internal::kubernetes {

namespace {

using namespace std::chrono_literals;

constexpr std::size_t most_in_flight = 8;

constexpr std::array methods{"GET", "GET", "POST", "PUT", "DELETE"};

constexpr auto outside_of_pod
  = "; outside a pod, write "
    "kubernetes://HOST:PORT/NAMESPACE?password-file=FILE&ssl-ca=FILE";

bool is_write(verb kind) {
  return kind > verb::list;
}

unsigned bit_of(verb kind) {
  return 1u << static_cast<unsigned>(kind);
}

session_error wrong_setup(const std::string& text) {
  return {ec::store_failed, ec::config_invalid, text};
}

/// Reads a file of the pod's service account.
std::string account_file(const cluster& to, const char* name) {
  auto path = std::string{account_folder} + '/' + name;
  std::string text;
  auto why = read_text(path, max_secret_bytes, text);
  if (why.empty())
    return std::string{trimmed(text)};
  why = "cannot read " + path + ": " + why;
  // A file that has worked may be in the middle of its replacement.
  if (to.allowed != 0)
    throw std::runtime_error{why};
  throw wrong_setup(why + "; the pod needs automountServiceAccountToken: true");
}

std::string checked_token(std::string token) {
  if (std::ranges::any_of(token, [](char c) { return c <= ' ' || c > '~'; }))
    throw wrong_setup("the token has a space or a character that is not ASCII; "
                      "give only what `kubectl create token` prints");
  return token;
}

/// The server's words, without the token, and without the record that an
/// admission rule may quote.
std::string message_of(const api_answer& got, const std::string& token) {
  constexpr std::size_t longest_word = 160;
  auto words = split(safe_message(got.message, std::array{token}), ' ');
  for (std::size_t i = 0; i < words.size(); ++i)
    if (words[i].size() > longest_word
        || (i >= 4 && is_one_of(words[i - 4], {"drawn", "stored"})))
      words[i] = "...";
  return join(words, " ");
}

} // namespace

api_session::api_session(std::shared_ptr<cluster> to)
  : shared(*to), owner_(std::move(to)),
    opener_([all = owner_](const opening& how) { return connect(*all, how); },
            shared.timeout) {
  // nop
}

// -- connections --------------------------------------------------------------

std::unique_ptr<api_session::connection>
api_session::connect(const cluster& to, const opening& how) {
  if (to.host.empty())
    throw wrong_setup(std::string{"this process is in no pod, since "
                                  "KUBERNETES_SERVICE_HOST is not set"}
                      + outside_of_pod);
  auto token = checked_token(to.is_in_pod ? account_file(to, "token")
                                          : to.login->current().password);
  auto name_space
    = to.name_space.empty() ? account_file(to, "namespace") : to.name_space;
  auto end = limit_clock::now() + to.timeout;
  const stop_descriptor stopped{how.stop};
  auto [addresses, error]
    = server_addresses(to.host, to.port, static_cast<std::size_t>(how.others));
  std::string problem = addresses.empty() ? ::gai_strerror(error) : "";
  for (auto& address : addresses) {
    try {
      http_channel channel{address, to.tls->start(to.host, "http/1.1"), end,
                           stopped.get()};
      return std::make_unique<connection>(
        connection{std::move(channel), name_space, token});
    } catch (const certificate_error& e) {
      problem = to.is_in_pod ? e.what() : to.tls->explain(e.what());
      // Certificates that have worked may be in the middle of a renewal.
      if (to.allowed == 0)
        throw wrong_setup(problem);
    } catch (const std::runtime_error& e) {
      problem = e.what();
    }
  }
  throw std::runtime_error{url_host(to.host) + ':' + std::to_string(to.port)
                           + ": " + problem};
}

std::unique_ptr<api_session::connection>
api_session::take_connection(failure& why) {
  std::unique_ptr<connection> result;
  while (!idle_.empty()) {
    result = std::move(idle_.back());
    idle_.pop_back();
    if (result->channel.is_quiet())
      return result;
  }
  why = opener_.connect(result, end_, ok_reply<server_reply>);
  return result;
}

// -- requests -----------------------------------------------------------------

void api_session::add(api_request request, on_result then) {
  waiting_.insert(is_running_ ? waiting_.begin() : waiting_.end(),
                  {std::move(request), std::move(then)});
}

void api_session::run() {
  // An exception must not leave callbacks behind that refer to this call.
  auto reset = [](api_session* self) {
    self->waiting_.clear();
    self->in_flight_.clear();
    self->is_running_ = false;
  };
  const std::unique_ptr<api_session, decltype(reset)> guard{this};
  is_running_ = true;
  end_ = limit_clock::now() + shared.timeout;
  stopped_by_ = {};
  while (!waiting_.empty() || !in_flight_.empty())
    if (waiting_.empty() || in_flight_.size() == most_in_flight || !send_next())
      receive_next();
}

bool api_session::send_next() {
  auto quiet_until = shared.quiet_until.load();
  auto now = limit_clock::now();
  if (now < quiet_until && !in_flight_.empty())
    return false;
  if (stopped_by_.ok() && std::max(now, quiet_until) >= end_)
    stopped_by_ = {ec::unavailable, ec::none,
                   now < quiet_until
                     ? "the API server has too many requests, and asks for a "
                       "pause (429)"
                     : "no time left for this operation"};
  std::unique_ptr<connection> on;
  if (stopped_by_.ok()) {
    std::this_thread::sleep_until(quiet_until);
    failure why;
    on = take_connection(why);
    // The connections that are there can do the rest.
    if (!on && !in_flight_.empty())
      return false;
    stopped_by_ = std::move(why);
  }
  auto x = std::move(waiting_.front());
  waiting_.pop_front();
  if (!on) {
    api_result refusal{stopped_by_};
    x.then(refusal);
    return true;
  }
  try {
    on->channel.send(text_of(x.request, *on), end_);
  } catch (const std::runtime_error& e) {
    lose(std::move(x), false, e.what());
    return true;
  }
  x.on = std::move(on);
  in_flight_.push_back(std::move(x));
  return true;
}

std::string api_session::text_of(const api_request& request,
                                 connection& on) const {
  // The kubelet replaces this file long before the token in it expires.
  if (shared.is_in_pod)
    on.token = checked_token(account_file(shared, "token"));
  auto left = std::chrono::ceil<std::chrono::milliseconds>(
    std::max<limit_clock::duration>(end_ - limit_clock::now(), 1ms));
  std::string text = methods.at(static_cast<std::size_t>(request.kind));
  text += " /apis/coordination.k8s.io/v1/namespaces/"
          + percent_encode(on.name_space) + "/leases"
          + (request.name.empty() ? "" : '/' + request.name)
          + "?timeout=" + std::to_string(left.count()) + "ms"
          + request.parameters + " HTTP/1.1\r\nHost: " + url_host(shared.host)
          + ':' + std::to_string(shared.port)
          + "\r\nUser-Agent: leasehold\r\nAccept: application/json\r\n";
  if (!on.token.empty())
    text += "Authorization: Bearer " + on.token + "\r\n";
  if (is_write(request.kind))
    text += "Content-Type: application/json\r\nContent-Length: "
            + std::to_string(request.body.size()) + "\r\n";
  return text + "\r\n" + request.body;
}

// -- replies ------------------------------------------------------------------

void api_session::receive_next() {
  for (;;) {
    auto left
      = std::chrono::ceil<std::chrono::milliseconds>(end_ - limit_clock::now());
    std::vector<pollfd> all;
    for (auto pos = in_flight_.begin(); pos != in_flight_.end(); ++pos) {
      std::optional<http_reply> reply;
      std::string problem{left > 0ms ? "" : too_late};
      try {
        reply = pos->on->channel.receive();
      } catch (const std::runtime_error& e) {
        problem = e.what();
      }
      if (reply || !problem.empty()) {
        auto x = std::move(*pos);
        in_flight_.erase(pos);
        return reply ? on_reply(std::move(x), *reply)
                     : lose(std::move(x), true, problem);
      }
      all.push_back({pos->on->channel.native(), POLLIN, 0});
    }
    ::poll(all.data(), all.size(), static_cast<int>(left.count()));
  }
}

void api_session::on_reply(exchange x, const http_reply& reply) {
  shared.date_offset_us
    = reply.date_us ? *reply.date_us - read_machine_time().running_us : 0;
  auto result = result_of(x, reply);
  if (result.why.ok())
    shared.allowed |= bit_of(x.request.kind);
  if (auto on = std::move(x.on); !reply.is_last && reply.status != 401)
    idle_.push_back(std::move(on));
  if (repeats(x, reply))
    waiting_.push_front(std::move(x));
  else
    x.then(result);
}

bool api_session::repeats(exchange& x, const http_reply& reply) {
  if (reply.status == 429) {
    auto seconds = std::max<int>(reply.retry_after_seconds.value_or(1), 1);
    shared.quiet_until
      = std::max(shared.quiet_until.load(), limit_clock::now() + seconds * 1s);
    return true;
  }
  if (reply.status != 401)
    return false;
  // New connections read the token again.
  idle_.clear();
  shared.login->renews_after_denial(last_new_login_);
  return !std::exchange(x.is_repeat, true);
}

api_result api_session::result_of(const exchange& x,
                                  const http_reply& reply) const {
  auto status = reply.status;
  auto kind = x.request.kind;
  api_result result{.status = status, .answer = read_answer(reply.body)};
  auto& got = result.answer;
  result.is_stale
    = (status == 404 && got.names_lease && !x.request.name.empty())
      || (status == 409 && got.is_known && is_write(kind))
      || (status == 410
          && x.request.parameters.find("&continue=") != std::string::npos);
  auto is_whole = kind == verb::list || kind == verb::erase
                    ? got.is_known
                    : got.leases.size() == 1;
  if (result.is_stale || (status / 100 == 2 && is_whole))
    return result;
  auto text = got.is_known ? "the API server says " + std::to_string(status)
                               + ": " + message_of(got, x.on->token)
                           : "the answer " + std::to_string(status)
                               + " is not that of an API server; check the URL";
  auto says
    = [&](auto* part) { return got.message.find(part) != std::string::npos; };
  auto is_denied = status == 403 && !says("exceeded quota");
  if (status == 401)
    text += "; check the token";
  else if (says("system:anonymous"))
    text += "; log in with ?password-file=FILE, which has a token";
  else if (is_denied && says(" cannot "))
    text += "; `leasehold schema check` names the rights that are missing";
  // An API server that has just started refuses what it will soon allow again.
  auto has_worked = (shared.allowed & (is_denied ? bit_of(kind) : ~0u)) != 0;
  auto is_in_doubt = status / 100 == 2 || status >= 500 || status == 408;
  if (is_in_doubt && is_write(kind))
    result.why = {ec::unknown_outcome, ec::none, text};
  else if (status >= 500 || status == 408
           || (has_worked && (status == 401 || is_denied || !got.is_known)))
    result.why = {ec::unavailable, ec::none, text};
  else
    result.why
      = {ec::store_failed,
         status <= 404 && status != 400 ? ec::config_invalid : ec::none, text};
  return result;
}

void api_session::lose(exchange x, bool was_sent, const std::string& problem) {
  x.on = nullptr;
  idle_.clear();
  auto is_in_doubt = was_sent && is_write(x.request.kind);
  // A server may close an idle connection while a request is on its way.
  if (!is_in_doubt && limit_clock::now() < end_
      && !std::exchange(x.is_repeat, true))
    return waiting_.push_front(std::move(x));
  api_result result{{is_in_doubt ? ec::unknown_outcome : ec::unavailable,
                     ec::none, "Kubernetes: " + problem}};
  x.then(result);
}

} // namespace leasehold::internal::kubernetes
