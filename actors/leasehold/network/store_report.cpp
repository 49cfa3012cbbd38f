// SPDX-License-Identifier: Apache-2.0
#include "leasehold/network/store_report.hpp"

#include "leasehold/network/remote_store.hpp"
#include "leasehold/support/threads.hpp"

#include <exception>
#include <utility>

namespace leasehold::network {

namespace {

using internal::store_question;

store_report answer_question(const backend::store_source& source,
                             store_question question) {
  store_report x;
  backend::failure found;
  internal::store_space space;
  const auto& parts = source.parts();
  try {
    if (question == store_question::schema)
      found = source.check_schema();
    else if (question == store_question::settings)
      found = source.inspect();
    else if (question == store_question::seal)
      x.seal = parts.seal();
    else if (parts.read_space)
      space = parts.read_space(-1);
  } catch (const std::exception& error) {
    found = {ec::unavailable, ec::none, error.what()};
  }
  x.found = found.code;
  x.found_also = found.also;
  x.found_detail = std::move(found.detail);
  x.used_bytes = space.used_bytes;
  x.quota_bytes = space.quota_bytes;
  x.space_warning = std::move(space.warning);
  return x;
}

backend::failure found_in(const store_report& x) {
  // The node has just answered a plain list, so a failure here means only that
  // the question took too long.
  if (x.code != ec::none)
    return {.detail = "the node has not finished its look at the database; run "
                      "this with the URL of the database"};
  return {.code = x.found, .also = x.found_also, .detail = x.found_detail};
}

} // namespace

void ask_node_about_store(internal::source_parts& parts,
                          const std::shared_ptr<node_list>& nodes) {
  auto ask = std::bind_front(ask_for_report, nodes);
  parts.check_schema = [ask, probe = parts.check_schema] {
    auto found = probe();
    return found.ok() ? found_in(ask(store_question::schema)) : found;
  };
  parts.inspect = [ask] { return found_in(ask(store_question::settings)); };
  parts.read_seal = [ask] { return ask(store_question::seal).seal; };
  parts.read_identity = [ask] {
    auto x = ask(store_question::identity);
    return internal::found_identity{x.identity,
                                    internal::result_of<backend::failure>(x),
                                    x.code == ec::none && x.identity == 0};
  };
  parts.read_space = [ask](int) {
    auto x = ask(store_question::space);
    return internal::store_space{x.used_bytes, x.quota_bytes, x.space_warning};
  };
}

store_reporter::store_reporter(
  std::shared_ptr<const backend::store_source> source,
  std::shared_ptr<internal::mailbox> thread)
  : source_(std::move(source)), thread_(std::move(thread)) {
  // nop
}

void store_reporter::ask(store_question asked, on_answer then) {
  if (!source_)
    return then({});
  for (std::size_t i = 1; i < questions_.size(); ++i)
    if (questions_[i].asked == asked)
      return questions_[i].askers.push_back(std::move(then));
  questions_.push_back({asked, {std::move(then)}});
  if (questions_.size() == 1)
    answer_first();
}

void store_reporter::answer_first() {
  auto deliver = [this](const store_report& answer) {
    auto askers = std::move(questions_.front().askers);
    questions_.pop_front();
    if (!questions_.empty())
      answer_first();
    for (auto& then : askers)
      then(answer);
  };
  try {
    internal::start_thread([deliver, source = source_, thread = thread_,
                            asked = questions_.front().asked] {
      thread->post(std::bind_front(deliver, answer_question(*source, asked)));
    }).detach();
  } catch (const std::exception& error) {
    thread_->post(std::bind_front(deliver, internal::failed_with<store_report>(
                                             ec::unavailable, error.what())));
  }
}

} // namespace leasehold::network
