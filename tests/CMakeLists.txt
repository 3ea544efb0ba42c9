find_package(GTest REQUIRED)
include(GoogleTest)

include(rooms.cmake)

# tests/allocation/**: what must not allocate; its operator new counts, for the whole program.
file(GLOB allocation_sources CONFIGURE_DEPENDS allocation/*_test.cpp)
add_executable(custos_allocation_tests ${allocation_sources})
target_link_libraries(custos_allocation_tests PRIVATE custos_test_folders custos_kmip_codec
  GTest::gtest_main)
if(CMAKE_CXX_FLAGS MATCHES "-fsanitize=thread")
  # ThreadSanitizer's operator new cannot be replaced, only left out, which Clang 14 does only when it
  # links as for C. It still sees malloc.
  target_link_options(custos_allocation_tests PRIVATE --driver-mode=gcc)
  target_link_libraries(custos_allocation_tests PRIVATE stdc++ m)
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
endforeach()
target_link_libraries(kmip-test-server PRIVATE custos_kmip_codec custos_http)
# Its hosts are those of `custos-load fanout`.
target_link_libraries(host-fleet PRIVATE custos_load)

foreach(part table time_limit callgrind check)
  add_test(NAME bench_${part}
    COMMAND /usr/bin/python3 "${CMAKE_CURRENT_SOURCE_DIR}/unit/bench/${part}_test.py")
  set_tests_properties(bench_${part} PROPERTIES LABELS unit TIMEOUT 60)
endforeach()

foreach(part sbom hook maintainer_scripts dependencies)
  add_test(NAME packaging_${part}
    COMMAND /usr/bin/python3 "${CMAKE_CURRENT_SOURCE_DIR}/unit/packaging/${part}_test.py")
  set_tests_properties(packaging_${part} PROPERTIES LABELS unit TIMEOUT 60)
endforeach()

add_test(NAME packaging_formats
  COMMAND /usr/bin/python3 "${CMAKE_CURRENT_SOURCE_DIR}/unit/packaging/build_formats_test.py")
set_tests_properties(packaging_formats PROPERTIES LABELS unit TIMEOUT 300)

add_test(NAME vm_display
  COMMAND /usr/bin/python3 "${CMAKE_CURRENT_SOURCE_DIR}/unit/vm/display_test.py")
set_tests_properties(vm_display PROPERTIES LABELS unit TIMEOUT 60)

if(CUSTOS_WITH_CAF)
  add_test(NAME rooms
    COMMAND /usr/bin/python3 "${CMAKE_CURRENT_SOURCE_DIR}/unit/rooms_test.py" --build "${CMAKE_BINARY_DIR}")
  set_tests_properties(rooms PROPERTIES LABELS unit TIMEOUT 120)
  add_subdirectory(system)
endif()
if(NPM)
  add_test(NAME console_unit COMMAND "${NPM}" test WORKING_DIRECTORY "${console_source}")
  set_tests_properties(console_unit PROPERTIES TIMEOUT 120)
  add_test(NAME system_console COMMAND "${NPM}" run jobs WORKING_DIRECTORY "${console_source}")
  set_tests_properties(system_console PROPERTIES LABELS system TIMEOUT 900
    ENVIRONMENT "CUSTOS_BINARIES=${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")
endif()
add_subdirectory(simulation)
