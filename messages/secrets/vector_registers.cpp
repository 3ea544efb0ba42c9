#include "messages/secrets/vector_registers.hpp"

namespace custos::crypto {

#if defined(__x86_64__)
namespace {

void wipe_sse_registers() {
  asm volatile(".irp r,0,1,2,3,4,5,6,7,8,9,10,11,12,13,14,15\n"
               "pxor %%xmm\\r, %%xmm\\r\n"
               ".endr" ::
                   : "xmm0", "xmm1", "xmm2", "xmm3", "xmm4", "xmm5", "xmm6", "xmm7", "xmm8", "xmm9",
                     "xmm10", "xmm11", "xmm12", "xmm13", "xmm14", "xmm15");
}

/// Clears the bits of registers 0 to 15 that SSE instructions leave unchanged.
[[gnu::target("avx")]] void wipe_avx_upper_bits() {
  __builtin_ia32_vzeroupper();
}

[[gnu::target("avx512vl")]] void wipe_avx512_registers() {
  // An instruction for 128 bits zeroes the whole register, and does not lower the core's clock.
  asm volatile(".irp r,16,17,18,19,20,21,22,23,24,25,26,27,28,29,30,31\n"
               "vpxord %%xmm\\r, %%xmm\\r, %%xmm\\r\n"
               ".endr" ::
                   : "xmm16", "xmm17", "xmm18", "xmm19", "xmm20", "xmm21", "xmm22", "xmm23",
                     "xmm24", "xmm25", "xmm26", "xmm27", "xmm28", "xmm29", "xmm30", "xmm31");
}

} // namespace
#endif

void wipe_vector_registers() {
#if defined(__x86_64__)
  // The C library copies through registers 16 to 31 with AVX-512, and through 0 to 15 without it.
  if (__builtin_cpu_supports("avx512vl"))
    wipe_avx512_registers();
  if (__builtin_cpu_supports("avx"))
    wipe_avx_upper_bits();
  wipe_sse_registers();
#elif defined(__aarch64__)
  // The C library copies through v0 to v7, and OpenSSL keeps round keys in v16 to v31. The others
  // belong to the caller. Writing one of these also clears the rest of its SVE register.
  asm volatile(".irp r,0,1,2,3,4,5,6,7,16,17,18,19,20,21,22,23,24,25,26,27,28,29,30,31\n"
               "movi v\\r\\().2d, #0\n"
               ".endr" ::
                   : "v0", "v1", "v2", "v3", "v4", "v5", "v6", "v7", "v16", "v17", "v18", "v19",
                     "v20", "v21", "v22", "v23", "v24", "v25", "v26", "v27", "v28", "v29", "v30",
                     "v31");
#endif
}

} // namespace custos::crypto
