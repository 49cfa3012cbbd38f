// SPDX-License-Identifier: Apache-2.0
#include "leasehold/compat/network/middleman.hpp"

#include "leasehold/errors.hpp"
#include "leasehold/network/peers.hpp"

#include <caf/io/basp_broker.hpp>
#include <caf/io/middleman.hpp>
#include <caf/io/scribe.hpp>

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
     caf::make_message(caf::publish_atom_v,
                       sys_.middleman().backend().new_scribe(fd.release()),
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
    broker_, {std::move(caller), caf::make_message_id(1),
              caf::make_message(
                caf::connect_atom_v,
                sys_.middleman().backend().new_scribe(fd.release()), port)});
}

} // namespace network

} // namespace leasehold
