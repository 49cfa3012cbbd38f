foreach(name blocking lock quickstart worker)
  add_executable(${name} ${name}/${name}.cpp)
  target_link_libraries(${name} PRIVATE leasehold::actors leasehold::sql)
endforeach()

add_executable(nodes nodes/nodes.cpp)
target_link_libraries(nodes PRIVATE leasehold::network)
