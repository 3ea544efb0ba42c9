#pragma once
// Verifies that a LUKS2 header is the one that was bound. A disk can answer each read differently,
// so the header is copied to memory first, and the volume is later opened with that copy.

#include "actors/disks/root/bound_volume.hpp"

#include <string>

namespace custos::root {

/// Copies the metadata and the key slot of Custos to `copy`, and verifies the copy: `key` must
/// open its data with the volume key and the layout in `known`. Fails with errc::forbidden if it
/// does not. The caller removes the copy after a failure. The copy gets the token's quick digest if
/// that is right, and the right one is returned.
result<bytes> copy_verified_header(const bound_volume& v, const known_volume& known,
                                   const crypto::secret_bytes& key, const std::string& copy);

/// Makes the same checks on the header as it was loaded. The volume must then be opened with
/// exactly that metadata.
result<void> verify_header(const bound_volume& v, const known_volume& known,
                           const crypto::secret_bytes& key);

} // namespace custos::root
