# Child processes of the program; knows no actors and no stores.
leasehold_sources(sources leasehold/process)
list(FILTER sources EXCLUDE REGEX "guard_main|service_end")
add_library(leasehold_process STATIC ${sources})
leasehold_unity(leasehold_process)
leasehold_shared_unit(process leasehold/process)
target_include_directories(leasehold_process PUBLIC
  "${CMAKE_CURRENT_SOURCE_DIR}")
target_link_libraries(leasehold_process
  PUBLIC leasehold::backends Threads::Threads
  PRIVATE Boost::headers nlohmann_json::nlohmann_json leasehold_warnings)

# One runs for each command, so it is small: no C++ library, and static where
# that is possible.
add_executable(lease-guard
  leasehold/process/guard/descendants.cpp
  leasehold/process/guard/guard_loop.cpp
  leasehold/process/guard/guard_main.cpp
  leasehold/process/guard/guard_start.cpp
  leasehold/process/guard/service_end.cpp)
target_include_directories(lease-guard PRIVATE "${CMAKE_CURRENT_SOURCE_DIR}")
target_compile_features(lease-guard PRIVATE cxx_std_23)
target_compile_options(lease-guard PRIVATE
  -fno-exceptions -fno-rtti -fno-sanitize=all)
target_link_options(lease-guard PRIVATE -static -fno-sanitize=all)
target_link_libraries(lease-guard PRIVATE leasehold_warnings)

# The program without main(), so that tests can link its parts.
leasehold_sources(sources leasehold)
list(FILTER sources EXCLUDE REGEX "^leasehold/(process/|main.cpp)")
add_library(leasehold_app STATIC ${sources})
leasehold_unity(leasehold_app)
# The units instantiate the templates of CLI11, nlohmann-json and CAF, in turn.
leasehold_shared_unit(commands leasehold/cli leasehold/command
  leasehold/startup leasehold/store)
leasehold_shared_unit(views leasehold/config_text leasehold/http leasehold/log
  leasehold/metrics leasehold/overview leasehold/text leasehold/top
  leasehold/transfer)
leasehold_shared_unit(service leasehold/bench leasehold/child_worker
  leasehold/daemon leasehold/each leasehold/run)
leasehold_unit_flags(leasehold_app "${LEASEHOLD_COLD_FLAGS}"
  commands service views)
target_compile_definitions(leasehold_app PUBLIC
  LEASEHOLD_VERSION="${PROJECT_VERSION}" LEASEHOLD_BUILT_ON_CAF="${CAF_VERSION}")
target_link_libraries(leasehold_app
  PUBLIC leasehold_process leasehold_actors_base leasehold_network_base
         leasehold_config
  PRIVATE leasehold::tls CLI11::CLI11 nlohmann_json::nlohmann_json
          prometheus-cpp::core Microhttpd::microhttpd leasehold_warnings)

# The style sheets of the pages, as string literals for http/document.cpp.
foreach(sheet document.css fleet.css)
  set_property(DIRECTORY APPEND PROPERTY
    CMAKE_CONFIGURE_DEPENDS "leasehold/http/${sheet}")
  file(READ "leasehold/http/${sheet}" css)
  file(CONFIGURE OUTPUT "styles/${sheet}.inc" CONTENT [[R"css(@css@)css"]] @ONLY)
endforeach()
target_include_directories(leasehold_app PRIVATE
  "${CMAKE_CURRENT_BINARY_DIR}/styles")

add_executable(leasehold leasehold/main.cpp)
include(libraries/on_demand.cmake)
target_link_libraries(leasehold PRIVATE leasehold_app leasehold_warnings)
leasehold_use_system_runtime(leasehold)
target_link_options(leasehold PRIVATE LINKER:--exclude-libs,libstdc++.a)

add_dependencies(leasehold lease-guard)

# The program writes its own manual pages and completion, so that they say what
# it understands.
set(described "${CMAKE_CURRENT_BINARY_DIR}/described")
add_custom_command(TARGET leasehold POST_BUILD
  COMMAND "${CMAKE_COMMAND}" -E make_directory "${described}"
  COMMAND leasehold __manual > "${described}/leasehold.1"
  COMMAND leasehold __manual leasehold.yaml > "${described}/leasehold.yaml.5"
  COMMAND leasehold completion bash > "${described}/leasehold"
  COMMAND leasehold completion zsh > "${described}/_leasehold"
  COMMAND leasehold completion fish > "${described}/leasehold.fish"
  VERBATIM)
