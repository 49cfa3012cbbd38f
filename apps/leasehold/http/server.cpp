// SPDX-License-Identifier: Apache-2.0
#include "leasehold/http/server.hpp"

#include "leasehold/http/host.hpp"
#include "leasehold/identifier.hpp"
#include "leasehold/process/descriptor.hpp"
#include "leasehold/process/shortage.hpp"
#include "leasehold/process/task_thread.hpp"
#include "leasehold/support/default_holder.hpp"
#include "leasehold/support/format.hpp"
#include "leasehold/support/text.hpp"
#include "leasehold/support/threads.hpp"
#include "leasehold/support/transient_error.hpp"

#include <microhttpd.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <strings.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <mutex>
#include <optional>
#include <stdexcept>
#include <string_view>
#include <tuple>
#include <utility>

namespace leasehold::app::http {

namespace {

using std::chrono::steady_clock;

constexpr unsigned max_connections = 256;

// MHD takes a few new ones before it looks at those that we have shut down.
constexpr unsigned spare_connections = 64;

constexpr unsigned patience_in_seconds = 10;

// What the kernel takes at once, so that many readers delay nobody for long.
constexpr int piece_bytes = 64 * 1024;

// How old a copy may be that others are still being sent.
constexpr std::chrono::seconds freshness{1};

/// What all who ask for the same at the same time are sent.
struct copy {
  std::string target{};
  steady_clock::time_point made{};
  unsigned status = 0;
  /// Empty until it is made.
  std::shared_ptr<MHD_Response> text{};
};

std::shared_ptr<MHD_Response> make_text(response x) {
  auto* body = new std::string{std::move(x.body)};
  std::shared_ptr<MHD_Response> result{
    MHD_create_response_from_buffer_with_free_callback_cls(
      body->size(), body->data(),
      [](void* all) { delete static_cast<std::string*>(all); }, body),
    MHD_destroy_response};
  auto add = [&](const char* name, const char* value) {
    MHD_add_response_header(result.get(), name, value);
  };
  add("Content-Type", x.content_type.c_str());
  add("Cache-Control", "no-store");
  add("X-Content-Type-Options", "nosniff");
  add("Referrer-Policy", "no-referrer");
  // The page loads nothing, so nothing that an ID smuggles in could either.
  add("Content-Security-Policy", "default-src 'none'; style-src "
                                 "'unsafe-inline'; frame-ancestors 'none'");
  add("Connection", "close");
  if (x.status == MHD_HTTP_METHOD_NOT_ALLOWED)
    add("Allow", "GET, HEAD");
  return result;
}

request parse_target(std::string target) {
  // As proxies are asked.
  if (auto scheme = target.find("://"); scheme < target.find('/'))
    target.erase(0, target.find('/', scheme + 3));
  auto mark = std::min(target.find('?'), target.size());
  return {target.substr(0, mark), target.substr(mark).erase(0, 1)};
}

std::vector<std::string> hosts_in(MHD_Connection* link) {
  std::vector<std::string> result;
  MHD_get_connection_values(
    link, MHD_HEADER_KIND,
    [](void* to, MHD_ValueKind, const char* name, const char* value) {
      if (::strcasecmp(name, "Host") == 0)
        static_cast<decltype(result)*>(to)->emplace_back(value ? value : "");
      return MHD_YES;
    },
    &result);
  return result;
}

[[noreturn]] void cannot_listen(const std::string& address, int code) {
  auto text = formatted("cannot listen on http.listen {}: {}", address,
                        process::explain_shortage(code));
  if (code == EADDRNOTAVAIL)
    text += internal::address_remedy;
  if (internal::is_transient_error(code))
    throw internal::transient_error{text};
  throw std::runtime_error{
    text + "; if another pool runs here, use port 0 to pick a free port"};
}

} // namespace

class server::impl {
public:
  impl(server_options options, handler answer)
    : options_(std::move(options)), answer_(std::move(answer)) {
    auto& listen = options_.listen;
    auto place = internal::split_address(listen);
    auto is_v6 = place.is_bracketed();
    auto found = internal::resolve_host(
      place.bare_host(), place.port_number().value_or(0), AI_NUMERICHOST);
    errno = EINVAL;
    if (place.port_number() && found.error == 0) {
      // If MHD 1.0 cannot bind a socket itself, it loses the reason.
      auto fd = internal::listen_at(found.addresses.front(), is_v6);
      if (!fd)
        cannot_listen(listen, errno);
      internal::blocked_signals scope;
      daemon_ = MHD_start_daemon(
        MHD_USE_EPOLL_INTERNAL_THREAD | MHD_ALLOW_SUSPEND_RESUME
          | MHD_USE_SUPPRESS_DATE_NO_CLOCK | (is_v6 ? MHD_USE_DUAL_STACK : 0),
        0, nullptr, nullptr, on_call, this, MHD_OPTION_LISTEN_SOCKET,
        fd.release(), MHD_OPTION_CONNECTION_LIMIT,
        max_connections + spare_connections, MHD_OPTION_CONNECTION_TIMEOUT,
        patience_in_seconds, MHD_OPTION_NOTIFY_CONNECTION, on_connection, this,
        MHD_OPTION_URI_LOG_CALLBACK, on_target, this, MHD_OPTION_END);
    }
    if (daemon_ == nullptr)
      cannot_listen(listen, errno);
    address_ = formatted(
      "{}:{}", place.host,
      MHD_get_daemon_info(daemon_, MHD_DAEMON_INFO_BIND_PORT)->port);
  }

