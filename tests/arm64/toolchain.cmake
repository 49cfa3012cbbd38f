# Debian has no cross compiler of GCC 16. So this is clang, with the libstdc++ of
# that GCC, which the script `run` fetches, and Debian's libraries for arm64.
set(CMAKE_SYSTEM_NAME Linux)
set(CMAKE_SYSTEM_PROCESSOR aarch64)
set(CMAKE_CXX_COMPILER clang++-22)
file(GLOB gcc_folder "${CMAKE_CURRENT_LIST_DIR}/../../build/tools/arm64/lib/gcc/*/*")
set(CMAKE_CXX_FLAGS_INIT "--target=aarch64-linux-gnu --gcc-install-dir=${gcc_folder}")
set(CMAKE_CROSSCOMPILING_EMULATOR qemu-aarch64)
