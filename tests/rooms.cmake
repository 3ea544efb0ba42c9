# Each room has up to two test programs, built from the folders that mirror it:
#   ROOM_tests        from tests/unit/, for logic, codecs and adapters. It links no CAF.
#   ROOM_actor_tests  from tests/actors/, for actors under CAF's deterministic scheduler and for runtime/.
# The target room_ROOM builds both, and their tests have the label room_ROOM.

# What only says what it expects gains nothing from an optimiser, which takes most of the time that
# compiling it takes. What is tested is in libraries and optimised.
set(custos_test_options "$<$<CONFIG:Release>:-O0>" "$<$<CONFIG:Release>:-U_FORTIFY_SOURCE>")
set(test_links Boost::json GTest::gmock)
# None of ours: ccache takes a header for the same when only a comment in it changed, the compiler does
# not, and then everything in it is defined twice.
custos_precompile(unit_test_headers HEADERS <gmock/gmock.h> <boost/json.hpp> <filesystem> <future>
  LINKS ${test_links} OPTIONS ${custos_test_options})
if(CUSTOS_SHARED_CODE)
  custos_shared_code(shared_test_code HEADERS <gmock/gmock.h> LINKS GTest::gmock)
endif()
if(CUSTOS_WITH_CAF)
  custos_precompile(actor_test_headers HEADERS <gmock/gmock.h> <boost/json.hpp> <caf/all.hpp>
    LINKS ${test_links} custos_caf OPTIONS ${custos_test_options})
  add_library(deterministic STATIC actors/deterministic.cpp)
  target_link_libraries(deterministic PUBLIC custos_messages custos_caf ${test_links})
  target_compile_options(deterministic PRIVATE ${custos_test_options})
  custos_use_headers(deterministic shared_test_code actor_test_headers)
endif()

# Adds a GoogleTest program of the sources that follow HEADERS, a target of custos_precompile.
function(test_program name headers)
  add_executable(${name} ${ARGN})
  target_link_libraries(${name} PRIVATE custos_options custos_test_folders ${test_links} GTest::gtest_main
    OpenSSL::Crypto PkgConfig::TSS2 simdjson::simdjson)
  # The shared headers are precompiled as for a library.
  set_target_properties(${name} PROPERTIES POSITION_INDEPENDENT_CODE OFF UNITY_BUILD_BATCH_SIZE 16)
  custos_compile_in_batches(${name})
  target_compile_options(${name} PRIVATE ${custos_test_options} -fPIC)
  custos_use_headers(${name} shared_test_code ${headers})
endfunction()

# These tests use other rooms as counterparts, or to make their inputs.
set(more_for_archive_tests LibArchive::LibArchive)
set(more_for_cluster_tests LibArchive::LibArchive)
set(more_for_configuration_tests custos_cluster)
set(more_for_coordinator_tests custos_cluster custos_keyprovider)
set(more_for_gateway_tests custos_coordinator)
set(more_for_protocol_tests custos_attestation)
set(more_for_serving_tests custos_coordinator)
set(more_for_attestation_actor_tests custos_cluster_actors)
set(more_for_coordinator_actor_tests custos_cluster custos_host)
set(more_for_host_actor_tests custos_attestation)
set(more_for_keyprovider_actor_tests custos_cluster_actors)

# Returns the innermost room that holds PATH in the variable OUT. Fails if there is none.
function(room_around path out)
  set(folder "${path}")
  while(folder)
    cmake_path(GET folder PARENT_PATH folder)
    get_property(room GLOBAL PROPERTY "custos_room_in_${folder}")
    if(room)
      set(${out} ${room} PARENT_SCOPE)
      return()
    endif()
  endwhile()
  message(FATAL_ERROR "The test of ${path} is in no room. Move it into the folder that mirrors its subject.")
endfunction()

# Sorts the sources below FOLDER into rooms, and adds a program ROOM_KIND for each room that has some.
function(test_programs folder kind headers)
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS RELATIVE "${CMAKE_CURRENT_SOURCE_DIR}/${folder}" ${folder}/*.cpp)
  list(REMOVE_ITEM sources deterministic.cpp)
  set(rooms "")
  foreach(source IN LISTS sources)
    if(folder STREQUAL actors AND NOT source MATCHES "^(cli|cluster|runtime)/")
      room_around(actors/${source} room)
    else()
      room_around(${source} room)
    endif()
    list(APPEND rooms ${room})
    list(APPEND sources_of_${room} ${folder}/${source})
  endforeach()
  list(REMOVE_DUPLICATES rooms)

  set(seconds_max 1800)
  if(CMAKE_CXX_FLAGS MATCHES "-fsanitize")
    set(seconds_max 3600)
  endif()
  foreach(room IN LISTS rooms)
    set(program ${room}_${kind})
    test_program(${program} ${headers} ${sources_of_${room}})
    target_link_libraries(${program} PRIVATE custos_${room} ${more_for_${program}})
    if(folder STREQUAL actors)
      target_link_libraries(${program} PRIVATE deterministic $<TARGET_NAME_IF_EXISTS:custos_${room}_actors>)
    endif()
    if(NOT TARGET room_${room})
      add_custom_target(room_${room})
    endif()
    add_dependencies(room_${room} ${program})
    add_dependencies(all_rooms ${program})
    # Thousands of tests that take a millisecond each: started one by one they would take four times as
    # long. One of them by name: the program with --gtest_filter.
    foreach(shard RANGE 1)
      add_test(NAME ${program}_${shard} COMMAND ${program} --gtest_brief=1)
      set_tests_properties(${program}_${shard} PROPERTIES LABELS "unit;room_${room}" TIMEOUT ${seconds_max}
        ENVIRONMENT "GTEST_TOTAL_SHARDS=2;GTEST_SHARD_INDEX=${shard}")
    endforeach()
  endforeach()
endfunction()

add_custom_target(all_rooms)
test_programs(unit tests unit_test_headers)
# Without optimisation these take the longest, so they start first.
set_tests_properties(cluster_tests_0 cluster_tests_1 PROPERTIES COST 3000)
if(CUSTOS_WITH_CAF)
  test_programs(actors actor_tests actor_test_headers)
endif()
