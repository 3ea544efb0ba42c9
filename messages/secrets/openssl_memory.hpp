#pragma once

namespace custos::crypto {

/// Makes OpenSSL wipe all memory that it frees. Returns false if OpenSSL was used before the first
/// call. start_secure_heap() calls this; so must code that may use OpenSSL earlier than that.
bool wipe_freed_openssl_memory();

} // namespace custos::crypto
