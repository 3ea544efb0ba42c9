cmake_minimum_required(VERSION 4.4)
project(custos LANGUAGES C CXX)

set(CMAKE_C_STANDARD 23)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
# We have no modules, and a file that is scanned for them cannot be compiled in a batch.
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}/bin")
list(PREPEND CMAKE_MODULE_PATH "${CMAKE_CURRENT_SOURCE_DIR}/cmake")

option(CUSTOS_WITH_CAF "Build what links CAF" ON)
option(CUSTOS_INSTRUMENTED_CAF "Compile CAF, too, from Debian's source: for sanitizers" OFF)
option(CUSTOS_STATIC "Link the C++ libraries statically, as the packages do (needs Debian 12)" OFF)
option(CUSTOS_UNITY "Compile the files of a library or test program in batches, which is much faster" OFF)
option(CUSTOS_SHARED_CODE "Compile common templates once, without ccache (needs clang and lld)" OFF)
option(CUSTOS_TESTS "Build the tests" ON)
option(CUSTOS_BENCH "Build the benchmarks" ON)
option(CUSTOS_FUZZ "Build the fuzz targets (needs clang)" OFF)
option(CUSTOS_LINT "Build what clang-tidy is run with (needs clang)" OFF)

include(cmake/required_compiler.cmake)
include(cmake/build_speed.cmake)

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
find_library(NGHTTP2 nghttp2 REQUIRED)
find_path(PROTOZERO protozero/pbf_reader.hpp REQUIRED)
if(CUSTOS_WITH_CAF)
  find_package(CAF 0.17.6 EXACT REQUIRED COMPONENTS core)
endif()

# What every target of ours is compiled with.
add_library(custos_options INTERFACE)
target_compile_features(custos_options INTERFACE cxx_std_23)
target_include_directories(custos_options INTERFACE "${CMAKE_CURRENT_SOURCE_DIR}")
# Warnings are errors with the compilers that CI uses. A new warning of a later one must not stop a user.
set(custos_ci_compiler "$<VERSION_LESS:$<CXX_COMPILER_VERSION>,$<IF:$<CXX_COMPILER_ID:GNU>,17,23>>")
target_compile_options(custos_options INTERFACE -Wall -Wextra -Wpedantic -Wconversion -Wshadow
  -Wnon-virtual-dtor -Woverloaded-virtual $<${custos_ci_compiler}:-Werror> -fstack-protector-strong)
target_compile_definitions(custos_options INTERFACE _GLIBCXX_ASSERTIONS OPENSSL_NO_DEPRECATED
  OPENSSL_API_COMPAT=30000 BOOST_ASIO_NO_DEPRECATED)
if(CUSTOS_UNITY)
  # Of several files in one these would complain wrongly: a name may have another meaning in the next
  # file, and GCC follows a variant worse where it inlines more. Debug builds and lint have them.
  target_compile_options(custos_options INTERFACE -Wno-shadow
    $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>)
endif()
# In a loop such as `for (auto x : f(a || make()))`, GCC 16.2 destroys the result of make() even if it never
# called it. The option restores the lifetimes of C++20, which are compiled correctly.
target_compile_options(custos_options INTERFACE "$<$<CXX_COMPILER_ID:GNU>:-fno-range-for-ext-temps>")
# Nothing replaces our functions when a program is loaded, and those of libraries are bound at once.
target_compile_options(custos_options INTERFACE
  "$<$<CXX_COMPILER_ID:GNU>:-fno-semantic-interposition;-fno-plt>")
target_link_options(custos_options INTERFACE -Wl,-z,relro,-z,now)
# A program holds only the functions that it can reach, and loads only the libraries that these need.
target_compile_options(custos_options INTERFACE -ffunction-sections -fdata-sections)
target_link_options(custos_options INTERFACE -Wl,--gc-sections,--as-needed)

# Our code assumes that char is signed, as it is on x86. On arm64 it is not.
if(NOT CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64)
  target_compile_options(custos_options INTERFACE -fsigned-char)
endif()

add_library(custos_shipped INTERFACE)
# Only static builds link this file, but clang-tidy needs its compile command in every build.
add_library(older_glibc OBJECT EXCLUDE_FROM_ALL cmake/older_glibc.cpp)
target_link_libraries(older_glibc PRIVATE custos_options)
set(custos_jemalloc jemalloc)
if(CUSTOS_STATIC OR CUSTOS_INSTRUMENTED_CAF)
  include(cmake/from_source.cmake)
endif()
if(CUSTOS_STATIC)
  include(cmake/static.cmake)
endif()

include(cmake/rooms.cmake)
include(cmake/shared_code.cmake)

set(common_headers <algorithm> <array> <chrono> <filesystem> <functional> <map> <memory> <optional> <span>
  <string> <string_view> <variant> <vector>)
