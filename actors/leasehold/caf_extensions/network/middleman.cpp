// SPDX-License-Identifier: Apache-2.0
#include "leasehold/caf_extensions/network/middleman.hpp"

#include "leasehold/errors.hpp"
#include "leasehold/network/peers.hpp"

#include <caf/io/basp_broker.hpp>
#include <caf/io/middleman.hpp>
#include <caf/io/network/default_multiplexer.hpp>
#include <caf/io/network/scribe_impl.hpp>
#include <sys/socket.h>

#include <atomic>
#include <set>
#include <string>
#include <utility>

namespace leasehold {

void load_middleman(caf::actor_system_config& cfg) {
#if !LEASEHOLD_CAF_017
  caf::io::middleman::init_global_meta_objects();
#endif
  cfg.load<caf::io::middleman>();
}

namespace network {

namespace {

/// A connection to a peer. It passes messages to CAF only while CAF routes to
/// that peer through it, because only then can CAF answer them.
class peer_scribe : public caf::io::network::scribe_impl {
public:
  peer_scribe(caf::actor_system& sys, internal::descriptor fd)
    : scribe_impl(dynamic_cast<caf::io::network::default_multiplexer&>(
                    sys.middleman().backend()),
                  fd.release()) {
    // Give the connection a unique handle. CAF would use the descriptor, but it
    // cleans up a closed connection only later, when a new connection may have
    // the same descriptor.
    static std::atomic<std::int64_t> last_id{INT32_MAX};
    msg().handle = hdl_ = caf::io::connection_handle::from_int(++last_id);
  }

  bool consume(internal::executor* context, const void* bytes,
               std::size_t count) override {
    if (detached() || handshake_reads_++ < 2 || is_route())
      return scribe_impl::consume(context, bytes, count);
    // The peer uses this connection, but CAF still routes through an older one
    // to the same peer, and would never answer on this one. Close it, so that
    // the peer connects again.
    ::shutdown(stream_.fd(), SHUT_RDWR);
    return true;
  }

private:
  bool is_route() {
    auto& broker = dynamic_cast<caf::io::basp_broker&>(*parent());
    return broker.instance.tbl().lookup_direct(hdl_) != caf::none;
  }

  /// Counts reads. The first two are the header and the payload of the
  /// handshake.
  std::uint64_t handshake_reads_ = 0;
};

} // namespace

caf::actor basp_broker_of(caf::actor_system& sys) {
#if LEASEHOLD_CAF_017
  return sys.middleman().named_broker<caf::io::basp_broker>(caf::atom("BASP"));
#else
  return sys.middleman().get_named_broker("BASP");
#endif
}

middleman::middleman(caf::actor_system& sys)
  : sys_(sys),
    broker_(caf::actor_cast<caf::strong_actor_ptr>(basp_broker_of(sys))) {
  // nop
}

void middleman::serve(internal::descriptor fd, std::uint16_t port,
                      const caf::actor& published) {
  internal::deliver(
    broker_,
    {nullptr, caf::make_message_id(),
     caf::make_message(
       caf::publish_atom_v,
       caf::io::scribe_ptr{caf::make_counted<peer_scribe>(sys_, std::move(fd))},
       port, caf::actor_cast<caf::strong_actor_ptr>(published),
       std::set<std::string>{})});
}

void middleman::join(internal::descriptor fd, std::uint16_t port,
                     on_published then) {
  using caf::strong_actor_ptr;
  auto caller = internal::inbox::make(
    sys_, [ours = sys_.node(), fn = std::move(then)](
            internal::inbox&, internal::envelope& got, internal::executor*) {
      auto& x = got.content;
      if (!x.match_elements<caf::node_id, strong_actor_ptr,
                            std::set<std::string>>())
        fn(fail(ec::unavailable,
                "CAF's handshake failed; check that both sides or neither use "
                "TLS, and that they have the same version of CAF"));
      else if (x.get_as<caf::node_id>(0) == ours)
        fn(fail(ec::unavailable,
                "it has the same CAF node ID as this process; give containers "
                "different MAC addresses or process IDs"));
      else if (auto& whom = x.get_as<strong_actor_ptr>(1))
        fn(caf::actor_cast<caf::actor>(whom));
      else
        fn(
          fail(ec::unavailable, "it is a CAF program, but serves no entities"));
    });
  internal::deliver(
    broker_,
    {std::move(caller), caf::make_message_id(1),
     caf::make_message(
       caf::connect_atom_v,
       caf::io::scribe_ptr{caf::make_counted<peer_scribe>(sys_, std::move(fd))},
       port)});
}

} // namespace network

} // namespace leasehold
