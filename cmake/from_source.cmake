# Compiles libraries that Debian ships only as shared objects, from the source of the installed version.

# Adds the static library NAME. PATTERNS select its files in the source of the Debian package PACKAGE.
# Configuration fails if that source cannot be fetched.
function(custos_from_source name package)
  execute_process(COMMAND "${CMAKE_CURRENT_FUNCTION_LIST_DIR}/fetch_source.sh" ${package}
    OUTPUT_VARIABLE fetched OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
  # The link gives the files the same relative paths in every build, so the programs are reproducible.
  set(folder "${CMAKE_BINARY_DIR}/${name}.source")
  file(CREATE_LINK "${fetched}" "${folder}" SYMBOLIC)
  list(TRANSFORM ARGN PREPEND "${folder}/" OUTPUT_VARIABLE patterns)
  file(GLOB_RECURSE sources ${patterns})
  add_library(${name} STATIC EXCLUDE_FROM_ALL ${sources})
  # Their warnings and undefined behaviour are not ours to fix.
  target_compile_options(${name} PRIVATE -w -fno-sanitize=undefined -fstack-protector-strong
    -ffunction-sections -fdata-sections "-fmacro-prefix-map=${CMAKE_BINARY_DIR}/=")
  target_compile_definitions(${name} PRIVATE $<$<CONFIG:Release>:NDEBUG>)
  set_target_properties(${name} PROPERTIES CXX_STANDARD 17)
endfunction()

# Makes the imported TARGET link the archive FILE, and then the libraries that follow, in place of its
# shared object. The compiler's options stay the same, so one compiler cache serves both kinds of build.
function(custos_replace_library target file)
  get_target_property(configurations ${target} IMPORTED_CONFIGURATIONS)
  if(configurations)
    foreach(configuration IN LISTS configurations)
      set_property(TARGET ${target} PROPERTY IMPORTED_LOCATION_${configuration} "${file}")
    endforeach()
  endif()
  set_property(TARGET ${target} PROPERTY IMPORTED_LOCATION "${file}")
  set_property(TARGET ${target} APPEND PROPERTY INTERFACE_LINK_LIBRARIES ${ARGN})
endfunction()

# CMake would take the folder of such an archive for one with shared objects.
set(CMAKE_SKIP_BUILD_RPATH ON)

# Sanitizers need CAF compiled too: ThreadSanitizer reports races where it cannot see CAF's locks.
if(CUSTOS_WITH_CAF)
  custos_from_source(caf_core libcaf-dev libcaf_core/src/*.cpp)
  set_target_properties(caf_core PROPERTIES UNITY_BUILD ON)
  # Without optimisation, libstdc++ checks shared pointers, and CAF dereferences a null one to an empty tuple.
  target_compile_definitions(caf_core PRIVATE $<$<CONFIG:Debug>:_GLIBCXX_NO_ASSERTIONS>)
  custos_replace_library(CAF::core "${CMAKE_BINARY_DIR}/libcaf_core.a")
endif()
