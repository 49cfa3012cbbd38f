// SPDX-License-Identifier: Apache-2.0
#include "leasehold/daemon/serving.hpp"

#include "leasehold/support/text.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace leasehold::app {

namespace {

std::string users_in_words(const std::vector<std::string>& users) {
  if (std::ranges::contains(users, "*"))
    return "any user of this machine";
  return users.empty() ? "its own user and root"
                       : "its own user, root, " + internal::join(users);
}

} // namespace

std::unique_ptr<node> start_serving(caf::actor_system& sys, backend_actor store,
                                    const backend::store_source& source,
                                    const config::network_options& settings,
                                    logger& log, outage_log& outages,
                                    std::shared_ptr<node_observer> counts) {
  node_options options;
  options.listen = settings.listen;
  options.tls = {settings.ca, settings.certificate, settings.key};
  options.rights = {settings.holder_prefix, settings.work_prefixes};
  options.users = settings.users;
  options.max_connections = settings.max_connections;
  options.max_state_bytes = settings.max_state_bytes;
  options.on_refused = [&log](const std::string& peer, const std::string& why) {
    log.write(log_level::warning, "client_refused",
              {{"peer", peer}, {"detail", why}});
  };
  options.on_store = [&outages](ec code, const std::string& detail) {
    outages.read({.kind = event_kind::acquire,
                  .result = {.code = code, .detail = detail}});
  };
  options.observer = std::move(counts);
  options.source = std::make_shared<backend::store_source>(source);
  options.on_break
    = [&log](const std::string& peer, const token& tok, const run_note& note) {
        log.write(log_level::warning, "lease_broken",
                  {{"work", tok.work_id()},
                   {"token", std::to_string(tok.number())},
                   {"from", tok.holder_id()},
                   {"by", note.by},
                   {"reason", note.reason},
                   {"peer", peer}});
      };
  auto result = std::make_unique<node>(sys, std::move(store), options);
  log.write(log_level::info, "node_listening",
            {{"address", result->address()},
             {"access", options.tls.empty() ? users_in_words(settings.users)
                                            : "mutual TLS"}});
  return result;
}

} // namespace leasehold::app
