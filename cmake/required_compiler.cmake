# Stops the configuration unless the compiler uses the standard library of GCC 16 or later.
try_compile(custos_library_is_current SOURCE_FROM_CONTENT library.cpp
  "#include <version>\nstatic_assert(_GLIBCXX_RELEASE >= 16);\nint main() {}\n" NO_CACHE)
if(NOT custos_library_is_current)
  message(FATAL_ERROR "Custos needs GCC 16, but ${CMAKE_CXX_COMPILER} (${CMAKE_CXX_COMPILER_VERSION}) has an "
    "older standard library. Put GCC 16 first in the PATH, delete ${CMAKE_BINARY_DIR}, and configure again.")
endif()

# A GCC that is not the system's own has a newer standard library than the loader would find. Only the
# packages' build needs no path to it, because all its programs contain that library.
execute_process(COMMAND g++ -print-file-name=libstdc++.so OUTPUT_VARIABLE custos_standard_library
  OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
file(REAL_PATH "${custos_standard_library}" custos_standard_library)
cmake_path(GET custos_standard_library PARENT_PATH custos_standard_library_folder)
if(NOT custos_standard_library_folder MATCHES "^/usr/lib" AND (CUSTOS_TESTS OR NOT CUSTOS_STATIC))
  # With the newer tag, a test can still choose other libraries.
  add_link_options("LINKER:--enable-new-dtags,-rpath,${custos_standard_library_folder}")
endif()
