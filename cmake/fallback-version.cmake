# Accept any version here. The module that fallback.cmake includes checks it.
set(PACKAGE_VERSION_COMPATIBLE ON)
