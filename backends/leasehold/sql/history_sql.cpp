// SPDX-License-Identifier: Apache-2.0
#include "leasehold/sql/history_sql.hpp"

#include "leasehold/backend/run_lines.hpp"
#include "leasehold/sql/details.hpp"

#include <algorithm>

namespace leasehold::internal {

namespace {

/// Builds the expressions of run_lines.hpp in one dialect.
class history_dialect {
public:
  explicit history_dialect(dialect kind) : kind_(kind) {
    // nop
  }

  /// Null counts as empty.
  std::string join(const std::vector<std::string>& parts) const {
    std::string result;
    for (auto& part : parts) {
      if (!result.empty())
        result += kind_ == dialect::sqlite ? " || " : ", ";
      result += kind_ == dialect::postgres || part.starts_with('\'')
                  ? part
                  : "coalesce(" + part + ", '')";
    }
    return (kind_ == dialect::sqlite ? "(" : "concat(") + result + ")";
  }

  std::string line(const std::string& exit, const std::string& note,
                   const std::string& expires) const {
    std::vector<std::string> parts{"'\n'", "l.fencing_token"};
    for (auto& field : std::vector<std::string>{
           exit, note, "%reason", millis("l.acquired_at"),
           millis("l.updated_at"),
           "case when l.exit_mode is null then " + millis(expires) + " end",
           state_size(), "replace(l.holder_id, '\n', '\1')"}) {
      parts.emplace_back("'\t'");
      parts.push_back(field);
    }
    return join(parts);
  }

  /// The past runs with a new first line.
  std::string push(const std::string& line, std::uint32_t most) const {
    if (kind_ == dialect::postgres)
      return most == 0 ? "null"
                       : "array_prepend(" + line + ", l.past_runs[1:"
                           + std::to_string(most - 1) + "])";
    auto all = join({line, "l.past_runs"});
    return kind_ == dialect::sqlite
             ? "first_lines(" + all + ", " + std::to_string(most) + ")"
             : "substring_index(" + all + ", '\n', " + std::to_string(most + 1)
                 + ")";
  }

  std::string past_text() const {
    return kind_ == dialect::postgres ? "array_to_string(l.past_runs, '')"
                                      : "l.past_runs";
  }

  /// As mark_lost.
  std::string marked(const std::string& lines) const {
    return "replace(" + lines + ", "
           + join({"'\n'", "$number", "'\texpired\t'"}) + ", "
           + join({"'\n'", "$number", "'\tlost\t'", "$text", "'&'"}) + ")";
  }

  std::string marked_past() const {
    return kind_ == dialect::postgres
             ? "array(select " + marked("x") + " from unnest(l.past_runs) x)"
             : marked("l.past_runs");
  }

private:
  /// On PostgreSQL a float, since a time may be infinite.
  std::string millis(const std::string& time) const {
    if (kind_ == dialect::postgres)
      return "floor(date_part('epoch', " + time + ") * 1000)";
    return time + (kind_ == dialect::mysql ? " div 1000" : " / 1000");
  }

  std::string state_size() const {
    return kind_ == dialect::postgres ? "octet_length(l.checkpoint)"
           : kind_ == dialect::mysql  ? "l.checkpoint_bytes"
                                      : "length(l.checkpoint)";
  }

  dialect kind_;
};

} // namespace

std::vector<expected_column> history_columns(dialect kind) {
  auto is_mysql = kind == dialect::mysql;
  return {
    {"run_note_token", "bigint"},
    {"run_note", is_mysql ? "varbinary(768)" : "text"},
    {"past_runs", is_mysql                    ? "mediumblob"
                  : kind == dialect::postgres ? "text[]"
                                              : "text"},
    {"last_failed_run", is_mysql ? "varbinary(2560)" : "text"},
  };
}

std::string expand_history(std::string_view sql, dialect kind, bool has_history,
                           std::uint32_t runs) {
  auto text = keep_marked(std::string{sql}, "[+", "+]", runs > 0);
  text = keep_marked(std::move(text), "[|", "|]", has_history);
  history_dialect in{kind};
  auto* least = kind == dialect::sqlite ? "min" : "least";
  // The record itself is the newest run.
  auto past = std::max(runs, 1u) - 1;
  auto mark = "'" + std::string{failure_mark} + "'";
  auto history = in.join({"case when $is_new then $line end", in.past_text(),
                          mark, "l.last_failed_run"});
  return substitute(
    text,
    {
      {"$history", has_history ? history : "null"},
      // The same without the record's own line, and the note for that if it has
      // one.
      {"$past_history", has_history
                          ? in.join({in.past_text(), mark, "l.last_failed_run"})
                          : "null"},
      {"$note_of_line", has_history
                          ? "case when $is_new then coalesce($own_note, '') end"
                          : "null"},
      // What a claim and a fence do, where a statement sees the old row.
      {"$keep_run",
       "past_runs = case when $is_new then $push_line else l.past_runs end,"
       " last_failed_run = case when $is_new and $has_failed then $line"
       " else l.last_failed_run end"},
      {"$keep_broken",
       "past_runs = case when $is_new then $push_broken else l.past_runs end,"
       " last_failed_run = case when $is_new then $broken_line"
       " else l.last_failed_run end, run_note_token = 0"},
      {"$push_line", in.push("$line", past)},
      {"$push_broken", in.push("$broken_line", past)},
      {"$push_given", in.push("unhex(g.u)", past)},
      // A note goes to the record while that shows its run, else to its line.
      {"$add_note",
       "run_note = case when $is_own then $text else l.run_note end,"
       " run_note_token = case when $is_own then $number"
       " else l.run_note_token end, past_runs = "
         + in.marked_past()
         + ", last_failed_run = " + in.marked("l.last_failed_run")},
      {"$takes_note",
       "($is_own or "
         + in.marked(in.join({in.past_text(), "l.last_failed_run"})) + " <> "
         + in.join({in.past_text(), "l.last_failed_run"}) + ")"},
      {"$is_own", "(l.fencing_token = $number and l.holder_id = $holder"
                  " and l.exit_mode is null)"},
      // Whether the record shows a run that has no line yet. A fence writes the
      // line itself; the claim of an older program leaves its mark in place,
      // but has a request ID.
      {"$is_new", "(not coalesce(%unused, false) and (l.request_id is not null"
                  " or coalesce(l.run_note_token, 1) <> 0))"},
      {"$has_failed", "(l.exit_mode is null or (l.exit_mode = 'abandoned'"
                      " and %reason is null))"},
      {"$line", in.line("coalesce(l.exit_mode, 'expired')", "$own_note",
                        "l.expires_at")},
      {"$broken_line",
       in.line("case when l.expires_at < $now then 'expired' else 'broken' end",
               in.join({"$why", "'&'", "$own_note"}),
               std::string{least} + "(l.expires_at, $now)")},
      {"$own_note",
       "case when l.run_note_token = l.fencing_token then l.run_note end"},
    });
}

} // namespace leasehold::internal
