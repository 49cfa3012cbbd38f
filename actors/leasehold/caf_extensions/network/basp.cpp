// SPDX-License-Identifier: Apache-2.0
#include "leasehold/caf_extensions/network/basp.hpp"

#include "leasehold/caf_extensions/inbox.hpp"
#include "leasehold/caf_extensions/network/middleman.hpp"
#include "leasehold/messages.hpp"
#include "leasehold/network/peers.hpp"
#include "leasehold/support/no_fork.hpp"
#include "leasehold/support/threads.hpp"

#include <caf/io/basp/instance.hpp>
#include <caf/io/basp_broker.hpp>
#include <caf/io/middleman.hpp>

#include <algorithm>
#include <set>
#include <stdexcept>
#include <utility>
#include <vector>

namespace leasehold::network {

namespace {

namespace basp = caf::io::basp;

#if LEASEHOLD_CAF_017
using wire_buffer = std::vector<char>;
#else
using wire_buffer = caf::byte_buffer;
#endif

// The size limit for each frame that is not a message to the connection's
// actor.
constexpr std::size_t max_control_bytes = 4096;

// A serialized node ID ends with this many bytes of process ID and hash. The
// bytes before them name the format, which depends on the version of CAF.
constexpr std::size_t node_id_value_bytes = 24;

// A client appends its greeting to CAF's handshake. A node offers its own as
// the only signature of its actor.
constexpr std::string_view greeting_start = "leasehold ";
constexpr std::string_view our_greeting = "leasehold " LEASEHOLD_MINOR_VERSION;

std::string text_of(const wire_buffer& x) {
  return {reinterpret_cast<const char*>(x.data()), x.size()};
}

wire_buffer buffer_of(std::string_view x) {
  auto* first = reinterpret_cast<const wire_buffer::value_type*>(x.data());
  return {first, first + x.size()};
}

[[noreturn]] void violation(const char* what) {
  throw std::runtime_error{what};
}

void check_greeting(std::string_view theirs, side ours) {
  if (theirs == our_greeting)
    return;
  // The text comes from the network, and goes to logs.
  auto is_version
    = theirs.starts_with(greeting_start) && theirs.size() <= 20
      && theirs.find_first_not_of("0123456789.", greeting_start.size())
           == theirs.npos;
  throw version_mismatch{
    std::string{"it runs "}
      .append(is_version ? theirs
                         : "leasehold 0.6 or earlier, or another CAF program")
      .append(ours == side::client ? ", but this client runs "
                                   : ", but this node runs ")
      .append(our_greeting)
      .append("; give each client a node of its own version")};
}

struct wire_config : internal::config_base<caf::id_block::leasehold> {
  wire_config() {
    load_middleman(*this);
    // Without worker threads for deserialization, CAF's protocol engine
    // delivers each message before the call that reads it returns.
    if (auto err = apply(
          {"caf.middleman.workers=0", "caf.middleman.heartbeat-interval=0s",
           "caf.scheduler.max-threads=1", "caf.scheduler.policy=sharing"}))
      throw std::runtime_error{"cannot configure CAF: " + render(err)};
  }
};

/// The actor system that every basp_session uses for CAF's protocol code. It
/// has none of the application's actors and no port, and its threads stay idle.
struct wire_system {
  wire_config cfg;
  caf::actor_system sys{cfg};
  caf::actor broker = basp_broker_of(sys);
  std::string node_id = bytes_of(sys.node());
  std::string subscription = prefix_of<watch_freed>();
  std::vector<std::string> requests{
    prefix_of<store_request>(), prefix_of<list_request>(),
    prefix_of<sweep_request>(), prefix_of<changes_request>(),
    prefix_of<report_request>()};
  std::vector<std::string> replies{prefix_of<store_reply>(),
                                   prefix_of<backend::listing>(),
                                   prefix_of<backend::sweep_result>(),
                                   prefix_of<backend::outcome>(),
                                   prefix_of<changes>(),
                                   prefix_of<store_report>(),
                                   prefix_of<freed>()};

  template <class T>
  std::string bytes_of(T x) {
    wire_buffer result;
    caf::binary_serializer sink{sys, result};
#if LEASEHOLD_CAF_017
    auto ok = !sink(x);
#else
    auto ok = sink.apply(x);
#endif
    if (!ok)
      throw std::logic_error{"CAF cannot serialize a message of leasehold"};
    return text_of(result);
  }

  /// How the payload of a message with a single `T` starts.
  template <class T>
  std::string prefix_of() {
    auto result = bytes_of(caf::make_message(T{}));
    result.resize(result.size() - bytes_of(T{}).size());
    // On CAF 0.17, a payload begins with the list of actors to forward the
    // reply to, which must be empty.
    return std::string(LEASEHOLD_CAF_017, '\0') + result;
  }

