# The system tests in Python drive the real programs with foreign tools. They need Debian's Python, which
# has the modules. Each subject has a folder; the modules that several subjects use are in this one.
#
# system_test(NAME SUBJECT/FILE SECONDS [ALONE] [MAY_SKIP] [NO_BINARIES] [SUBJECT name] [ARGUMENTS ...])
# adds a test with the labels `system` and `system_SUBJECT`.
#   ALONE        No other test runs at the same time, because this one judges how long things take.
#   MAY_SKIP     Exit code 77 means that the test cannot run on this machine.
#   NO_BINARIES  The test takes no --binaries.
#   SUBJECT      Names the subject of a file that is not in a subject's folder.
function(system_test name file seconds)
  cmake_parse_arguments(PARSE_ARGV 3 test "ALONE;MAY_SKIP;NO_BINARIES" "SUBJECT" "ARGUMENTS")
  if(NOT test_SUBJECT)
    get_filename_component(test_SUBJECT "${file}" DIRECTORY)
  endif()
  if(NOT test_NO_BINARIES)
    list(PREPEND test_ARGUMENTS --binaries "${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")
  endif()
  get_filename_component(script "${file}" ABSOLUTE)
  add_test(NAME ${name} COMMAND /usr/bin/python3 -W ignore "${script}" ${test_ARGUMENTS})
  set_tests_properties(${name} PROPERTIES LABELS "system;system_${test_SUBJECT}" TIMEOUT ${seconds}
    RUN_SERIAL ${test_ALONE} ENVIRONMENT "PYTHONPATH=${CMAKE_CURRENT_SOURCE_DIR}")
  if(test_MAY_SKIP)
    set_tests_properties(${name} PROPERTIES SKIP_RETURN_CODE 77)
  endif()
endfunction()

system_test(system_approvals hosts/approvals_test.py 300)
system_test(system_consent hosts/consent_test.py 300)
system_test(system_firmware hosts/firmware_test.py 120)
system_test(system_host_join hosts/host_join_test.py 300)
system_test(system_host_life hosts/host_life_test.py 600)
system_test(system_ima hosts/ima_test.py 240)
system_test(system_image_versions hosts/image_versions_test.py 300)
system_test(system_new_hosts hosts/new_hosts_test.py 300)
system_test(system_operators_day hosts/operators_day_test.py 600)
system_test(system_path hosts/path_test.py 600)
system_test(system_recorded_boot hosts/recorded_boot_test.py 120)
system_test(system_untrusted_text hosts/untrusted_text_test.py 300)
system_test(system_update_waves hosts/update_waves_test.py 900)

system_test(system_client_certificate keys/client_certificate_test.py 600)
system_test(system_gate keys/gate_test.py 600)
system_test(system_host_keys keys/host_keys_test.py 600)
system_test(system_key_owners keys/key_owners_test.py 600)
system_test(system_key_server keys/key_server_test.py 240)
system_test(system_kmip_ping keys/kmip_ping_test.py 240)
system_test(system_native keys/native_test.py 600)
system_test(system_revocation keys/revocation_test.py 600)
system_test(system_secrets keys/secrets_test.py 600)

system_test(system_cluster cluster/cluster_test.py 900 ALONE)
system_test(system_http cluster/http_test.py 300)
system_test(system_load cluster/load_test.py 300)
system_test(system_long_lists cluster/long_lists_test.py 300)
system_test(system_monitoring cluster/monitoring_test.py 600)
system_test(system_restore cluster/restore_test.py 900)

system_test(system_administrators coordinator/administrators_test.py 300)
system_test(system_apply coordinator/apply_test.py 240)
system_test(system_callers coordinator/callers_test.py 300)
system_test(system_coordinator_guards coordinator/coordinator_guards_test.py 300)
system_test(system_coordinator_restart coordinator/coordinator_restart_test.py 240)
system_test(system_load_fan_out coordinator/load_fan_out_test.py 240)

system_test(system_contract vcenter/contract_test.py 600)
system_test(system_setup vcenter/setup_test.py 300)
system_test(system_vcenter_habits vcenter/vcenter_habits_test.py 300)
system_test(system_vcenter_import vcenter/vcenter_import_test.py 240)
foreach(client json-rpc old-login)
  system_test(system_contract_${client} vcenter/contract_test.py 600 ARGUMENTS --client ${client})
  system_test(system_setup_${client} vcenter/setup_test.py 300 ARGUMENTS --client ${client})
endforeach()

system_test(system_any_moment faults/any_moment_test.py 900 ALONE ARGUMENTS --seed 1)
system_test(system_fan_out_faults faults/fan_out_faults_test.py 240 ALONE
  ARGUMENTS --repetitions 1 --seed 1)
system_test(system_full_disk faults/full_disk_test.py 300 MAY_SKIP)
system_test(system_kmip_faults faults/kmip_faults_test.py 600 ALONE)
system_test(system_link_flood faults/link_flood_test.py 240 ALONE)
system_test(system_silent_node faults/silent_node_test.py 300 ALONE)
system_test(system_slow_disk faults/slow_disk_test.py 240)
system_test(system_stop_anytime faults/stop_anytime_test.py 300)
system_test(system_stops faults/stops_test.py 300)
system_test(system_torture faults/torture.py 600 ALONE ARGUMENTS --minutes 1 --seed 1)
system_test(system_linearizable faults/linearizable_test.py 300 NO_BINARIES)
system_test(system_keyserver_soak ../../bench/keyserver_soak.py 240 ALONE SUBJECT faults
  ARGUMENTS --seconds 20 --seed 1)

system_test(system_first_steps manual/first_steps_test.py 600 MAY_SKIP)
system_test(system_manual manual/manual_test.py 300)
system_test(system_operations manual/operations_test.py 600 MAY_SKIP)
system_test(system_pages manual/pages_test.py 300)
system_test(system_words manual/words_test.py 240)
system_test(system_promises manual/promises_test.py 60 NO_BINARIES)

system_test(system_interface release/interface_test.py 300)
system_test(system_released release/released_test.py 300)
system_test(system_released_host_keys release/released_host_keys_test.py 600)
system_test(system_trial release/trial_test.py 600)
system_test(system_units release/units_test.py 120)
# `./dev package` makes the packages that this test installs.
system_test(system_package release/package_test.py 3600 MAY_SKIP NO_BINARIES
  ARGUMENTS --packages "${CMAKE_SOURCE_DIR}/build/packages")

system_test(system_boot_address root/boot_address_test.py 300 MAY_SKIP)
system_test(system_boot_clock root/boot_clock_test.py 600)
system_test(system_check_boot root/check_boot_test.py 600)
system_test(system_dracut root/dracut_test.py 900 MAY_SKIP)
system_test(system_header root/header_test.py 600)
system_test(system_header_interruption root/header_interruption_test.py 900)
system_test(system_header_property root/header_property_test.py 600)
system_test(system_initramfs root/initramfs_test.py 900 MAY_SKIP)
system_test(system_initramfs_network root/initramfs_network_test.py 300 MAY_SKIP)
system_test(system_root_disk root/root_disk_test.py 600)

system_test(system_libvirt vm/libvirt_test.py 900 MAY_SKIP)
system_test(system_libvirt_files vm/libvirt_files_test.py 300)
system_test(system_libvirt_interruption vm/libvirt_interruption_test.py 600 MAY_SKIP)
system_test(system_libvirt_service vm/libvirt_service_test.py 900 MAY_SKIP)