custos_precompile(standard_headers HEADERS ${common_headers})
custos_precompile(json_headers HEADERS ${common_headers} <boost/json.hpp> LINKS Boost::json)
if(CUSTOS_WITH_CAF)
  # A message type without a type id must not compile (docs/decisions/0012).
  add_library(custos_caf INTERFACE)
  target_link_libraries(custos_caf INTERFACE CAF::core)
  target_compile_definitions(custos_caf INTERFACE CAF_ENABLE_TYPE_ID_CHECKS)
  # CAF numbers the types with __COUNTER__.
  target_compile_options(custos_caf INTERFACE "$<$<CXX_COMPILER_ID:Clang>:-Wno-c2y-extensions>")
  custos_precompile(caf_headers HEADERS <boost/json.hpp> <caf/all.hpp> LINKS Boost::json custos_caf)
endif()
if(CUSTOS_SHARED_CODE)
  custos_shared_code(shared_code)
endif()

custos_room(messages messages WITHOUT configuration protocol PRIVATE OpenSSL::Crypto)

custos_room(async adapters/async USES messages)
custos_room(octets adapters/octets USES messages PRECOMPILED standard_headers)
custos_room(text adapters/text USES messages PRIVATE simdjson::simdjson)
custos_room(files adapters/files USES octets text PRECOMPILED standard_headers)
custos_room(crypto adapters/crypto USES octets text PRIVATE OpenSSL::Crypto PRECOMPILED standard_headers)
custos_room(retry adapters/retry USES messages)
custos_room(worker adapters/worker USES messages PRIVATE Threads::Threads)
custos_room(json adapters/json USES crypto PUBLIC Boost::json PRIVATE simdjson::simdjson
  PRECOMPILED json_headers)
custos_room(jose adapters/jose USES json PRECOMPILED json_headers)
custos_room(yaml adapters/yaml USES json PRIVATE yaml-cpp PRECOMPILED json_headers)
custos_room(net adapters/net USES messages PRIVATE Threads::Threads PRECOMPILED standard_headers)
custos_room(tls adapters/tls USES http PRIVATE OpenSSL::SSL PRECOMPILED json_headers)
custos_room(http adapters/http USES files json net retry tls PRIVATE OpenSSL::SSL
  PRECOMPILED json_headers)
custos_room(etcd adapters/etcd USES http PRIVATE ${NGHTTP2} PRECOMPILED json_headers)
custos_room(tpm adapters/tpm USES crypto files PRIVATE OpenSSL::Crypto PkgConfig::TSS2
  PRECOMPILED standard_headers)
custos_room(eventlog adapters/eventlog USES json PRECOMPILED json_headers)
custos_room(ima adapters/ima USES eventlog PRECOMPILED json_headers)
custos_room(bootloader adapters/bootloader USES eventlog files PRECOMPILED json_headers)
custos_room(initramfs adapters/initramfs USES files octets PRECOMPILED standard_headers)
custos_room(debian adapters/debian USES crypto PRECOMPILED standard_headers)
custos_room(archive adapters/archive USES crypto PRIVATE LibArchive::LibArchive PRECOMPILED standard_headers)
custos_room(luks adapters/luks USES files json PRIVATE PkgConfig::CRYPTSETUP PRECOMPILED json_headers)
custos_room(rocksdb adapters/rocksdb USES files octets PRIVATE RocksDB::rocksdb-shared
  PRECOMPILED standard_headers)
custos_room(process adapters/process USES crypto rocksdb PRECOMPILED standard_headers)
custos_room(zfs adapters/zfs USES process PRECOMPILED standard_headers)
custos_room(kmip_codec adapters/kmip USES json PRECOMPILED json_headers)
# Beast reads header fields octet by octet. Where that function lies in the program makes up to half
# a microsecond of a key call, and would differ from link to link. The option applies to the whole room,
# because a file with options of its own cannot be compiled in a batch.
target_compile_options(custos_http PRIVATE "$<$<CXX_COMPILER_ID:GNU>:-falign-functions=64>")

custos_room(protocol messages/protocol USES async bootloader http jose retry tpm PRECOMPILED json_headers)
custos_room(configuration messages/configuration USES kmip_codec protocol PRECOMPILED json_headers)

custos_room(audit actors/audit USES protocol PRECOMPILED json_headers)
custos_room(serving actors/gateway/serving USES audit PRECOMPILED json_headers)
custos_room(attestation actors/attestation USES bootloader ima protocol rocksdb PRECOMPILED json_headers)
custos_room(keyprovider actors/keyprovider USES attestation kmip_codec PRECOMPILED json_headers)
custos_room(kmip actors/kmip USES kmip_codec protocol PRECOMPILED json_headers)
custos_room(gateway actors/gateway WITHOUT serving USES keyprovider serving worker
  PRECOMPILED json_headers)
