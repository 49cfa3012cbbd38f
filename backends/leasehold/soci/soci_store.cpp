// SPDX-License-Identifier: Apache-2.0
#include "leasehold/session/first_session.hpp"
#include "leasehold/session/replica_reconnect.hpp"
#include "leasehold/soci/soci_batch.hpp"
#include "leasehold/soci/soci_schema.hpp"

namespace leasehold::internal {

namespace {

class soci_store : public backend::store, public table_transfer {
public:
  explicit soci_store(const soci_options& options)
    : options_(options), link_(options) {
    // nop
  }

  std::vector<outcome> execute(std::span<const operation> ops) override {
    return soci_batch{link_, options_, ops}.run();
  }

  listing list(const list_query& query) override try {
    auto got = link_.begin_call().run(false, [query](soci_table& x) {
      listing result;
      result.is_replica = x.has_row(x.server.is_replica);
      result.now_us = x.now();
      auto size = query.with_state && !query.only_small_states
                    ? INT32_MAX
                    : std::max<std::int64_t>(listed_state_limit(query), 0);
      std::size_t count = !query.work_id.empty() ? 1
                          : query.limit != 0     ? query.limit
                                                 : INT32_MAX;
      for (auto& [id, rec] :
           x.scan(first_work_id(query), start_of(query), count, size))
        add_row(result, query, id, rec);
      return result;
    });
    if (reconnect_.is_due_after(got))
      link_.drop();
    return got;

  } catch (const session_error& e) {

    return result_of<listing>(e.why());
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
      result = result_of(e.why(), result);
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
    // There is nothing to do: once an export has stopped the grants, this store
    // also refuses checkpoints that would revive a lapsed lease (see
    // soci_batch.cpp).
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
        for (auto& [id, rec] : own) {
          x.put(id, rec, !replaces || x.get({id}, false).empty());
          x.flush();
        }
      });
  }

  void clear() override {
    change([](auto& x) {
      x.run("delete from " + x.name + " where lease_key <> '0'");
    });
  }

  backend::failure check_schema() {
    return check_soci_schema(link_, options_);
  }

private:
  sealable_counter counter() {
    return link_.begin_call().run(false,
                                  [](auto& x) { return x.counter(false); });
  }

  void change(const std::function<void(soci_table&)>& body) {
    link_.begin_call().run(true, [body, word = known_seal_](auto& x) {
      auto found = x.counter(true);
      require_seal(found.seal == word);
      // The write keeps the seal as it is, also where locks do nothing.
      x.put_counter(found);
      body(x);
      return true;
    });
  }

  /// Sweeps one page. Returns where the next page begins, if there is one, and
  /// the number of deleted records.
  static std::pair<std::optional<std::string>, std::size_t>
  sweep_page(const sweep_query& query, const std::string& first,
             soci_table& x) {
    auto now = x.now();
    std::pair<std::optional<std::string>, std::size_t> result;
    for (auto& [id, rec] : x.scan(first, "", 256, 0)) {
      result.first = id + '\0';
      std::set<std::string> busy;
      if (is_swept(id, rec, query, now) && x.lock({id}, busy)[id] == rec) {
        x.keep_counter_ahead(rec.number);
        x.put(id, {}, false);
        ++result.second;
      }
    }
    return result;
  }

  const soci_options options_;
  soci_link link_;
  replica_reconnect reconnect_;
};

} // namespace

source_parts soci_parts(const soci_options& options) {
  auto patient = options;
  patient.timeout = apply_timeout(options.timeout);
  return checked_by(
    [](backend::store& session, bool) {
      return dynamic_cast<soci_store&>(session).check_schema();
    },
    {.display = options.display,
     .table = options.table.plain(),
     .open = [options] { return std::make_unique<soci_store>(options); },
     .apply_schema = [options] { return apply_soci_schema(options); },
     .login = options.login,
     .inspect = [options] { return inspect_soci(options); },
     .open_transfer
     = [patient] { return std::make_unique<soci_store>(patient); }});
}

} // namespace leasehold::internal
