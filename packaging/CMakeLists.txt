# What is installed with the program, and the packages of everything.

function(leasehold_install_with_program folder)
  install(FILES ${ARGN} DESTINATION "${folder}" COMPONENT program)
endfunction()

# Finds our shared libraries and, in the tarball, those of others. An RPATH,
# unlike a RUNPATH, also holds for what these need in turn.
file(RELATIVE_PATH libraries "${CMAKE_INSTALL_FULL_BINDIR}"
  "${CMAKE_INSTALL_FULL_LIBDIR}")
set(search "$ORIGIN/${libraries}/leasehold")
if(BUILD_SHARED_LIBS)
  list(APPEND search "$ORIGIN/${libraries}")
endif()
list(APPEND search ${CMAKE_INSTALL_RPATH})
set_target_properties(leasehold PROPERTIES INSTALL_RPATH "${search}")
target_link_options(leasehold PRIVATE LINKER:--disable-new-dtags)
# CMake would pad the path in the build with empty entries, which the loader
# takes for the current folder.
if(NOT BUILD_SHARED_LIBS)
  set_target_properties(leasehold PROPERTIES
    BUILD_WITH_INSTALL_RPATH ON INSTALL_RPATH_USE_LINK_PATH ON)
endif()
# A static program has no search path that could be set.
set_target_properties(lease-guard PROPERTIES BUILD_RPATH "" INSTALL_RPATH "")

leasehold_install_if_built(leasehold)
install(TARGETS leasehold COMPONENT program)
install(TARGETS lease-guard DESTINATION "${CMAKE_INSTALL_LIBEXECDIR}"
  COMPONENT program)

set(data "${CMAKE_INSTALL_DATADIR}")
set(described "${PROJECT_BINARY_DIR}/apps/described")
leasehold_install_with_program("${CMAKE_INSTALL_MANDIR}/man1"
  "${described}/leasehold.1")
leasehold_install_with_program("${CMAKE_INSTALL_MANDIR}/man5"
  "${described}/leasehold.yaml.5")
leasehold_install_with_program("${CMAKE_INSTALL_MANDIR}/man8" lease-guard.8)
leasehold_install_with_program("${data}/bash-completion/completions"
  "${described}/leasehold")
leasehold_install_with_program("${data}/zsh/vendor-completions"
  "${described}/_leasehold")
leasehold_install_with_program("${data}/fish/vendor_completions.d"
  "${described}/leasehold.fish")
leasehold_install_with_program("${data}/leasehold"
  leasehold.yaml ../docs/reference/leasehold.schema.json)
leasehold_install_with_program("${data}/leasehold/prometheus"
  prometheus/leasehold.rules.yml)
leasehold_install_with_program("${data}/leasehold/grafana"
  grafana/leasehold.json)
leasehold_install_with_program(lib/systemd/system
  systemd/leasehold-credentials.path systemd/leasehold-credentials.service
  systemd/leasehold-renew.service)

# One unit for /etc/leasehold/leasehold.yaml, and one for each other file there.
# They name the program, whose place is known only when it is installed.
install(CODE "
  set(LEASEHOLD_BINDIR [[${CMAKE_INSTALL_BINDIR}]])
  set(LEASEHOLD_LIBEXECDIR [[${CMAKE_INSTALL_LIBEXECDIR}]])
  get_filename_component(prefix \"\${CMAKE_INSTALL_PREFIX}/\" ABSOLUTE)
  cmake_path(ABSOLUTE_PATH LEASEHOLD_BINDIR BASE_DIRECTORY \"\${prefix}\")
  cmake_path(ABSOLUTE_PATH LEASEHOLD_LIBEXECDIR BASE_DIRECTORY \"\${prefix}\")
  file(READ [[${CMAKE_CURRENT_SOURCE_DIR}/systemd/leasehold.service.in]] text)
  set(folder \"\${prefix}/lib/systemd/system\")
  set(names leasehold %i)
  set(files leasehold.service leasehold@.service)
  foreach(LEASEHOLD_CONFIG_NAME file IN ZIP_LISTS names files)
    message(STATUS \"Installing: \$ENV{DESTDIR}\${folder}/\${file}\")
    string(CONFIGURE \"\${text}\" unit @ONLY)
    file(WRITE \"\$ENV{DESTDIR}\${folder}/\${file}\" \"\${unit}\")
    list(APPEND CMAKE_INSTALL_MANIFEST_FILES \"\${folder}/\${file}\")
  endforeach()" COMPONENT program)
leasehold_end_install_if()

if(PROJECT_IS_TOP_LEVEL)
  add_executable(wheel-launcher python/launcher.cpp)
  target_compile_features(wheel-launcher PRIVATE cxx_std_23)
  set_target_properties(wheel-launcher PROPERTIES BUILD_RPATH "")
  target_compile_definitions(wheel-launcher PRIVATE
    LEASEHOLD_VERSION="${PROJECT_VERSION}")
  target_compile_options(wheel-launcher PRIVATE -fno-exceptions)
  target_link_options(wheel-launcher PRIVATE -s LINKER:--as-needed)
  target_link_libraries(wheel-launcher PRIVATE leasehold_warnings)
  add_dependencies(leasehold wheel-launcher)
  include(cpack/packages.cmake)
endif()
