# A room is a folder with one subject, one library and its own test programs. The link lines in
# CMakeLists.txt decide which room may use which, and tests/unit/rooms_test.py checks the includes
# against them.

# GCC warns wrongly about coroutines: that the wrong function frees a frame, and in a batch that other files
# can see the objects in a frame.
target_compile_options(custos_options INTERFACE
  "$<$<CXX_COMPILER_ID:GNU>:-Wno-mismatched-new-delete;-Wno-subobject-linkage>")

# Adds a target NAME that only precompiles headers, so that many other targets can share the result.
# They must be compiled with the same OPTIONS, and with the definitions of the LINKS.
function(custos_precompile name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "" "HEADERS;LINKS;OPTIONS")
  file(CONFIGURE OUTPUT "${CMAKE_BINARY_DIR}/empty.cpp" CONTENT "\n")
  add_library(${name} OBJECT EXCLUDE_FROM_ALL "${CMAKE_BINARY_DIR}/empty.cpp")
  target_link_libraries(${name} PRIVATE custos_options ${arg_LINKS})
  target_compile_options(${name} PRIVATE ${arg_OPTIONS})
  target_precompile_headers(${name} PRIVATE ${arg_HEADERS})
  set_property(TARGET ${name} PROPERTY CXX_COMPILER_LAUNCHER
    "${PROJECT_SOURCE_DIR}/cmake/without_old_header.sh" ${CMAKE_CXX_COMPILER_LAUNCHER})
endfunction()

# Adds a static library of the sources, or an interface library if there are none.
function(custos_library name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "PRECOMPILED" "SOURCES;PUBLIC;PRIVATE")
  if(NOT arg_SOURCES)
    add_library(${name} INTERFACE)
    target_link_libraries(${name} INTERFACE custos_options ${arg_PUBLIC})
    return()
  endif()
  add_library(${name} STATIC ${arg_SOURCES})
  target_link_libraries(${name} PUBLIC custos_options ${arg_PUBLIC} PRIVATE ${arg_PRIVATE})
  custos_compile_in_batches(${name})
  custos_use_headers(${name} shared_code ${arg_PRECOMPILED})
endfunction()

# Adds the library custos_NAME for the files in FOLDER and its subfolders, except the subfolders WITHOUT.
#   USES         the rooms that it may use, and with them the rooms that those may use
#   PUBLIC       libraries of others that its headers include
#   PRIVATE      libraries of others that only its sources include
#   PRECOMPILED  a target of custos_precompile
# In actors/ and cluster/ only a file named *_actor.cpp knows CAF. These files form a second library,
# custos_NAME_actors, which cli/ and the rooms in runtime/ get as well.
function(custos_room name folder)
  cmake_parse_arguments(PARSE_ARGV 2 arg "" "PRECOMPILED" "WITHOUT;USES;PUBLIC;PRIVATE")
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS "${folder}/*.cpp")
  list(FILTER sources EXCLUDE REGEX "_main\\.cpp$")
  foreach(other IN LISTS arg_WITHOUT)
    list(FILTER sources EXCLUDE REGEX "/${folder}/${other}/")
  endforeach()
  set(actors ${sources})
  list(FILTER actors INCLUDE REGEX "_actor\\.cpp$")
  list(FILTER sources EXCLUDE REGEX "_actor\\.cpp$")

  list(TRANSFORM arg_USES PREPEND custos_ OUTPUT_VARIABLE used)
  set(used_actors "")
  foreach(library IN LISTS used)
    if(TARGET ${library}_actors)
      list(APPEND used_actors ${library}_actors)
    endif()
  endforeach()
  if(folder MATCHES "^(cli$|runtime/)")
    list(APPEND used ${used_actors})
  endif()
  custos_library(custos_${name} SOURCES ${sources} PUBLIC ${used} ${arg_PUBLIC} PRIVATE ${arg_PRIVATE}
    PRECOMPILED ${arg_PRECOMPILED})
  if(actors AND CUSTOS_WITH_CAF)
    custos_library(custos_${name}_actors SOURCES ${actors} PUBLIC custos_${name} custos_caf ${used_actors}
      PRECOMPILED caf_headers)
  endif()

  set_property(GLOBAL PROPERTY custos_room_in_${folder} ${name})
  list(JOIN arg_USES " " uses)
  set_property(GLOBAL APPEND_STRING PROPERTY custos_room_lines "${name} ${folder} ${uses}\n")
endfunction()

# Writes rooms.txt into the build folder, for ./dev and the test of the rooms. Each line has a room's
# name, its folder and the rooms that it uses.
function(custos_write_rooms)
  get_property(lines GLOBAL PROPERTY custos_room_lines)
  file(CONFIGURE OUTPUT rooms.txt CONTENT "${lines}")
endfunction()