  /// The shared instance, which lives until the process ends. It is built on a
  /// temporary thread that blocks all signals, which CAF's threads inherit. A
  /// new actor system also changes the thread-local state of its creator.
  static wire_system& get() {
    static auto* const shared = [] {
      std::packaged_task<wire_system*()> make{[] { return new wire_system; }};
      auto result = make.get_future();
      internal::start_thread(std::move(make)).join();
      return result.get();
    }();
    return *shared;
  }
};

} // namespace

class basp_session::engine : caf::proxy_registry::backend,
                             basp::instance::callee {
public:
  engine(wire_system& shared, side ours)
    : basp::instance::callee(shared.sys, *this), shared_(shared), side_(ours),
      self_(inbox::make(shared.sys,
                        [this](inbox&, envelope& what, internal::executor*) {
                          delivered_ = std::move(what.content);
                        })),
      instance_(static_cast<caf::io::abstract_broker*>(
                  caf::actor_cast<caf::abstract_actor*>(shared.broker)),
                *this) {
    shared.sys.registry().put(self_->id(), self_);
    if (ours == side::client) {
      greet_node();
    } else {
      constexpr std::uint16_t any_port = 1;
      instance_.add_published_actor(any_port, self_,
                                    {std::string{our_greeting}});
      instance_.write_server_handshake(context(), output_, any_port);
    }
  }

  ~engine() override {
    shared_.sys.registry().erase(self_->id());
  }

  bool is_ready() const noexcept {
    return !peer_id_.empty();
  }

  bool is_for_us(const basp::header& hdr) const {
    return hdr.operation == basp::message_type::direct_message && hdr.flags == 0
           && hdr.dest_actor == self_->id();
  }

  void shake_hands(const basp::header& hdr, std::string payload) {
    auto& ours = shared_.node_id;
    auto theirs = payload.substr(0, ours.size());
    if (theirs.size() != ours.size()
        || !theirs.starts_with(
          ours.substr(0, ours.size() - node_id_value_bytes)))
      violation("it uses another version of CAF");
    // CAF refuses a peer with its own node ID, but containers can have equal
    // IDs. So change one byte of the peer's ID.
    if (theirs == ours)
      payload[ours.size() - 2] = static_cast<char>(~ours[ours.size() - 2]);
    run(hdr, payload);
    check_greeting(side_ == side::client ? node_greeting_
                                         : payload.substr(ours.size()),
                   side_);
    peer_id_ = std::move(theirs);
  }

  packet decode(basp::header hdr, std::string_view payload) {
    packet result{{},
                  hdr.source_actor,
                  caf::make_message_id(hdr.operation_data),
                  payload.size()};
    if (side_ == side::server && payload.starts_with(shared_.subscription)) {
      // A subscription (`watch_freed`) names the actor to notify of released
      // leases. That actor must belong to the client's own process.
      payload.remove_prefix(shared_.subscription.size());
      if (!payload.ends_with(peer_id_)
          || !internal::from_binary(
            payload.substr(0, payload.size() - peer_id_.size()), result.sender))
        violation("it subscribed an actor of another process");
      result.content = caf::make_message(watch_freed{});
      return result;
    }
    auto& known = side_ == side::server ? shared_.requests : shared_.replies;
    if (std::ranges::none_of(known,
                             [&](auto& x) { return payload.starts_with(x); }))
      violation("it sent a message of an unknown type");
    // Give all messages the same sender, because CAF would keep a proxy for
    // each sender. The sender cannot be null, since CAF 1.1 then crashes.
    hdr.source_actor = 1;
    run(hdr, payload);
    result.content = std::exchange(delivered_, {});
    if (result.content.empty() || result.content.match_elements<caf::error>())
      violation("it sent a malformed message");
    return result;
  }

  void send(caf::actor_id to, caf::message_id id, const caf::message& what) {
    internal::no_fork scope;
#if LEASEHOLD_CAF_017
    instance_.dispatch(context(), self_, {}, peer_, to, 0, id, what);
#else
    instance_.dispatch(context(), self_, peer_, to, 0, id, what);
#endif
  }

private:
  friend basp_session;

  void greet_node() {
    instance_.write_client_handshake(context(), output_);
    auto frame = text_of(output_);
    basp::header hdr{};
    if (!internal::from_binary(frame.substr(0, basp::header_size), hdr))
      throw std::logic_error{"CAF cannot read its own handshake"};
    hdr.payload_len += static_cast<std::uint32_t>(our_greeting.size());
    frame.replace(0, basp::header_size, shared_.bytes_of(hdr))
      .append(our_greeting);
    output_ = buffer_of(frame);
  }

  void run(basp::header hdr, std::string_view payload) {
    auto bytes = buffer_of(payload);
    if (instance_.handle(context(), caf::io::connection_handle::from_int(1),
                         hdr, &bytes)
        != basp::await_header)
      violation("it sent a malformed handshake");
  }

  // -- what CAF's engine calls ------------------------------------------------

  void learned_new_node_directly(const caf::node_id& who, bool) override {
    peer_ = who;
  }

  void finalize_handshake(const caf::node_id&, caf::actor_id id,
                          std::set<std::string>& offered) override {
    published_ = id;
    if (offered.size() == 1)
      node_greeting_ = *offered.begin();
  }

  wire_buffer& get_buffer(caf::io::connection_handle) override {
    return output_;
  }

  caf::strong_actor_ptr this_actor() override {
    return self_;
  }

  caf::strong_actor_ptr make_proxy(caf::node_id, caf::actor_id) override {
    return self_;
  }

  // These callbacks do nothing, because a session has only one peer, and
  // neither routes messages nor monitors actors.
  // clang-format off
  void flush(caf::io::connection_handle) override {}
  void handle_heartbeat() override {}
  void learned_new_node_indirectly(const caf::node_id&) override {}
  void proxy_announced(const caf::node_id&, caf::actor_id) override {}
  void purge_state(const caf::node_id&) override {}
  void set_last_hop(caf::node_id*) override {}

  // clang-format on

  wire_system& shared_;

#if LEASEHOLD_CAF_017
  caf::execution_unit* context() {
    return shared_.sys.dummy_execution_unit();
  }

  caf::execution_unit* current_execution_unit() override {
    return context();
  }
#else
  caf::scheduler* context() {
    return &shared_.sys.scheduler();
  }

  caf::scheduler* current_scheduler() override {
    return context();
  }
#endif

  side side_;
  caf::strong_actor_ptr self_;
  basp::instance instance_;
  wire_buffer output_;
  caf::message delivered_;
  caf::node_id peer_;
  /// The peer's node ID, in the bytes that the peer has sent.
  std::string peer_id_;
  caf::actor_id published_ = 0;
  std::string node_greeting_;
};

void basp_session::prepare() {
  internal::no_fork scope;
  wire_system::get();
}

basp_session::basp_session(side ours, std::size_t max_message_bytes)
  : side_(ours), max_message_bytes_(max_message_bytes) {
  internal::no_fork scope;
  if (ours == side::client)
    engine_ = std::make_unique<engine>(wire_system::get(), ours);
}

basp_session::~basp_session() {
  internal::no_fork scope;
  engine_.reset();
}

std::optional<packet> basp_session::read(std::string_view& input) {
  internal::no_fork scope;
  for (;;) {
    auto skipped = std::min(skipping_, input.size());
    input.remove_prefix(skipped);
    skipping_ -= skipped;
    if (input.size() < basp::header_size)
      return std::nullopt;
    auto greeting = side_ == side::server
                      ? basp::message_type::client_handshake
                      : basp::message_type::server_handshake;
    basp::header hdr{};
    if (!internal::from_binary(input.substr(0, basp::header_size), hdr)
        || !basp::valid(hdr) || (!is_ready() && hdr.operation != greeting))
      violation("it does not speak CAF's protocol, or only one side uses TLS");
    auto is_message = is_ready() && engine_->is_for_us(hdr);
    if (!is_message && hdr.payload_len > max_control_bytes)
      violation("it sent an oversized frame");
    if (hdr.payload_len > max_message_bytes_) {
      input.remove_prefix(basp::header_size);
      skipping_ = hdr.payload_len;
      return packet{{},
                    hdr.source_actor,
                    caf::make_message_id(hdr.operation_data),
                    skipping_};
    }
    if (input.size() - basp::header_size < hdr.payload_len)
      return std::nullopt;
    auto payload = input.substr(basp::header_size, hdr.payload_len);
    input.remove_prefix(basp::header_size + payload.size());
    if (is_message)
      return engine_->decode(hdr, payload);
    if (!is_ready()) {
      if (!engine_)
        engine_ = std::make_unique<engine>(wire_system::get(), side_);
      engine_->shake_hands(hdr, std::string{payload});
    } else if (hdr.operation == basp::message_type::routed_message
               || (hdr.operation == basp::message_type::direct_message
                   && !hdr.has(basp::header::named_receiver_flag))) {
      violation("it addressed an actor that is not published");
    }
    // Any other frame, such as a heartbeat, needs no answer.
  }
}

bool basp_session::is_ready() const noexcept {
  return engine_ && engine_->is_ready();
}

void basp_session::request(std::uint64_t id, const caf::message& what) {
  engine_->send(engine_->published_, caf::make_message_id(id), what);
}

void basp_session::subscribe() {
  request(0, caf::make_message(
               watch_freed{caf::actor_cast<freed_sink>(engine_->self_)}));
}

void basp_session::send(caf::actor_id to, caf::message_id id,
                        const caf::message& what) {
  if (to != 0)
    engine_->send(to, id, what);
}

void basp_session::send_heartbeat() {
  engine_->instance_.write_heartbeat(engine_->context(), engine_->output_);
}

std::string basp_session::take_output() {
  return engine_ ? text_of(std::exchange(engine_->output_, {})) : "";
}

} // namespace leasehold::network
