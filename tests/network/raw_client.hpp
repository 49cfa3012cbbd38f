// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "leasehold/network/client.hpp"
#include "leasehold/network/dialer.hpp"
#include "leasehold/network/node.hpp"
#include "leasehold/support/text.hpp"

#include <boost/test/unit_test.hpp>
#include <fcntl.h>

#include <array>
#include <chrono>
#include <string>

namespace leasehold::network {

inline const std::string our_version = LEASEHOLD_MINOR_VERSION;

inline deadline soon() {
  return limit_clock::now() + std::chrono::minutes{1};
}

inline descriptor dial(const std::string& address) {
  auto end = soon();
  return dialer{parse_endpoint(address)}.dial(end, -1);
}

/// A client that can send any bytes after its handshake.
struct raw_client {
  explicit raw_client(const node& to, const std::string& version = our_version)
    : fd(dial(to.address())) {
    ::fcntl(fd.get(), F_SETFL, 0);
    write(internal::replace_all(session.take_output(),
                                "leasehold " + our_version,
                                "leasehold " + version));
    while (!session.is_ready() && receive())
      parse();
    write(session.take_output());
  }

  template <class T>
  std::string frame(T what) {
    session.request(++last_id, caf::make_message(std::move(what)));
    return session.take_output();
  }

  void write(const std::string& bytes) const {
    ::send(fd.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
  }

  bool receive() {
    std::array<char, 4096> buffer{};
    auto got = ::recv(fd.get(), buffer.data(), buffer.size(), 0);
    input.append(buffer.data(), got > 0 ? static_cast<std::size_t>(got) : 0);
    return got > 0;
  }

  std::optional<packet> parse() {
    std::string_view rest{input};
    auto result = session.read(rest);
    input = std::string{rest};
    return result;
  }

  /// Returns the next message, or an empty one once the node has closed the
  /// connection.
  caf::message next() {
    do {
      if (auto got = parse())
        return got->content;
    } while (receive());
    return {};
  }

  template <class Reply>
  Reply expect() {
    auto got = next();
    BOOST_REQUIRE(got.match_elements<Reply>());
    return got.get_as<Reply>(0);
  }

  descriptor fd;
  basp_session session{side::client, SIZE_MAX};
  std::string input;
  std::uint64_t last_id = 0;
};

} // namespace leasehold::network
