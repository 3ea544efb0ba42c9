find_package(GTest REQUIRED)
include(GoogleTest)

# There are about 90 programs to link here, and none of them is shipped.
add_link_options(-fuse-ld=lld)

include(rooms.cmake)

# tests/allocation/**: what must not allocate; its operator new counts, for the whole program.
file(GLOB allocation_sources CONFIGURE_DEPENDS allocation/*_test.cpp)
add_executable(custos_allocation_tests ${allocation_sources})
target_link_libraries(custos_allocation_tests PRIVATE custos_test_folders custos_kmip_codec
  GTest::gtest_main)
if(CMAKE_CXX_FLAGS MATCHES "-fsanitize=thread")
  # ThreadSanitizer's operator new cannot be replaced, only left out. It still sees malloc.
  target_link_options(custos_allocation_tests PRIVATE -fno-sanitize-link-c++-runtime)
endif()
gtest_discover_tests(custos_allocation_tests PROPERTIES LABELS unit DISCOVERY_TIMEOUT 60)

if(CUSTOS_WITH_CAF)
  # tests/system/**: against real counterparts in processes of their own.
  file(GLOB_RECURSE system_sources CONFIGURE_DEPENDS system/*_test.cpp)
  test_program(custos_system_tests actor_test_headers ${system_sources})
  target_link_libraries(custos_system_tests PRIVATE custos_node_program custos_host_program)
  gtest_discover_tests(custos_system_tests PROPERTIES LABELS system TIMEOUT 300 DISCOVERY_TIMEOUT 60)
endif()

# tests/tools/<name>_main.cpp, and what is in tests/tools/<name>/: helper programs of the system
# tests and the demo.
file(GLOB tools CONFIGURE_DEPENDS tools/*_main.cpp)
foreach(main IN LISTS tools)
  get_filename_component(program "${main}" NAME_WE)
  string(REGEX REPLACE "_main$" "" program "${program}")
  file(GLOB parts CONFIGURE_DEPENDS "tools/${program}/*.cpp")
  string(REPLACE "_" "-" program "${program}")
  add_executable(${program} "${main}" ${parts})
  target_link_libraries(${program} PRIVATE CLI11::CLI11 OpenSSL::SSL)
  custos_compile_in_batches(${program})
  custos_use_headers(${program} shared_code)
endforeach()
target_link_libraries(kmip-test-server PRIVATE custos_kmip_codec custos_http)
target_link_libraries(finding-examples PRIVATE custos_coordinator_program)
# Its hosts are those of `custos-load fanout`.
target_link_libraries(host-fleet PRIVATE custos_load)

# Adds a unit test in Python from a FILE below unit/, with a time limit of SECONDS.
function(python_unit_test name file seconds)
  add_test(NAME ${name} COMMAND /usr/bin/python3 "${CMAKE_CURRENT_SOURCE_DIR}/unit/${file}" ${ARGN})
  set_tests_properties(${name} PROPERTIES LABELS unit TIMEOUT ${seconds})
endfunction()

foreach(part table time_limit callgrind check)
  python_unit_test(bench_${part} bench/${part}_test.py 60)
endforeach()
foreach(part sbom hook maintainer_scripts dependencies)
  python_unit_test(packaging_${part} packaging/${part}_test.py 60)
endforeach()
python_unit_test(packaging_formats packaging/build_formats_test.py 300)
python_unit_test(demo_screen demo/screen_test.py 60)
python_unit_test(demo_stopped_command demo/stopped_command_test.py 60)
python_unit_test(vm_display vm/display_test.py 60)
python_unit_test(errors errors_test.py 120)
python_unit_test(outside_data outside_data_test.py 60)
python_unit_test(release_check ci/release_check_test.py 300)
python_unit_test(ci_report ci/run_test.py 120)
python_unit_test(dev_arguments ci/dev_test.py 120)
python_unit_test(header_cache ci/header_cache_test.py 120)
python_unit_test(machine_waiting machine/waiting_test.py 120)

if(CUSTOS_WITH_CAF)
  python_unit_test(rooms rooms_test.py 120 --build "${CMAKE_BINARY_DIR}")
  python_unit_test(test_selection ci/suite_test.py 120 "${CMAKE_BINARY_DIR}")
  add_subdirectory(system)
endif()
if(NPM)
  add_test(NAME console_unit COMMAND "${NPM}" test WORKING_DIRECTORY "${console_source}")
  set_tests_properties(console_unit PROPERTIES TIMEOUT 120)
  add_test(NAME system_console COMMAND "${NPM}" run jobs -- --grep-invert "(safety|jobs)[.]spec[.]ts"
    WORKING_DIRECTORY "${console_source}")
  add_test(NAME system_console_basics COMMAND "${NPM}" run jobs -- safety.spec.ts jobs.spec.ts
    WORKING_DIRECTORY "${console_source}")
  set_tests_properties(system_console PROPERTIES LABELS "system;system_console;long")
  set_tests_properties(system_console_basics PROPERTIES LABELS "system;system_console")
  # Playwright empties its output folder when it starts.
  set_tests_properties(system_console system_console_basics PROPERTIES RESOURCE_LOCK playwright
    TIMEOUT 2700 COST 2000 ENVIRONMENT "CUSTOS_BINARIES=${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")
endif()
add_subdirectory(simulation)

# The programs that the long tests run.
add_custom_target(system_test_programs)
if(CUSTOS_WITH_CAF AND CUSTOS_BENCH)
  add_dependencies(system_test_programs custos custos-node custos-coordinator custos-host custos-kubernetes
    custos-transit cryptsetup-token-custos-volume console measured-boot custos-load host-fleet kmip-test-server
    finding-examples raft-simulate tls_tests)
endif()
