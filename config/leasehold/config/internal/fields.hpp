// SPDX-License-Identifier: Apache-2.0
//
// Which struct member holds which option. Loading a file and printing the
// effective configuration both use these lists.
//
// For an option that is a choice of words, the enumerators of its member must
// be in the same order as the words in the option's declaration.
#pragma once

#include "leasehold/config/internal/strings.hpp"
#include "leasehold/config/options.hpp"

namespace leasehold::config::internal {

/// Returns the allowed words of the option `key`, which must be a choice. `key`
/// is a path or a pool's key, as the functions below pass it to `visit`.
inline std::vector<std::string> choices_of(std::string_view key) {
  auto* decl = find_option(key);
  if (decl == nullptr)
    decl = find_option(concat("pools[].", key));
  return split(decl->bounds, ' ');
}

/// Calls `visit(path, member)` for the options outside pools and elections.
template <class File, class Visitor>
void for_each_file_field(File& x, Visitor visit) {
  visit("node.holder", x.node_holder);
  visit("store.url", x.store.url);
  visit("store.url-file", x.store.url_file);
  visit("store.password-file", x.store.password_file);
  visit("store.password-command", x.store.password_command);
  visit("store.table", x.store.table);
  visit("store.schema", x.store.schema);
  visit("store.sessions", x.store.sessions);
  visit("store.timeout", x.store.timeout);
  visit("sweep.older", x.sweep.older);
  visit("sweep.every", x.sweep.every);
  visit("sweep.include-expired", x.sweep.include_expired);
  visit("sweep.all-under", x.sweep.all_under);
  visit("sweep.dry-run", x.sweep.dry_run);
  visit("network.listen", x.network.listen);
  visit("network.tls.ca", x.network.ca);
  visit("network.tls.certificate", x.network.certificate);
  visit("network.tls.key", x.network.key);
  visit("network.users", x.network.users);
  visit("network.holder-prefix", x.network.holder_prefix);
  visit("network.work-prefixes", x.network.work_prefixes);
  visit("network.max-connections", x.network.max_connections);
  visit("network.max-checkpoint-size", x.network.max_state_bytes);
  visit("http.listen", x.http.listen);
  visit("http.hosts", x.http.hosts);
  visit("http.page", x.http.page);
  visit("log.level", x.log.level);
  visit("log.format", x.log.format);
}

/// Calls `visit(key, member)` for the options of a pool or an election, except
/// `run.output`, which spans two members.
template <class Pool, class Visitor>
void for_each_pool_field(Pool& x, Visitor visit) {
  visit("name", x.name);
  visit("work.list", x.work);
  visit("work.range", x.source.range);
  visit("work.file", x.source.file);
  visit("work.command", x.source.command);
  visit("work.every", x.source.every);
  visit("work.prefix", x.source.prefix);
  visit("max-held", x.max_held);
  visit("share", x.share);
  visit("weight", x.weight);
  visit("schedule.cron", x.schedule.cron);
  visit("schedule.timezone", x.schedule.timezone);
  visit("schedule.missed", x.schedule.missed);
  visit("contact", x.contact);
  visit("ttl", x.ttl);
  visit("renew", x.renew);
  visit("margin", x.margin);
  visit("retry.first", x.retry.first);
  visit("retry.max", x.retry.max);
  visit("retry.jitter", x.retry.jitter);
  visit("idle", x.idle);
  visit("rerun", x.rerun);
  visit("backoff", x.backoff);
  visit("cleanup", x.cleanup);
  visit("stop.signal", x.stop.signal);
  visit("stop.grace", x.stop.grace);
  visit("stop.command", x.stop.command);
  visit("run.command", x.run.argv);
  visit("run.user", x.run.user);
  visit("run.directory", x.run.directory);
  visit("run.environment", x.run.environment);
  visit("run.pass-environment", x.run.passed_variables);
  visit("run.exit-codes.retired", x.run.retired_codes);
  visit("run.exit-codes.permanent", x.run.permanent_codes);
  visit("checkpoint.max-size", x.max_state_bytes);
  visit("checkpoint.min-interval", x.min_interval);
  visit("progress.within", x.progress_within);
  visit("quarantine.after", x.quarantine_after);
  visit("schedule.jitter", x.schedule.jitter);
  visit("semaphore.places", x.places);
  visit("semaphore.name", x.semaphore);
  visit("stop.finish", x.stop.finish);
  visit("run.exit-codes.completed", x.run.completed_codes);
  visit("run.keep-stderr", x.run.keeps_stderr);
  visit("timeout", x.timeout);
  visit("attempts", x.attempts);
  visit("on-failure", x.on_failure);
  visit("schedule.deadline", x.schedule.deadline);
  visit("afresh", x.afresh);
  visit("only-triggered", x.only_triggered);
  visit("late-after", x.late_after);
  visit("stop.spare-children", x.stop.spares_children);
}

} // namespace leasehold::config::internal
