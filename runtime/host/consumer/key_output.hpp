#pragma once
// Where a key goes that a consumer asked for, and in which form. A key in a file of a disk outlives
// what it was for: only memory (tmpfs, ramfs) is taken for one, and no terminal.

#include "messages/error.hpp"
#include "messages/secrets/secret_bytes.hpp"

#include <string>

namespace custos::runtime {

struct key_output {
  std::string out = "-";      ///< a file, or - for standard output
  std::string format = "raw"; ///< or hex, base64, systemd-credential
  bool force = false;         ///< a terminal, or a file on a disk, all the same
  bool yes = false;           ///< Another key in a file on a disk may be overwritten.
};

/// That a key may go there, before anybody is asked for one. errc::invalid_argument.
result<void> check_output(const key_output& o);
/// Requires consent if the output is a file on a disk that has something other than `key`, because
/// that may be the only copy of another key. An empty `key` stands for one that is not made yet.
result<void> agree_to_overwrite(const key_output& o, const crypto::secret_bytes& key);
/// Files get mode 0400; the folder of a credential is made, mode 0700, if it is not there.
/// errc::storage_failure.
result<void> write_key(const key_output& o, const crypto::secret_bytes& key);

} // namespace custos::runtime
