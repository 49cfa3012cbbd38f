# Nodes are a library of their own, because only they need CAF::io and OpenSSL.
leasehold_sources(sources leasehold)
list(FILTER sources INCLUDE REGEX "/network/")
leasehold_add_component(network
  ABOUT "Nodes and their clients"
  HEADERS
    leasehold/network/connect.hpp
    leasehold/network/node.hpp
    leasehold/network/options.hpp
  SOURCES ${sources}
  PUBLIC leasehold::actors leasehold::sql
  PRIVATE CAF::io OpenSSL::SSL)
