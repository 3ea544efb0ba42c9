#pragma once

#include <cstddef>

namespace custos::host {

/// Largest logs read; nodes judge by settings of their own.
inline constexpr std::size_t event_log_bytes_max = 2U << 20U;
inline constexpr std::size_t os_log_bytes_max = 1U << 20U;

} // namespace custos::host
