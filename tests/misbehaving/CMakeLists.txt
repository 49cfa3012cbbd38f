if(NOT TARGET leasehold OR NOT TARGET leasehold_c OR LEASEHOLD_SANITIZE)
  return()
endif()

add_executable(misbehaving_service service.cpp)
target_link_libraries(misbehaving_service PRIVATE
  leasehold::actors leasehold::sql leasehold_warnings)
leasehold_use_precompiled(misbehaving_service)

leasehold_test(misbehaving.table
  COMMAND "${Python3_EXECUTABLE}" -B "${CMAKE_CURRENT_SOURCE_DIR}/run.py"
          "${PROJECT_BINARY_DIR}"
  NEEDS leasehold leasehold_c misbehaving_service)
# The table runs alone, because it says how soon a standby takes over.
set_tests_properties(misbehaving.table PROPERTIES
  LABELS "ordinary;realtime" TIMEOUT 900 RUN_SERIAL ON)
