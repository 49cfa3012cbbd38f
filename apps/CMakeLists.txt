find_package(fmt REQUIRED)
find_package(nlohmann_json REQUIRED)

# Child processes of the program; knows no actors and no stores.
leasehold_sources(sources leasehold/process)
list(FILTER sources EXCLUDE REGEX "guard_main")
add_library(leasehold_process STATIC ${sources})
leasehold_unity(leasehold_process)
target_include_directories(leasehold_process PUBLIC
  "${CMAKE_CURRENT_SOURCE_DIR}")
target_link_libraries(leasehold_process
  PUBLIC leasehold::backends Threads::Threads
  PRIVATE fmt::fmt nlohmann_json::nlohmann_json leasehold_warnings)

# One runs for each command, so it is small: no C++ library, and static where
# that is possible.
add_executable(lease-guard
  leasehold/process/guard/descendants.cpp
  leasehold/process/guard/guard_loop.cpp
  leasehold/process/guard/guard_main.cpp)
target_include_directories(lease-guard PRIVATE "${CMAKE_CURRENT_SOURCE_DIR}")
target_compile_features(lease-guard PRIVATE cxx_std_20)
target_compile_options(lease-guard PRIVATE
  -fno-exceptions -fno-rtti -fno-sanitize=all)
target_link_options(lease-guard PRIVATE -static -fno-sanitize=all)
target_link_libraries(lease-guard PRIVATE leasehold_warnings)
install(TARGETS lease-guard DESTINATION "${CMAKE_INSTALL_LIBEXECDIR}")

find_package(CLI11 REQUIRED)
find_package(prometheus-cpp REQUIRED)
find_path(MICROHTTPD_INCLUDE_DIR microhttpd.h REQUIRED)
find_library(MICROHTTPD_LIBRARY microhttpd REQUIRED)

# The program without main(), so that tests can link its parts.
leasehold_sources(sources leasehold)
list(FILTER sources EXCLUDE REGEX "^leasehold/(process/|main.cpp)")
add_library(leasehold_app STATIC ${sources})
leasehold_unity(leasehold_app)
target_compile_definitions(leasehold_app PUBLIC
  LEASEHOLD_VERSION="${PROJECT_VERSION}" LEASEHOLD_BUILT_ON_CAF="${CAF_VERSION}")
target_include_directories(leasehold_app SYSTEM PRIVATE
  "${MICROHTTPD_INCLUDE_DIR}")
target_link_libraries(leasehold_app
  PUBLIC leasehold_process leasehold::network leasehold::config
  PRIVATE CLI11::CLI11 fmt::fmt nlohmann_json::nlohmann_json
          prometheus-cpp::core "${MICROHTTPD_LIBRARY}" leasehold_warnings)

add_executable(leasehold leasehold/main.cpp)
target_link_libraries(leasehold PRIVATE
  leasehold_app CLI11::CLI11 fmt::fmt leasehold_warnings)

add_dependencies(leasehold lease-guard)

install(TARGETS leasehold)

# The program writes its own manual page and completion, so that they say what
# it understands.
set(described_files)
file(MAKE_DIRECTORY "${CMAKE_CURRENT_BINARY_DIR}/described")
function(leasehold_describe file folder)
  set(path "${CMAKE_CURRENT_BINARY_DIR}/described/${file}")
  add_custom_command(OUTPUT "${path}"
    COMMAND leasehold ${ARGN} > "${path}" DEPENDS leasehold VERBATIM)
  install(FILES "${path}" DESTINATION "${folder}")
  set(described_files ${described_files} "${path}" PARENT_SCOPE)
endfunction()
leasehold_describe(leasehold.1 "${CMAKE_INSTALL_MANDIR}/man1" __manual)
leasehold_describe(leasehold.yaml.5 "${CMAKE_INSTALL_MANDIR}/man5"
  __manual leasehold.yaml)
leasehold_describe(leasehold
  "${CMAKE_INSTALL_DATADIR}/bash-completion/completions" completion bash)
leasehold_describe(_leasehold
  "${CMAKE_INSTALL_DATADIR}/zsh/vendor-completions" completion zsh)
leasehold_describe(leasehold.fish
  "${CMAKE_INSTALL_DATADIR}/fish/vendor_completions.d" completion fish)
add_custom_target(leasehold_descriptions ALL DEPENDS ${described_files})
