# The core needs no database client.
file(GLOB core_sources CONFIGURE_DEPENDS RELATIVE "${CMAKE_CURRENT_SOURCE_DIR}"
  leasehold/*.cpp leasehold/backend/*.cpp leasehold/input/*.cpp
  leasehold/support/*.cpp)
leasehold_add_component(backends
  ABOUT "The types and rules of leases, and the memory store"
  HEADERS
    leasehold/backend/memory.hpp
    leasehold/backend/rules.hpp
    leasehold/backend/store.hpp
    leasehold/clock.hpp
    leasehold/codec.hpp
    leasehold/duration.hpp
    leasehold/error.hpp
    leasehold/exit_mode.hpp
    leasehold/failure.hpp
    leasehold/identifier.hpp
    leasehold/lease_window.hpp
    leasehold/random.hpp
    leasehold/run_history.hpp
    leasehold/run_note.hpp
    leasehold/store_time.hpp
    leasehold/tls_files.hpp
    leasehold/token.hpp
  PRIVATE_HEADERS
    leasehold/backend/calls.hpp
    leasehold/backend/fleet_mirror.hpp
  SOURCES ${core_sources}
  PRIVATE Threads::Threads)
# Only the build needs these headers, so they are no dependency of the component.
target_include_directories(leasehold_backends SYSTEM PRIVATE
  "$<TARGET_PROPERTY:Boost::headers,INTERFACE_INCLUDE_DIRECTORIES>")
set_source_files_properties(${core_sources} PROPERTIES UNITY_GROUP core_all)
# The formatter is large, so only a program that calls it shall link it.
set_source_files_properties(leasehold/support/format.cpp PROPERTIES
  SKIP_UNITY_BUILD_INCLUSION ON)
leasehold_unit_flags(leasehold_backends "${LEASEHOLD_HOT_FLAGS}" core)

leasehold_add_component(schedule
  ABOUT "Cron expressions"
  HEADERS leasehold/schedule.hpp
  SOURCES leasehold/schedule/calendar.cpp leasehold/schedule/due_text.cpp
          leasehold/schedule/local_zone.cpp leasehold/schedule/same_period.cpp
          leasehold/schedule/schedule.cpp leasehold/schedule/zones.cpp
  PUBLIC leasehold::backends
  PRIVATE Cctz::cctz)

leasehold_add_component(json
  ABOUT "Checkpoints as JSON"
  HEADERS leasehold/codec/json.hpp
  PUBLIC leasehold::backends nlohmann_json::nlohmann_json)

# The SQL templates are compiled in.
foreach(dialect mysql postgres sqlite)
  file(GLOB files CONFIGURE_DEPENDS sql/templates/${dialect}/*.sql.in)
  set(${dialect} "")
  foreach(file "${CMAKE_CURRENT_SOURCE_DIR}/sql/templates/common.sql.in" ${files})
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS "${file}")
    file(READ "${file}" text)
    string(APPEND ${dialect} "${text}")
  endforeach()
endforeach()
configure_file(leasehold/sql/templates.cpp.in templates.cpp @ONLY)

leasehold_sources(shared_sources leasehold/locks leasehold/session leasehold/sql
  leasehold/transaction leasehold/url)
leasehold_add_component(stores
  ABOUT "Store URLs, and checkpoints in SQL transactions"
  HEADERS
    leasehold/backend/open.hpp
    leasehold/transaction.hpp
  SOURCES ${shared_sources} "${CMAKE_CURRENT_BINARY_DIR}/templates.cpp"
  PUBLIC leasehold::backends
  PRIVATE SOCI::core Threads::Threads)
set_source_files_properties(${shared_sources} PROPERTIES UNITY_GROUP stores_all)

leasehold_sources(tls_sources leasehold/tls)
leasehold_add_component(tls
  ABOUT "TLS for nodes and stores"
  SOURCES ${tls_sources}
  PUBLIC leasehold::stores
  PRIVATE OpenSSL::SSL)

set(built_stores leasehold::stores)
function(leasehold_add_store name folder)
  leasehold_sources(sources leasehold/${folder})
  leasehold_add_component(${name} STORE
    ABOUT "The ${name} store"
    SOURCES ${sources}
    PUBLIC leasehold::stores
    PRIVATE ${client_of_${name}} ${ARGN})
  get_property(absent GLOBAL PROPERTY leasehold_absent_${name})
  if(NOT absent)
    set(built_stores leasehold::${name} ${built_stores} PARENT_SCOPE)
  endif()
endfunction()
leasehold_add_store(sqlite sqlite)
leasehold_add_store(postgresql postgres SOCI::core)
leasehold_add_store(mysql mysql)
leasehold_add_store(redis redis leasehold::tls)
leasehold_add_store(etcd etcd leasehold::tls)
leasehold_add_store(kubernetes kubernetes leasehold::tls OpenSSL::SSL)
leasehold_add_store(soci soci SOCI::core
  HEADERS leasehold/backend/soci_store.hpp)

# This store waits for its server far longer than it computes.
leasehold_unit_flags(leasehold_kubernetes "${LEASEHOLD_COLD_FLAGS}" kubernetes)

leasehold_add_component(sql
  ABOUT "All stores"
  PUBLIC ${built_stores})

if(LEASEHOLD_SANITIZE)
  # SOCI's libraries do not export the type information that this check needs.
  foreach(store IN LISTS built_stores)
    string(REPLACE "::" "_" store "${store}")
    target_compile_options(${store} PRIVATE -fno-sanitize=vptr)
  endforeach()
endif()
