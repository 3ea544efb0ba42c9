#include "cli/earlier/undescribed_approvals.hpp"

#include "adapters/json/member.hpp"
#include "cli/commands.hpp"
#include "cli/hosts/host_answers.hpp"

namespace custos::cli {

std::string announced_change_in_verdict(session& s, const std::string& host) {
  const auto record = s.ask("GET", below(judged_hosts(s), "/" + segment(host)));
  return record ? json::text_of(json::object_of(json::object_in(*record), "verdict"), "next_boot")
                : "";
}

attestation::change_lists lists_in_sentence(std::string_view change) {
  return attestation::lists_in(attestation::split_change(change).description);
}

} // namespace custos::cli
