# Nodes are a library of their own, because only they need CAF::io and OpenSSL.
if(NOT TARGET CAF::io OR NOT TARGET OpenSSL::SSL)
  if(LEASEHOLD_BUILD_APPS OR LEASEHOLD_BUILD_TESTS OR LEASEHOLD_BUILD_EXAMPLES)
    message(FATAL_ERROR "Nodes need CAF's I/O module and OpenSSL; on Debian, "
      "install libcaf-dev and libssl-dev")
  endif()
  return()
endif()

leasehold_sources(sources leasehold)
list(FILTER sources INCLUDE REGEX "/network/")
leasehold_add_component(network
  HEADERS
    leasehold/network/connect.hpp
    leasehold/network/node.hpp
    leasehold/network/options.hpp
  SOURCES ${sources}
  PUBLIC leasehold::actors leasehold::sql
  PRIVATE CAF::io OpenSSL::SSL)
