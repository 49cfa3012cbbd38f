# The module that fallback.cmake includes checks the version.
set(PACKAGE_VERSION_COMPATIBLE ON)
