# What tidy.py gives to clang-tidy: a plug-in, and the headers of libraries, precompiled.
find_path(CLANG_TIDY_INCLUDE_DIR clang-tidy/ClangTidyCheck.h HINTS /usr/lib/llvm-14/include REQUIRED)
add_library(skip_libraries MODULE skip_libraries.cpp)
target_include_directories(skip_libraries SYSTEM PRIVATE "${CLANG_TIDY_INCLUDE_DIR}")
target_link_libraries(skip_libraries PRIVATE custos_options)

# A header that CMake precompiles serves one target. This one has what any of them defines.
add_custom_command(OUTPUT libraries.pch DEPENDS libraries.hpp DEPFILE libraries.d
  COMMAND "${CMAKE_CXX_COMPILER}" -std=c++20 -fPIC -fstack-protector-strong -Xclang -fno-cxx-modules
          "-D$<JOIN:$<TARGET_PROPERTY:cli_actor_tests,COMPILE_DEFINITIONS>,;-D>" -DGTEST_HAS_PTHREAD=1
          -fpch-instantiate-templates -MD -MF libraries.d -o libraries.pch
          -x c++-header "${CMAKE_CURRENT_SOURCE_DIR}/libraries.hpp"
  COMMAND_EXPAND_LISTS VERBATIM)
add_custom_target(lint_tools DEPENDS skip_libraries libraries.pch)
