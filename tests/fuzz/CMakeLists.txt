# All that reads the bytes of others, with files that it met before. With clang
# (libclang-rt-22-dev) the same code is a fuzzer:
#
#   cmake -S . -B build/fuzz -G Ninja --toolchain cmake/clang.cmake \
#     -DCMAKE_BUILD_TYPE=Debug -DCMAKE_CXX_FLAGS_DEBUG="-O1 -g1" \
#     -DLEASEHOLD_FUZZ=ON -DLEASEHOLD_SANITIZE=address,undefined
#   ninja -C build/fuzz fuzz_text fuzz_program
#   FUZZ_TARGET=store_url build/fuzz/tests/fuzz/fuzz_text corpus-of-yours \
#     tests/fuzz/corpus/store_url
function(leasehold_add_fuzzer name)
  add_executable(fuzz_${name} ${name}.cpp driver.cpp)
  target_include_directories(fuzz_${name} PRIVATE "${PROJECT_SOURCE_DIR}/tests")
  target_link_libraries(fuzz_${name} PRIVATE ${ARGN} leasehold_warnings)
  if(LEASEHOLD_FUZZ)
    target_compile_definitions(fuzz_${name} PRIVATE LEASEHOLD_FUZZ)
    target_link_options(fuzz_${name} PRIVATE -fsanitize=fuzzer)
    return()
  endif()
  leasehold_test(fuzz.${name}
    COMMAND fuzz_${name} "${CMAKE_CURRENT_SOURCE_DIR}/corpus")
  set_tests_properties(fuzz.${name} PROPERTIES LABELS fuzz TIMEOUT 600)
endfunction()

leasehold_add_fuzzer(text
  leasehold::actors leasehold_config leasehold::sql leasehold_process
  proof_checker)
leasehold_add_fuzzer(program leasehold_app CLI11::CLI11)
