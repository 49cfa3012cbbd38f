// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/entities/store_calls.hpp"

#include <cstdint>
#include <list>
#include <string>
#include <vector>

namespace leasehold::internal {

/// Stores the IDs of the entities whose leases this HOST may hold. The IDs are
/// kept in pages, each of which is a lease itself. After a crash, the pages
/// tell a lapsed_scan which entities to release. No request waits for a page to
/// be written.
class entity_roster {
private:
  struct page;

public:
  /// The position of an ID in the roster. `where` is null if it has none.
  struct entry {
    page* where = nullptr;
    std::size_t index = 0;
  };

  explicit entity_roster(store_calls& store);

  entry add(const std::string& id);

  void remove(entry x);

  /// Deletes the pages that are empty, and lets the others lapse.
  void close();

  void tick();

private:
  struct page {
    /// Each line is an ID with its closing zero byte, or is empty if it is
    /// free.
    std::vector<std::string> lines;
    std::vector<std::size_t> free;
    token tok;
    /// The request ID of the page's acquire while its outcome is unknown; else
    /// 0. It is also a part of the page's work ID.
    std::int64_t request = 0;
    std::int64_t sequence = 0;
    /// When the page is next written, renewed or deleted.
    fleet::moment due = fleet::not_planned;
    bool is_dirty = false;
    bool is_busy = false;

    std::size_t size() const {
      return lines.size() - free.size();
    }
  };

  void plan(page& x, fleet::moment when);

  void acquire(page& x);

  void store(page& x);

  /// Deletes a page, with retries. If all of them fail, the page lapses, and a
  /// lapsed_scan deletes it.
  void erase(const token& tok, int attempt = 1);

  void on_stored(page& x, ec code);

  store_calls& store_;
  std::list<page> pages_;
  /// The page that takes new IDs.
  page* current_ = nullptr;
  fleet::moment due_ = fleet::not_planned;
  /// The next write of a new ID waits until then.
  fleet::moment write_after_ = fleet::long_ago;
  bool is_closed_ = false;
};

} // namespace leasehold::internal
