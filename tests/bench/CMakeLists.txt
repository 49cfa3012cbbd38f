foreach(name batch_gain gate_cost handoff hold_leases lock_pairs pool_slots)
  add_executable(${name} ${name}.cpp)
  target_link_libraries(${name} PRIVATE
    leasehold::network leasehold_warnings)
endforeach()
