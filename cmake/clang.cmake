# The toolchain of the builds that need Clang. It compiles against the standard library in CUSTOS_GCC_FOLDER,
# by default that of the `g++` in the PATH. Clang would otherwise take Debian's older one.
set(CMAKE_CXX_COMPILER clang++-22)
set(CMAKE_C_COMPILER clang-22)
set(CMAKE_LINKER_TYPE LLD)

if(NOT CUSTOS_GCC_FOLDER)
  execute_process(COMMAND g++ -print-libgcc-file-name OUTPUT_VARIABLE libgcc OUTPUT_STRIP_TRAILING_WHITESPACE
    COMMAND_ERROR_IS_FATAL ANY)
  cmake_path(GET libgcc PARENT_PATH gcc_folder)
  cmake_path(NORMAL_PATH gcc_folder)
  set(CUSTOS_GCC_FOLDER "${gcc_folder}" CACHE PATH "The folder with GCC's libgcc.a")
endif()
set(CMAKE_TRY_COMPILE_PLATFORM_VARIABLES CUSTOS_GCC_FOLDER)
# Every command gets this option, whatever flags a preset sets.
list(APPEND CMAKE_CXX_COMPILER "--gcc-install-dir=${CUSTOS_GCC_FOLDER}")
