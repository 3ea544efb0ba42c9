# Settings that only shorten the build.

find_program(CCACHE ccache)
if(CCACHE AND NOT CUSTOS_SHARED_CODE)
  set(CMAKE_CXX_COMPILER_LAUNCHER "${CCACHE}")
  # ccache does not recognise GCC behind a script named c++, and would then share no precompiled header.
  if(CMAKE_CXX_COMPILER_ID STREQUAL GNU)
    list(PREPEND CMAKE_CXX_COMPILER_LAUNCHER env CCACHE_COMPILERTYPE=gcc)
  endif()
endif()

# The files of a batch share their template instantiations, which cost more than optimising does.
set(CMAKE_UNITY_BUILD_BATCH_SIZE 32)

# Compiles the files of a target in batches if CUSTOS_UNITY is on. A batch includes its files by their whole
# paths. The option keeps those out of assertions, so that ccache finds what another clone has compiled.
function(custos_compile_in_batches target)
  set_target_properties(${target} PROPERTIES UNITY_BUILD ${CUSTOS_UNITY})
  target_compile_options(${target} PRIVATE "-fmacro-prefix-map=${CMAKE_SOURCE_DIR}/=")
endfunction()

if(CUSTOS_SHARED_CODE)
  # Each room is one batch. The size is a multiple of the usual one, so this build finds all clashes of names.
  set(CMAKE_UNITY_BUILD_BATCH_SIZE 192)
elseif(CMAKE_CXX_COMPILER_ID STREQUAL Clang)
  # Clang writes times and paths into a precompiled header. In a fresh clone, ccache would then find
  # nothing for the files that use it.
  set(CMAKE_DISABLE_PRECOMPILE_HEADERS ON)
else()
  # GCC collects no garbage below this size. That saves time, but only if every core has the memory.
  cmake_host_system_information(RESULT memory_mib QUERY TOTAL_PHYSICAL_MEMORY)
  cmake_host_system_information(RESULT cores QUERY NUMBER_OF_LOGICAL_CORES)
  math(EXPR mib_per_core "${memory_mib} / ${cores}")
  if(mib_per_core GREATER 6000)
    add_compile_options(--param=ggc-min-heapsize=3145728)
  endif()
endif()
