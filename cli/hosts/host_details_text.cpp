#include "cli/hosts/host_details_text.hpp"

#include "actors/coordinator/hosts/boot_words.hpp"
#include "adapters/text/printable.hpp"
#include "cli/hosts/host_table.hpp"
#include "cli/render.hpp"
#include "cli/times.hpp"
#include "messages/protocol/attestation/change_words.hpp"
#include "runtime/usage/refusal_text.hpp"

#include <boost/json.hpp>

namespace custos::cli {

namespace bj = boost::json;

namespace {

bj::array fact_rows(const boot_facts& boot) {
  bj::array out;
  for (const auto& fact : boot.facts) {
    const auto* const proof = fact->proven ? "proven" : "claimed";
    out.emplace_back(bj::object{{"FACT", fact->kind},
                                {"DIGEST", coordinator::short_digest_of(*fact)},
                                {"LABEL IS", fact->label.empty() ? "-" : proof},
                                {"LABEL", fact->label}});
  }
  return out;
}

bj::array earlier_boot_rows(const std::vector<protocol::earlier_boot>& boots) {
  bj::array out;
  for (const auto& one : boots)
    out.emplace_back(
        bj::object{{"FROM", local_time(one.first_seen)},
                   {"LAST SEEN", local_time(one.last_seen)},
                   {"IMAGE", one.image + " " + one.image_version},
                   {"KERNEL (* claimed)",
                    kernel_cell(one.boot ? attestation::fact_of(*one.boot, "kernel") : nullptr)},
                   {"CHANGE", one.summary}});
  return out;
}

bj::value volume_rows(const std::optional<std::vector<protocol::host_volume>>& volumes) {
  if (!volumes)
    return "unknown";
  bj::array out;
  for (const auto& one : *volumes)
    out.emplace_back(bj::object{
        {"NAME", one.name}, {"KIND", one.kind}, {"DEVICE", one.device}, {"KEY", one.key}});
  return out;
}

void add_boot_lines(const protocol::host_details& host, bj::object& to) {
  if (!host.boot) {
    to["boot"] = "unknown, because no node has the facts of its last attestation";
    return;
  }
  const auto* const name = !host.is_boot_accepted.value_or(false) ? "refused boot"
                           : host.own_boot ? "boot, accepted for this host alone"
                                           : "boot";
  to[name] = fact_rows(*host.boot);
  if (host.arguments)
    to["compared with its image"] = attestation::phrase_of(*host.arguments);
}

} // namespace

std::string details_in_words(const protocol::host_details& host, std::int64_t now) {
  bj::object out{{"host", host.host}, {"state", host.state}};
  if (host.since != 0)
    out[host.state == "attested" ? "last attested" : "since"] = readable_time(host.since, now);
  if (!host.why.empty())
    out["why"] = text::printable(runtime::usage::plain_refusal(host.why));
  if (!host.image.empty())
    out["image"] = text::printable(image_for_people(host.image));
  if (!host.cluster.empty())
    out["cluster"] = host.cluster;
  out["model"] = host.model ? text::printable(*host.model) + " (claimed)" : "unknown";
  out["address"] = host.address.value_or("unknown");
  out["TPM"] = host.tpm ? host.tpm->fingerprint : "none is bound";
  out["volumes"] = volume_rows(host.volumes);
  add_boot_lines(host, out);
  out["accepted boots"] = earlier_boot_rows(host.boots);
  return as_text_block(out);
}

} // namespace custos::cli
