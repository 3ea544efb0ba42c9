#include "actors/gateway/routes/waiting_approval.hpp"

#include "actors/attestation/boot/accepted_boots.hpp"
#include "actors/attestation/boot/next_boot.hpp"
#include "actors/attestation/boot/withdrawn_parts.hpp"
#include "actors/attestation/explain/refused_change.hpp"
#include "actors/attestation/hosts/host_table.hpp"
#include "actors/attestation/tpms/tpm_finding.hpp"
#include "actors/keyprovider/gate/boot_access.hpp"
#include "adapters/json/member.hpp"
#include "messages/boot_ids.hpp"
#include "messages/causes.hpp"
#include "messages/host_identity.hpp"
#include "messages/protocol/attestation/boot_difference.hpp"

namespace custos::gateway {

namespace {

using tpm_bases = std::vector<attestation::tpm_basis>;

/// Returns the simulation in which the host's announced boot is approved.
simulate_changes approving_announcement(const host_boots& all, const waiting_boot& next) {
  config_command command;
  command.kind = object_kind::host_boots;
  command.name = all.host;
  command.document = attestation::document_of(
      attestation::with_next_boot(all, all.ek_spki_sha256, next.running, next.boot));
  return {{std::move(command)}, {all.host}};
}

bool accepts_only_afterwards(const std::string& simulation) {
  const auto document = json::parsed_object(simulation).value_or(boost::json::object());
  return std::ranges::any_of(json::array_of(document, "hosts"), [](const auto& item) {
    const auto one = protocol::decode<protocol::simulated_host>(json::object_in(item));
    return one.after && one.after->accepted == true && one.before && one.before->accepted != true;
  });
}

/// Returns the id of the host's rejected announcement if it has booted that since, and otherwise
/// `own_id`.
async<std::string> id_of_rejected_announcement(const node_ports& ports, const host_boots& all,
                                               std::string own_id) {
  if (!all.waiting || attestation::rejection_of(all, all.waiting->boot.id) == nullptr)
    co_return own_id;
  const auto wanted = approving_announcement(all, *all.waiting);
  CUSTOS_CO_TRY(const auto simulation, co_await ports.call<json_document>(wanted));
  if (accepts_only_afterwards(simulation.text))
    co_return all.waiting->boot.id;
  co_return own_id;
}

/// Returns the facts of the refused boot, also if no image is near enough for an approval.
facts_ptr refused_facts(const result<refused_boot>& refused,
                        const std::optional<host_record>& record) {
  if (refused && refused->refusal.boot)
    return refused->refusal.boot;
  const bool is_accepted = !refused && refused.failure().reason == cause::boot_already_accepted;
  return !is_accepted && record && is_check_of_boot(record->last.check) ? record->last.boot
                                                                        : nullptr;
}

const host_verdict* acceptance_in(const config_snapshot& config,
                                  const std::optional<host_record>& record) {
  return record && attestation::last_accepted_boot(*record, config)
             ? attestation::last_acceptance(*record)
             : nullptr;
}

/// Returns a TPM that is listed, and one that its maker vouches for.
tpm_bases any_trusted_tpm() {
  tpm_bases out(2);
  out.back().anchor = bytes(1);
  return out;
}

/// Returns why the TPM of an acceptance was trusted, or `otherwise` if that was not recorded.
tpm_bases tpm_of_acceptance(const host_verdict* accepted, tpm_bases otherwise) {
  const auto basis =
      accepted != nullptr ? attestation::decode_basis(accepted->basis) : std::nullopt;
  return basis ? tpm_bases{basis->tpm} : std::move(otherwise);
}

std::string approval_parameter(const routed_request& r, const char* name) {
  const auto found = r.request.query.find(name);
  return found == r.request.query.end() ? std::string() : found->second;
}

/// Returns each reason why the host's TPM may be trusted at its next attestation.
tpm_bases tpm_after_approval(const node_ports& ports, const routed_request& r,
                             const host_verdict* accepted) {
  const auto stated = approval_parameter(r, "tpm");
  if (!stated.empty())
    return stated == "listed" ? tpm_bases(1) : any_trusted_tpm();
  if (const auto finding = ports.hosts->finding_of(r.path.at("host")))
    return {finding->basis};
  return tpm_of_acceptance(accepted, any_trusted_tpm());
}

/// Returns the change of an announced boot in the form of a refusal.
host_verdict refusal_of_announcement(const waiting_boot& next) {
  host_verdict out;
  out.change = next.change;
  if (const auto facts = json::parsed_object(next.facts))
    out.change_facts = protocol::decode<boot_change>(*facts);
  return out;
}

/// Describes the boot in `out`, and returns the verdict that it gets after an approval, if any.
std::optional<host_verdict> describe_undecided(const undecided_boot& boot,
                                               const host_verdict* accepted,
                                               protocol::node_question& out) {
  out.boot = boot.id();
  out.facts = boot.facts;
  if (boot.announced && accepted != nullptr) {
    out.next_boot = true;
    out.refusal = refusal_of_announcement(*boot.announced);
    auto then = *accepted;
    if (then.image != boot.announced->boot.image) {
      then.image = boot.announced->boot.image;
      then.image_name.clear();
    }
    return then;
  }
  if (!boot.refused) {
    out.problem = boot.refused.failure().message;
    return std::nullopt;
  }
  out.refusal = boot.refused->refusal;
  return boot.refused->acceptance;
}

void compare_with_approvals(const config_snapshot& config, const host_boots& all,
                            const host_verdict& accepted, protocol::boot_access& to) {
  if (!config.base_images.contains(accepted.image) ||
      !are_all_among(accepted.accepted_boot, all.boots))
    to.is_withdrawn = true;
  for (const auto& one : all.boots)
    if (const auto image = config.base_images.find(one.image);
        one.since > accepted.at && image != config.base_images.end() &&
        image_name(image->second) != to.image_name)
      to.later_image = image_name(image->second);
}

/// Returns the PCRs that no log explains, unless the host was already accepted with them like that.
std::uint32_t newly_unlogged(const boot_facts& boot, const host_verdict* accepted) {
  if (accepted == nullptr || !accepted->boot)
    return boot.unlogged;
  const auto& last = *accepted->boot;
  return boot.unlogged & ~(last.unlogged & attestation::compare_pcrs(last, boot).equal);
}

void add_rejections(const host_boots& all, const std::string& id, protocol::node_question& to) {
  for (const auto& one : all.rejected)
    (one.id == id ? to.rejected : to.other_rejected) = one;
}

} // namespace

std::string undecided_boot::id() const {
  if (announced)
    return announced->boot.id;
  return facts ? facts->id : "";
}

host_boots stored_boots_of(const config_snapshot& config, const std::string& host) {
  host_boots out;
  if (const auto known = config.boots.find(host); known != config.boots.end())
    out = known->second;
  out.host = host;
  return out;
}

async<undecided_boot> find_undecided_boot(const node_ports& ports, std::string host) {
  const auto config = ports.config->load();
  const auto record = ports.hosts->find(host);
  const auto all = stored_boots_of(*config, host);
  undecided_boot out;
  if (record && exclusion_of(*config, host) == host_exclusion::none)
    if (const auto* const next = attestation::waiting_boot_of(*config, *record)) {
      out.announced = *next;
      const auto* const running = record->last.boot.get();
      const auto* const earlier = attestation::rejection_of(all, next->boot, running);
      out.rejection_id = earlier != nullptr ? earlier->id : next->boot.id;
      out.rejection_marks = attestation::rejection_marks_of(next->boot, running);
      co_return out;
    }
  const get_refused_boot wanted{host};
  out.refused = co_await ports.call<refused_boot>(wanted);
  out.facts = refused_facts(out.refused, record);
  if (!out.facts)
    co_return out;
  out.rejection_marks = attestation::rejection_marks_of(*out.facts);
  if (const auto* const earlier = attestation::rejection_of(all, *out.facts)) {
    out.rejection_id = earlier->id;
    co_return out;
  }
  auto own_id = attestation::rejection_id_of(*out.facts);
  CUSTOS_CO_TRY(out.rejection_id,
                co_await id_of_rejected_announcement(ports, all, std::move(own_id)));
  co_return out;
}

async<http::response> show_approval(const node_ports& ports, const routed_request& r) {
  const auto& host = r.path.at("host");
  CUSTOS_CO_TRY(const auto boot, co_await find_undecided_boot(ports, host));
  const auto config = ports.config->load();
  const auto record = ports.hosts->find(host);
  const auto* const accepted = acceptance_in(*config, record);
  protocol::node_question out;
  auto then = describe_undecided(boot, accepted, out);
  if (const auto image = approval_parameter(r, "image"); !image.empty()) {
    then = keyprovider::expected_verdict(*config, image, approval_parameter(r, "image-name"),
                                         approval_parameter(r, "image-version"));
    if (const auto stated = approval_parameter(r, "secure-boot");
        !then->secure_boot && !stated.empty())
      then->secure_boot = stated == "true";
  }
  add_rejections(stored_boots_of(*config, host), boot.rejection_id, out);
  const auto tpms = tpm_after_approval(ports, r, accepted);
  if (then)
    out.approved = keyprovider::access_with(*config, host, *then, tpms);
  if (const auto image = config->base_images.find(then ? then->image : "");
      image != config->base_images.end() && boot.facts) {
    out.unchecked_withdrawals =
        attestation::withdrawn_kinds_in(image->second, newly_unlogged(*boot.facts, accepted));
    const auto of_image = protocol::coverage_of_image(image->second);
    if (auto covered = protocol::coverage_of_own_boot(of_image, *boot.facts); covered != of_image)
      out.covers = std::move(covered);
  }
  if (accepted != nullptr) {
    out.accepted =
        keyprovider::access_with(*config, host, *accepted, tpm_of_acceptance(accepted, tpms));
    compare_with_approvals(*config, stored_boots_of(*config, host), *accepted, *out.accepted);
  }
  co_return json_answer(protocol::encode(out));
}

} // namespace custos::gateway
