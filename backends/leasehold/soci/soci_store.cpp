// SPDX-License-Identifier: Apache-2.0
//
// A transaction locks its rows in byte order, and then the counter if it may
// grant a lease. So grants exclude each other, also of rows that are missing.
#include "leasehold/backend/chunks.hpp"
#include "leasehold/soci/soci_link.hpp"

namespace leasehold::internal {

namespace {

constexpr chunk_limits soci_limits{48, 1 << 20, 64 << 10};
constexpr std::int64_t any_state = INT32_MAX;

bool draws_token(const operation& op) {
  return op.kind == op_kind::acquire || op.kind == op_kind::fence;
}

/// Without `writes`, it takes no lock, and only its refusals count.
std::vector<outcome> apply_all(soci_table& table,
                               const std::vector<operation>& ops, bool writes) {
  std::vector<std::string> ids(ops.size());
  std::ranges::transform(ops, ids.begin(), &operation::work_id);
  auto rows = table.get(ids, writes);
  std::erase_if(ids, [&](auto& id) { return rows.contains(id); });
  auto now = table.now();
  auto revives = [&](const operation& op) {
    return op.kind == op_kind::checkpoint && !rows[op.work_id].is_held(now);
  };
  sealable_counter counter;
  if (writes
      && (draws_token(ops.front()) || std::ranges::any_of(ops, revives))) {
    counter = table.counter(true);
    if (!table.get(ids, false).empty())
      throw soci::soci_error{"others keep changing the record"};
  }
  auto first = counter.number;
  std::vector<outcome> results;
  for (auto& op : ops) {
    auto rec = rows[op.work_id];
    auto last = std::max(counter.number, rec.number);
    auto& got = results.emplace_back();
    if (last == INT64_MAX && draws_token(op))
      got = result_of({ec::store_failed, ec::none,
                       "SOCI: token space exhausted; choose another table"});
    else
      got = apply_operation(rec, last, op, now, table.options.history_runs);
    if (got.ok() && !counter.seal.empty() && (draws_token(op) || revives(op)))
      got = result_of({ec::store_failed, ec::none, sealed_text});
    if (!got.ok() || !writes || (op.is_annotation() && !rec.exists()))
      continue;
    auto only_reads = op.kind == op_kind::read && !op.is_annotation();
    if (rec.external_state_bytes > backend::small_state_bytes
        && op.may_defer_state())
      got.defer_state(rec.external_state_bytes);
    else if (rec.external_state_bytes != 0
             && (only_reads || op.kind == op_kind::acquire))
      got.previous.state = std::move(
        table.get({op.work_id}, false, any_state)[op.work_id].state);
    if (!only_reads)
      table.put(op.work_id, std::move(rec), !rows[op.work_id].exists());
    if (draws_token(op))
      counter.number = last;
  }
  if (counter.number != first)
    table.put_counter(counter);
  return results;
}

class soci_store : public backend::store, public table_transfer {
public:
  explicit soci_store(const soci_options& options)
    : max_state_bytes_(options.max_state_bytes), link_(options) {
    // nop
  }

  std::vector<outcome> execute(std::span<const operation> ops) override {
    link_.begin_call();
    std::vector<outcome> results;
    for (auto& op : ops)
      results.push_back(check(op, max_state_bytes_));
    for (auto& part : backend::split_by_work_id(ops)) {
      // Leases are kept first. An acquire that is refused only reads.
      for (auto step : {std::pair{false, true}, {true, false}, {true, true}}) {
        auto chosen = part;
        std::erase_if(chosen, [&](auto i) {
          return !results[i].ok() || draws_token(ops[i]) != step.first;
        });
        for_each_chunk(ops, chosen, soci_limits, [&](const indexes& chunk) {
          run_chunk(ops, chunk, step.second, results);
        });
      }
    }
    return results;
  }

  listing list(const list_query& query) override try {
    return link_.begin_call().run(false, [query](soci_table& x) {
      listing result;
      result.now_us = x.now();
      auto size = query.with_state && !query.only_small_states
                    ? any_state
                    : std::max<std::int64_t>(listed_state_limit(query), 0);
      std::size_t count = !query.work_id.empty() ? 1
                          : query.limit != 0     ? query.limit
                                                 : INT32_MAX;
      for (auto& [id, rec] :
           x.scan(first_work_id(query), start_of(query), count, size))
        add_row(result, query, id, rec);
      return result;
    });

  } catch (const session_error& e) {

    return result_of<listing>({e.code, e.also, e.what()});
  }

