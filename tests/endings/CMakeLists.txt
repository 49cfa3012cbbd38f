if(NOT TARGET leasehold OR NOT TARGET leasehold_c OR LEASEHOLD_SANITIZE)
  return()
endif()

add_executable(ending_holder holder.cpp)
target_link_libraries(ending_holder PRIVATE
  leasehold::actors leasehold::sql SOCI::sqlite3 leasehold_warnings)
leasehold_use_precompiled(ending_holder)

add_executable(ending_job job.cpp)
target_link_libraries(ending_job PRIVATE leasehold::c leasehold_warnings)

leasehold_test(endings.table
  COMMAND "${Python3_EXECUTABLE}" -B "${CMAKE_CURRENT_SOURCE_DIR}/run.py"
          "${PROJECT_BINARY_DIR}"
  NEEDS leasehold leasehold_c ending_holder ending_job)
set_tests_properties(endings.table PROPERTIES
  LABELS "ordinary;realtime" TIMEOUT 900)
