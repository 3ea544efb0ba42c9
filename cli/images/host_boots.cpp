#include "cli/images/host_boots.hpp"

#include "adapters/json/member.hpp"
#include "adapters/text/strings.hpp"
#include "adapters/text/text.hpp"
#include "cli/commands.hpp"
#include "cli/earlier/reduced_images.hpp"
#include "cli/images/image_commands.hpp"
#include "messages/configuration/editable.hpp"
#include "messages/protocol/attestation/stub_pcrs.hpp"
#include "messages/protocol/host_documents.hpp"
#include "messages/protocol/preview_request.hpp"

namespace custos::cli {

namespace bj = boost::json;

namespace {

constexpr std::size_t trial_name_random_bytes = 8;

/// Has the nodes judge their evidence as if `image` were stored as `object` and `erased` were gone.
result<bj::value> simulate_with_image(session& s, const base_image& image,
                                      const std::string& object,
                                      const std::vector<image_version>& erased) {
  protocol::preview_request change;
  change.put.push_back({"base-images", object, cluster::encode_object(image)});
  if (!erased.empty())
    change.erase.emplace();
  for (const auto& one : erased)
    change.erase->push_back({"base-images", one.object});
  return s.ask("POST", below(own_trust_path(s), "simulate"), protocol::encode(change));
}

/// Returns why the simulation does not accept the host, or nullopt if it does.
std::optional<std::string> simulated_refusal(const bj::value& simulation, const std::string& host) {
  for (const auto& item : json::array_of(json::object_in(simulation), "hosts")) {
    const auto one = protocol::decode<protocol::simulated_host>(json::object_in(item));
    if (one.host != host || !one.after)
      continue;
    if (one.after->accepted.value_or(false))
      return std::nullopt;
    return one.after->message.value_or("they gave no reason");
  }
  return "they reported no evidence of it";
}

/// Returns the PCRs of each bank.
result<std::vector<pcr_value>> fetch_pcr_values(session& s, const std::string& host) {
  std::vector<pcr_value> out;
  CUSTOS_TRY(const auto tpm, s.ask("GET", tpm_path_of(host)));
  for (const auto& item : json::array_of(json::object_in(tpm), "banks")) {
    const auto& bank = json::object_in(item);
    const auto alg = crypto::hash_alg_of(text::lower_case(json::text_of(bank, "algorithm")));
    for (std::uint32_t pcr = 0; alg && pcr < eventlog::pcrs_max; ++pcr) {
      const auto value =
          crypto::from_base64(json::text_of(json::object_of(bank, "pcrs"), std::to_string(pcr)));
      if (value && value->size() == crypto::digest_size(*alg))
        out.push_back({static_cast<std::uint16_t>(*alg), pcr, *value});
    }
  }
  return out;
}

} // namespace

std::string tpm_path_of(const std::string& host) {
  return infrastructure_path + "hosts/" + segment(host) + "/hardware/tpm/tpm0";
}

result<golden_host> fetch_golden_host(session& s, const std::string& host) {
  const auto version = common_version_of_nodes(s);
  CUSTOS_TRY(auto out, fetch_host_boot(s, host));
  reduce_to_version(out, version);
  return out;
}

result<golden_host> fetch_host_boot(session& s, const std::string& host) {
  CUSTOS_TRY(const auto answer, s.ask("GET", tpm_path_of(host) + "/event-log"));
  CUSTOS_TRY(const auto data, needed_text(answer, "data", "the host sent no boot log"));
  golden_host golden;
  golden.source = "the boot log of " + host;
  CUSTOS_TRY(golden.event_log, crypto::from_base64(data));
  CUSTOS_TRY(golden.reported, fetch_pcr_values(s, host));
  return golden;
}

result<void> check_before_import(session& s, const std::string& host, const base_image& image,
                                 const std::string& object, std::vector<image_version> others) {
  // The host may pass with another version, so the image has to stand alone.
  std::erase_if(others, [&object](const image_version& one) { return one.object == object; });
  CUSTOS_TRY(const auto simulation, simulate_with_image(s, image, object, others));
  if (const auto cause = simulated_refusal(simulation, host))
    return make_error(errc::attestation_failed,
                      "no image was imported, because the nodes would still refuse " + host + ": " +
                          *cause + ". `custos host verdict` shows the details");
  return {};
}

result<void> check_before_export(session& s, const std::vector<std::string>& hosts,
                                 base_image image) {
  image.audit_only = false;
  CUSTOS_TRY(const auto existing, present_images(s));
  // An approval belongs to the name of an image, so none applies to a random name.
  const auto trial = "trial-" + crypto::hex(crypto::random_bytes(trial_name_random_bytes));
  CUSTOS_TRY(const auto simulation, simulate_with_image(s, image, trial, existing));
  for (const auto& host : hosts)
    if (const auto cause = simulated_refusal(simulation, host))
      return make_error(errc::attestation_failed,
                        "no image was written, because the nodes cannot confirm the boot log of " +
                            host + ": " + *cause + ". Run `custos host attest`, and try again");
  return {};
}

result<void> fit_to_quoted_pcrs(const session& s, base_image& image,
                                const std::function<result<void>(const base_image&)>& check) {
  auto checked = check(image);
  if (checked || checked.failure().code != errc::attestation_failed)
    return checked;
  auto reduced = image;
  const auto is_extensions = [](const pcr_policy& one) {
    return one.pcr == attestation::extensions_pcr;
  };
  if (std::erase_if(reduced.pcrs, is_extensions) == 0 || !check(reduced))
    return checked;
  s.warn("the image does not check system extensions, because the host does not quote PCR 13 or "
         "its log does not explain it. See `pcrs` in the host's /etc/custos/host.toml");
  image = std::move(reduced);
  return {};
}

} // namespace custos::cli
