// SPDX-License-Identifier: Apache-2.0
#include "simulation/history.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>
#include <istream>
#include <ostream>

namespace leasehold::proof {

namespace {

using json = nlohmann::json;

constexpr std::array<std::string_view, 16> mark_names{
  "begin",   "end",          "wrote",    "held",   "lost",    "elected",
  "deposed", "relinquished", "retired",  "gone",   "resumed", "stepped",
  "swept",   "wanted",       "stopping", "undone",
};

/// Takes members out of an object and keeps the first problem.
class reader {
public:
  explicit reader(const json& x) : x_(x) {
    // nop
  }

  std::string problem;

  bool has(const char* name) const {
    return x_.contains(name);
  }

  std::string text(const char* name, bool required = false) {
    auto pos = x_.find(name);
    if (pos == x_.end() || pos->is_null()) {
      if (required)
        complain(name, "is missing");
      return {};
    }
    if (pos->is_string())
      return pos->get<std::string>();
    complain(name, "is not a string");
    return {};
  }

  std::int64_t number(const char* name, bool required = false) {
    auto pos = x_.find(name);
    if (pos == x_.end()) {
      if (required)
        complain(name, "is missing");
      return 0;
    }
    // Room for sums of two of them.
    constexpr auto most = never / 4;
    if (pos->is_number_unsigned()
        && pos->get<std::uint64_t>() <= static_cast<std::uint64_t>(most))
      return pos->get<std::int64_t>();
    complain(name, "is not an integer from 0 to " + std::to_string(most));
    return 0;
  }

  template <class E>
  void word(const char* name, E& value) {
    auto got = text(name, true);
    if (problem.empty() && !from_string(got, value))
      complain(name, "cannot be \"" + got + "\"");
  }

private:
  void complain(const char* name, const std::string& what) {
    if (problem.empty())
      problem = "\"" + std::string{name} + "\" " + what;
  }

