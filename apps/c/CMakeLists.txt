# One shared library with the actors and all stores inside.
leasehold_sources(sources .)
add_library(leasehold_c SHARED ${sources})
leasehold_unity(leasehold_c)
add_library(leasehold::c ALIAS leasehold_c)
target_sources(leasehold_c PUBLIC FILE_SET HEADERS FILES leasehold.h)
target_compile_definitions(leasehold_c PRIVATE
  LEASEHOLD_VERSION="${PROJECT_VERSION}")
target_link_libraries(leasehold_c PRIVATE $<BUILD_INTERFACE:OpenSSL::Crypto>
  $<BUILD_INTERFACE:leasehold::network> $<BUILD_INTERFACE:leasehold_warnings>)
leasehold_use_system_runtime(leasehold_c)
# A sanitizer would report the copying of the gaps between variables.
if(NOT LEASEHOLD_SANITIZE)
  target_sources(leasehold_c PRIVATE ../libraries/own_pages.cpp)
endif()

# The library is never unloaded, since its threads may outlive a dlclose.
set(exports "${CMAKE_CURRENT_SOURCE_DIR}/exports.map")
target_link_options(leasehold_c PRIVATE LINKER:--exclude-libs,ALL
  "LINKER:--version-script=${exports}" LINKER:-z,nodelete LINKER:--as-needed)
set_target_properties(leasehold_c PROPERTIES
  LINK_DEPENDS "${exports}" EXPORT_NAME c
  VERSION ${PROJECT_VERSION} SOVERSION 0 INSTALL_RPATH "$ORIGIN")
