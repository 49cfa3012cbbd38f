// SPDX-License-Identifier: Apache-2.0
//
// `exit` waits for the releases of clients and lock managers that it does not
// destroy, except where that wait would do harm.
#include "leasehold/backend/open.hpp"
#include "leasehold/lock.hpp"

#include "support/observer.hpp"
#include "support/temporary_folder.hpp"

#include <dlfcn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <climits>
#include <cstdio>
#include <cstdlib>

using namespace leasehold;
using namespace std::chrono_literals;

namespace {

using source = backend::store_source;

// This time limit is below the minute for which `exit` may wait for a release,
// so a needless wait fails the test.
constexpr unsigned most_seconds = 30;

constexpr int short_outage = 4;
constexpr int endless_outage = INT_MAX;

/// Refuses the first attempts to end a lease.
class reluctant_store : public backend::store {
public:
  reluctant_store(backend::store_ptr real, int refusals)
    : real_(std::move(real)), refusals_(refusals) {
    // nop
  }

  std::vector<backend::outcome>
  execute(std::span<const backend::operation> ops) override {
    auto kind = ops.front().kind;
    if ((kind != backend::op_kind::forget && kind != backend::op_kind::release)
        || refusals_-- <= 0)
      return real_->execute(ops);
    backend::outcome none;
    none.code = ec::unavailable;
    return std::vector(ops.size(), none);
  }

  backend::listing list(const backend::list_query& query) override {
    return real_->list(query);
  }

  backend::sweep_result sweep(const backend::sweep_query& query) override {
    return real_->sweep(query);
  }

private:
  backend::store_ptr real_;
  int refusals_;
};

blocking::store_factory reluctant(const source& real, int refusals) {
  return [&real, refusals] {
    return std::make_unique<reluctant_store>(real.open(), refusals);
  };
}

blocking::client with_pending_release(const source& real, int refusals,
                                      event_stream_ptr observer = nullptr) {
  blocking::client_options options;
  options.holder_id = "a";
  options.ttl = 1h;
  options.observer = std::move(observer);
  blocking::client leases{reluctant(real, refusals), options};
  if (leases.acquire("w").value().release(exit_mode::finished).ok())
    std::abort();
  return leases;
}

lock_options impatient() {
  lock_options result;
  result.release_timeout = 10ms;
  return result;
}

void after_a_release(const source& real) {
  [[maybe_unused]] auto leases = with_pending_release(real, short_outage);
  std::exit(0);
}

void after_a_lock(const source& real) {
  lock_manager locks{reluctant(real, short_outage), impatient()};
  named_lock{locks, "w"}.lock();
  std::exit(0);
}

void after_a_default_lock(const source& real) {
  set_default_lock_manager(
    lock_manager{reluctant(real, short_outage), impatient()})
    .value();
  named_lock{"w"}.lock();
  std::exit(0);
}

void at_a_loss(const source& real) {
  auto waiting = with_pending_release(real, endless_outage);
  static blocking::client leases{real, {.holder_id = "b"}};
  blocking::acquire_options options;
  options.on_lost = [](auto&) { std::exit(0); };
  auto held = leases.acquire("lost", options).value();
  auto fence = backend::operation::fence(held.token());
  real.open()->execute({&fence, 1});
  (void)held.renew();
  pause();
}

void in_a_stop_callback(const source& real) {
  static auto leases = with_pending_release(real, endless_outage);
  (void)leases.run("lost", [&](blocking::work_context& job) {
    std::stop_callback on_stop{job.stop_token(), [] { std::exit(0); }};
    auto fence = backend::operation::fence(job.token());
    real.open()->execute({&fence, 1});
    (void)job.checkpoint("late");
    pause();
    return blocking::succeeded();
  });
}

void in_a_forked_child(const source& real) {
  static auto leases = with_pending_release(real, endless_outage);
  if (fork() == 0) {
    alarm(most_seconds);
    std::exit(0);
  }
  int status = 0;
  wait(&status);
  std::_Exit(status == 0 ? 0 : 1);
}

void with_a_static_lock(const source& real) {
  static std::optional<named_lock> early;
  set_default_lock_manager(
    lock_manager{reluctant(real, short_outage), impatient()})
    .value();
  early.emplace("w").lock();
  std::exit(0);
}

/// Checks that OpenSSL is still usable during the last releases. The URL is
/// only parsed.
void with_tls(const source&) {
  (void)source::parse("rediss://127.0.0.1:1");
  if (auto* on_cleanup = dlsym(RTLD_DEFAULT, "OPENSSL_atexit"))
    reinterpret_cast<int (*)(void (*)())>(on_cleanup)(std::abort);
  std::exit(0);
}

void in_an_observer(const source& real) {
  struct exiter : test::observer {
    void hear(const event_view& x) override {
      if (x.kind == event_kind::forget)
        std::exit(0);
    }
  };

  auto leases
    = with_pending_release(real, endless_outage, std::make_shared<exiter>());
  (void)leases.acquire("other").value().forget();
  pause();
}

/// Runs `program` in a child process, and checks what it has left in the store.
bool holds(const char* name, void (*program)(const source&), bool is_released) {
  test::temporary_folder folder;
  auto real = std::get<source>(
    source::parse("sqlite://" + folder.path() + "/leases.db"));
  if (!real.apply_schema().ok())
    return false;
  auto child = fork();
  if (child == 0) {
    alarm(most_seconds);
    program(real);
    std::abort();
  }
  int status = 0;
  waitpid(child, &status, 0);
  auto next = backend::operation::acquire("w", "next", 1s);
  auto is_free = real.open()->execute({&next, 1}).front().ok();
  std::fprintf(stderr, "exit %s: status %d, the lease is %s\n", name, status,
               is_free ? "free" : "held");
  return status == 0 && is_free == is_released;
}

} // namespace

int main() try {
  auto is_well = holds("after a release", after_a_release, true)
                 && holds("after a lock", after_a_lock, true)
                 && holds("after a default lock", after_a_default_lock, true)
                 && holds("with a static lock", with_a_static_lock, true)
                 && holds("with TLS", with_tls, true)
                 && holds("in a stop callback", in_a_stop_callback, false)
                 && holds("in a forked child", in_a_forked_child, false)
                 && holds("at a loss", at_a_loss, false)
                 && holds("in an observer", in_an_observer, false);
  return is_well ? 0 : 1;

} catch (const std::exception& why) {

  std::fprintf(stderr, "%s\n", why.what());
  return 1;
}