  const json& x_;
};

std::string key_of(const std::string& by, std::int64_t id) {
  return std::to_string(id) + ' ' + by;
}

} // namespace

std::string_view to_string(mark_kind kind) {
  return mark_names.at(static_cast<std::size_t>(kind));
}

std::string history_reader::read(std::istream& in, const std::string& name) {
  std::string line;
  for (std::size_t number = 1; std::getline(in, line); ++number) {
    auto cut_off = in.eof() && !json::accept(line);
    if (line.empty() || cut_off)
      continue;
    if (auto problem = add(line); !problem.empty())
      return name + ":" + std::to_string(number) + ": " + problem;
  }
  return {};
}

std::string history_reader::add(std::string_view line) {
  auto doc = json::parse(line, nullptr, false);
  if (!doc.is_object())
    return "not a JSON object";
  reader in{doc};
  auto at = in.number("at", true);
  auto by = in.text("by", true);
  auto event = in.text("event", true);
  if (!in.problem.empty())
    return in.problem;
  if (event == "call") {
    call x;
    x.by = by;
    x.begin = at;
    auto id = in.number("id", true);
    x.work = in.text("work", true);
    in.word("op", x.op);
    auto is_acquire = x.op == backend::op_kind::acquire;
    if (!is_acquire)
      x.token = in.number("token", true);
    x.ttl = in.number("ttl");
    x.sequence = in.number("sequence");
    x.state = in.text("state");
    if (x.op == backend::op_kind::release)
      in.word("exit", x.exit.emplace());
    if (in.has("reason"))
      in.word("reason", x.reason);
    if (!in.problem.empty())
      return in.problem;
    if (!calls_.emplace(key_of(by, id), out_.calls.size()).second)
      return "call " + std::to_string(id) + " of " + by + " is a duplicate";
    out_.calls.push_back(std::move(x));
    return {};
  }
  if (event == "ok" || event == "refused" || event == "unknown") {
    auto id = in.number("id", true);
    if (!in.problem.empty())
      return in.problem;
    auto pos = calls_.find(key_of(by, id));
    if (pos == calls_.end())
      return "an answer to call " + std::to_string(id) + " of " + by
             + ", which was not made";
    auto& x = out_.calls[pos->second];
    if (x.end != never)
      return "a second answer to call " + std::to_string(id) + " of " + by;
    if (at < x.begin)
      return "an answer that precedes its call";
    x.end = at;
    x.effect = in.number("effect");
    x.now = in.number("now");
    x.expires = in.number("expires");
    if (event == "refused") {
      x.got = answer::refused;
      in.word("code", x.code);
    } else if (event == "ok") {
      x.got = answer::ok;
      if (x.op == backend::op_kind::acquire)
        x.token = in.number("token", true);
      if (x.op == backend::op_kind::acquire || x.op == backend::op_kind::read) {
        x.knows_state = in.has("state");
        x.state = in.text("state");
        if (in.has("exit"))
          in.word("exit", x.exit.emplace());
      }
    }
    return in.problem;
  }
  auto pos = std::find(mark_names.begin(), mark_names.end(), event);
  if (pos == mark_names.end())
    return "unknown event \"" + event + "\"";
  mark x;
  x.kind = static_cast<mark_kind>(pos - mark_names.begin());
  x.at = at;
  x.by = by;
  x.work = in.text("work");
  x.token = in.number("token");
  x.since = in.number("since");
  x.until = in.number("until");
  out_.marks.push_back(std::move(x));
  return in.problem;
}

void write(std::ostream& out, const history& what) {
  // Time, then what a reader needs first: calls, answers, marks.
  struct line {
    instant at;
    int rank;
    json doc;
  };

  std::vector<line> lines;
  for (std::size_t i = 0; i < what.calls.size(); ++i) {
    auto& x = what.calls[i];
    json begin{{"at", x.begin}, {"by", x.by},     {"event", "call"},
               {"id", i + 1},   {"work", x.work}, {"op", to_string(x.op)}};
    auto is_acquire = x.op == backend::op_kind::acquire;
    auto reads = is_acquire || x.op == backend::op_kind::read;
    if (!is_acquire)
      begin["token"] = x.token;
    if (x.ttl != 0)
      begin["ttl"] = x.ttl;
    if (x.sequence != 0)
      begin["sequence"] = x.sequence;
    if (!reads && !x.state.empty())
      begin["state"] = x.state;
    if (x.op == backend::op_kind::release && x.exit)
      begin["exit"] = to_string(*x.exit);
    if (x.reason != release_reason::none)
      begin["reason"] = to_string(x.reason);
    lines.push_back({x.begin, 0, std::move(begin)});
    if (x.end == never)
      continue;
    json end{{"at", x.end}, {"by", x.by}, {"event", "unknown"}, {"id", i + 1}};
    if (x.effect != 0)
      end["effect"] = x.effect;
    if (x.now != 0)
      end["now"] = x.now;
    if (x.expires != 0)
      end["expires"] = x.expires;
    if (x.got == answer::refused) {
      end["event"] = "refused";
      end["code"] = to_string(x.code);
    } else if (x.got == answer::ok) {
      end["event"] = "ok";
      if (is_acquire)
        end["token"] = x.token;
      if (x.knows_state)
        end["state"] = x.state;
      if (reads && x.exit)
        end["exit"] = to_string(*x.exit);
    }
    lines.push_back({x.end, 1, std::move(end)});
  }
  for (auto& x : what.marks) {
    json doc{{"at", x.at}, {"by", x.by}, {"event", to_string(x.kind)}};
    if (!x.work.empty())
      doc["work"] = x.work;
    if (x.token != 0)
      doc["token"] = x.token;
    if (x.since != 0)
      doc["since"] = x.since;
    if (x.until != 0)
      doc["until"] = x.until;
    lines.push_back({x.at, 2, std::move(doc)});
  }
  std::stable_sort(lines.begin(), lines.end(), [](auto& a, auto& b) {
    return std::tie(a.at, a.rank) < std::tie(b.at, b.rank);
  });
  for (auto& x : lines)
    out << x.doc.dump(-1, ' ', false, json::error_handler_t::replace) << '\n';
}

} // namespace leasehold::proof
