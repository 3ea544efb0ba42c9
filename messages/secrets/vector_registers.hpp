#pragma once

namespace custos::crypto {

/// Clears the vector registers through which the calling thread may have copied a secret. An idle
/// thread keeps its registers indefinitely, and a debugger's dump includes them. Does nothing on
/// processors other than x86-64 and arm64.
void wipe_vector_registers();

} // namespace custos::crypto
