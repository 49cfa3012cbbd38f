leasehold_sources(sources leasehold)
leasehold_add_component(config
  ABOUT "The YAML configuration"
  HEADERS
    leasehold/config/effective.hpp
    leasehold/config/load.hpp
    leasehold/config/load_part.hpp
    leasehold/config/options.hpp
  SOURCES ${sources}
  PUBLIC leasehold::backends
  PRIVATE leasehold::schedule leasehold::sql yaml-cpp::yaml-cpp)
leasehold_shared_unit(config leasehold)
leasehold_unit_flags(leasehold_config "${LEASEHOLD_COLD_FLAGS}" config)
