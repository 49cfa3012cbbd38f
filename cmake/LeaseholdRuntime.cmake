# A compiler from outside of the system has a newer libstdc++ than the system.
# The program and the C library still run on that of the system, which their
# dependencies and hosts load anyway. They carry only the few functions that it
# lacks (ADR 35). Tests and examples load the compiler's.

# leasehold_use_system_runtime(TARGET)
function(leasehold_use_system_runtime target)
  if(TARGET leasehold_newer_functions)
    target_sources(${target} PRIVATE $<TARGET_OBJECTS:leasehold_newer_functions>)
    target_link_options(${target} PRIVATE "-L${PROJECT_BINARY_DIR}/runtime/system")
  endif()
endfunction()

# Sets `result` to the real path of one of the compiler's files, if it has that.
function(leasehold_find_in_compiler result name)
  separate_arguments(flags UNIX_COMMAND "${CMAKE_CXX_COMPILER_ARG1} ${CMAKE_CXX_FLAGS}")
  execute_process(COMMAND "${CMAKE_CXX_COMPILER}" ${flags} -print-file-name=${name}
    OUTPUT_VARIABLE file OUTPUT_STRIP_TRAILING_WHITESPACE)
  set(${result} "")
  if(IS_ABSOLUTE "${file}")
    file(REAL_PATH "${file}" ${result})
  endif()
  return(PROPAGATE ${result})
endfunction()

# Sets `result` to the system's libstdc++, if that serves our dependencies. Of
# several it takes the oldest, since other machines with this system lack one
# that was added here.
function(leasehold_find_system_runtime result)
  set(${result} "")
  foreach(folder "lib/${CMAKE_LIBRARY_ARCHITECTURE}" lib64 lib)
    file(GLOB files "/usr/${folder}/libstdc++.so.6.0.*[0-9]")
    if(files)
      break()
    endif()
  endforeach()
  if(files)
    list(SORT files COMPARE NATURAL)
    list(GET files 0 oldest)
    set(dependencies)
    foreach(target CAF::core Cctz::cctz prometheus-cpp::core SOCI::core
        yaml-cpp::yaml-cpp)
      if(TARGET ${target})
        list(APPEND dependencies ${target})
      endif()
    endforeach()
    try_compile(serves SOURCE_FROM_CONTENT main.cpp "int main() {}" NO_CACHE
      LINK_OPTIONS -nostdlib++ LINKER:--no-as-needed
      LINK_LIBRARIES ${dependencies} "${oldest}")
    if(serves)
      set(${result} "${oldest}")
    endif()
  endif()
  return(PROPAGATE ${result})
endfunction()

if(NOT PROJECT_IS_TOP_LEVEL)
  return()
endif()

block(PROPAGATE CMAKE_BUILD_RPATH CMAKE_INSTALL_RPATH)
  leasehold_find_in_compiler(runtime libstdc++.so.6)
  if(runtime AND NOT runtime MATCHES "^(/usr)?/lib")
    # Copies, because tests also run where the compiler is out of reach.
    set(folder "${PROJECT_BINARY_DIR}/runtime/compiler")
    file(MAKE_DIRECTORY "${folder}")
    foreach(name libgcc_s.so.1 libstdc++.so.6)
      leasehold_find_in_compiler(library ${name})
      if(library)
        file(COPY_FILE "${library}" "${folder}/${name}" ONLY_IF_DIFFERENT)
      endif()
    endforeach()
    list(APPEND CMAKE_BUILD_RPATH "${folder}")

    leasehold_find_in_compiler(archive libstdc++.a)
    leasehold_find_system_runtime(system)
    if(archive AND system AND NOT LEASEHOLD_SANITIZE)
      # The linker reads this script for -lstdc++. It takes from the archive
      # only what is still undefined. std::format also needs a function that the
      # system's libgcc_s may lack, so libgcc.a comes before that.
      file(CONFIGURE OUTPUT runtime/system/libstdc++.so
        CONTENT [[GROUP("@system@" "@archive@" -lgcc)]] @ONLY)
      add_library(leasehold_newer_functions OBJECT EXCLUDE_FROM_ALL
        apps/libraries/newer_functions.cpp)
      target_compile_features(leasehold_newer_functions PRIVATE cxx_std_23)
      target_link_libraries(leasehold_newer_functions PRIVATE leasehold_warnings)
      set_target_properties(leasehold_newer_functions PROPERTIES
        POSITION_INDEPENDENT_CODE ON)
    else()
      cmake_path(GET runtime PARENT_PATH folder)
      list(APPEND CMAKE_INSTALL_RPATH "${folder}")
      message(STATUS "leasehold: this build cannot run on the system's libstdc++, "
        "and will need that in ${folder}")
    endif()
  endif()
endblock()
