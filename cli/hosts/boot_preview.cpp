#include "cli/hosts/boot_preview.hpp"

#include "actors/attestation/boot/approved_parts.hpp"
#include "actors/attestation/boot/measured_boot.hpp"
#include "actors/attestation/explain/boot_facts.hpp"
#include "actors/attestation/explain/change_digest.hpp"
#include "actors/attestation/explain/refused_change.hpp"
#include "cli/images/image_commands.hpp"
#include "messages/protocol/attestation/pcrs.hpp"

namespace custos::cli {

result<void> boot_preview::fetch_images() {
  CUSTOS_TRY(const auto versions, present_images(session_));
  object_index<base_image> all;
  for (const auto& one : versions) {
    CUSTOS_TRY(auto image, fetch_image(session_, one.object));
    all.set(one.object, std::make_shared<const base_image>(std::move(image)));
  }
  if (planned_)
    all.set(planned_->name, planned_);
  images_ = std::make_unique<const attestation::image_index>(std::move(all));
  return {};
}

result<previewed_boot> boot_preview::of(const golden_host& host) {
  using namespace attestation;
  if (!images_)
    CUSTOS_CHECK(fetch_images());
  const auto banks = banks_of(host.reported);
  CUSTOS_TRY(const auto measured, measured_boot::read(host.event_log, {}, banks));
  const boot_evidence boot{banks, measured.log(), measured.replayed(), &measured.before_os()};
  const auto found = images_->find(boot);
  const auto needed = found.why ? nearest_to_accept(*images_, boot) : std::nullopt;
  if (found.why && !needed)
    return previewed_boot();
  const auto image = needed ? images_->enforced(needed->boot.image) : found.image;
  previewed_boot out{image->name, needed ? needed->boot.change : "", {}};
  if (needed)
    out.facts = needed->facts;
  out.image_name = image_name(*image);
  out.image_version = image->version;
  out.boot = facts_of_boot(boot, image.get());
  if (const auto of_image = protocol::coverage_of_image(*image); needed && out.boot)
    if (auto covered = protocol::coverage_of_own_boot(of_image, *out.boot); covered != of_image)
      out.covers = std::move(covered);
  const auto banked = in_bank_of(*image, boot);
  if (banked && (!needed || (pcrs_of(needed->boot) & ~(1U << commands_pcr | 1U << files_pcr)) == 0))
    out.software = software_digest(*image, boot, banked->quoted);
  return out;
}

bool accepts_boot(base_image image, const golden_host& host) {
  using namespace attestation;
  const auto banks = banks_of(host.reported);
  const auto measured = measured_boot::read(host.event_log, {}, banks);
  if (!measured)
    return false;
  object_index<base_image> only;
  const auto name = image.name;
  only.set(name, std::make_shared<const base_image>(std::move(image)));
  const image_index images(std::move(only));
  return !images.find({banks, measured->log(), measured->replayed(), &measured->before_os()}).why;
}

} // namespace custos::cli
