// SPDX-License-Identifier: Apache-2.0
#include "leasehold/network/options.hpp"
#include "leasehold/session/source_parts.hpp"
#include "leasehold/settings/schema_names.hpp"
#include "leasehold/sqlite/fork_safe_store.hpp"
#include "leasehold/support/default_holder.hpp"
#include "leasehold/support/threads.hpp"
#include "leasehold/tls/foreign_host.hpp"

#include "log.hpp"
#include "steps.hpp"

#include <array>
#include <cstdlib>
#include <future>

using namespace leasehold;
using namespace leasehold::c;

namespace {

blocking::client_options options_of(const leasehold_options& given) {
  blocking::client_options x;
  x.holder_id = given.holder != nullptr ? text("holder", given.holder)
                                        : internal::default_holder();
  x.contact = text("contact", given.contact);
  x.ttl = seconds("ttl", given.ttl, x.ttl);
  if (given.store_timeout != 0)
    x.store_timeout = seconds("store_timeout", given.store_timeout);
  if (given.max_state_bytes != 0)
    x.max_state_bytes = given.max_state_bytes;
  x.observer = make_log();
  return x;
}

client_state open_client(const char* url, const leasehold_options& given) {
  internal::prepare_for_foreign_host();
  enable_node_urls();
  auto name = url != nullptr ? text("url", url)
                             : internal::environment_value("LEASEHOLD_STORE");
  if (name.empty() && !internal::environment_value("LEASEHOLD_SOCKET").empty())
    refuse("no store is given, since a command under a lease does not inherit "
           "LEASEHOLD_STORE; to use that lease, call current_job() in Python, "
           "and to take another, pass the store's URL",
           ec::config_invalid);
  if (name.empty())
    refuse("no store is given; pass a URL or set LEASEHOLD_STORE, for example "
           "to sqlite:leases.db",
           ec::config_invalid);
  auto options = options_of(given);
  auto source = blocking::internal::open_url(name, options);
  auto word = text("schema", given.schema);
  auto schema = internal::schema_named(word);
  if (!schema && !word.empty())
    refuse("unknown schema " + internal::printable(word)
           + "; use apply, check or off");
  auto store = source.kind() == "sqlite"
                 ? internal::fork_safe_store{source}.prepare(schema)
                 : internal::prepare_store(source, schema);
  if (store.why.also == ec::schema_missing)
    store.why.detail += ", or open it with schema=\"apply\"";
  auto open = blocking::internal::factory_of(std::move(store));
  return {blocking::client{open, blocking::internal::complete(source, options)},
          open,
          source.table(),
          std::string{source.kind()},
          options.max_state_bytes,
          options.ttl,
          internal::has_fencing_tokens(source),
          options.observer};
}

/// Closed clients that may still have releases to complete.
using closings = handles<struct closing, call_state>;

void drop_finished_closings() {
  for (auto& x : closings::own())
    if (x->call->wait_for({}))
      closings::remove(x);
}

call_state begin_close(leasehold_client* client) {
  drop_finished_closings();
  auto x = clients::take(client);
  x->stops->for_good.request_stop();
  call_state result{x, open_call::for_close(x->leases)};
  result.looks_for_signals = true;
  auto entry = std::make_shared<call_state>(result);
  closings::add(entry);
  result.after_step = [entry](auto& got) {
    if (got) {
      closings::remove(entry);
      // Report success: the client is closed, even if some of its releases have
      // failed.
      got = prior{};
    }
  };
  return result;
}

bool await_open_and_closed_clients() {
  auto open = clients::own();
  auto closed = closings::own();
  std::vector<blocking::open_call_ptr> calls;
  calls.reserve(open.size() + closed.size());
  for (auto& x : open)
    calls.push_back(open_call::for_releases(x->leases));
  for (auto& x : closed)
    calls.push_back(x->call);
  return open_call::wait_for_all(calls);
}

void await_all_releases() {
  auto goes_on = await_open_and_closed_clients();
  // The sessions of a closed client must not connect while `exit` frees
  // OpenSSL, so they are destroyed here. That needs a new thread, because the
  // thread-local objects of this one may already be gone.
  if (goes_on && !closings::own().empty())
    internal::start_thread(drop_finished_closings).join();
}

/// Registers an exit handler that waits for pending releases. Call it after a
/// store is open, so that the handler runs before those of the store's client
/// libraries.
void await_releases_at_exit() {
  internal::no_fork scope;
  static std::once_flag once;
  std::call_once(once,
                 [] { std::atexit([] { guarded(await_all_releases); }); });
}

} // namespace

const char* leasehold_version() {
  return LEASEHOLD_VERSION;
}

const char* leasehold_code_name(int code) {
  const char* name = "unknown";
  if (code >= 0 && code <= static_cast<int>(internal::last_ec))
    guarded([&] { name = name_of<internal::last_ec>(static_cast<ec>(code)); });
  return name;
}

const char* leasehold_message() {
  return last_message;
}

int leasehold_open(const char* url, const leasehold_options* options,
                   leasehold_client** client) {
  return guarded([&] {
    auto& handle = output("client", client);
    // The client is opened on a thread that blocks all signals. The client's
    // own threads inherit that mask, so the host's signals never reach them.
    std::packaged_task open{open_client};
    auto got = open.get_future();
    internal::start_thread(std::move(open), url, sized("options", options))
      .join();
    handle = clients::add(std::make_shared<client_state>(got.get()));
    await_releases_at_exit();
  });
}

int leasehold_stop(leasehold_client* client) {
  return guarded([&] {
    auto x = clients::get(client);
    std::unique_lock guard{x->stops->mtx};
    auto is_first = !x->stops->first_at;
    if (is_first)
      x->stops->first_at = std::chrono::steady_clock::now();
    else
      for (auto& tell : x->stops->on_further_stop)
        tell();
    guard.unlock();
    (is_first ? x->stop : x->stops->for_good).request_stop();
  });
}

int leasehold_close(leasehold_client* client) {
  return run_blocking(begin_close, client);
}

int leasehold_begin_close(leasehold_client* client, leasehold_call** call) {
  return in_steps(call, begin_close, client);
}

int leasehold_await_releases() {
  return guarded(await_all_releases);
}

int leasehold_find_holder(leasehold_client* client, const char* work_id,
                          leasehold_holder* holder) {
  return guarded([&] {
    auto& out = output("holder", holder);
    auto owner = clients::get(client);
    auto got = owner->leases.find_holder(text("work_id", work_id)).value();
    out.token = got.number;
    out.left = real_seconds{got.left}.count();
    got.holder_id.copy(out.id, sizeof out.id - 1);
    got.contact.copy(out.contact, sizeof out.contact - 1);
  });
}

int leasehold_break(leasehold_client* client, const char* work_id) {
  return guarded([&] {
    auto owner = clients::get(client);
    auto work = text("work_id", work_id);
    auto holder = owner->leases.find_holder(work).value();
    if (!holder.held())
      return;
    auto fence = backend::operation::fence(
      internal::token_access::make(work, holder.holder_id, holder.number, 0));
    auto got = owner->open_session()->execute(std::array{fence}).front();
    // A refused token means that the lease has ended meanwhile.
    if (got.code != ec::none && got.code != ec::fenced)
      refuse(got.detail, got.code);
  });
}
