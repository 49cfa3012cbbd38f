// SPDX-License-Identifier: Apache-2.0
#include "leasehold/transfer/export_reader.hpp"

#include "leasehold/support/format.hpp"
#include "leasehold/text/escape.hpp"
#include "leasehold/unit/ledger.hpp"

namespace leasehold::app {

namespace {

constexpr std::size_t longest_head = 4096;

/// A line has room for the largest state in base64, and a long history.
constexpr std::size_t longest_record = 700 << 20;

void refuse_other_formats(std::string_view start) {
  for (auto [mark, problem] :
       {std::pair{"\x1F\x8B", "it is compressed (pipe it through gunzip)"},
        {"SQLite format", "it is a SQLite store, not an export of one"}})
    if (start.starts_with(mark))
      throw internal::invalid_input{problem};
}

} // namespace

std::string_view export_reader::next_line(std::size_t longest) {
  try {
    while (auto line = lines_.next(longest)) {
      line_ = std::move(*line);
      bytes_ += line_.size() + 1;
      if (auto text = internal::trimmed(line_); !text.empty())
        return text;
    }
  } catch (const internal::bad_text& x) {
    throw internal::invalid_input{formatted("it {}", x.what())};
  }
  return {};
}

export_head export_reader::read_head() {
  refuse_other_formats(lines_.peek());
  auto text = next_line(longest_head);
  if (text.empty())
    throw internal::invalid_input{"there is nothing to read"};
  auto first = text.find("\"leasehold_export\"") != text.npos
                 ? read_export_line(text)
                 : export_end{};
  auto* head = std::get_if<export_head>(&first);
  if (head == nullptr)
    throw internal::invalid_input{"it is not the first line of an export"};
  if (head->version < 1 || head->version > export_head{}.version)
    throw internal::invalid_input{formatted(
      "it has version {}, which needs a newer leasehold", head->version)};
  return *head;
}

std::optional<exported_record> export_reader::next() {
  auto text = next_line(longest_record);
  if (text.empty() || (lines_.has_ended() && !text.ends_with('}')))
    throw internal::invalid_input{"the export is cut short here"};
  auto found = read_export_line(text);
  if (auto* x = std::get_if<exported_record>(&found)) {
    if (x->work_id <= last_id_)
      throw internal::invalid_input{
        formatted("work ID {} is repeated or out of order",
                  internal::printable(x->work_id))};
    if (internal::decode_ledger(x->rec.standing).is_damaged())
      throw damaged_record{formatted(
        "the standing of {}, its list of due times, is damaged, so that every "
        "later time would be refused; run `{}` on the old store, and export "
        "that again; if it is gone, remove \"standing\" and \"check\" from "
        "this "
        "line",
        internal::printable(x->work_id), unit_command("reset", x->work_id))};
    last_id_ = x->work_id;
    ++end_.records;
    end_.last_token = std::max(end_.last_token, x->rec.number);
    return std::move(*x);
  }
  auto* last = std::get_if<export_end>(&found);
  if (last == nullptr)
    throw internal::invalid_input{"another export begins here"};
  if (last->records != end_.records)
    throw internal::invalid_input{
      formatted("it counts {} records, but {} are before it", last->records,
                end_.records)};
  end_.last_token = std::max(end_.last_token, last->last_token);
  if (!next_line(longest_record).empty())
    throw internal::invalid_input{"it follows the end of the export"};
  return std::nullopt;
}

} // namespace leasehold::app
