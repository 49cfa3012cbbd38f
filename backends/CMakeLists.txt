# The core needs no database client. Every other folder is part of the stores.
leasehold_sources(core_sources leasehold)
set(store_sources ${core_sources})
set(core "^leasehold/([a-z_]+|backend/(memory|store)|internal/(run_lines|text))[.]cpp$")
list(FILTER core_sources INCLUDE REGEX "${core}")
list(FILTER store_sources EXCLUDE REGEX "${core}")

leasehold_add_component(backends
  HEADERS
    leasehold/backend/memory.hpp
    leasehold/backend/store.hpp
    leasehold/clock.hpp
    leasehold/codec.hpp
    leasehold/duration.hpp
    leasehold/error.hpp
    leasehold/exit_mode.hpp
    leasehold/identifier.hpp
    leasehold/internal/enum_names.hpp
    leasehold/lease_window.hpp
    leasehold/nearest.hpp
    leasehold/observer.hpp
    leasehold/random.hpp
    leasehold/run_history.hpp
    leasehold/run_note.hpp
    leasehold/token.hpp
  SOURCES ${core_sources})

# The JSON codec, for those who have nlohmann-json.
if(nlohmann_json_FOUND)
  leasehold_add_component(json
    HEADERS
      leasehold/codec/json.hpp
    PUBLIC leasehold::backends nlohmann_json::nlohmann_json)
endif()

# The schema files are compiled in, so that a program carries its schema.
file(GLOB schema_files CONFIGURE_DEPENDS schema/*.sql)
foreach(file IN LISTS schema_files)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS "${file}")
  cmake_path(GET file STEM dialect)
  file(READ "${file}" schema)
  configure_file(leasehold/internal/schema_text.cpp.in ${dialect}_text.cpp @ONLY)
  list(APPEND store_sources "${CMAKE_CURRENT_BINARY_DIR}/${dialect}_text.cpp")
endforeach()

leasehold_add_component(sql
  HEADERS
    leasehold/backend/open.hpp
    leasehold/transaction.hpp
  SOURCES ${store_sources}
  PUBLIC leasehold::backends
  PRIVATE Hiredis::hiredis PostgreSQL::PostgreSQL SOCI::mysql SOCI::sqlite3 Threads::Threads)
target_include_directories(leasehold_sql PRIVATE "${CMAKE_CURRENT_SOURCE_DIR}")
if(LEASEHOLD_SANITIZE)
  # SOCI's libraries do not export the type information that this check needs.
  target_compile_options(leasehold_sql PRIVATE -fno-sanitize=vptr)
endif()