  sweep_result sweep(const sweep_query& query) override {
    sweep_result result;
    link_.begin_call();
    try {
      for (std::optional<std::string> cursor = ""; cursor;) {
        auto page
          = link_.run(true, std::bind_front(sweep_page, query, *cursor));
        cursor = page.first;
        result.deleted += page.second;
      }
    } catch (const session_error& e) {
      result = {e.code, e.also, result.deleted, e.what()};
    }
    return result;
  }

  std::string read_seal() override {
    return counter().seal;
  }

  void write_seal(const std::string& word) override {
    change([word](auto& x) { x.put_counter({word, x.counter(true).number}); });
  }

  void freeze() override {
    // A checkpoint that would revive a lease looks at the seal.
  }

  void remove_seal() override {
    put_seal("");
  }

  std::int64_t last_token() override {
    return counter().number;
  }

  record_page read(const std::string& after, std::size_t limit) override {
    return link_.begin_call().run(false, [=](soci_table& x) {
      record_page page{x.now()};
      for (auto& [id, rec] :
           x.scan(after + '\0', "", limit, state_limit_for(limit)))
        page.records.push_back({id, std::move(rec)});
      return page;
    });
  }

  void raise_tokens(std::int64_t token) override {
    change([token](soci_table& x) {
      auto now = x.counter(true);
      x.put_counter({now.seal, std::max(now.number, token)});
    });
  }

  void write(std::span<const named_record> all, bool replaces) override {
    change(
      [replaces, own = std::vector(all.begin(), all.end())](soci_table& x) {
        for (auto& [id, rec] : own)
          x.put(id, rec, !replaces || x.get({id}, false).empty());
      });
  }

  void clear() override {
    change([](auto& x) {
      x.run("delete from " + x.name + " where lease_key <> '0'");
    });
  }

  /// Takes the next `steps` of the schema while it is missing.
  failure check_schema(std::size_t steps) try {
    counter();
    return {};

  } catch (const session_error& e) {

    if (steps == 0 || e.also != ec::schema_missing)
      return {e.code, e.also, e.what()};
    try {
      link_.begin_call().run(true, [steps](auto& x) {
        return x.run(soci_schema(x.dialect, x.options.table).at(2 - steps));
      });
    } catch (const session_error& why) {
      // Another process may have done it.
      return check_schema(steps - 1).ok()
               ? failure{}
               : failure{why.code, ec::none, why.what()};
    }
    return check_schema(steps - 1);
  }

private:
  sealable_counter counter() {
    return link_.begin_call().run(false,
                                  [](auto& x) { return x.counter(false); });
  }

  void change(const std::function<void(soci_table&)>& body) {
    link_.begin_call().run(true, [body, word = known_seal_](auto& x) {
      require_seal(x.counter(true).seal == word);
      body(x);
      return true;
    });
  }

  void run_chunk(std::span<const operation> ops, const indexes& chunk,
                 bool writes, std::vector<outcome>& results) try {
    auto own = std::make_shared<std::vector<operation>>();
    for (auto i : chunk)
      own->push_back(ops[i]);
    auto got
      = link_.run(writes, [=](auto& x) { return apply_all(x, *own, writes); });
    for (auto next = got.begin(); auto i : chunk)
      results[i] = std::move(*next++);

  } catch (const session_error& e) {

    for (auto i : chunk)
      results[i] = result_of({e.code, e.also, e.what()});
  }

  /// Returns where the next page begins, if there is one, and the deletions.
  static std::pair<std::optional<std::string>, std::size_t>
  sweep_page(const sweep_query& query, const std::string& first,
             soci_table& x) {
    auto now = x.now();
    std::pair<std::optional<std::string>, std::size_t> result;
    for (auto& [id, rec] : x.scan(first, "", 256, 0)) {
      result.first = id + '\0';
      if (is_swept(id, rec, query, now) && x.get({id}, true)[id] == rec) {
        x.put(id, {}, false);
        ++result.second;
      }
    }
    return result;
  }

  const std::size_t max_state_bytes_;
  soci_link link_;
};

} // namespace

source_parts soci_parts(const soci_options& options) {
  auto patient = options;
  patient.timeout = apply_timeout(options.timeout);
  return {
    .display = options.display,
    .table = options.table.plain(),
    .open = [options] { return std::make_unique<soci_store>(options); },
    .check_schema = [options] { return soci_store{options}.check_schema(0); },
    .apply_schema = [options] { return soci_store{options}.check_schema(2); },
    .login = options.login,
    .open_transfer
    = [patient] { return std::make_unique<soci_store>(patient); }};
}

} // namespace leasehold::internal
