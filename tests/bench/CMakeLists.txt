foreach(name batch_gain callers checkpoint_time entity_bench gate_cost handoff
  hold_leases lock_pairs)
  add_executable(${name} ${name}.cpp)
  target_link_libraries(${name} PRIVATE
    leasehold::network leasehold_warnings)
endforeach()
target_link_libraries(entity_bench PRIVATE CAF::io)
target_include_directories(hold_leases PRIVATE "${PROJECT_SOURCE_DIR}/tests")
