#include "cli/earlier/reduced_images.hpp"

#include "adapters/json/member.hpp"
#include "cli/commands.hpp"
#include "cli/images/image_commands.hpp"
#include "messages/boot_rule.hpp"
#include "messages/host_identity.hpp"
#include "messages/protocol/attestation/phase_words.hpp"

#include <algorithm>

namespace custos::cli {

std::int64_t common_version_of_nodes(session& s) {
  const auto nodes = s.ask(
      "GET", below(cluster_path(s, cluster_kind::trust_authority), "/status?patience-ms=3000"));
  if (!nodes)
    return INT64_MAX;
  std::int64_t out = 0;
  for (const auto& node : json::object_in(*nodes))
    out = std::max(out, json::number_of(json::object_in(node.value()), "common_version"));
  return out;
}

void reduce_to_version(golden_host& host, std::int64_t version) {
  // Those nodes cannot read an image that depends on the phase.
  if (version < cluster_version_identities)
    std::erase_if(host.reported,
                  [](const pcr_value& one) { return one.pcr == attestation::phase_pcr; });
  host.has_older_nodes = version < cluster_version_boot_parts;
}

result<boost::json::value> retry_without_boot_rule(session& s, const result<std::string>& path,
                                                   const base_image& image, const error& refusal) {
  if (!image.rule || !refusal.field.ends_with("/rule"))
    return refusal;
  // An image of a script that could not be predicted has only the command line in PCR 8.
  const auto commands = std::ranges::find(image.pcrs, 8U, &pcr_policy::pcr);
  if (commands != image.pcrs.end() && commands->events.size() == 1)
    return make_error(errc::unsupported,
                      "this image accepts no boot without its boot rule. Upgrade "
                      "the coordinator and all nodes, and import it again");
  auto reduced = image;
  reduced.rule.reset();
  CUSTOS_TRY(const auto document, document_of(reduced));
  auto answer = s.ask("POST", path, document);
  if (answer)
    s.warn("the image was imported without its boot rule, so it accepts only its "
           "exact boots. Upgrade the coordinator and all nodes and import a "
           "new version to use boot rules.");
  return answer;
}

} // namespace custos::cli
