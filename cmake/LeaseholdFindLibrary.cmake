# The body of a find module, for a library without a usable CMake package.
#
#   leasehold_find_library(Name HEADER [HEADER_ONLY])
#
# sets Name_FOUND, caches NAME_INCLUDE_DIR and NAME_LIBRARY, and imports the
# target Name::name.

include(FindPackageHandleStandardArgs)

function(leasehold_find_library package header)
  string(TOLOWER ${package} name)
  string(TOUPPER ${package} prefix)
  find_path(${prefix}_INCLUDE_DIR ${header})
  set(required ${prefix}_INCLUDE_DIR)
  set(kind INTERFACE)
  if(NOT ARGN MATCHES "^HEADER_ONLY$")
    find_library(${prefix}_LIBRARY ${name})
    list(PREPEND required ${prefix}_LIBRARY)
    set(kind UNKNOWN)
  endif()
  mark_as_advanced(${required})
  find_package_handle_standard_args(${package} REQUIRED_VARS ${required})
  set(${package}_FOUND ${${package}_FOUND} PARENT_SCOPE)
  set(${prefix}_FOUND ${${package}_FOUND} PARENT_SCOPE)

  if(${package}_FOUND AND NOT TARGET ${package}::${name})
    add_library(${package}::${name} ${kind} IMPORTED)
    set_target_properties(${package}::${name} PROPERTIES
      IMPORTED_LOCATION "${${prefix}_LIBRARY}"
      INTERFACE_INCLUDE_DIRECTORIES "${${prefix}_INCLUDE_DIR}")
  endif()
endfunction()

# leasehold_read_version(Name HEADER MACRO...)
#
# Sets Name_VERSION to the values of the MACROs in HEADER, joined by dots.
function(leasehold_read_version package header)
  string(TOUPPER ${package} prefix)
  set(file "${${prefix}_INCLUDE_DIR}/${header}")
  set(parts "")
  if(EXISTS "${file}")
    foreach(name IN LISTS ARGN)
      file(STRINGS "${file}" line REGEX "^#define ${name} ")
      if(line MATCHES "${name} +\"?([0-9][0-9.xA-Fa-f]*)")
        list(APPEND parts ${CMAKE_MATCH_1})
      endif()
    endforeach()
  endif()
  list(JOIN parts . version)
  set(${package}_VERSION "${version}" PARENT_SCOPE)
endfunction()
