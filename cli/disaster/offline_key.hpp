#pragma once
// Decrypts a host's ciphertext with the primary key in a backup.

#include "cluster/backup/content.hpp"
#include "messages/protocol/keyprovider/ciphertext.hpp"

namespace custos::cli {

/// Returns the key. Fails with errc::unsupported if its primary key is on a key server, and with
/// errc::not_found if the backup lacks that.
result<crypto::secret_bytes> open_with_backup(const backup::cluster_content& content,
                                              byte_view ciphertext, byte_view context);

} // namespace custos::cli
