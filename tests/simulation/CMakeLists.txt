# Whole clusters in one thread, from one seed (raft/world.hpp). raft-simulate judges our core;
# raft-mutant-NAME one that lacks a rule, which must be caught: that is how the judge is judged.
set(raft_judge raft/world.cpp raft/world_faults.cpp raft/trouble.cpp raft/checker.cpp raft/runner.cpp
  raft/simulate_main.cpp)
set(raft_sources log.cpp core.cpp core_follower.cpp core_leader.cpp)
set(raft_mutator "${CMAKE_CURRENT_SOURCE_DIR}/raft/mutants.py")

add_library(raft_judge OBJECT ${raft_judge})
target_link_libraries(raft_judge PUBLIC custos_messages CLI11::CLI11)
custos_compile_in_batches(raft_judge)
add_library(raft_core_machine OBJECT raft/core_machine.cpp)
target_link_libraries(raft_core_machine PUBLIC raft_judge)

add_executable(raft-simulate)
target_link_libraries(raft-simulate PRIVATE raft_judge raft_core_machine custos_cluster)
add_test(NAME simulation_raft COMMAND raft-simulate --histories 20000 --seconds 120 --seed 1)
set_tests_properties(simulation_raft PROPERTIES LABELS "simulation;system_raft;long" TIMEOUT 300 COST 900)
add_test(NAME simulation_raft_sample COMMAND raft-simulate --histories 200 --seed 1)
set_tests_properties(simulation_raft_sample PROPERTIES LABELS "simulation;system_raft" TIMEOUT 300)

# Debian's libraft, used plainly: a core that is bad without our help. Only what Raft promises to be
# safe counts here, and it dies of no signal: a process that does fails the test.
pkg_check_modules(LIBRAFT REQUIRED IMPORTED_TARGET raft)
add_executable(raft-libraft raft/libraft_machine.cpp raft/libraft_stored.cpp raft/libraft_heap.cpp)
target_link_libraries(raft-libraft PRIVATE raft_judge PkgConfig::LIBRAFT)
add_test(NAME simulation_libraft
  COMMAND raft-libraft --histories 10000 --seed 1 --safety-only --expect-violation)
set_tests_properties(simulation_libraft PROPERTIES LABELS simulation TIMEOUT 300)

execute_process(COMMAND /usr/bin/python3 "${raft_mutator}" --list OUTPUT_VARIABLE mutants
  OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
string(REPLACE "\n" ";" mutants "${mutants}")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS "${raft_mutator}")
# A mutant compiles only the file that it changes. The linker takes the others from this archive.
list(TRANSFORM raft_sources PREPEND "${CMAKE_SOURCE_DIR}/cluster/raft/" OUTPUT_VARIABLE raft_originals)
add_library(raft_unchanged STATIC ${raft_originals})
target_link_libraries(raft_unchanged PUBLIC custos_messages)
# These seeds catch the mutants that take longest to find, so they are tried first. If a change to the core
# makes one useless, the test searches all seeds and prints its replacement.
set(seed_for_changes-before-the-first-commit 2852)
set(seed_for_old-terms-by-counting 1011)
set(seed_for_pre-votes-change-the-term 91250)
foreach(mutant IN LISTS mutants)
  set(mutated "${CMAKE_CURRENT_BINARY_DIR}/mutants/${mutant}.cpp")
  add_custom_command(OUTPUT "${mutated}"
    COMMAND /usr/bin/python3 "${raft_mutator}" ${mutant} "${CMAKE_SOURCE_DIR}/cluster/raft" "${mutated}"
    DEPENDS "${raft_mutator}" ${raft_originals})
  add_executable(raft-mutant-${mutant} "${mutated}")
  target_link_libraries(raft-mutant-${mutant} PRIVATE raft_judge raft_core_machine raft_unchanged)
  # A rule that is gone leaves something unused behind.
  target_compile_options(raft-mutant-${mutant} PRIVATE -w)
  list(TRANSFORM seed_for_${mutant} PREPEND --try-first=)
  add_test(NAME simulation_mutant_${mutant}
    COMMAND raft-mutant-${mutant} --histories 10000 --seed 1 --expect-violation ${seed_for_${mutant}})
  set_tests_properties(simulation_mutant_${mutant} PROPERTIES LABELS simulation TIMEOUT 300)
endforeach()
