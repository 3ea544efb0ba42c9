#include "messages/secrets/secret_bytes.hpp"

#include "messages/secrets/openssl_memory.hpp"
#include "messages/secrets/vector_registers.hpp"

#include <algorithm>
#include <cassert>
#include <cstdlib>
#include <cstring>
#include <malloc.h>
#include <new>
#include <openssl/crypto.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <utility>

namespace custos::crypto {

namespace {

/// Smallest block of the secure heap, bytes.
constexpr std::size_t secure_block_bytes_min = 32;

// OpenSSL frees some of what it parsed a private key with as it is (d2i_ECPrivateKey its octets).
// So whatever it gives back is wiped, the whole block.

void* allocate(std::size_t size, const char*, int) {
  return size == 0 ? nullptr : std::malloc(size);
}

void wipe_and_free(void* block, const char*, int) {
  if (block == nullptr)
    return;
  ::explicit_bzero(block, ::malloc_usable_size(block));
  std::free(block);
  wipe_vector_registers();
}

/// Never in place: the old block may be left behind otherwise.
void* reallocate(void* block, std::size_t size, const char* file, int line) {
  void* const fresh = allocate(size, file, line);
  if (block != nullptr && fresh != nullptr)
    std::memcpy(fresh, block, std::min(size, ::malloc_usable_size(block)));
  if (fresh != nullptr || size == 0)
    wipe_and_free(block, file, line);
  return fresh;
}

} // namespace

bool wipe_freed_openssl_memory() {
  // Refused once OpenSSL has allocated anything: blocks would be freed by others than made them.
  static const bool wipes = CRYPTO_set_mem_functions(allocate, reallocate, wipe_and_free) == 1;
  return wipes;
}

bool start_secure_heap(std::size_t heap_bytes) {
  // Not dumpable also closes /proc/PID/mem to other processes of the same user.
  const rlimit no_core{0, 0};
  bool ok = wipe_freed_openssl_memory();
  ok = prctl(PR_SET_DUMPABLE, 0, 0, 0, 0) == 0 && ok;
  ok = setrlimit(RLIMIT_CORE, &no_core) == 0 && ok;
  // 1: locked and guarded; 2: usable but not locked (ulimit -l); 0: failed.
  return CRYPTO_secure_malloc_init(heap_bytes, secure_block_bytes_min) == 1 && ok;
}

secret_bytes::secret_bytes(std::size_t size) : size_(size) {
  if (size == 0)
    return;
  data_ = static_cast<std::uint8_t*>(OPENSSL_secure_zalloc(size));
  // A full secure heap must not take the process down: the block is still wiped when freed.
  if (data_ == nullptr)
    data_ = static_cast<std::uint8_t*>(OPENSSL_zalloc(size));
  if (data_ == nullptr)
    throw std::bad_alloc();
}

secret_bytes::secret_bytes(byte_view source) : secret_bytes(source.size()) {
  if (!source.empty())
    std::memcpy(data_, source.data(), source.size());
  wipe_vector_registers();
}

secret_bytes::secret_bytes(secret_bytes&& other) noexcept
    : data_(std::exchange(other.data_, nullptr)), size_(std::exchange(other.size_, 0)) {}

secret_bytes& secret_bytes::operator=(secret_bytes&& other) noexcept {
  std::swap(data_, other.data_);
  std::swap(size_, other.size_);
  return *this;
}

secret_bytes::~secret_bytes() {
  if (data_ == nullptr)
    return;
  // For a block of the secure heap OpenSSL wipes the whole block; for an ordinary one `size_`
  // bytes.
  OPENSSL_secure_clear_free(data_, size_);
  wipe_vector_registers();
}

void secret_bytes::shrink(std::size_t size) {
  assert(size <= size_);
  wipe(data_ + size, size_ - size);
  size_ = size;
}

void wipe(void* data, std::size_t size) {
  if (size != 0)
    ::explicit_bzero(data, size);
  wipe_vector_registers();
}

} // namespace custos::crypto