custos_room(host actors/host USES ima luks process protocol PRECOMPILED json_headers)
custos_room(disks actors/disks USES bootloader host initramfs zfs PRECOMPILED json_headers)
custos_room(integrations actors/integrations USES protocol PRIVATE ${NGHTTP2} PRECOMPILED json_headers)
custos_room(coordinator actors/coordinator USES configuration rocksdb serving worker PRECOMPILED json_headers)
# The coordinator's contract is part of its OpenAPI document.
set(contract actors/coordinator/api/contract.json)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS "${contract}")
file(READ "${contract}" CUSTOS_CONTRACT)
configure_file(cmake/contract.cpp.in contract.cpp @ONLY)
target_sources(custos_coordinator PRIVATE "${CMAKE_CURRENT_BINARY_DIR}/contract.cpp")
# cluster/link/ speaks TLS itself: docs/decisions/0012.
custos_room(cluster cluster USES archive configuration debian etcd ima rocksdb worker PRIVATE OpenSSL::SSL
  PRECOMPILED json_headers)

# What custos-load is made of.
custos_room(load bench/load USES attestation coordinator host PUBLIC OpenSSL::SSL CLI11::CLI11
  PRIVATE PkgConfig::TSS2 Threads::Threads)
set_target_properties(custos_load PROPERTIES EXCLUDE_FROM_ALL ON)

if(CUSTOS_WITH_CAF)
  custos_room(usage runtime/usage USES process PUBLIC CLI11::CLI11)
  custos_room(program runtime/program USES protocol usage yaml PRECOMPILED json_headers)
  custos_room(server runtime/server USES audit program serving worker PUBLIC prometheus-cpp::core
    PRECOMPILED caf_headers)
  custos_room(replication runtime/replication USES cluster server PRECOMPILED caf_headers)
  custos_room(node_program runtime/node USES attestation gateway keyprovider kmip replication
    PRECOMPILED caf_headers)
  custos_room(coordinator_program runtime/coordinator USES coordinator replication
    PRECOMPILED caf_headers)
  custos_room(host_program runtime/host USES debian disks host server PRECOMPILED caf_headers)
  custos_room(integration_programs runtime/integrations USES integrations program
    PRECOMPILED json_headers)
  # What `custos` is made of. It waits for people and servers, and with less optimising it is compiled in
  # two thirds of the time.
  custos_room(cli cli USES attestation cluster coordinator keyprovider program zfs)
  target_compile_options(custos_cli PRIVATE "$<$<CONFIG:Release>:-O1>")

  add_executable(custos runtime/custos_main.cpp)
  target_link_libraries(custos PRIVATE custos_cli custos_shipped)
  custos_use_headers(custos shared_code)
  foreach(program node coordinator host)
    add_executable(custos-${program} runtime/custos_${program}_main.cpp)
    target_link_libraries(custos-${program} PRIVATE custos_${program}_program custos_shipped)
    custos_use_headers(custos-${program} shared_code)
  endforeach()
  foreach(program kubernetes transit)
    add_executable(custos-${program} runtime/custos_${program}_main.cpp)
    target_link_libraries(custos-${program} PRIVATE custos_integration_programs custos_shipped)
    custos_use_headers(custos-${program} shared_code)
  endforeach()
  # Servers of thousands: their memory stays quick to give and to take back (docs/decisions/0001).
  # Sanitizers bring their own.
  if(NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize")
    foreach(program custos-node custos-coordinator)
      target_link_libraries(${program} PRIVATE ${custos_jemalloc})
    endforeach()
  endif()
endif()
custos_write_rooms()

# libcryptsetup loads this plug-in for data volumes (docs/decisions/0050).
add_library(cryptsetup-token-custos-volume MODULE actors/disks/volumes/token_plugin_main.cpp)
target_link_libraries(cryptsetup-token-custos-volume PRIVATE custos_options PkgConfig::CRYPTSETUP)
# The programs that load it have no runtime for sanitizers.
target_compile_options(cryptsetup-token-custos-volume PRIVATE -fno-sanitize=all
  $<$<NOT:$<BOOL:${CUSTOS_LINT}>>:-fno-exceptions>)
target_link_options(cryptsetup-token-custos-volume PRIVATE -fno-sanitize=all
  "-Wl,--version-script=${CMAKE_CURRENT_SOURCE_DIR}/actors/disks/volumes/token_plugin.map")
set_target_properties(cryptsetup-token-custos-volume PROPERTIES
  LIBRARY_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}/lib")

# A software TPM's firmware and boot loader, for `custos demo` and the system tests.
add_executable(measured-boot demo/measured_boot_main.cpp)
target_link_libraries(measured-boot PRIVATE custos_eventlog custos_tpm custos_shipped CLI11::CLI11)
custos_use_headers(measured-boot shared_code)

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
