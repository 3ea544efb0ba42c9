cmake_minimum_required(VERSION 3.25)
project(custos VERSION 0.1.0 LANGUAGES C CXX)

set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}/bin")
list(PREPEND CMAKE_MODULE_PATH "${CMAKE_CURRENT_SOURCE_DIR}/cmake")

option(CUSTOS_WITH_CAF "Build what links CAF" ON)
option(CUSTOS_INSTRUMENTED_CAF "Compile CAF, too, from Debian's source: for sanitizers" OFF)
option(CUSTOS_UNITY "Compile the files of a library eight at a time, in half the time" OFF)
option(CUSTOS_TESTS "Build the tests" ON)
option(CUSTOS_BENCH "Build the benchmarks" ON)
option(CUSTOS_FUZZ "Build the fuzz targets (needs clang)" OFF)
option(CUSTOS_LINT "Build what clang-tidy is run with (needs clang)" OFF)

find_program(CCACHE ccache)
if(CCACHE)
  set(CMAKE_CXX_COMPILER_LAUNCHER "${CCACHE}")
endif()

find_package(Threads REQUIRED)
find_package(OpenSSL 3.0 REQUIRED)
find_package(Boost 1.81 REQUIRED COMPONENTS json)
find_package(simdjson REQUIRED)
find_package(LibArchive 3.6 REQUIRED)
find_package(RocksDB REQUIRED)
find_package(CLI11 REQUIRED)
find_package(prometheus-cpp REQUIRED)
find_package(yaml-cpp REQUIRED)
find_package(PkgConfig REQUIRED)
pkg_check_modules(TSS2 REQUIRED IMPORTED_TARGET tss2-esys tss2-mu tss2-rc tss2-tctildr)
pkg_check_modules(CRYPTSETUP REQUIRED IMPORTED_TARGET libcryptsetup)
if(CUSTOS_WITH_CAF)
  find_package(CAF 0.17.6 EXACT REQUIRED COMPONENTS core)
endif()

# What every target of ours is compiled with.
add_library(custos_options INTERFACE)
target_compile_features(custos_options INTERFACE cxx_std_20)
target_include_directories(custos_options INTERFACE "${CMAKE_CURRENT_SOURCE_DIR}")
target_compile_options(custos_options INTERFACE -Wall -Wextra -Wpedantic -Wconversion -Wshadow
  -Wnon-virtual-dtor -Woverloaded-virtual -Werror -fstack-protector-strong)
target_compile_definitions(custos_options INTERFACE _GLIBCXX_ASSERTIONS OPENSSL_NO_DEPRECATED
  OPENSSL_API_COMPAT=30000 BOOST_ASIO_NO_DEPRECATED CUSTOS_VERSION="${PROJECT_VERSION}")
if(CUSTOS_UNITY)
  # Of several files in one these would complain wrongly: a name may have another meaning in the next
  # file, and GCC 12 follows a variant worse where it inlines more. Debug builds and lint have them.
  target_compile_options(custos_options INTERFACE -Wno-shadow
    $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>)
endif()
# Nothing replaces our functions when a program is loaded, and those of libraries are bound at once.
target_compile_options(custos_options INTERFACE
  "$<$<CXX_COMPILER_ID:GNU>:-fno-semantic-interposition;-fno-plt>")
target_link_options(custos_options INTERFACE -Wl,-z,relro,-z,now)

