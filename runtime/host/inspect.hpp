#pragma once
// custos-host inspect: reports whether this machine can use Custos. It needs neither agent nor
// server.

#include "runtime/host/host_process.hpp"

namespace custos::runtime {

/// Prints the answer and the findings, and writes an anonymised description to `bundle` unless that
/// is empty. Returns 0 if the machine can attest, and 1 if not. Fails only if the file cannot be
/// written.
result<int> inspect_machine(const host_options& options, const std::string& bundle);

} // namespace custos::runtime
