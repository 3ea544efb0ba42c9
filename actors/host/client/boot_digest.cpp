#include "actors/host/client/boot_digest.hpp"

#include "adapters/crypto/crypto.hpp"
#include "messages/protocol/gateway/boot_rule_wire.hpp"

namespace custos::host {

std::string digest_of_boot(const predicted_boot& boot) {
  std::string lines;
  for (const auto& e : boot.events)
    lines += std::to_string(e.pcr) + " " + crypto::hex(e.digest) + "\n";
  if (boot.menu) {
    // The files are left out, because Red Hat's systems change grubenv after every boot.
    auto menu = gateway::json_of(*boot.menu);
    menu.erase("files");
    lines += json::canonical(menu);
  }
  return crypto::hex(crypto::sha256(as_bytes(lines)));
}

} // namespace custos::host