# One static library a folder; link lines enforce the direction of dependencies. In actors/ and
# cluster/ a file named *_actor.cpp knows CAF; every other file there is pure logic and does not.
# WITHOUT: a pattern of folders in it that are libraries of their own.
function(custos_library name folder)
  cmake_parse_arguments(PARSE_ARGV 2 only "PURE;ACTORS" "WITHOUT" "")
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS "${folder}/*.cpp")
  if(only_PURE)
    list(FILTER sources EXCLUDE REGEX "_actor\\.cpp$")
  elseif(only_ACTORS)
    list(FILTER sources INCLUDE REGEX "_actor\\.cpp$")
  endif()
  list(FILTER sources EXCLUDE REGEX "_main\\.cpp$")
  if(only_WITHOUT)
    list(FILTER sources EXCLUDE REGEX "/${folder}/${only_WITHOUT}/")
  endif()
  add_library(${name} STATIC ${sources})
  target_link_libraries(${name} PUBLIC custos_options)
  set_target_properties(${name} PROPERTIES UNITY_BUILD ${CUSTOS_UNITY})
  # Files that are compiled together are included by their whole paths. So that assertions do not hold
  # these, and the compiler cache finds in one folder what was built in another:
  target_compile_options(${name} PRIVATE "-fmacro-prefix-map=${CMAKE_SOURCE_DIR}/=")
endfunction()

custos_library(custos_messages messages)
target_link_libraries(custos_messages PRIVATE OpenSSL::Crypto)
custos_library(custos_adapters adapters)
target_link_libraries(custos_adapters PUBLIC custos_messages Boost::json
  PRIVATE OpenSSL::SSL OpenSSL::Crypto simdjson::simdjson RocksDB::rocksdb-shared PkgConfig::TSS2
  LibArchive::LibArchive Threads::Threads yaml-cpp)
# An object of its own, so that only the program that opens volumes needs the library.
set_source_files_properties(adapters/luks/volume.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
target_link_libraries(custos_adapters PRIVATE $<LINK_ONLY:PkgConfig::CRYPTSETUP>)
# Beast reads header fields octet by octet. Where that function lies in the program makes up to half
# a microsecond of a key call, and would differ from link to link. Clang, which builds the fuzz targets,
# refuses the option beside a precompiled header made without it. The linker may take the function from
# any file that uses Beast's parser, so all of them are listed.
set_source_files_properties(adapters/http/client.cpp adapters/http/message.cpp adapters/http/session.cpp
  PROPERTIES COMPILE_OPTIONS "$<$<CXX_COMPILER_ID:GNU>:-falign-functions=64>")
custos_library(custos_domain actors PURE WITHOUT coordinator)
target_link_libraries(custos_domain PUBLIC custos_adapters)
# Clang 14 cannot mark coroutines for the check that a function is called as what it is. GCC 12 takes the
# frame of some for memory that the wrong function gives back, and objects that it holds for visible to
# other files where several are compiled as one.
set(custos_coroutine_options "$<$<CXX_COMPILER_ID:Clang>:-fno-sanitize=function>"
  "$<$<CXX_COMPILER_ID:GNU>:-Wno-mismatched-new-delete;-Wno-subobject-linkage>")
# The coordinator calls the services; they know nothing of it.
custos_library(custos_coordinator actors/coordinator PURE)
target_link_libraries(custos_coordinator PUBLIC custos_domain)
target_compile_options(custos_coordinator PRIVATE "${custos_coroutine_options}")
# The coordinator's contract is part of its OpenAPI document.
set(contract actors/coordinator/api/contract.json)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS "${contract}")
file(READ "${contract}" CUSTOS_CONTRACT)
configure_file(cmake/contract.cpp.in contract.cpp @ONLY)
target_sources(custos_coordinator PRIVATE "${CMAKE_CURRENT_BINARY_DIR}/contract.cpp")
custos_library(custos_cluster cluster PURE)
# cluster/link/ speaks TLS itself: docs/decisions/0012.
target_link_libraries(custos_cluster PUBLIC custos_adapters PRIVATE OpenSSL::SSL OpenSSL::Crypto)
# What custos-load is made of.
custos_library(custos_load bench/load)
set_target_properties(custos_load PROPERTIES EXCLUDE_FROM_ALL ON UNITY_BUILD OFF)
target_link_libraries(custos_load PUBLIC custos_coordinator OpenSSL::SSL OpenSSL::Crypto CLI11::CLI11
  PRIVATE PkgConfig::TSS2 Threads::Threads)
target_compile_options(custos_load PRIVATE "${custos_coroutine_options}")
target_precompile_headers(custos_adapters PRIVATE <algorithm> <array> <chrono> <functional> <map>
  <memory> <optional> <span> <string> <string_view> <variant> <vector>)

