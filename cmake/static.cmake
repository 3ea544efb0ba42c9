# Links the C++ libraries statically, so that one build runs on every distribution (docs/decisions/0043).
# Only glibc, libgcc_s, OpenSSL, tpm2-tss and libcryptsetup come from the system.

foreach(name archive boost_container boost_json bz2 jemalloc_pic lz4 lzma nghttp2 rocksdb snappy yaml-cpp z zstd)
  find_library(static_${name} lib${name}.a REQUIRED)
endforeach()
custos_replace_library(Boost::container "${static_boost_container}")
custos_replace_library(Boost::json "${static_boost_json}")
custos_replace_library(yaml-cpp "${static_yaml-cpp}")
custos_replace_library(LibArchive::LibArchive "${static_archive}" "${static_z}" "${static_lzma}"
  "${static_zstd}" "${static_bz2}")
custos_replace_library(RocksDB::rocksdb-shared "${static_rocksdb}"
  "${static_snappy}" "${static_lz4}" "${static_zstd}" "${static_bz2}" "${static_z}")
set(NGHTTP2 "${static_nghttp2}")
# The option makes the linker take jemalloc even if it has already seen the C library's malloc.
set(custos_jemalloc -Wl,--undefined=malloc "${static_jemalloc_pic}")

custos_from_source(simdjson_library libsimdjson-dev singleheader/simdjson.cpp)
target_compile_definitions(simdjson_library PRIVATE SIMDJSON_THREADS_ENABLED=1)
custos_replace_library(simdjson::simdjson "${CMAKE_BINARY_DIR}/libsimdjson_library.a")
custos_from_source(prometheus_core prometheus-cpp-dev core/src/*.cc)
custos_replace_library(prometheus-cpp::core "${CMAKE_BINARY_DIR}/libprometheus_core.a")

# Installed programs link custos_shipped, which adds the C++ standard library. libgcc stays shared
# because its archive needs glibc 2.35.
target_link_libraries(custos_shipped INTERFACE $<TARGET_OBJECTS:older_glibc>)
target_link_options(custos_shipped INTERFACE -static-libstdc++)
add_dependencies(custos_shipped older_glibc)
