// SPDX-License-Identifier: Apache-2.0
//
// One of the processes that tests/chaos/run.py starts, stops, kills and cuts
// off:
//
//   chaos_process work URL FOLDER NAME TTL_MS UNIT...   until SIGTERM
//   chaos_process show URL                              units and their states
//   chaos_process proxy PORT                            commands on stdin
//
// Work counts: the state of a unit says how often each process has counted it.
// So does a file beside it, which is written as people do who trust a lock:
// with nothing that would refuse a late write.
#include "leasehold/backend/open.hpp"
#include "leasehold/blocking.hpp"

#include "support/tcp_proxy.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <csignal>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <map>
#include <mutex>
#include <sstream>
#include <string>
#include <thread>
#include <utility>
#include <vector>

using namespace leasehold;
using namespace std::chrono_literals;

namespace {

// -- what is written down -----------------------------------------------------

/// A file that grows by whole lines, whenever its writer dies.
class journal {
public:
  explicit journal(const std::string& path)
    : fd_(
      ::open(path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0666)) {
    if (fd_ < 0)
      throw std::runtime_error{path + " cannot be written"};
  }

  journal(const journal&) = delete;
  journal& operator=(const journal&) = delete;

  ~journal() {
    ::close(fd_);
  }

  void add(const std::string& lines) const {
    if (::write(fd_, lines.data(), lines.size())
        != static_cast<ssize_t>(lines.size()))
      std::abort();
  }

private:
  int fd_;
};

/// A history for leasehold-check; tests/simulation/recordings.md has its lines.
/// IDs and states are plain words here.
class history {
public:
  history(const std::string& path, std::string by)
    : file_(path), by_(std::move(by)) {
    // nop
  }

  void mark(std::string_view event, const token& tok, std::int64_t at = now()) {
    file_.add(about(event, tok, at) + "}\n");
  }

  /// At `at` the work believed that it would have its lease until `until`.
  void held(const token& tok, std::int64_t at, std::int64_t until) {
    file_.add(about("held", tok, at) + number("until", until) + "}\n");
  }

  /// The machine let this process stand still, which nobody here can help.
  void resumed(std::int64_t since) {
    file_.add(begin("resumed", now()) + number("since", since) + "}\n");
  }

  /// By the clock that all processes share.
  static std::int64_t now() {
    timespec x{};
    ::clock_gettime(CLOCK_BOOTTIME, &x);
    return std::int64_t{x.tv_sec} * 1'000'000 + x.tv_nsec / 1000;
  }

  /// Returns the number of the first call.
  std::int64_t call(std::span<const backend::operation> ops) {
    std::string lines;
    auto first = next_.fetch_add(static_cast<std::int64_t>(ops.size()));
    auto id = first;
    for (auto& op : ops) {
      if (!is_recorded(op)) {
        ++id;
        continue;
      }
      lines += begin("call", now()) + number("id", id++)
               + word("work", op.work_id) + word("op", to_string(op.kind))
               + number("ttl", op.ttl.count());
      if (op.kind != backend::op_kind::acquire)
        lines += number("token", op.number);
      if (op.state)
        lines += word("state", *op.state);
      if (op.kind == backend::op_kind::release)
        lines += word("exit", to_string(op.exit))
                 + word("reason", to_string(op.reason));
      lines += "}\n";
    }
    file_.add(lines);
    return first;
  }

  void answer(std::int64_t id, std::span<const backend::operation> ops,
              const std::vector<backend::outcome>& results) {
    std::string lines;
    for (std::size_t i = 0; i < results.size(); ++i) {
      if (!is_recorded(ops[i])) {
        ++id;
        continue;
      }
      auto& x = results[i];
      auto is_unknown = x.code == ec::unknown_outcome;
      auto event = x.ok() ? "ok" : (is_unknown ? "unknown" : "refused");
      lines += begin(event, now()) + number("id", id++);
      if (!x.ok() && !is_unknown)
        lines += word("code", to_string(x.code));
      if (x.now_us > 0)
        lines += number("now", x.now_us) + number("expires", x.expires_us);
      if (x.ok() && ops[i].kind == backend::op_kind::acquire) {
        lines += number("token", x.number)
                 + word("exit", to_string(x.previous.exit));
        // A store may leave the state to a read that follows the grant.
        if (x.deferred_bytes == 0)
          lines += word("state", x.previous.state.value_or(""));
      }
      lines += "}\n";
    }
    file_.add(lines);
  }

private:
  /// The history is about work, not about the records of the fleet. A note
  /// reads nothing, and is accepted with any token.
  static bool is_recorded(const backend::operation& op) {
    return !op.work_id.starts_with(internal::reserved_prefix)
           && op.kind != backend::op_kind::annotate;
  }

