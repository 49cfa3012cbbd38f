// SPDX-License-Identifier: Apache-2.0
//
// Export and import for etcd. The seal, a word that stops all grants, is in the
// key `token-offset`. Running work may still write under a seal, and etcd has
// no clock by which it could refuse a write that arrives late. So a move to
// another store also freezes each record: it rewrites the record in a form that
// refuses all operations.
#include "leasehold/etcd/batch.hpp"
#include "leasehold/etcd/store.hpp"

#include <ranges>

namespace leasehold::internal::etcd {

namespace {

class etcd_transfer : public table_transfer {
public:
  explicit etcd_transfer(const std::shared_ptr<table>& on)
    : session_(on), keys_(on->keys) {
    // nop
  }

  std::string read_seal() override {
    return offset().seal;
  }

  void write_seal(const std::string& word) override {
    put_offset({word, offset().number});
  }

  void freeze() override {
    set_frozen(true);
  }

  void remove_seal() override {
    if (known_seal_ == moved_seal)
      set_frozen(false);
    put_seal("");
  }

  std::int64_t last_token() override {
    auto first = static_cast<std::uint64_t>(offset().number);
    return token_at(session_.shared.seen_revision.get() + 1, first, 0);
  }

  record_page read(const std::string& after, std::size_t limit) override {
    auto found = read_entries(after, limit);
    auto at = session_.shared.clock.read();
    session_.complete(found, true, state_limit_for(limit));
    record_page result{at.now_us};
    for (auto& x : found.records)
      result.records.push_back({x.work_id, x.record_at(at)});
    return result;
  }

  void raise_tokens(std::int64_t token) override {
    auto now = offset();
    auto wanted = offset_for(token, session_.shared.seen_revision.get());
    if (now.number < wanted)
      put_offset({now.seal, wanted});
  }

  void write(std::span<const named_record> all, bool) override {
    transaction steps;
    std::size_t count = 0;
    for (auto& x : all) {
      auto own = steps_for(x);
      if (count++ == records_per_transaction
          || steps.bytes().size() + own.bytes().size() > batch_limits.bytes) {
        commit(std::exchange(steps, {}));
        count = 1;
      }
      steps.nest(own);
    }
    commit(std::move(steps));
  }

  void clear() override {
    for (auto& start : {keys_.state(""), keys_.runs(""), keys_.lease("")})
      commit(transaction{}.erase(start, start + '\xFF'));
  }

private:
  sealable_counter offset() {
    session_.begin_call();
    return read_token_offset(
      session_.get(std::vector{keys_.token_offset()}).front());
  }

  void put_offset(const sealable_counter& x) {
    if (x.number > highest_token_offset)
      throw session_error{ec::store_failed,
                          "etcd cannot go on from token "
                            + std::to_string(x.number) + ", which is above "
                            + std::to_string(highest_token_offset)
                            + "; choose another store"};
    commit(transaction{}.put(keys_.token_offset(), x.text()));
  }

  void commit(transaction steps) {
    session_.begin_call();
    auto found = session_.get(std::vector{keys_.token_offset()}).front();
    require_seal(read_token_offset(found).seal == known_seal_);
    steps.if_revision_is(keys_.token_offset(), found.revision);
    // The empty write to the key `freed` makes etcd check that we may write. It
    // checks permissions only for steps that are not nested.
    require_seal(!session_.write(steps.put(keys_.freed(), "")).steps.empty());
  }

  transaction steps_for(const named_record& x) const {
    entry next{x.rec};
    auto& rec = next.rec;
    if (auto now_us = session_.shared.clock.read().now_us; rec.is_held(now_us))
      next.lasts_us = rec.expires_us - now_us;
    transaction steps;
    auto put_or_erase = [&](const std::string& key, const std::string& value) {
      if (value.empty())
        steps.erase(key);
      else
        steps.put(key, value);
      return value.size();
    };
    rec.external_state_bytes = put_or_erase(
      keys_.state(x.work_id), std::exchange(rec.state, {}).value_or(""));
    put_or_erase(keys_.runs(x.work_id), take_runs(rec));
    return steps.put(keys_.lease(x.work_id), entry_bytes(next));
  }

  page read_entries(const std::string& after, std::size_t limit) {
    session_.begin_call();
    return session_.read_page({keys_.lease(after) + '\0', keys_.lease("\xFF"),
                               static_cast<std::int64_t>(limit)});
  }

  /// Freezes all records, so that operations on them fail, or undoes that. It
  /// skips a lease that is held or changes meanwhile; the export detects those.
  void set_frozen(bool is_frozen) {
    for (std::string after;;) {
      auto all = read_entries(after, backend::history_page_rows).records;
      if (all.empty())
        return;
      after = all.back().work_id;
      auto at = session_.shared.clock.read();
      std::erase_if(all, [&](auto& x) {
        return x.stored.is_frozen == is_frozen
               || x.record_at(at).is_held(at.now_us);
      });
      for (auto part : all | std::views::chunk(records_per_transaction)) {
        transaction steps;
        for (auto& x : part) {
          auto key = keys_.lease(x.work_id);
          steps.nest(transaction{}
                       .if_revision_is(key, x.stored.revision)
                       .put(key, entry_bytes({.rec = x.record_at(at),
                                              .is_frozen = is_frozen})));
        }
        commit(std::move(steps));
      }
    }
  }

  table_session session_;
  const key_names& keys_;
};

} // namespace

std::unique_ptr<table_transfer>
make_transfer(const std::shared_ptr<table>& on) {
  return std::make_unique<etcd_transfer>(on);
}

} // namespace leasehold::internal::etcd
