# Installs the libraries, with files for find_package and pkg-config. Each part
# is installed only if it was built.
#
# Install components: program, library (shared libraries), development,
# c_library, c_development and python.

include(CMakePackageConfigHelpers)
include("${CMAKE_CURRENT_LIST_DIR}/LeaseholdPkgConfig.cmake")

set(package_dir "${CMAKE_INSTALL_LIBDIR}/cmake/leasehold")

# Adds the shared form of a static component, from the same object files.
function(leasehold_add_shared name)
  set(static leasehold_${name})
  set(target ${static}_shared)
  foreach(property TYPE leasehold_is_store leasehold_public leasehold_private)
    get_property(${property} TARGET ${static} PROPERTY ${property})
  endforeach()
  foreach(list leasehold_public leasehold_private)
    list(TRANSFORM ${list} REPLACE "^leasehold::(.*)" "leasehold_\\1_shared")
  endforeach()
  if(TYPE STREQUAL "INTERFACE_LIBRARY")
    add_library(${target} INTERFACE)
    target_link_libraries(${target} INTERFACE ${leasehold_public})
  else()
    add_library(${target} SHARED $<TARGET_OBJECTS:${static}>)
    if(TARGET ${static}_base)
      target_sources(${target} PRIVATE $<TARGET_OBJECTS:${static}_base>)
    endif()
    set_target_properties(${target} PROPERTIES LINKER_LANGUAGE CXX)
    target_link_libraries(${target}
      PUBLIC ${leasehold_public} PRIVATE ${leasehold_private})
    target_link_options(${target} PRIVATE LINKER:--no-undefined)
  endif()
  target_compile_features(${target} INTERFACE cxx_std_23)
  if(leasehold_is_store)
    leasehold_keep_flag(flag ${name} ON "\"$<TARGET_FILE:leasehold::${name}>\"")
    target_link_libraries(${target} INTERFACE "$<INSTALL_INTERFACE:${flag}>")
  endif()
  target_include_directories(${target} INTERFACE
    $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)
  leasehold_name_library(${target} ${name})
endfunction()

# The libraries that make up a component: itself, or those that it bundles.
function(leasehold_libraries_of result name suffix)
  get_target_property(type leasehold_${name} TYPE)
  set(found leasehold_${name}${suffix})
  if(type STREQUAL "INTERFACE_LIBRARY")
    get_target_property(found leasehold_${name} leasehold_public)
    list(FILTER found INCLUDE REGEX "^leasehold::")
    list(TRANSFORM found REPLACE "^leasehold::(.*)" "leasehold_\\1${suffix}")
  endif()
  set(${result} ${found} PARENT_SCOPE)
endfunction()

function(leasehold_install_component name kind suffix)
  leasehold_libraries_of(libraries ${name} "${suffix}")
  leasehold_install_if_built(${libraries})
  # If a shared library is built beside the static one, it gets no .so symlink,
  # so that -lNAME links the static one.
  set(link NAMELINK_COMPONENT development)
  if(suffix)
    set(link NAMELINK_SKIP)
  endif()
  install(TARGETS leasehold_${name}${suffix} EXPORT leasehold_${name}_${kind}
    LIBRARY COMPONENT library ${link}
    ARCHIVE COMPONENT development
    FILE_SET HEADERS COMPONENT development)
  install(EXPORT leasehold_${name}_${kind} NAMESPACE leasehold::
    DESTINATION "${package_dir}/${kind}" FILE ${name}.cmake
    COMPONENT development)
  leasehold_write_pkg_config(files ${name} ${kind})
  if(NOT suffix)
    install(FILES ${files} DESTINATION "${CMAKE_INSTALL_LIBDIR}/pkgconfig"
      COMPONENT development)
  endif()
  leasehold_end_install_if()
endfunction()

set(default_kind static)
if(BUILD_SHARED_LIBS)
  set(default_kind shared)
endif()

get_property(components GLOBAL PROPERTY leasehold_components)
set(component_table)
foreach(name IN LISTS components)
  get_property(why GLOBAL PROPERTY leasehold_absent_${name})
  if(why)
    string(APPEND component_table "set(_leasehold_${name}_absent \"${why}\")\n")
    continue()
  endif()
  foreach(scope public private)
    get_target_property(needs leasehold_${name} leasehold_${scope})
    string(APPEND component_table "set(_leasehold_${name}_${scope} ${needs})\n")
  endforeach()
  leasehold_install_component(${name} ${default_kind} "")
  if(LEASEHOLD_SHARED_TOO AND NOT BUILD_SHARED_LIBS)
    leasehold_add_shared(${name})
    leasehold_install_component(${name} shared _shared)
  endif()
endforeach()

list(APPEND components c)
if(TARGET leasehold_c)
  include("${CMAKE_CURRENT_LIST_DIR}/LeaseholdInstallBindings.cmake")
endif()

configure_package_config_file(cmake/leaseholdConfig.cmake.in
  leaseholdConfig.cmake INSTALL_DESTINATION "${package_dir}")
# A program that asks for an earlier minor version gets this one. If it uses
# something that has gone, the compiler says so.
write_basic_package_version_file(leaseholdConfigVersion.cmake
  COMPATIBILITY SameMajorVersion)

leasehold_install_if_built(leasehold_backends)
# The find modules stand in for CMake packages that Debian does not ship.
install(FILES
  "${PROJECT_BINARY_DIR}/leaseholdConfig.cmake"
  "${PROJECT_BINARY_DIR}/leaseholdConfigVersion.cmake"
  cmake/FindCAF.cmake cmake/FindCctz.cmake cmake/FindHiredis.cmake
  cmake/FindNghttp2.cmake cmake/FindProtozero.cmake cmake/FindSOCI.cmake
  cmake/LeaseholdCompiler.cmake cmake/LeaseholdDebian.cmake
  cmake/LeaseholdDependencies.cmake cmake/LeaseholdFindLibrary.cmake
  packaging/debian-packages.txt
  DESTINATION "${package_dir}" COMPONENT development)
foreach(package CAF SOCI)
  install(FILES cmake/fallback.cmake RENAME ${package}Config.cmake
    DESTINATION "${package_dir}/fallback" COMPONENT development)
  install(FILES cmake/fallback-version.cmake RENAME ${package}ConfigVersion.cmake
    DESTINATION "${package_dir}/fallback" COMPONENT development)
endforeach()
leasehold_end_install_if()

leasehold_install_if_built(leasehold_actors)
install(DIRECTORY examples DESTINATION "${CMAKE_INSTALL_DATADIR}/leasehold"
  USE_SOURCE_PERMISSIONS COMPONENT development
  REGEX "/examples/(CMakeLists.txt|c|word-count)$|/(build|__pycache__)$" EXCLUDE)
leasehold_end_install_if()