  ~impl() {
    {
      std::lock_guard guard{mtx_};
      stopped_ = true;
      // MHD cannot stop while one is suspended.
      for (auto& each : visitors_)
        each->wake();
    }
    MHD_stop_daemon(daemon_);
  }

  const std::string& address() const noexcept {
    return address_;
  }

private:
  struct visitor {
    MHD_Connection* link;
    int socket;
    /// When it came, or its answer did.
    steady_clock::time_point since = steady_clock::now();
    int calls = 0;
    bool is_suspended = false;
    bool is_dropped = false;
    std::string target{};
    std::shared_ptr<copy> answer{};

    void wake() {
      if (!std::exchange(is_suspended, false))
        return;
      since = steady_clock::now();
      MHD_resume_connection(link);
    }

    /// Who has the lowest goes first: the one to whom nothing was sent for
    /// longest, and whoever waits for an answer last.
    auto rank() const {
      auto quiet_since = since;
      if (answer && answer->text) {
        tcp_info info{};
        socklen_t size = sizeof(info);
        ::getsockopt(socket, IPPROTO_TCP, TCP_INFO, &info, &size);
        std::chrono::milliseconds silence{info.tcpi_last_data_sent};
        quiet_since = std::max(since, steady_clock::now() - silence);
      }
      return std::tuple{is_dropped, is_suspended, quiet_since};
    }
  };

  // -- what MHD calls, in its thread ------------------------------------------

  static void on_connection(void* self, MHD_Connection* link, void** context,
                            MHD_ConnectionNotificationCode what) {
    auto& me = *static_cast<impl*>(self);
    std::lock_guard guard{me.mtx_};
    if (what == MHD_CONNECTION_NOTIFY_STARTED) {
      auto fd = MHD_get_connection_info(link, MHD_CONNECTION_INFO_CONNECTION_FD)
                  ->connect_fd;
      ::setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &piece_bytes,
                   sizeof(piece_bytes));
      me.visitors_.push_back(std::make_unique<visitor>(visitor{link, fd}));
      *context = me.visitors_.back().get();
      if (me.visitors_.size() > max_connections)
        me.make_room();
      return;
    }
    auto* who = static_cast<visitor*>(*context);
    // Closed with something unread, a socket takes the answer with it.
    ::recv(who->socket, nullptr, 1u << 20, MSG_TRUNC | MSG_DONTWAIT);
    std::erase_if(me.visitors_, [&](auto& each) { return each.get() == who; });
  }

  /// What this returns is the context of `on_call`.
  static void* on_target(void*, const char* target, MHD_Connection* link) {
    auto* who = static_cast<visitor*>(
      MHD_get_connection_info(link, MHD_CONNECTION_INFO_SOCKET_CONTEXT)
        ->socket_context);
    who->target = target;
    return who;
  }

  /// Comes for the head of a request, for each piece of its body, and then
  /// until there is an answer.
  static MHD_Result on_call(void* self, MHD_Connection* link, const char*,
                            const char* method, const char*, const char*,
                            std::size_t* size, void** context) {
    auto& me = *static_cast<impl*>(self);
    auto& who = *static_cast<visitor*>(*context);
    std::lock_guard guard{me.mtx_};
    if (me.stopped_ || who.is_dropped)
      return MHD_NO;
    // MHD must see once that there is no answer yet. Else it reads on after a
    // pause, and takes one who has ended his side meanwhile for gone.
    if (std::exchange(*size, 0) != 0 || ++who.calls <= 2)
      return MHD_YES;
    if (!who.answer)
      me.take_request(who, method);
    if (who.answer && who.answer->text)
      return MHD_queue_response(link, who.answer->status,
                                who.answer->text.get());
    MHD_suspend_connection(link);
    who.is_suspended = true;
    return MHD_YES;
  }

