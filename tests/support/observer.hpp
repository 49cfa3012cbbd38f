// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/event_stream.hpp"

namespace leasehold::test {

/// An observer that keeps what it has heard in its own members.
class observer : public event_stream {
public:
  observer() : event_stream({[this](const event_view& x) { hear(x); }}) {
    // nop
  }

  observer(const observer&) = delete;
  observer& operator=(const observer&) = delete;
  virtual ~observer() = default;

  virtual void hear(const event_view& x) = 0;
};

} // namespace leasehold::test
