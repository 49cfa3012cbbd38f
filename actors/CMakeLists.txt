leasehold_sources(sources leasehold)
leasehold_add_component(actors
  HEADERS
    leasehold/alarms.hpp
    leasehold/backend_actor.hpp
    leasehold/blocking.hpp
    leasehold/caf.hpp
    leasehold/codec/binary.hpp
    leasehold/codec/work.hpp
    leasehold/errors.hpp
    leasehold/event_sender.hpp
    leasehold/events.hpp
    leasehold/hold.hpp
    leasehold/leader.hpp
    leasehold/lease_actor.hpp
    leasehold/lease_options.hpp
    leasehold/lease_terms.hpp
    leasehold/lock.hpp
    leasehold/lock_actor.hpp
    leasehold/messages.hpp
    leasehold/pool.hpp
    leasehold/renewal.hpp
    leasehold/retry.hpp
    leasehold/router.hpp
    leasehold/run_end.hpp
    leasehold/runner.hpp
    leasehold/slot.hpp
    leasehold/store_requests.hpp
    leasehold/vacuum.hpp
    leasehold/work.hpp
    leasehold/worker.hpp
  SOURCES ${sources}
  PUBLIC leasehold::backends CAF::core)