  // -- with the mutex locked --------------------------------------------------

  void make_room() {
    auto& worst = **std::min_element(
      visitors_.begin(), visitors_.end(),
      [](auto& a, auto& b) { return a->rank() < b->rank(); });
    worst.is_dropped = true;
    ::shutdown(worst.socket, SHUT_RDWR);
    worst.wake();
  }

  void take_request(visitor& who, std::string_view method) {
    auto refuse = [&](unsigned status, const std::string& why) {
      auto text = make_text({static_cast<int>(status), plain_text, why + '\n'});
      who.answer = std::make_shared<copy>(copy{{}, {}, status, text});
    };
    auto hosts = hosts_in(who.link);
    // Two of them could mean two things.
    if (hosts.size() > 1)
      return refuse(400, "duplicate Host header");
    // Old requests, which no browser sends, have none.
    auto name = hosts.empty() ? own_name_ : name_in_host(hosts.front());
    if (!may_answer_to(name, own_name_, options_.hosts) && full_name_ != name) {
      if (full_name_ || !name.starts_with(own_name_ + '.'))
        return refuse(
          421,
          formatted(
            "this pool does not accept the host name {}; add it to http.hosts",
            internal::printable(name)));
      // Perhaps it is ours with a domain. That may take a name server.
      return std::call_once(
        looks_up_, [this] { documents_.post([this] { find_full_name(); }); });
    }
    if (method != "GET" && method != "HEAD")
      return refuse(405, "only GET and HEAD are supported");
    ask(who);
  }

  void ask(visitor& who) {
    auto what = parse_target(who.target);
    if (std::ranges::count(options_.instant, what.path) > 0) {
      who.answer = std::make_shared<copy>(answer_to(what));
      return;
    }
    for (auto& each : visitors_)
      if (auto& same = each->answer;
          same && same->target == who.target
          && (!same->text || steady_clock::now() - same->made < freshness)) {
        who.answer = same;
        return;
      }
    who.answer = std::make_shared<copy>(copy{who.target});
    auto is_probe = std::ranges::contains(options_.probes, what.path);
    (is_probe ? probes_ : documents_).post([this, what, answer = who.answer] {
      make(what, answer);
    });
  }

  // -- in other threads -------------------------------------------------------

  void find_full_name() {
    auto name = full_machine_name();
    std::lock_guard guard{mtx_};
    full_name_ = name;
    for (auto& each : visitors_)
      if (!each->answer)
        each->wake();
  }

  void make(const request& what, const std::shared_ptr<copy>& answer) {
    // All who have asked may have gone.
    if (answer.use_count() == 1)
      return;
    auto made = answer_to(what);
    std::lock_guard guard{mtx_};
    made.target = answer->target;
    *answer = std::move(made);
    for (auto& each : visitors_)
      if (each->answer == answer)
        each->wake();
  }

  /// Calls the handler. The copy has no target.
  copy answer_to(const request& what) const {
    auto begin = steady_clock::now();
    response result;
    try {
      result = answer_(what);
    } catch (const std::exception& x) {
      result = {500, plain_text, std::string{x.what()} + '\n'};
    }
    auto status = static_cast<unsigned>(result.status);
    return {{}, begin, status, make_text(std::move(result))};
  }

  const server_options options_;
  const handler answer_;
  const std::string own_name_ = internal::to_lower(internal::host_name());
  MHD_Daemon* daemon_ = nullptr;
  std::string address_;
  std::mutex mtx_;
  bool stopped_ = false;
  /// Absent as long as nobody has asked for it.
  std::optional<std::string> full_name_;
  std::once_flag looks_up_;
  std::vector<std::unique_ptr<visitor>> visitors_;
  // Last, so that they end before what they use.
  process::task_thread probes_;
  process::task_thread documents_;
};

server::server(server_options options, handler answer)
  : impl_(std::make_unique<impl>(std::move(options), std::move(answer))) {
  // nop
}

server::~server() = default;

const std::string& server::address() const noexcept {
  return impl_->address();
}

} // namespace leasehold::app::http
