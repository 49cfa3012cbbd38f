# leasehold_sources(VARIABLE FOLDER...)
#
# All sources below the folders, so that a new file needs no entry in a list.
function(leasehold_sources variable)
  list(TRANSFORM ARGN APPEND "/*.cpp")
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS
    RELATIVE "${CMAKE_CURRENT_SOURCE_DIR}" ${ARGN})
  set(${variable} ${sources} PARENT_SCOPE)
endfunction()

# leasehold_unity(TARGET)
#
# With LEASEHOLD_UNITY the sources of each folder are one translation unit, so
# the templates of CAF, CLI11 and nlohmann-json are instantiated once per folder.
# File-local names must therefore be unique within their folder.
function(leasehold_unity target)
  get_target_property(sources ${target} SOURCES)
  foreach(source IN LISTS sources)
    cmake_path(GET source PARENT_PATH folder)
    cmake_path(GET folder FILENAME group)
    set_source_files_properties("${source}" PROPERTIES UNITY_GROUP "${group}_all")
  endforeach()
  if(LEASEHOLD_UNITY)
    set_target_properties(${target} PROPERTIES
      UNITY_BUILD ON UNITY_BUILD_MODE GROUP)
  endif()
endfunction()

# leasehold_shared_unit(NAME FOLDER...)
#
# After leasehold_unity: makes one translation unit of several folders, with
# their subfolders, that instantiate the same templates.
function(leasehold_shared_unit name)
  if(NOT LEASEHOLD_UNITY STREQUAL "FOLDER")
    leasehold_sources(sources ${ARGN})
    set_source_files_properties(${sources} PROPERTIES UNITY_GROUP ${name}_all)
  endif()
endfunction()

# leasehold_unit_flags(TARGET FLAGS UNIT...)
#
# Compiles the units with further flags. They go on the generated files, because
# CMake takes a source that has flags of its own out of its unit.
function(leasehold_unit_flags target flags)
  set(folder "${CMAKE_CURRENT_BINARY_DIR}/CMakeFiles/${target}.dir/Unity")
  foreach(name IN LISTS ARGN)
    set_source_files_properties("${folder}/unity_${name}_all_cxx.cxx" PROPERTIES
      COMPILE_OPTIONS "${flags}")
  endforeach()
endfunction()

# One library that users can link.
#
#   leasehold_add_component(actors
#     ABOUT   "Actors, blocking calls and locks"
#     HEADERS leasehold/messages.hpp ...     # relative to BASE, or this folder
#     PRIVATE_HEADERS ...                    # installed, but no interface
#     SOURCES leasehold/renewal/hold.cpp ...
#     ON_TOP  /entities/                     # matches some of the sources
#     PUBLIC  leasehold::backends CAF::core
#     PRIVATE ...)
#
# defines the target leasehold_actors, its alias leasehold::actors, and a file
# set of public headers whose include path is their namespace path. A generated
# check compiles each header on its own. Without sources it is a library of
# headers. A STORE is kept by the linker although nothing calls it.
#
# The leasehold program needs none of the sources that ON_TOP matches. The others
# are also the object library leasehold_NAME_base, which the program links.
#
# If leasehold_without_NAME is set, or a dependency is missing, the component is
# left out: whatever links it fails to build, with the reason.
function(leasehold_add_component name)
  cmake_parse_arguments(arg "STORE" "ABOUT;BASE;ON_TOP"
    "HEADERS;PRIVATE_HEADERS;SOURCES;PUBLIC;PRIVATE" ${ARGN})
  set(target leasehold_${name})
  set_property(GLOBAL APPEND PROPERTY leasehold_components ${name})
  leasehold_why_not(why ${name} ${arg_PUBLIC} ${arg_PRIVATE})
  if(why)
    leasehold_leave_out(${name} "${why}")
    return()
  endif()
  set(scope PUBLIC)
  if(arg_SOURCES)
    set(base)
    if(arg_ON_TOP)
      set(base ${arg_SOURCES})
      list(FILTER base EXCLUDE REGEX "${arg_ON_TOP}")
      list(REMOVE_ITEM arg_SOURCES ${base})
    endif()
    add_library(${target} ${arg_SOURCES})
    leasehold_unity(${target})
    if(base)
      leasehold_add_base(${target} "${base}" "${arg_PUBLIC}" "${arg_PRIVATE}")
    endif()
    if(BUILD_SHARED_LIBS)
      # The program and the C library load it.
      leasehold_use_system_runtime(${target})
    endif()
    # Otherwise g++ inlines no function that a shared library exports.
    target_compile_options(${target} PRIVATE
      $<$<CXX_COMPILER_ID:GNU>:-fno-semantic-interposition>)
    target_link_libraries(${target}
      PRIVATE ${arg_PRIVATE} $<BUILD_INTERFACE:leasehold_warnings>)
  else()
    set(scope INTERFACE)
    add_library(${target} INTERFACE)
  endif()
  add_library(leasehold::${name} ALIAS ${target})
  if(NOT arg_BASE)
    set(arg_BASE "${CMAKE_CURRENT_SOURCE_DIR}")
  endif()
  if(arg_HEADERS)
    list(TRANSFORM arg_HEADERS PREPEND "${arg_BASE}/")
    list(TRANSFORM arg_PRIVATE_HEADERS PREPEND "${arg_BASE}/")
    target_sources(${target} ${scope} FILE_SET HEADERS BASE_DIRS "${arg_BASE}"
      FILES ${arg_HEADERS} ${arg_PRIVATE_HEADERS})
    set_target_properties(${target} PROPERTIES leasehold_headers "${arg_HEADERS}")
  endif()
  target_compile_features(${target} ${scope} cxx_std_23)
  target_link_libraries(${target} ${scope} ${arg_PUBLIC})
  if(arg_STORE)
    leasehold_keep_flag(flag ${name} "${BUILD_SHARED_LIBS}"
      "\"$<TARGET_FILE:leasehold::${name}>\"")
    target_link_libraries(${target} INTERFACE "${flag}")
  endif()
  set_target_properties(${target} PROPERTIES
    VERIFY_INTERFACE_HEADER_SETS ON
    # Also a static one may become a part of somebody's shared library.
    POSITION_INDEPENDENT_CODE ON
    leasehold_is_store ${arg_STORE}
    leasehold_about "${arg_ABOUT}"
    leasehold_public "${arg_PUBLIC}"
    leasehold_private "${arg_PRIVATE}")
  leasehold_name_library(${target} ${name})
  if(NOT PROJECT_IS_TOP_LEVEL)
    set_target_properties(${target} PROPERTIES EXCLUDE_FROM_ALL ON)
  endif()
