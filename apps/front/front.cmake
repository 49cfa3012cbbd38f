# Makes `leasehold` a small front, and leasehold_program the module that it
# loads (ADR 67).

# The module has the same place beside the front before and after installing.
set(libraries ../lib)
if(LEASEHOLD_INSTALL)
  file(RELATIVE_PATH libraries "${CMAKE_INSTALL_FULL_BINDIR}"
    "${CMAKE_INSTALL_FULL_LIBDIR}")
endif()
cmake_path(SET folder NORMALIZE "${CMAKE_CURRENT_BINARY_DIR}/${libraries}/leasehold")
cmake_path(IS_PREFIX PROJECT_BINARY_DIR "${folder}" is_in_build)
if(NOT is_in_build)
  set(folder "${CMAKE_CURRENT_BINARY_DIR}")
endif()

foreach(part leasehold_process leasehold_app)
  set_target_properties(${part} PROPERTIES POSITION_INDEPENDENT_CODE ON)
  target_compile_options(${part} PRIVATE -fno-semantic-interposition)
endforeach()

set(exports "${CMAKE_CURRENT_LIST_DIR}/exports.map")
add_library(leasehold_program MODULE leasehold/main.cpp)
set_target_properties(leasehold_program PROPERTIES PREFIX "" OUTPUT_NAME program
  LIBRARY_OUTPUT_DIRECTORY "${folder}" LINK_DEPENDS "${exports}")
target_link_options(leasehold_program PRIVATE
  "LINKER:--version-script=${exports}"
  LINKER:-Bsymbolic,--no-undefined,--build-id)
# The loader searches in this order, and most symbols are in these.
target_link_libraries(leasehold_program PRIVATE -Wl,--push-state,--no-as-needed
  "$<TARGET_LINKER_FILE:CAF::core>" stdc++ -Wl,--pop-state)

add_custom_command(OUTPUT module_copy.cpp
  COMMAND "${CMAKE_COMMAND}" "-Dmodule=$<TARGET_FILE:leasehold_program>"
          "-Dstrip=${CMAKE_STRIP}"
          "-Doutput=${CMAKE_CURRENT_BINARY_DIR}/module_copy.cpp"
          -P "${CMAKE_CURRENT_LIST_DIR}/embed.cmake"
  DEPENDS leasehold_program front/embed.cmake VERBATIM)
set_source_files_properties("${CMAKE_CURRENT_BINARY_DIR}/module_copy.cpp"
  PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON COMPILE_OPTIONS -fno-lto)

# It loads only the C library, so it compiles what it shares once more.
add_executable(leasehold module_copy.cpp
  leasehold/exit_code.cpp
  leasehold/process/base64.cpp
  leasehold/process/checkpoint/checkpoint_client.cpp
  leasehold/process/checkpoint/checkpoint_protocol.cpp
  leasehold/process/descriptor.cpp
  leasehold/process/guard/descendants.cpp
  leasehold/process/shortage.cpp
  leasehold/process/signals.cpp
  leasehold/startup/in_run.cpp
  leasehold/startup/startup.cpp
  leasehold/text/escape.cpp
  leasehold/text/output.cpp
  front/module.cpp
  front/main.cpp)
set_target_properties(leasehold PROPERTIES BUILD_WITH_INSTALL_RPATH ON
  UNITY_BUILD ${LEASEHOLD_UNITY} UNITY_BUILD_BATCH_SIZE 0)
target_include_directories(leasehold PRIVATE "${CMAKE_CURRENT_SOURCE_DIR}")
target_compile_definitions(leasehold PRIVATE
  LEASEHOLD_MODULE="${libraries}/leasehold/program.so")
target_compile_options(leasehold PRIVATE -ffunction-sections -fdata-sections)
target_link_options(leasehold PRIVATE -static-libstdc++ -static-libgcc
  LINKER:--gc-sections,--as-needed)
target_link_libraries(leasehold PRIVATE leasehold::backends fmt::fmt-header-only
  nlohmann_json::nlohmann_json leasehold_warnings ${CMAKE_DL_LIBS})
