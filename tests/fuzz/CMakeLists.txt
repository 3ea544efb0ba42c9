# tests/fuzz/<name>_fuzz.cpp with its seeds in corpus/<name>/. `fuzzers` is all of them, and nothing that
# they do not link.
add_custom_target(fuzzers)
file(GLOB fuzz_sources CONFIGURE_DEPENDS *_fuzz.cpp)
foreach(source IN LISTS fuzz_sources)
  get_filename_component(target "${source}" NAME_WE)
  add_executable(${target} "${source}")
  target_link_libraries(${target} PRIVATE custos_cluster custos_gateway custos_host custos_initramfs)
  target_link_options(${target} PRIVATE -fsanitize=fuzzer)
  add_dependencies(fuzzers ${target})
endforeach()
target_link_libraries(vapi_fuzz PRIVATE custos_coordinator)
target_link_libraries(kubernetes_fuzz PRIVATE custos_integrations)
target_link_libraries(transit_fuzz PRIVATE custos_integrations)
