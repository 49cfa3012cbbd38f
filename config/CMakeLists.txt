# A part of the program; it is not installed.
leasehold_sources(sources leasehold)
add_library(leasehold_config STATIC ${sources})
leasehold_unity(leasehold_config)
target_include_directories(leasehold_config PUBLIC "${CMAKE_CURRENT_SOURCE_DIR}")
target_link_libraries(leasehold_config
  PUBLIC leasehold::backends
  PRIVATE leasehold::schedule leasehold::sql yaml-cpp::yaml-cpp leasehold_warnings)
leasehold_shared_unit(config leasehold)
leasehold_unit_flags(leasehold_config "${LEASEHOLD_COLD_FLAGS}" config)