endfunction()

# Adds `sources` to a component by way of an object library with the same flags.
function(leasehold_add_base target sources public private)
  set(base ${target}_base)
  add_library(${base} OBJECT EXCLUDE_FROM_ALL ${sources})
  leasehold_unity(${base})
  target_sources(${target} PRIVATE $<TARGET_OBJECTS:${base}>)
  foreach(property COMPILE_DEFINITIONS COMPILE_OPTIONS)
    set_property(TARGET ${base} PROPERTY ${property}
      "$<TARGET_PROPERTY:${target},${property}>")
  endforeach()
  set_property(TARGET ${base} PROPERTY POSITION_INDEPENDENT_CODE ON)
  target_include_directories(${base} PUBLIC
    "$<TARGET_PROPERTY:${target},INTERFACE_INCLUDE_DIRECTORIES>")
  list(TRANSFORM public REPLACE "^leasehold::actors$" leasehold_actors_base)
  target_link_libraries(${base} PUBLIC ${public} PRIVATE ${private})
endfunction()

# The flag that makes a linker keep a store. It is one word, and works wherever
# it stands, because build tools reorder flags.
function(leasehold_keep_flag result name is_shared file)
  set(flag "-Wl,-u,leasehold_link_${name}")
  if(is_shared)
    set(flag "-Wl,--push-state,--no-as-needed,${file},--pop-state")
  endif()
  set(${result} "${flag}" PARENT_SCOPE)
endfunction()

function(leasehold_name_library target name)
  set_target_properties(${target} PROPERTIES
    EXPORT_NAME ${name}
    OUTPUT_NAME leasehold_${name}
    # Before 1.0 every minor version has its own binary interface.
    VERSION ${PROJECT_VERSION}
    SOVERSION ${PROJECT_VERSION_MAJOR}.${PROJECT_VERSION_MINOR}
    INSTALL_RPATH "$ORIGIN")
endfunction()

# Why a component with these dependencies cannot be built; empty if it can.
function(leasehold_why_not result name)
  set(why "${leasehold_without_${name}}")
  set(missing)
  foreach(dependency IN LISTS ARGN)
    if(why)
      break()
    elseif(dependency MATCHES "^leasehold::(.*)")
      get_property(why GLOBAL PROPERTY leasehold_absent_${CMAKE_MATCH_1})
    else()
      leasehold_find(missing ${dependency})
    endif()
  endforeach()
  if(missing)
    leasehold_describe(libraries packages ${missing})
    list(JOIN libraries " and " libraries)
    set(step "name the prefix in CMAKE_PREFIX_PATH")
    if(packages)
      set(step "install the Debian package ${packages}, or ${step}")
    endif()
    set(why "it needs ${libraries}: ${step}, and build leasehold again")
  endif()
  set(${result} "${why}" PARENT_SCOPE)
endfunction()

function(leasehold_leave_out name why)
  set_property(GLOBAL PROPERTY leasehold_absent_${name} "${why}")
  set(text "leasehold::${name} was left out: ${why}")
  message(STATUS "${text}")
  add_custom_target(leasehold_${name}_is_missing
    COMMAND "${CMAKE_COMMAND}" -E echo "error: ${text}"
    COMMAND "${CMAKE_COMMAND}" -E false VERBATIM)
  add_library(leasehold_${name} INTERFACE)
  add_dependencies(leasehold_${name} leasehold_${name}_is_missing)
  add_library(leasehold::${name} ALIAS leasehold_${name})
endfunction()

# The install rules from here to leasehold_end_install_if() apply only if these
# targets have been built.
function(leasehold_install_if_built)
  list(TRANSFORM ARGN REPLACE "(.+)" " AND EXISTS \"$<TARGET_FILE:\\1>\"")
  list(JOIN ARGN "" built)
  install(CODE "if(1${built})" ALL_COMPONENTS)
endfunction()

function(leasehold_end_install_if)
  install(CODE "endif()" ALL_COMPONENTS)
endfunction()
