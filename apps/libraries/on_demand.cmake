# Makes the program load large libraries only when it first calls them. Each has
# a file here with stand-ins for its functions. A function without one still
# works, but brings its library back into every start.
#
# The property leasehold_on_demand of the program lists these libraries, which
# the tools that make packages cannot find by themselves.

add_library(leasehold_on_demand STATIC libraries/on_demand.cpp)
target_include_directories(leasehold_on_demand PRIVATE
  "${CMAKE_CURRENT_SOURCE_DIR}")
target_link_libraries(leasehold_on_demand PRIVATE
  leasehold::backends leasehold_warnings ${CMAKE_DL_LIBS})

function(leasehold_load_on_demand name target file)
  get_property(absent GLOBAL PROPERTY leasehold_absent_${name})
  execute_process(COMMAND "${CMAKE_OBJDUMP}" -p "${file}"
    OUTPUT_VARIABLE headers ERROR_QUIET)
  # A static library has no SONAME, and cannot be loaded on demand.
  if(absent OR NOT headers MATCHES "SONAME +([^\n]+)")
    return()
  endif()
  cmake_path(REPLACE_FILENAME file "${CMAKE_MATCH_1}")
  string(TOUPPER ${name} word)
  target_sources(leasehold_on_demand PRIVATE libraries/${name}.cpp)
  target_compile_definitions(leasehold_on_demand PRIVATE
    LEASEHOLD_${word}_FILE="${CMAKE_MATCH_1}")
  target_link_libraries(leasehold_on_demand PRIVATE ${target})
  set_property(TARGET leasehold APPEND PROPERTY leasehold_on_demand "${file}")
endfunction()

leasehold_load_on_demand(http Microhttpd::microhttpd "${MICROHTTPD_LIBRARY}")
# If our own libraries are shared, they depend on these libraries directly, so
# loading them on demand would save nothing.
if(NOT BUILD_SHARED_LIBS)
  leasehold_load_on_demand(etcd Nghttp2::nghttp2 "${NGHTTP2_LIBRARY}")
  leasehold_load_on_demand(mysql SOCI::mysql "${SOCI_mysql_LIBRARY}")
  leasehold_load_on_demand(postgresql PostgreSQL::PostgreSQL
    "${PostgreSQL_LIBRARY_RELEASE}")
  leasehold_load_on_demand(redis Hiredis::hiredis "${HIREDIS_LIBRARY}")
  leasehold_load_on_demand(tls OpenSSL::SSL "${OPENSSL_SSL_LIBRARY}")
endif()

# The stand-ins take precedence over the real libraries, and are not exported
# from the program.
target_link_options(leasehold PRIVATE LINKER:--as-needed
  "LINKER:--exclude-libs,$<TARGET_FILE_NAME:leasehold_on_demand>")
target_link_libraries(leasehold PRIVATE
  "$<LINK_LIBRARY:WHOLE_ARCHIVE,leasehold_on_demand>")
