#pragma once

namespace custos::host {

/// The initramfs opens root volumes, and the plug-in for libcryptsetup opens data volumes.
enum class volume_kind { root, data };

} // namespace custos::host
