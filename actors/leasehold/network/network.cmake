# A library of its own, because nothing else needs CAF::io.
leasehold_sources(sources leasehold)
list(FILTER sources INCLUDE REGEX "/network/")
leasehold_add_component(network
  ABOUT "Nodes, their clients, and entities across processes"
  HEADERS
    leasehold/network/connect.hpp
    leasehold/network/node.hpp
    leasehold/network/options.hpp
    leasehold/network/peers.hpp
  SOURCES ${sources}
  ON_TOP /peers.cpp
  PUBLIC leasehold::actors leasehold::sql
  PRIVATE CAF::io leasehold::tls)
set_property(TARGET leasehold_network APPEND PROPERTY COMPILE_DEFINITIONS
  LEASEHOLD_MINOR_VERSION="${PROJECT_VERSION_MAJOR}.${PROJECT_VERSION_MINOR}")
