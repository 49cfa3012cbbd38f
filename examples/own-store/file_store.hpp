// SPDX-License-Identifier: Apache-2.0
//
// The skeleton of a store. leasehold's rules decide everything; a store only
// keeps records and a counter, and changes them atomically. This one keeps them
// in one file: replace `table` with your own database.
#pragma once

#include "leasehold/backend/rules.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <fstream>
#include <map>
#include <memory>
#include <stdexcept>
#include <string>
#include <system_error>
#include <utility>

namespace example {

using namespace leasehold;
using namespace leasehold::backend;

/// One transaction: locks a folder and reads its file. Errors are exceptions.
class table {
public:
  explicit table(const std::string& folder)
    : path_(folder + "/leases"), folder_(open(folder)) {
    // A store for production would wait for this lock only up to a timeout.
    require(::flock(::fileno(folder_.get()), LOCK_EX) == 0);
    if (!std::filesystem::exists(path_))
      return;
    std::ifstream in{path_, std::ios::binary};
    in.exceptions(std::ios::failbit | std::ios::badbit);
    std::size_t count = 0;
    for (in >> last_number >> count; count > 0; --count) {
      auto work_id = read_text(in);
      auto found = record_from(read_text(in));
      if (!found)
        throw std::runtime_error{path_ + " is damaged; restore a backup"};
      records[work_id] = std::move(*found);
    }
  }

  /// Replaces the file atomically. The data is on disk when this returns.
  void commit() {
    std::erase_if(records, [](auto& x) { return !x.second.exists(); });
    auto next = path_ + ".next";
    std::ofstream out{next, std::ios::binary};
    out << last_number << ' ' << records.size() << '\n';
    for (auto& [work_id, rec] : records)
      for (const auto& text : {work_id, to_bytes(rec)})
        out << text.size() << ' ' << text;
    require(out.flush() && ::fsync(::fileno(open(next).get())) == 0);
    std::filesystem::rename(next, path_);
    require(::fsync(::fileno(folder_.get())) == 0);
  }

  std::int64_t last_number = 0;
  std::map<std::string, record> records;

private:
  using file = std::unique_ptr<std::FILE, int (*)(std::FILE*)>;

  void require(bool ok) const {
    if (!ok)
      throw std::system_error{errno, std::generic_category(), path_};
  }

  file open(const std::string& path) const {
    file result{std::fopen(path.c_str(), "re"), std::fclose};
    require(result != nullptr);
    return result;
  }

  static std::string read_text(std::istream& in) {
    std::size_t size = 0;
    (in >> size).ignore();
    std::string result(size, '\0');
    in.read(result.data(), static_cast<std::streamsize>(size));
    return result;
  }

  std::string path_;
  file folder_;
};

/// One session with the store. Its methods return errors, and must not throw.
class file_store : public store {
public:
  /// All sessions must use the same clock, preferably the database server's.
  explicit file_store(std::string folder,
                      store_clock clock = system_store_clock())
    : folder_(std::move(folder)), clock_(std::move(clock)) {
  }

  std::vector<outcome> execute(std::span<const operation> ops) override {
    // Until the commit begins, an error means that nothing has changed.
    auto on_error = ec::unavailable;
    try {
      table all{folder_};
      std::vector<outcome> results;
      auto is_changed = false;
      for (const auto& op : ops) {
        auto got = check(op, default_max_state_bytes);
        if (got.ok())
          got = apply_operation(all.records[op.work_id], all.last_number, op,
                                clock_());
        is_changed = is_changed || got.ok();
        results.push_back(std::move(got));
      }
      on_error = ec::unknown_outcome;
      if (is_changed)
        all.commit();
      return results;
    } catch (const std::exception& why) {
      return std::vector(ops.size(), failed<outcome>(on_error, why));
    }
  }

  listing list(const list_query& query) override try {
    table all{folder_};
    listing result;
    result.now_us = clock_();
    auto pos = all.records.lower_bound(first_work_id(query));
    while (pos != all.records.end()
           && add_row(result, query, pos->first, pos->second))
      ++pos;
    return result;

  } catch (const std::exception& why) {

    return failed<listing>(ec::unavailable, why);
  }

  sweep_result sweep(const sweep_query& query) override try {
    table all{folder_};
    sweep_result result;
    result.deleted = std::erase_if(all.records, [&](auto& x) {
      return is_swept(x.first, x.second, query, clock_());
    });
    all.commit();
    return result;

  } catch (const std::exception& why) {

    return failed<sweep_result>(ec::unknown_outcome, why);
  }

private:
  template <class Result>
  static Result failed(ec code, const std::exception& why) {
    Result result;
    result.code = code;
    result.detail = why.what();
    return result;
  }

  std::string folder_;
  store_clock clock_;
};

} // namespace example