  std::string begin(std::string_view event, std::int64_t at) const {
    return "{\"at\":" + std::to_string(at) + word("by", by_)
           + word("event", event);
  }

  std::string about(std::string_view event, const token& tok,
                    std::int64_t at) const {
    return begin(event, at) + word("work", tok.work_id())
           + number("token", tok.number());
  }

  static std::string word(std::string_view name, std::string_view value) {
    return ",\"" + std::string{name} + "\":\"" + std::string{value} + "\"";
  }

  static std::string number(std::string_view name, std::int64_t value) {
    return ",\"" + std::string{name} + "\":" + std::to_string(value);
  }

  const journal file_;
  const std::string by_;
  std::atomic<std::int64_t> next_{1};
};

/// A store that writes down what it is asked and what it answers.
class recorded_store : public backend::store {
public:
  recorded_store(backend::store_ptr real, history& to)
    : real_(std::move(real)), to_(to) {
    // nop
  }

  std::vector<backend::outcome>
  execute(std::span<const backend::operation> ops) override {
    auto id = to_.call(ops);
    auto results = real_->execute(ops);
    to_.answer(id, ops, results);
    return results;
  }

  backend::listing list(const backend::list_query& query) override {
    return real_->list(query);
  }

  backend::sweep_result sweep(const backend::sweep_query& query) override {
    return real_->sweep(query);
  }

  std::unique_ptr<backend::listener> listen(backend::on_freed tell) override {
    return real_->listen(std::move(tell));
  }

private:
  backend::store_ptr real_;
  history& to_;
};

// -- work ---------------------------------------------------------------------

/// How often each process has counted: "a 12 b 7".
using counts = std::map<std::string, std::int64_t>;

counts to_counts(const std::string& text) {
  counts result;
  std::istringstream in{text};
  std::string name;
  while (in >> name)
    in >> result[name];
  return result;
}

std::string to_text(const counts& all) {
  std::string result;
  for (auto& [name, count] : all)
    result += (result.empty() ? "" : " ") + name + " " + std::to_string(count);
  return result;
}

std::string contents(const std::string& path) {
  std::ifstream file{path};
  std::ostringstream result;
  result << file.rdbuf();
  return result.str();
}

class counting {
public:
  counting(history& to, std::string folder, std::string name)
    : to_(to), folder_(std::move(folder)), name_(std::move(name)),
      // The same before and after a restart.
      counter_(name_.substr(0, name_.find('#'))), acks_(folder_ + "/acks") {
    // nop
  }

  blocking::work_result operator()(blocking::work_context& job) {
    to_.mark("begin", job.token());
    auto result = run(job);
    to_.mark("end", job.token());
    return result;
  }

private:
  static constexpr int steps_per_run = 100;

  blocking::work_result run(blocking::work_context& job) {
    auto& unit = job.token().work_id();
    auto state = to_counts(job.found().state.value_or(""));
    for (int i = 0; i < steps_per_run && !job.stop_requested(); ++i) {
      count_loosely(job, unit);
      ++state[counter_];
      // Until somebody knows whether it is stored.
      while (auto why = store(job, state))
        if (*why == ec::fenced || *why == ec::lease_expired
            || *why == ec::lease_window_exhausted || !job.wait_for(10ms))
          return blocking::stopped();
      acks_.add("fenced " + unit + " " + counter_ + "\n");
      auto before = history::now();
      auto left = job.window_left();
      auto now = history::now();
      // Who stood still between the two does not know when that was true.
      if (left > duration{0} && now - before < 10'000) {
        to_.held(job.token(), now, before + left.count());
        to_.mark("wrote", job.token(), now);
      }
    }
    return blocking::succeeded();
  }

  static std::optional<ec> store(blocking::work_context& job,
                                 const counts& state) {
    auto result = job.checkpoint(to_text(state));
    if (result.ok())
      return std::nullopt;
    return result.why().code;
  }

  void count_loosely(blocking::work_context& job, const std::string& unit) {
    auto path = folder_ + "/loose-" + unit;
    auto state = to_counts(contents(path));
    ++state[counter_];
    job.wait_for(3ms);
    auto draft = path + "." + name_;
    std::ofstream{draft} << to_text(state);
    std::filesystem::rename(draft, path);
    acks_.add("loose " + unit + " " + counter_ + "\n");
  }

