find_package(benchmark REQUIRED)
# bench/<name>_bench.cpp: Google Benchmark programs; ./dev bench runs them all. <name>_actor_bench
# knows CAF.
file(GLOB bench_sources CONFIGURE_DEPENDS *_bench.cpp)
if(NOT CUSTOS_WITH_CAF)
  list(FILTER bench_sources EXCLUDE REGEX "_actor_bench\\.cpp$")
endif()
add_library(bench_yardsticks OBJECT yardstick.cpp)
target_link_libraries(bench_yardsticks PRIVATE custos_options OpenSSL::Crypto benchmark::benchmark)
# What else is in a program must not move their loops across the lines of a cache.
target_compile_options(bench_yardsticks PRIVATE
  "$<$<CXX_COMPILER_ID:GNU>:-falign-functions=64;-falign-loops=64>")
foreach(source IN LISTS bench_sources)
  get_filename_component(target "${source}" NAME_WE)
  add_executable(${target} "${source}")
  target_link_libraries(${target} PRIVATE custos_test_folders custos_cluster custos_coordinator
    custos_gateway custos_host
    OpenSSL::Crypto bench_yardsticks benchmark::benchmark_main)
  if(target MATCHES "_actor_bench$")
    target_link_libraries(${target} PRIVATE custos_kmip_actors)
  endif()
endforeach()

# This file has its own copy of Beast's parser, which the linker prefers. Align it as the product's is.
set_source_files_properties(request_bench.cpp PROPERTIES COMPILE_OPTIONS $<$<CXX_COMPILER_ID:GNU>:-falign-functions=64>)

add_executable(custos-load load/custos_load_main.cpp)
target_link_libraries(custos-load PRIVATE custos_load CLI11::CLI11 jemalloc)

add_executable(bare-server bare/bare_server_main.cpp bare/work.cpp)
target_link_libraries(bare-server PRIVATE custos_protocol custos_ima OpenSSL::SSL Threads::Threads)

add_executable(copy-host-records copy_host_records_main.cpp)
target_link_libraries(copy-host-records PRIVATE custos_attestation)
