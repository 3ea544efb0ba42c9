#pragma once

namespace custos {

/// The version of all programs. debian/changelog and CHANGELOG.md must begin with the same one.
inline constexpr const char* release_version = "0.3.0";

} // namespace custos
