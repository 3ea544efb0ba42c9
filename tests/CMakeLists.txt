find_package(GTest REQUIRED)
include(GoogleTest)

# What only says what it expects gains nothing from an optimiser, which takes most of the time that
# compiling it takes. What is tested is in libraries and optimised.
set(custos_test_options "$<$<CONFIG:Release>:-O0>" "$<$<CONFIG:Release>:-U_FORTIFY_SOURCE>")

# Thousands of tests that take a millisecond each: started one by one they would take four times as long.
# One of them by name: the program with --gtest_filter.
function(unit_tests target)
  set(seconds_max 600)
  if(CMAKE_CXX_FLAGS MATCHES "-fsanitize")
    set(seconds_max 3600)
  endif()
  foreach(shard RANGE 3)
    add_test(NAME ${target}_${shard} COMMAND ${target} --gtest_brief=1)
    set_tests_properties(${target}_${shard} PROPERTIES LABELS unit TIMEOUT ${seconds_max}
      ENVIRONMENT "GTEST_TOTAL_SHARDS=4;GTEST_SHARD_INDEX=${shard}")
  endforeach()
endfunction()

# tests/unit/**: pure logic, codecs, adapters; links no CAF.
file(GLOB_RECURSE unit_sources CONFIGURE_DEPENDS unit/*_test.cpp)
add_executable(custos_unit_tests ${unit_sources} unit/cluster/replica/world.cpp)
target_link_libraries(custos_unit_tests PRIVATE custos_test_folders custos_cluster custos_load
  OpenSSL::Crypto PkgConfig::TSS2 simdjson::simdjson LibArchive::LibArchive GTest::gmock GTest::gtest_main)
target_compile_options(custos_unit_tests PRIVATE ${custos_test_options})
target_precompile_headers(custos_unit_tests PRIVATE <gmock/gmock.h> <boost/json.hpp> <filesystem> <future>)
set_source_files_properties(unit/bench/load/arrivals_test.cpp unit/actors/coordinator/members/object_list_test.cpp PROPERTIES
  COMPILE_OPTIONS "${custos_coroutine_options}")
unit_tests(custos_unit_tests)

# tests/allocation/**: what must not allocate; its operator new counts, for the whole program.
file(GLOB allocation_sources CONFIGURE_DEPENDS allocation/*_test.cpp)
add_executable(custos_allocation_tests ${allocation_sources})
target_link_libraries(custos_allocation_tests PRIVATE custos_test_folders custos_adapters
  GTest::gtest_main)
if(CMAKE_CXX_FLAGS MATCHES "-fsanitize=thread")
  # ThreadSanitizer's operator new cannot be replaced, only left out, which Clang 14 does only when it
  # links as for C. It still sees malloc.
  target_link_options(custos_allocation_tests PRIVATE --driver-mode=gcc)
  target_link_libraries(custos_allocation_tests PRIVATE stdc++ m)
endif()
gtest_discover_tests(custos_allocation_tests PROPERTIES LABELS unit DISCOVERY_TIMEOUT 60)

if(CUSTOS_WITH_CAF)
  # tests/actors/**: typed actors under CAF's deterministic scheduler.
  file(GLOB_RECURSE actor_sources CONFIGURE_DEPENDS actors/*.cpp)
  if(actor_sources)
    add_executable(custos_actor_tests ${actor_sources})
    target_link_libraries(custos_actor_tests PRIVATE custos_test_folders custos_cli
      GTest::gmock GTest::gtest_main)
    target_compile_options(custos_actor_tests PRIVATE ${custos_test_options})
    # None of ours: ccache takes a header for the same when only a comment in it changed, the compiler does
    # not, and then everything in it is defined twice.
    target_precompile_headers(custos_actor_tests PRIVATE <gmock/gmock.h> <boost/json.hpp> <caf/all.hpp>)
    unit_tests(custos_actor_tests)
  endif()
endif()

if(CUSTOS_WITH_CAF)
  # tests/system/**: against real counterparts in processes of their own.
  file(GLOB_RECURSE system_sources CONFIGURE_DEPENDS system/*_test.cpp)
  if(system_sources)
    add_executable(custos_system_tests ${system_sources})
    target_link_libraries(custos_system_tests PRIVATE custos_test_folders custos_runtime
      GTest::gmock GTest::gtest_main)
    target_compile_options(custos_system_tests PRIVATE ${custos_test_options})
    target_precompile_headers(custos_system_tests REUSE_FROM custos_actor_tests)
    gtest_discover_tests(custos_system_tests
      PROPERTIES LABELS system TIMEOUT 300 DISCOVERY_TIMEOUT 60)
  endif()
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
  target_link_libraries(${program} PRIVATE custos_coordinator CLI11::CLI11 OpenSSL::SSL)
endforeach()
# Its hosts are those of `custos-load fanout`.
target_link_libraries(host-fleet PRIVATE custos_load)

foreach(part table time_limit callgrind)
  add_test(NAME bench_${part}
    COMMAND /usr/bin/python3 "${CMAKE_CURRENT_SOURCE_DIR}/unit/bench/${part}_test.py")
  set_tests_properties(bench_${part} PROPERTIES LABELS unit TIMEOUT 60)
endforeach()

foreach(part sbom hook maintainer_scripts)
  add_test(NAME packaging_${part}
    COMMAND /usr/bin/python3 "${CMAKE_CURRENT_SOURCE_DIR}/unit/packaging/${part}_test.py")
  set_tests_properties(packaging_${part} PROPERTIES LABELS unit TIMEOUT 60)
endforeach()

add_test(NAME vm_display
  COMMAND /usr/bin/python3 "${CMAKE_CURRENT_SOURCE_DIR}/unit/vm/display_test.py")
set_tests_properties(vm_display PROPERTIES LABELS unit TIMEOUT 60)

if(CUSTOS_WITH_CAF)
  # The programs themselves, driven by foreign tools (Debian's Python has the modules).
  # system_test(NAME FILE SECONDS [ALONE] [ARGUMENTS ...]): FILE is below the root of the sources;
  # ALONE: beside nothing else, since it judges what happens in time.
  function(system_test name file seconds)
    cmake_parse_arguments(PARSE_ARGV 3 is "ALONE" "" "ARGUMENTS")
    add_test(NAME ${name}
      COMMAND /usr/bin/python3 -W ignore "${CMAKE_SOURCE_DIR}/${file}"
              --binaries "${CMAKE_RUNTIME_OUTPUT_DIRECTORY}" ${is_ARGUMENTS})
    set_tests_properties(${name} PROPERTIES LABELS system TIMEOUT ${seconds} RUN_SERIAL ${is_ALONE})
  endfunction()
  system_test(system_path tests/system/path_test.py 600)
  system_test(system_host_join tests/system/host_join_test.py 300)
  system_test(system_firmware tests/system/firmware_test.py 120)
  system_test(system_recorded_boot tests/system/recorded_boot_test.py 120)
  system_test(system_demo tests/system/demo.py 300)
  system_test(system_trial tests/system/trial_test.py 600)
  system_test(system_manual tests/system/manual_test.py 300)
  system_test(system_consent tests/system/consent_test.py 300)
  system_test(system_administrators tests/system/administrators_test.py 300)
  system_test(system_words tests/system/words_test.py 240)
  system_test(system_host_life tests/system/host_life_test.py 600)
  system_test(system_key_owners tests/system/key_owners_test.py 600)
  system_test(system_approvals tests/system/approvals_test.py 300)
  system_test(system_revocation tests/system/revocation_test.py 600)
  system_test(system_coordinator_guards tests/system/coordinator_guards_test.py 300)
  system_test(system_untrusted_text tests/system/untrusted_text_test.py 300)
  system_test(system_monitoring tests/system/monitoring_test.py 600)
  system_test(system_operators_day tests/system/operators_day_test.py 600)
  system_test(system_pages tests/system/pages_test.py 300)
  system_test(system_released tests/system/released_test.py 300)
  system_test(system_released_host_keys tests/system/released_host_keys_test.py 600)
  system_test(system_interface tests/system/interface_test.py 300)
  system_test(system_contract tests/system/contract_test.py 600)
  system_test(system_setup tests/system/setup_test.py 300)
  foreach(client json-rpc old-login)
    system_test(system_contract_${client} tests/system/contract_test.py 600 ARGUMENTS --client ${client})
    system_test(system_setup_${client} tests/system/setup_test.py 300 ARGUMENTS --client ${client})
  endforeach()
  system_test(system_vcenter_habits tests/system/vcenter_habits_test.py 300)
  system_test(system_cluster tests/system/cluster_test.py 900 ALONE)
  system_test(system_restore tests/system/restore_test.py 900)
  system_test(system_any_moment tests/system/any_moment_test.py 900 ALONE ARGUMENTS --seed 1)
  system_test(system_native tests/system/native_test.py 600)
  system_test(system_client_certificate tests/system/client_certificate_test.py 600)
  system_test(system_operations tests/system/operations_test.py 600)
  system_test(system_first_steps tests/system/first_steps_test.py 600)
  set_tests_properties(system_operations system_first_steps PROPERTIES SKIP_RETURN_CODE 77)
  system_test(system_gate tests/system/gate_test.py 300)
  system_test(system_callers tests/system/callers_test.py 300)
  system_test(system_http tests/system/http_test.py 300)
  system_test(system_host_keys tests/system/host_keys_test.py 600)
  system_test(system_root_disk tests/system/root_disk_test.py 600)
  system_test(system_header tests/system/header_test.py 600)
  system_test(system_header_interruption tests/system/header_interruption_test.py 900)
  system_test(system_header_property tests/system/header_property_test.py 600)
  system_test(system_boot_clock tests/system/boot_clock_test.py 600)
  system_test(system_boot_address tests/system/boot_address_test.py 300)
  set_tests_properties(system_boot_address PROPERTIES SKIP_RETURN_CODE 77)
  system_test(system_check_boot tests/system/check_boot_test.py 600)
  system_test(system_initramfs tests/system/initramfs_test.py 900)
  system_test(system_initramfs_network tests/system/initramfs_network_test.py 300)
  set_tests_properties(system_initramfs system_initramfs_network PROPERTIES SKIP_RETURN_CODE 77)
  system_test(system_dracut tests/system/dracut_test.py 900)
  set_tests_properties(system_dracut PROPERTIES SKIP_RETURN_CODE 77)
  system_test(system_libvirt tests/system/libvirt_test.py 900)
  system_test(system_libvirt_files tests/system/libvirt_files_test.py 300)
  system_test(system_libvirt_interruption tests/system/libvirt_interruption_test.py 600)
  system_test(system_libvirt_service tests/system/libvirt_service_test.py 900)
  set_tests_properties(system_libvirt system_libvirt_interruption system_libvirt_service
    PROPERTIES SKIP_RETURN_CODE 77)
  system_test(system_new_hosts tests/system/new_hosts_test.py 300)
  system_test(system_silent_node tests/system/silent_node_test.py 300 ALONE)
  system_test(system_secrets tests/system/secrets_test.py 600)
  system_test(system_apply tests/system/apply_test.py 240)
  system_test(system_vcenter_import tests/system/vcenter_import_test.py 240)
  system_test(system_long_lists tests/system/long_lists_test.py 300)
  system_test(system_units tests/system/units_test.py 120)
  system_test(system_stops tests/system/stops_test.py 300)
  system_test(system_stop_anytime tests/system/stop_anytime_test.py 300)
  system_test(system_full_disk tests/system/full_disk_test.py 300)
  set_tests_properties(system_full_disk PROPERTIES SKIP_RETURN_CODE 77)
  system_test(system_image_versions tests/system/image_versions_test.py 300)
  system_test(system_ima tests/system/ima_test.py 240)
  system_test(system_key_server tests/system/key_server_test.py 240)
  system_test(system_kmip_faults tests/system/kmip_faults_test.py 240 ALONE)
  system_test(system_kmip_ping tests/system/kmip_ping_test.py 240)
  system_test(system_keyserver_soak bench/keyserver_soak.py 240 ALONE
    ARGUMENTS --seconds 20 --seed 1)
  system_test(system_torture tests/system/torture.py 240 ALONE ARGUMENTS --minutes 1 --seed 1)
  system_test(system_coordinator_restart tests/system/coordinator_restart_test.py 240)
  system_test(system_slow_disk tests/system/slow_disk_test.py 240)
  system_test(system_fan_out_faults tests/system/fan_out_faults_test.py 240 ALONE
    ARGUMENTS --repetitions 1 --seed 1)
  system_test(system_link_flood tests/system/link_flood_test.py 240 ALONE)
  system_test(system_load tests/system/load_test.py 300)
  system_test(system_load_fan_out tests/system/load_fan_out_test.py 240)
  system_test(system_update_waves tests/system/update_waves_test.py 400)
  # Of build/packages, which `./dev package` makes.
  add_test(NAME system_package
    COMMAND /usr/bin/python3 "${CMAKE_CURRENT_SOURCE_DIR}/system/package_test.py"
            --packages "${CMAKE_SOURCE_DIR}/build/packages")
  set_tests_properties(system_package PROPERTIES LABELS system TIMEOUT 1500 SKIP_RETURN_CODE 77)
  add_test(NAME system_promises
    COMMAND /usr/bin/python3 "${CMAKE_CURRENT_SOURCE_DIR}/system/promises_test.py")
  set_tests_properties(system_promises PROPERTIES LABELS system TIMEOUT 60)
  add_test(NAME system_linearizable
    COMMAND /usr/bin/python3 "${CMAKE_CURRENT_SOURCE_DIR}/system/linearizable_test.py")
  set_tests_properties(system_linearizable PROPERTIES LABELS system TIMEOUT 120)
endif()
if(NPM)
  add_test(NAME console_unit COMMAND "${NPM}" test WORKING_DIRECTORY "${console_source}")
  set_tests_properties(console_unit PROPERTIES TIMEOUT 120)
  add_test(NAME system_console COMMAND "${NPM}" run jobs WORKING_DIRECTORY "${console_source}")
  set_tests_properties(system_console PROPERTIES LABELS system TIMEOUT 900
    ENVIRONMENT "CUSTOS_BINARIES=${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")
endif()
add_subdirectory(simulation)
