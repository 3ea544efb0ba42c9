#include "messages/protocol/attestation/refused_verdict.hpp"

#include "messages/protocol/attestation/boot_difference.hpp"
#include "messages/protocol/attestation/change_text.hpp"
#include "messages/protocol/attestation/change_words.hpp"

namespace custos::attestation {

void compare_with_acceptance(host_verdict& refused, const past_boot& last, bool has_lapsed) {
  const auto digest = std::string(split_change(refused.change).digest);
  if (refused.accepted || digest.empty() || !refused.boot || !refused.change_facts ||
      refused.change_facts->compared_with > last.last_seen)
    return;
  const auto& own = *refused.change_facts;
  const bool is_comparable =
      !has_lapsed && last.boot && !difference(*last.boot, *refused.boot).parts.empty();
  auto also = is_comparable ? refused.granted_again.value_or(boot_change()) : own;
  refused.change_facts = change_since(last, {*refused.boot, refused.image_name, also});
  refused.change = join_change({sentence_of(*refused.change_facts), digest});
}

} // namespace custos::attestation
