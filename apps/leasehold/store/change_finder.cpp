// SPDX-License-Identifier: Apache-2.0
#include "leasehold/store/change_finder.hpp"

#include "leasehold/identifier.hpp"
#include "leasehold/store/query.hpp"

#include <algorithm>
#include <utility>

namespace leasehold::app {

namespace {

constexpr std::size_t block_rows = 256;
constexpr std::size_t blocks_per_statement = 256;

} // namespace

change_finder::change_finder(backend::store& from, std::string prefix,
                             on_record report)
  : from_(from), digests_(dynamic_cast<internal::digest_source*>(&from)),
    prefix_(std::move(prefix)), report_(std::move(report)) {
  // nop
}

backend::listing change_finder::find_changes() {
  for (auto& range : suspect_ranges())
    if (auto got = read_range(range); got.code != ec::none)
      return got;
  return {};
}

std::vector<change_finder::id_range> change_finder::suspect_ranges() {
  const id_range all{{}, {}, backend::history_page_rows};
  // Digests save nothing if one statement can read all records.
  if (digests_ == nullptr
      || blocks_.size() * block_rows <= backend::history_page_rows)
    return {all};
  // A digest needs a lower and an upper bound. The first block and the records
  // after the last block lack one, so they are always read.
  auto pos = blocks_.begin();
  std::vector<id_range> result{{{}, pos->first, pos->second.digest.rows}};
  auto add = [&result](id_range next) {
    if (result.back().last != next.after)
      return result.push_back(std::move(next));
    result.back().last = std::move(next.last);
    result.back().known_rows += next.known_rows;
  };
  // Avoid ranges that span the records of entities: the server would read all
  // those records to compute the digest.
  auto spans_entities = [](std::string_view after, std::string_view last) {
    return after < internal::entity_prefix && internal::entity_prefix < last;
  };
  while (std::next(pos) != blocks_.end()) {
    std::vector<std::string> bounds{pos->first};
    for (auto i = std::next(pos);
         i != blocks_.end() && bounds.size() <= blocks_per_statement
         && !spans_entities(bounds.back(), i->first);
         ++i)
      bounds.push_back(i->first);
    if (bounds.size() == 1) {
      ++pos;
      add({bounds.front(), pos->first, pos->second.digest.rows});
      continue;
    }
    auto found = digests_->digests(bounds);
    if (!found)
      return {all};
    for (std::size_t i = 0; i < found->size(); ++i)
      if (auto& known = (++pos)->second.digest; known != (*found)[i])
        add({bounds[i], bounds[i + 1], std::max(known.rows, (*found)[i].rows)});
  }
  add({pos->first, {}, backend::history_page_rows});
  return result;
}

backend::listing change_finder::read_range(const id_range& range) {
  backend::list_query query{
    .prefix = prefix_, .after = range.after, .with_details = true};
  query.limit = static_cast<std::uint32_t>(std::clamp<std::int64_t>(
    range.known_rows, block_rows, backend::history_page_rows));
  auto after = range.after;
  return list_pages(from_, query, [&](backend::listing& page) {
    now_us_ = page.now_us;
    // A page that is not full is the last one, so its range has no upper bound.
    std::optional<std::string> last;
    if (page.rows.size() == query.limit)
      last = page.rows.back().work_id;
    replace({after, last}, std::move(page.rows));
    after = last.value_or("");
    return !range.last || after < *range.last;
  });
}

void change_finder::replace(const id_range& range,
                            std::vector<backend::row> rows) {
  auto is_past
    = [&](const std::string& id) { return range.last && id > *range.last; };
  std::vector<seen_row> result;
  result.reserve(rows.size() + 2 * block_rows);
  auto next = rows.begin();
  auto take_next = [&](const seen_row* before) {
    result.push_back({std::move(*next++), now_us_});
    report_(before, &result.back());
  };
  std::vector<seen_row> known;
  auto pos = blocks_.upper_bound(range.after);
  // New records at the end join the last block.
  if (pos == blocks_.end() && pos != blocks_.begin() && !rows.empty())
    --pos;
  for (auto is_last = false; pos != blocks_.end() && !is_last;
       pos = blocks_.erase(pos)) {
    is_last = range.last && pos->first >= *range.last;
    known.clear();
    unpack_rows(pos->second.rows, known);
    for (auto& old : known) {
      auto& id = old.row.work_id;
      while (next != rows.end() && next->work_id < id)
        take_next(nullptr);
      if (next != rows.end() && next->work_id == id)
        take_next(&old);
      else if (id <= range.after || is_past(id))
        result.push_back(std::move(old));
      else
        report_(&old, nullptr);
    }
  }
  while (next != rows.end())
    take_next(nullptr);
  // Split the records into blocks of equal size, so that the last one is not
  // tiny.
  auto count = (result.size() + block_rows - 1) / block_rows;
  for (std::span<const seen_row> rest{result}; count > 0; --count) {
    auto part = rest.first(rest.size() / count);
    rest = rest.subspan(part.size());
    auto& made = blocks_[part.back().row.work_id];
    made.rows = pack_rows(part);
    for (auto& x : part)
      made.digest.add(x.row, x.at_us);
  }
}

} // namespace leasehold::app
