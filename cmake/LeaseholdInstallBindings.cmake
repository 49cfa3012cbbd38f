# Installs the C interface and the Python package, if the library was built.
# A part of LeaseholdInstall.cmake.

# In the tarball, the C library shares the program's bundled libraries. It uses
# an RPATH because that, unlike a RUNPATH, also applies to their dependencies.
set_property(TARGET leasehold_c APPEND PROPERTY
  INSTALL_RPATH "$ORIGIN/leasehold" ${CMAKE_INSTALL_RPATH})
target_link_options(leasehold_c PRIVATE LINKER:--disable-new-dtags)
# The README loads the library from the build. There CMake would pad the path
# with empty entries, which the loader takes for the current folder.
if(NOT BUILD_SHARED_LIBS)
  set_target_properties(leasehold_c PROPERTIES
    BUILD_WITH_INSTALL_RPATH ON INSTALL_RPATH_USE_LINK_PATH ON)
endif()

leasehold_install_if_built(leasehold_c)
install(TARGETS leasehold_c EXPORT leasehold_c
  LIBRARY COMPONENT c_library NAMELINK_COMPONENT c_development
  FILE_SET HEADERS COMPONENT c_development)
install(EXPORT leasehold_c NAMESPACE leasehold:: DESTINATION "${package_dir}"
  FILE c.cmake COMPONENT c_development)
leasehold_write_c_pkg_config("${PROJECT_BINARY_DIR}/pkgconfig/c/leasehold-c.pc")
install(DIRECTORY "${PROJECT_BINARY_DIR}/pkgconfig/c/"
  DESTINATION "${CMAKE_INSTALL_LIBDIR}/pkgconfig" COMPONENT c_development)
install(DIRECTORY examples/c
  DESTINATION "${CMAKE_INSTALL_DATADIR}/leasehold/examples"
  COMPONENT c_development PATTERN build EXCLUDE)

install(DIRECTORY apps/python/leasehold DESTINATION lib/python3/dist-packages
  COMPONENT python FILES_MATCHING PATTERN *.py PATTERN py.typed
  PATTERN __pycache__ EXCLUDE PATTERN .* EXCLUDE)
# Below /usr/local and ~/.local, Debian's Python searches only a folder with its
# version in the name. A path file there leads it to the package.
file(WRITE "${PROJECT_BINARY_DIR}/leasehold.pth" "../../python3/dist-packages\n")
install(CODE "set(path_file [[${PROJECT_BINARY_DIR}/leasehold.pth]])" COMPONENT python)
install(SCRIPT cmake/InstallPythonPath.cmake COMPONENT python)
leasehold_end_install_if()
