# tests/fuzz/<name>_fuzz.cpp with its seeds in corpus/<name>/. `fuzzers` is all of them, and nothing that
# they do not link.
add_custom_target(fuzzers)
file(GLOB fuzz_sources CONFIGURE_DEPENDS *_fuzz.cpp)
foreach(source IN LISTS fuzz_sources)
  get_filename_component(target "${source}" NAME_WE)
  add_executable(${target} "${source}")
  target_link_libraries(${target} PRIVATE custos_attestation custos_audit custos_cluster custos_host
    custos_initramfs)
  target_link_options(${target} PRIVATE -fsanitize=fuzzer)
  add_dependencies(fuzzers ${target})
endforeach()
# The coordinator's routes take minutes to instrument and no target reaches them, so only its parsers are built.
set(coordinator "${CMAKE_SOURCE_DIR}/actors/coordinator")
file(GLOB vapi_sources CONFIGURE_DEPENDS "${coordinator}/vapi/*.cpp" "${coordinator}/api/contract*.cpp")
custos_library(fuzzed_vapi PUBLIC custos_serving SOURCES ${vapi_sources} "${coordinator}/api/canonical_name.cpp"
  "${coordinator}/api/documents.cpp" "${CMAKE_BINARY_DIR}/contract.cpp")
target_link_libraries(vapi_fuzz PRIVATE fuzzed_vapi)
custos_library(fuzzed_openid PUBLIC fuzzed_vapi SOURCES "${coordinator}/people/openid.cpp"
  "${coordinator}/people/issuer_keys.cpp" "${coordinator}/people/privileges.cpp"
  "${coordinator}/people/token_issuers.cpp")
target_link_libraries(openid_fuzz PRIVATE fuzzed_openid)
target_link_libraries(dataset_fuzz PRIVATE custos_zfs)
target_link_libraries(kubernetes_fuzz PRIVATE custos_integrations)
target_link_libraries(transit_fuzz PRIVATE custos_integrations)
