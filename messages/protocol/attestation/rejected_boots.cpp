#include "messages/protocol/attestation/rejected_boots.hpp"

#include "adapters/crypto/crypto.hpp"
#include "adapters/text/printable.hpp"
#include "messages/clock.hpp"
#include "messages/protocol/attestation/boot_facts.hpp"

#include <algorithm>

namespace custos::attestation {

namespace {

/// Returns a digest of all facts except the boot loader's menu and settings.
std::string digest_without_menu(const boot_facts& boot) {
  std::string measured;
  for (const auto& fact : boot.facts)
    if (fact->kind != "boot-menu" && fact->kind != "loader-settings")
      measured.append(fact->kind).append("=").append(fact->digest).append(" ");
  return crypto::hex(crypto::sha256(as_bytes(measured))).substr(0, fact_digest_digits);
}

} // namespace

// The kinds of facts rest on names that the host supplies, so the boot's own id counts as well.
std::string rejection_id_of(const boot_facts& boot) {
  return boot.id + "." + digest_without_menu(boot);
}

const rejected_boot* rejection_of(const host_boots& all, std::string_view id) {
  const auto found = std::ranges::find(all.rejected, id, &rejected_boot::id);
  return found == all.rejected.end() ? nullptr : &*found;
}

const rejected_boot* rejection_of(const host_boots& all, const boot_facts& boot) {
  if (all.rejected.empty())
    return nullptr;
  const auto start = boot.id + ".";
  const auto end = "." + digest_without_menu(boot);
  const auto found = std::ranges::find_if(all.rejected, [&](const rejected_boot& one) {
    return one.id.starts_with(start) || one.id.ends_with(end);
  });
  return found == all.rejected.end() ? nullptr : &*found;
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