  history& to_;
  const std::string folder_;
  const std::string name_;
  const std::string counter_;
  const journal acks_;
};

backend::store_source source_of(const std::string& url, duration timeout) {
  backend::store_options options;
  options.timeout = timeout;
  auto result = backend::store_source::parse(url, options);
  if (auto why = std::get_if<backend::failure>(&result))
    throw std::runtime_error{why->detail};
  return std::get<backend::store_source>(std::move(result));
}

int work(const std::string& url, const std::string& folder,
         const std::string& name, duration ttl,
         std::vector<std::string> units) {
  sigset_t signals;
  ::sigemptyset(&signals);
  ::sigaddset(&signals, SIGTERM);
  ::pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  auto source = source_of(url, 500ms);
  history to{folder + "/history-" + name, name};
  blocking::client client{blocking::store_factory{[&]() -> backend::store_ptr {
                            return std::make_unique<recorded_store>(
                              source.open(), to);
                          }},
                          {.holder_id = name,
                           .ttl = ttl,
                           .renew = ttl / 4,
                           .store_timeout = 700ms,
                           .sessions = source.single_writer() ? 1u : 2u}};
  std::stop_source stop;
  std::jthread stopper{[&] {
    int number = 0;
    ::sigwait(&signals, &number);
    stop.request_stop();
  }};
  std::jthread watch{[&](const std::stop_token& over) {
    for (auto last = history::now(); !over.stop_requested();) {
      std::this_thread::sleep_for(20ms);
      auto now = history::now();
      if (now - last > 100'000)
        to.resumed(last);
      last = now;
    }
  }};
  counting count{to, folder, name};
  auto result = client.run_pool(std::move(units), std::ref(count),
                                {.idle = 100ms,
                                 .rerun = 50ms,
                                 .backoff = 100ms,
                                 .cleanup = 1s,
                                 .grace = 1s,
                                 .stop = stop.get_token()});
  ::kill(::getpid(), SIGTERM); // for the thread that waits for it
  if (!result.ok())
    std::cerr << name << ": " << render(result.why()) << '\n';
  return result.ok() ? 0 : 1;
}

int show(const std::string& url) {
  backend::list_query query;
  query.with_state = true;
  auto found = source_of(url, 30s).open()->list(query);
  for (auto& x : found.rows)
    std::cout << x.work_id << ' ' << x.state.value_or("") << '\n';
  if (found.code != ec::none)
    std::cerr << found.detail << '\n';
  return found.code == ec::none ? 0 : 1;
}

// -- network ------------------------------------------------------------------

int proxy(std::uint16_t port) {
  test::tcp_proxy between{port};
  std::cout << between.port() << std::endl;
  std::string line;
  while (std::getline(std::cin, line)) {
    std::istringstream in{line};
    std::string command;
    std::string way;
    int number = 0;
    in >> command >> way >> number;
    auto direction
      = way == "to_server" ? test::flow::to_server : test::flow::to_client;
    if (command == "heal")
      between.heal();
    else if (command == "refuse")
      between.refuse();
    else if (command == "cut")
      between.cut();
    else if (command == "swallow" && way.empty())
      between.swallow();
    else if (command == "swallow")
      between.swallow(direction);
    else if (command == "delay")
      between.delay(direction, std::chrono::milliseconds{number});
    else if (command == "cut_after")
      between.cut_after(direction, static_cast<std::size_t>(number));
    else
      return 64;
    std::cout << "done" << std::endl;
  }
  return 0;
}

} // namespace

int main(int argc, char** argv) {
  std::vector<std::string> args{argv + 1, argv + argc};
  try {
    if (args.size() > 5 && args[0] == "work")
      return work(args[1], args[2], args[3],
                  std::chrono::milliseconds{std::stoi(args[4])},
                  {args.begin() + 5, args.end()});
    if (args.size() == 2 && args[0] == "show")
      return show(args[1]);
    if (args.size() == 2 && args[0] == "proxy")
      return proxy(static_cast<std::uint16_t>(std::stoi(args[1])));
  } catch (const std::exception& e) {
    std::cerr << "chaos_process: " << e.what() << '\n';
    return 70;
  }
  std::cerr << "chaos_process: see the head of its source\n";
  return 64;
}
