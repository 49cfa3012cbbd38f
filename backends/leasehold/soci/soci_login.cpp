// SPDX-License-Identifier: Apache-2.0
#include "leasehold/soci/soci_login.hpp"

#include "leasehold/session/login_turn.hpp"
#include "leasehold/session/login_watch.hpp"
#include "leasehold/support/loaded_function.hpp"

namespace leasehold::internal {

namespace {

/// SOCI does not tell whether the server has accepted the connection, so each
/// login counts as accepted.
void open_in_turn(const std::string& server,
                  const std::function<void()>& open) {
  login_turn turn{server, {}};
  if (!turn)
    throw login_put_off{};
  turn.note_accepted();
  open();
  turn.note_answer();
}

/// Asks the libpq of a SOCI backend whether the server answers a login.
bool answers_ping(const soci::backend_factory& factory,
                  const std::string& connection_string) {
  auto* ping = reinterpret_cast<int (*)(const char*)>(
    symbol_beside(&typeid(factory), private_prefix() + "PQping"));
  // Without a password the login ends at the server's first question, before a
  // pooler can queue it.
  auto is_uri = connection_string.starts_with("postgresql://");
  return ping != nullptr
         && ping((connection_string + (is_uri ? "&password=" : " password=''"))
                   .c_str())
              == 0;
}

} // namespace

soci_logins::soci_logins(std::string backend, std::string server)
  : backend_(std::move(backend)), server_(std::move(server)) {
  // nop
}

void soci_logins::open(soci::session& sql, const soci::backend_factory& factory,
                       const std::string& connection_string) {
  auto open_now = [&] {
    try {
      sql.open(factory, connection_string);
    } catch (const std::exception&) {
      unfinished_since_ = socket_deadline{};
      throw;
    }
    unfinished_since_ = socket_deadline{};
  };
  auto now = socket_deadline::clock::now();
  socket_deadline since{};
  auto is_rival = !unfinished_since_.compare_exchange_strong(since, now)
                  && (now - since) * 2 > default_attempt_delay;
  // SOCI's login to PostgreSQL includes a query, so a pooler that queues looks
  // like a server that is away. Each further login would join that queue.
  auto is_queued = is_rival && backend_ == "postgresql"
                   && answers_ping(factory, connection_string);
  if (is_queued)
    login_watch::note_answer();
  is_queued || backend_ == "mysql" ? open_in_turn(server_, open_now)
                                   : open_now();
}

std::function<void(soci::session&)>
with_paced_logins(std::function<void(soci::session&)> open) {
  static std::atomic<unsigned> sources{0};
  return [open = std::move(open), server = "soci:#" + std::to_string(++sources),
          may_be_mysql
          = std::make_shared<std::atomic<bool>>(true)](soci::session& sql) {
    *may_be_mysql ? open_in_turn(server, [&] { open(sql); }) : open(sql);
    *may_be_mysql
      = sql.get_backend() == nullptr || sql.get_backend_name() == "mysql";
  };
}

} // namespace leasehold::internal
