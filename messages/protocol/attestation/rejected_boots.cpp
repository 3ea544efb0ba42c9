#include "messages/protocol/attestation/rejected_boots.hpp"

#include "adapters/crypto/crypto.hpp"
#include "adapters/text/printable.hpp"
#include "messages/clock.hpp"
#include "messages/protocol/attestation/boot_facts.hpp"

#include <algorithm>

namespace custos::attestation {

std::string rejection_id_of(const boot_facts& boot) {
  auto measured = boot.registers;
  for (const auto& fact : boot.facts)
    if (fact->kind != "boot-menu" && fact->kind != "loader-settings")
      measured.append(" ").append(fact->kind).append("=").append(fact->digest);
  return crypto::hex(crypto::sha256(as_bytes(measured))).substr(0, fact_digest_digits);
}

const rejected_boot* rejection_of(const host_boots& all, std::string_view id) {
  const auto found = std::ranges::find(all.rejected, id, &rejected_boot::id);
  return found == all.rejected.end() ? nullptr : &*found;
}

const rejected_boot* rejection_of(const host_boots& all, const boot_facts& boot) {
  return all.rejected.empty() ? nullptr : rejection_of(all, rejection_id_of(boot));
}

host_boots with_rejection(host_boots all, rejected_boot rejection) {
  if (all.rejected.size() >= rejected_boots_max)
    all.rejected.erase(all.rejected.begin());
  all.rejected.push_back(std::move(rejection));
  ++all.revision;
  return all;
}

std::string rejection_in_words(const rejected_boot& rejection) {
  auto out = "by " + rejection.by + " at " + timestamp(rejection.since);
  if (!rejection.reason.empty())
    out.append(": ").append(rejection.reason);
  return text::printable(out);
}

} // namespace custos::attestation
