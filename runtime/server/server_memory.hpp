#pragma once
// For the main files of servers only: how jemalloc keeps memory (docs/decisions/0001). Read by it
// when the program starts; the environment (MALLOC_CONF) comes after.

extern "C" {
/// Pages that nobody uses go back to the system after a second, without somebody having to ask for
/// memory first. (jemalloc(3), "TUNING")
extern const char* const malloc_conf;
const char* const malloc_conf = "background_thread:true,dirty_decay_ms:1000,muzzy_decay_ms:0";
}
