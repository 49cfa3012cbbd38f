// SPDX-License-Identifier: Apache-2.0
//
// CAF's network protocol, BASP, for one connection and without any I/O.
#pragma once

#include "leasehold/caf_extensions/inbox.hpp"
#include "leasehold/messages.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>

namespace leasehold::network {

using internal::changes;
using internal::changes_request;
using internal::content_as;
using internal::envelope;
using internal::inbox;
using internal::report_request;
using internal::store_report;

enum class side : std::uint8_t { client, server };

/// The other side has greeted with another version of leasehold, or with none.
struct version_mismatch : std::runtime_error {
  using std::runtime_error::runtime_error;
};

template <class T, class... Ts>
concept one_of = (std::is_same_v<T, Ts> || ...);

/// A message to send over the connection. The constructor accepts only the
/// types that the basp_session at the other end accepts.
struct outgoing : caf::message {
  template <
    one_of<store_request, list_request, sweep_request, changes_request,
           report_request, store_reply, backend::listing, backend::sweep_result,
           changes, store_report, backend::outcome, freed>
      T>
  outgoing(T what) : caf::message(caf::make_message(std::move(what))) {
    // nop
  }
};

/// A message from the other side.
struct packet {
  /// Empty if the message was too large to be read.
  caf::message content;
  /// The actor to reply to; for `watch_freed`, the actor to notify.
  caf::actor_id sender = 0;
  caf::message_id id;
  std::size_t bytes = 0;
};

/// CAF's protocol engine behind a filter. The engine trusts its input, so the
/// filter passes only the messages of `outgoing`, addressed to the one
/// actor of this connection. Not thread-safe.
class basp_session {
public:
  /// Starts the actor system that all sessions share. Without this call, the
  /// first session starts it.
  static void prepare();

  basp_session(side ours, std::size_t max_message_bytes);
  ~basp_session();

  /// Reads frames from the front of `input` up to the next message.
  /// @throws std::runtime_error if the other side breaks the protocol. After a
  /// `version_mismatch`, the output still has the greeting of this side.
  std::optional<packet> read(std::string_view& input);

  /// Whether the handshake is complete. Nothing can be sent before.
  bool is_ready() const noexcept;

  /// For a client: sends request number `id` to the published actor.
  void request(std::uint64_t id, const caf::message& what);

  /// For a client: asks the server to send a `freed` message whenever leases
  /// are released.
  void subscribe();

  void send(caf::actor_id to, caf::message_id id, const caf::message& what);

  void send_heartbeat();

  /// Takes the bytes that have been produced for the socket since the last
  /// call.
  std::string take_output();

private:
  class engine;

  side side_;
  std::size_t max_message_bytes_;
  /// The remaining bytes of a message that is being discarded.
  std::size_t skipping_ = 0;
  /// Null on the server side until the client's handshake has arrived.
  std::unique_ptr<engine> engine_;
};

} // namespace leasehold::network
