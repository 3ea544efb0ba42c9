#pragma once
// Backups as node and coordinator hand them out: the body is {"recipient": PEM of a P-256 public
// key}, the answer is the file as octets.

#include "adapters/http/http.hpp"

#include <string>
#include <string_view>

namespace custos::gateway {

struct backup_recipient {
  crypto::key key;
  std::string thumbprint; ///< RFC 7638, for the audit log
};

result<backup_recipient> read_backup_recipient(std::string_view body);
http::response backup_answer(std::string file);

} // namespace custos::gateway