if(CUSTOS_WITH_CAF)
  # A message type without a type id must not compile (docs/decisions/0012).
  add_library(custos_caf INTERFACE)
  if(CUSTOS_INSTRUMENTED_CAF)
    include(cmake/instrumented_caf.cmake)
    target_link_libraries(custos_caf INTERFACE caf_core)
  else()
    target_link_libraries(custos_caf INTERFACE CAF::core)
  endif()
  target_compile_definitions(custos_caf INTERFACE CAF_ENABLE_TYPE_ID_CHECKS)

  custos_library(custos_cluster_actors cluster ACTORS)
  target_link_libraries(custos_cluster_actors PUBLIC custos_cluster custos_caf)
  target_precompile_headers(custos_cluster_actors PRIVATE <caf/all.hpp>)
  custos_library(custos_actors actors ACTORS)
  target_link_libraries(custos_actors PUBLIC custos_coordinator custos_cluster_actors)
  target_precompile_headers(custos_actors PRIVATE <caf/all.hpp>)
  custos_library(custos_runtime runtime WITHOUT "(cli|root)")
  target_link_libraries(custos_runtime PUBLIC custos_actors CLI11::CLI11 prometheus-cpp::core)
  target_precompile_headers(custos_runtime PRIVATE <caf/all.hpp>)
  # What `custos` is made of. It waits for people and servers, and with less optimising it is compiled in
  # two thirds of the time.
  custos_library(custos_cli runtime/cli)
  target_link_libraries(custos_cli PUBLIC custos_runtime)
  target_compile_options(custos_cli PRIVATE "$<$<CONFIG:Release>:-O1>")
  target_precompile_headers(custos_cli PRIVATE <CLI/CLI.hpp> <boost/json.hpp>)
  # The commands of `custos-host` for the root disk.
  custos_library(custos_root runtime/root)
  target_link_libraries(custos_root PUBLIC custos_runtime)

  # runtime/<program>_main.cpp is the main function of <program>.
  file(GLOB mains CONFIGURE_DEPENDS runtime/*_main.cpp)
  foreach(main IN LISTS mains)
    get_filename_component(program "${main}" NAME_WE)
    string(REGEX REPLACE "_main$" "" program "${program}")
    string(REPLACE "_" "-" program "${program}")
    add_executable(${program} "${main}")
    target_link_libraries(${program} PRIVATE custos_runtime)
  endforeach()
  target_link_libraries(custos PRIVATE custos_cli)
  target_link_libraries(custos-host PRIVATE custos_root)
  # Servers of thousands: their memory stays quick to give and to take back (docs/decisions/0001).
  # Sanitizers bring their own.
  if(NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize")
    foreach(program custos-node custos-coordinator)
      target_link_libraries(${program} PRIVATE jemalloc)
    endforeach()
  endif()
endif()

# A software TPM's firmware and boot loader, for `custos demo` and the system tests.
add_executable(measured-boot demo/measured_boot_main.cpp)
target_link_libraries(measured-boot PRIVATE custos_adapters CLI11::CLI11)

if(CUSTOS_WITH_CAF)
  include(cmake/console.cmake)
  include(cmake/install.cmake)
endif()

if(CUSTOS_TESTS OR CUSTOS_BENCH)
  # The only object that knows where the sources are: tests/folders.hpp says why.
  add_library(custos_test_folders STATIC tests/folders.cpp)
  target_link_libraries(custos_test_folders PRIVATE custos_options)
  target_compile_definitions(custos_test_folders PRIVATE CUSTOS_SOURCE_DIR="${CMAKE_SOURCE_DIR}")
endif()
if(CUSTOS_TESTS)
  enable_testing()
  add_subdirectory(tests)
endif()
if(CUSTOS_BENCH)
  add_subdirectory(bench)
endif()
if(CUSTOS_FUZZ)
  add_subdirectory(tests/fuzz)
endif()
if(CUSTOS_LINT)
  add_subdirectory(.ci/lint)
endif()
