// SPDX-License-Identifier: Apache-2.0
#include "leasehold/kubernetes/api_session.hpp"

#include "leasehold/input/text_file.hpp"
#include "leasehold/session/password.hpp"
#include "leasehold/session/server_io.hpp"

#include <netdb.h>
#include <poll.h>

namespace leasehold::internal::kubernetes {

namespace {

using namespace std::chrono_literals;

constexpr std::size_t usual_in_flight = 8;

/// If each write waits for a webhook, they must all wait side by side.
constexpr std::size_t most_in_flight = 512;

/// An answer that takes longer than this is slow.
constexpr auto slow_answer = 250ms;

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
  return {ec::store_failed, text, ec::config_invalid};
}

/// Reads a file of the pod's service account.
std::string account_file(const cluster& to, const char* name) {
  auto path = std::string{account_folder} + '/' + name;
  auto text = read_text(path, max_secret_bytes);
  if (text)
    return std::string{trimmed(*text)};
  auto why = "cannot read " + path + ": " + text.error().detail;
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

std::string time_ran_out(bool is_writing) {
  return std::string{too_late}
         + (is_writing ? " to a write, which an admission webhook may hold up"
                       : "");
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

fallible<std::unique_ptr<api_session::connection>>
api_session::take_connection() {
  std::unique_ptr<connection> result;
  while (!idle_.empty()) {
    result = std::move(idle_.back());
    idle_.pop_back();
    if (result->channel.is_quiet())
      return result;
  }
  if (auto why = opener_.connect(result, end_, ok_reply<server_reply>);
      !why.ok())
    return std::unexpected{to_failure(why)};
  return result;
}

// -- requests -----------------------------------------------------------------

void api_session::add(api_request request, on_result then) {
  waiting_.insert(is_running_ ? waiting_.begin() : waiting_.end(),
                  {std::move(request), std::move(then)});
}

void api_session::run(duration limit, const std::atomic<bool>& gives_up) {
  // An exception must not leave callbacks behind that refer to this call.
  auto reset = [](api_session* self) {
    self->waiting_.clear();
    self->in_flight_.clear();
    self->refused_.clear();
    self->idle_.resize(std::min(self->idle_.size(), usual_in_flight));
    self->is_running_ = self->is_slow_ = false;
  };
  const std::unique_ptr<api_session, decltype(reset)> guard{this};
  is_running_ = true;
  end_ = limit_clock::now() + limit;
  stopped_by_ = {};
  while (!waiting_.empty() || !in_flight_.empty() || !refused_.empty()) {
    auto most = is_slow_ ? most_in_flight : usual_in_flight;
    if (waiting_.empty() || in_flight_.size() >= most || !send_next())
      receive_next();
    review_refused(gives_up);
  }
}

bool api_session::has_time_to_write() const {
  // The last write may have been slow long ago, or this process was frozen.
  return !is_slow_
         || limit_clock::now() + shared.write_time.load() * 11 / 10 < end_;
}

void api_session::review_refused(bool gives_up) {
  auto now = limit_clock::now();
  std::erase_if(refused_, [&](exchange& x) {
    if (gives_up || now >= end_) {
      api_result result{x.refusal};
      x.then(result);
    } else if (now >= x.not_before) {
      waiting_.push_front(std::move(x));
    } else {
      return false;
    }
    return true;
  });
}

bool api_session::send_next() {
  if (stopped_by_.ok() && limit_clock::now() >= end_)
    stopped_by_
      = {ec::unavailable, ec::none, "no time left for this operation"};
  std::unique_ptr<connection> on;
  if (stopped_by_.ok()) {
    auto taken = take_connection();
    // The connections that are there can do the rest.
    if (!taken && !in_flight_.empty())
      return false;
    if (taken)
      on = *std::move(taken);
    else
      stopped_by_ = internal::result_of<backend::failure>(taken.error());
  }
  auto x = std::move(waiting_.front());
  waiting_.pop_front();
  if (!on) {
    api_result refusal{stopped_by_};
    x.then(refusal);
    return true;
  }
  x.sent_at = limit_clock::now();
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
          + (request.kind == verb::create || request.kind == verb::update
               ? "&fieldManager=leasehold"
               : "")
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
  std::vector<pollfd> all;
  for (auto pos = in_flight_.begin(); pos != in_flight_.end(); ++pos) {
    if (try_to_end(*pos)) {
      in_flight_.erase(pos);
      return;
    }
    all.push_back({pos->on->channel.native(), POLLIN, 0});
  }
  auto left
    = std::chrono::ceil<std::chrono::milliseconds>(end_ - limit_clock::now());
  auto wait = std::clamp(left, 0ms, slow_answer);
  if (::poll(all.data(), all.size(), static_cast<int>(wait.count())) == 0)
    is_slow_ = true;
}

bool api_session::try_to_end(exchange& x) {
  std::optional<http_reply> reply;
  std::string problem;
  try {
    reply = x.on->channel.receive();
  } catch (const std::runtime_error& e) {
    problem = e.what();
  }
  auto now = limit_clock::now();
  if (reply) {
    on_reply(std::move(x), *reply);
  } else if (now >= end_) {
    // At the same time the server gives up, and may close the connection.
    problem = time_ran_out(is_write(x.request.kind));
    lose(std::move(x), true, problem);
  } else if (!problem.empty()) {
    lose(std::move(x), true, problem);
  } else if (now > x.sent_at + slow_answer && x.request.is_outrun
             && x.request.is_outrun()) {
    api_result result{.is_stale = true};
    x.then(result);
  } else {
    return false;
  }
  return true;
}

void api_session::on_reply(exchange x, const http_reply& reply) {
  auto now = limit_clock::now();
  auto running_us = read_machine_time().running_us;
  shared.clock.note(reply.date_us, running_us - (now - x.sent_at) / 1us);
  shared.date_offset_us = reply.date_us ? *reply.date_us - running_us : 0;
  auto result = result_of(x, reply);
  if (result.why.ok())
    shared.allowed |= bit_of(x.request.kind);
  if (reply.status / 100 == 2 && is_write(x.request.kind))
    shared.write_time = now - x.sent_at;
  if (auto on = std::move(x.on); !reply.is_last && reply.status != 401)
    idle_.push_back(std::move(on));
  if (reply.status == 429) {
    x.refusal = std::move(result.why);
    x.not_before
      = now + 1s * std::max<int>(reply.retry_after_seconds.value_or(1), 1);
    return refused_.push_back(std::move(x));
  }
  if (reply.status == 401) {
    // New connections read the token again.
    idle_.clear();
    shared.login->renews_after_denial(last_new_login_);
    if (!std::exchange(x.is_repeat, true))
      return waiting_.push_front(std::move(x));
  }
  x.then(result);
}

api_result api_session::result_of(const exchange& x,
                                  const http_reply& reply) const {
  auto status = reply.status;
  auto kind = x.request.kind;
  api_result result{.answer = read_answer(reply.body)};
  auto& got = result.answer;
  // A webhook may deny a request with any status and reason.
  auto is_webhook = got.message.starts_with("admission webhook");
  result.is_stale
    = !is_webhook
      && ((status == 404 && got.names_lease && !x.request.name.empty())
          || (is_write(kind)
              && is_one_of(got.reason, {"Conflict", "AlreadyExists"}))
          || (status == 410 && x.request.parameters.contains("&continue=")));
  auto is_whole = kind == verb::list || kind == verb::erase
                    ? got.is_known
                    : got.leases.size() == 1;
  if (result.is_stale || (status / 100 == 2 && is_whole))
    return result;
  auto is_passing = status >= 500 || status == 408 || status == 429;
  auto text = got.is_known ? "the API server says " + std::to_string(status)
                               + ": " + message_of(got, x.on->token)
              : is_passing ? "the API server, or a proxy before it, answers "
                               + std::to_string(status)
                           : "the answer " + std::to_string(status)
                               + " is not that of an API server; check the URL";
  auto is_denied = status == 403 && !got.message.contains("exceeded quota");
  result.lacks_right
    = is_denied && !is_webhook && !got.message.contains("system:anonymous")
      && got.message.contains(std::string{" cannot "}
                              + verb_names.at(static_cast<std::size_t>(kind))
                              + " resource ");
  if (status == 401)
    text += "; check the token";
  else if (!is_webhook && got.message.contains("system:anonymous"))
    text += "; log in with ?password-file=FILE, which has a token";
  else if (result.lacks_right)
    text += "; `leasehold schema check` names the rights that are missing";
  else if (got.reason == "Timeout")
    text = time_ran_out(is_write(kind)) + "; " + text;
  // An API server that has just started refuses what it will soon allow again.
  auto has_worked = (shared.allowed & (is_denied ? bit_of(kind) : ~0u)) != 0;
  auto is_in_doubt = status / 100 == 2 || (is_passing && status != 429);
  if (is_in_doubt && is_write(kind))
    result.why = {ec::unknown_outcome, ec::none, text};
  else if (is_passing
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
