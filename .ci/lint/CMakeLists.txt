# Precompiles the headers of libraries for tidy.py.

# A header that CMake precompiles serves one target. This one has what any of them defines.
add_custom_command(OUTPUT libraries.pch DEPENDS libraries.hpp DEPFILE libraries.d
  COMMAND "${CMAKE_CXX_COMPILER}" "--gcc-install-dir=${CUSTOS_GCC_FOLDER}" -std=c++${CMAKE_CXX_STANDARD}
          -fPIC -fstack-protector-strong
          "-D$<JOIN:$<TARGET_PROPERTY:cli_actor_tests,COMPILE_DEFINITIONS>,;-D>" -DGTEST_HAS_PTHREAD=1
          -fpch-instantiate-templates -MD -MF libraries.d -o libraries.pch
          -x c++-header "${CMAKE_CURRENT_SOURCE_DIR}/libraries.hpp"
  COMMAND_EXPAND_LISTS VERBATIM)
add_custom_target(lint_tools DEPENDS libraries.pch)
