// SPDX-License-Identifier: Apache-2.0
#include "leasehold/pool/retired_scan.hpp"

#include <utility>

namespace leasehold::fleet {

retired_scan::retired_scan(port& io,
                           std::function<void(std::vector<finding>&)> tell)
  : io_(io), tell_(std::move(tell)) {
  // nop
}

void retired_scan::add(std::string work_id) {
  waiting_.push_back(std::move(work_id));
}

void retired_scan::go_on() {
  if (finder_ || waiting_.empty())
    return;
  batch_ = std::exchange(waiting_, {});
  finder_.emplace(batch_);
  read_page();
}

void retired_scan::read_page() {
  io_.list(finder_->query(), [this](const backend::listing& page) {
    // A failed read returns no rows, so all remaining units count as not
    // retired.
    finder_->take(page, [this](const std::string& id, const backend::row* x) {
      if (x != nullptr && x->exit == exit_mode::retired)
        retired_[id] = internal::token_access::make(id, x->holder_id, x->number,
                                                    x->expires_us);
    });
    if (!finder_->done())
      return read_page();
    finder_.reset();
    auto retired = std::exchange(retired_, {});
    std::vector<finding> found;
    for (auto& id : std::exchange(batch_, {})) {
      auto pos = retired.find(id);
      found.push_back(
        {std::move(id), pos != retired.end() ? pos->second : token{}});
    }
    tell_(found);
    go_on();
  });
}

} // namespace leasehold::fleet
