// The simulation preloads this into the programs. Real costs for passwords and passphrases would
// take a fifth of its time, and no promise that it checks depends on them.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <openssl/evp.h>

int EVP_PBE_scrypt(const char* password, size_t password_size, const unsigned char* salt,
                   size_t salt_size, uint64_t n, uint64_t r, uint64_t p, uint64_t memory_max,
                   unsigned char* key, size_t key_size) {
  __typeof__(EVP_PBE_scrypt)* next = dlsym(RTLD_NEXT, "EVP_PBE_scrypt");
  return next(password, password_size, salt, salt_size, n / 1024, r, p, memory_max, key, key_size);
}
