# With CUSTOS_SHARED_CODE, Clang turns the inline functions and templates of one precompiled header into one
# library, and leaves them out of all other objects. The linker drops what a program does not use.

# Adds the library NAME with the code of shared_code.hpp and of further HEADERS, which need the LINKS.
# The target NAME_header precompiles them.
function(custos_shared_code name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "" "HEADERS;LINKS")
  custos_precompile(${name}_header HEADERS "${PROJECT_SOURCE_DIR}/cmake/shared_code.hpp" ${arg_HEADERS}
    LINKS Boost::json custos_caf ${arg_LINKS} OPTIONS -fpch-codegen)
  set(header "${CMAKE_CURRENT_BINARY_DIR}/CMakeFiles/${name}_header.dir/cmake_pch.hxx.pch")
  add_custom_command(OUTPUT ${name}.o DEPENDS "${header}" COMMENT "Compiling ${name}" VERBATIM
    COMMAND "${CMAKE_CXX_COMPILER}" -fPIC -ffunction-sections -fdata-sections -c "${header}" -o ${name}.o)
  add_library(${name} STATIC EXCLUDE_FROM_ALL ${name}.o)
  set_target_properties(${name} PROPERTIES LINKER_LANGUAGE CXX)
  target_link_libraries(${name} INTERFACE Boost::json custos_caf)
endfunction()

# Compiles a target with the library SHARED if this build has it, and otherwise with the target of
# custos_precompile that may follow.
function(custos_use_headers target shared)
  if(CUSTOS_SHARED_CODE)
    target_precompile_headers(${target} REUSE_FROM ${shared}_header)
    target_link_libraries(${target} PRIVATE ${shared})
    # The header is precompiled as for a library.
    set_target_properties(${target} PROPERTIES POSITION_INDEPENDENT_CODE OFF)
    target_compile_options(${target} PRIVATE -fPIC)
  elseif(ARGN AND NOT CMAKE_DISABLE_PRECOMPILE_HEADERS)
    target_precompile_headers(${target} REUSE_FROM ${ARGN})
  endif()
endfunction()
