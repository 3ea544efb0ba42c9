// custos image export: from what golden hosts booted to a file that a cluster takes.

#include "cli/images/image_export.hpp"

#include "actors/attestation/boot/boot_phase.hpp"
#include "actors/attestation/boot/measured_boot.hpp"
#include "actors/attestation/explain/boot_change.hpp"
#include "actors/attestation/ima/ima_check.hpp"
#include "actors/attestation/tools/image_build.hpp"
#include "actors/attestation/tools/image_predict.hpp"
#include "adapters/files/output_file.hpp"
#include "adapters/json/json.hpp"
#include "adapters/json/member.hpp"
#include "adapters/process/private_key_file.hpp"
#include "cli/commands.hpp"
#include "cli/images/host_boots.hpp"
#include "cli/images/image_commands.hpp"
#include "cli/images/value_fallback.hpp"
#include "cli/inputs.hpp"
#include "cli/render.hpp"
#include "cli/warn.hpp"
#include "messages/configuration/config_codec.hpp"
#include "messages/configuration/editable.hpp"
#include "messages/protocol/attestation/pcrs.hpp"
#include "messages/protocol/attestation/stub_pcrs.hpp"
#include "messages/protocol/image_coverage.hpp"
#include "messages/version.hpp"
#include "runtime/program/identity.hpp"
#include "runtime/program/program.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <set>

namespace custos::cli {

namespace bj = boost::json;

namespace {

constexpr std::size_t ima_log_bytes_max = std::size_t{64} << 20;
constexpr std::uint32_t resettable_pcrs = 1U << 16 | 1U << 23;
constexpr const char* default_image_pcrs = "0-9,12-14";

result<attestation::build_options> options_of(const image_options& a) {
  attestation::build_options out;
  out.name = a.name;
  out.version = a.version;
  out.with_rule = !a.no_rule;
  CUSTOS_TRY(out.bank, crypto::hash_alg_of(a.bank));
  CUSTOS_TRY(out.pcrs, pcr_mask("--pcrs", a.pcrs.empty() ? default_image_pcrs : a.pcrs));
  CUSTOS_TRY(out.exact, pcr_mask("--exact", a.exact));
  CUSTOS_TRY(out.as_set, pcr_mask("--as-set", a.as_set));
  out.pcrs |= out.as_set;
  CUSTOS_TRY(out.ignored, pcr_mask("--ignore", a.ignored));
  for (const auto& [flag, mask] : {std::pair{"--pcrs", out.pcrs}, std::pair{"--exact", out.exact},
                                   std::pair{"--ignore", out.ignored}})
    if ((mask & resettable_pcrs) != 0)
      return field_error(errc::invalid_argument, flag,
                         "expected a PCR other than 16 and 23, which software can reset");
  if ((out.exact & out.ignored) != 0)
    return field_error(errc::invalid_argument, "--ignore",
                       "expected PCRs that --exact does not name");
  out.varying = a.varying == "set"      ? attestation::varying_pcrs::set
                : a.varying == "ignore" ? attestation::varying_pcrs::ignore
                                        : attestation::varying_pcrs::refuse;
  if (a.secure_boot == "none" && (a.authorities || a.strict))
    return field_error(errc::invalid_argument, a.authorities ? "--authorities" : "--strict",
                       "expected --secure-boot log or on beside it");
  if (a.secure_boot != "none")
    out.secure_boot = {.enabled = a.secure_boot == "log" ? std::nullopt
                                                         : std::optional(a.secure_boot == "on"),
                       .authorities = a.authorities,
                       .strict = a.strict};
  return out;
}

result<std::optional<ima_policy>> ima_of(const image_options& a) {
  if (a.ima_logs.empty() && a.ima_signers.empty() && a.ima_ignored.empty())
    return std::optional<ima_policy>();
  ima_policy out;
  out.ignored = a.ima_ignored;
  out.note_violations = a.ima_violations == "noted";
  for (const auto& file : a.ima_signers) {
    CUSTOS_TRY(const auto key, read_public_key(file));
    out.signers.push_back(key.spki_der());
  }
  for (const auto& file : a.ima_logs) {
    CUSTOS_TRY(const auto log, read_octets(file, ima_log_bytes_max));
    ima::limits limits;
    limits.log_bytes_max = ima_log_bytes_max;
    auto more = attestation::ima_policy_from_log(log, out, a.allow_sha1, limits);
    if (!more) {
      auto e = std::move(more).failure();
      e.field = file;
      return e;
    }
    out = *std::move(more);
  }
  return std::optional(std::move(out));
}

void tell(session& s, const attestation::varying_pcr& v) {
  const auto what = v.form == pcr_form::exact ? " values" : " measurements";
  const auto how = v.form == pcr_form::exact ? ", each accepted"
                   : v.form == pcr_form::set ? ", accepted as a set in any order"
                                             : ", not judged";
  s.say("PCR " + std::to_string(v.pcr) + " varies: " + std::to_string(v.shared) + " of " +
        std::to_string(v.all) + what + " are on every host" + how);
}

/// Warns if the image would accept any kernel, arguments or initrd.
void explain_coverage(const base_image& image) {
  const auto covered = protocol::coverage_of_image(image);
  if (!covered.is_complete())
    warn("the image " + protocol::gap_in_words(covered) +
         (covered.has("no") ? ", so a host gets keys with any" : "") +
         ". `custos-host inspect` shows what the host measures");
}

void explain_rule(session& s, const attestation::built_image& built) {
  const auto& image = built.image;
  const auto shows_grub = [](const attestation::boot_event& e) {
    return e.text.starts_with("grub_cmd");
  };
  if (!built.why_no_rule.empty() && std::ranges::any_of(attestation::events_of(image), shows_grub))
    warn("the image has no boot rule, so it accepts only exactly this boot: " + built.why_no_rule);
  if (!image.rule)
    return;
  const auto mounts_root_itself = [](const kernel_entry& e) {
    const auto has = [&e](std::string_view start) {
      return (" " + e.arguments).find(" root=" + std::string(start)) != std::string::npos;
    };
    return !e.initrds.empty() &&
           (has("PART") || has("/dev/sd") || has("/dev/vd") || has("/dev/nvme"));
  };
  if (std::ranges::any_of(image.rule->entries, mounts_root_itself))
    s.warn("with this root= argument, a kernel that has its disk drivers built in can start "
           "without its initrd and then forge the initrd's measurement. Use root=UUID=...");
}

/// Whoever signs for the distribution of any of them.
result<update_rule> updates_of(const std::vector<golden_host>& hosts, crypto::hash_alg bank) {
  update_rule out;
  for (const auto& h : hosts) {
    const auto boot = attestation::measured_boot::read(h.event_log, {}, {});
    auto rule = boot ? attestation::rule_of_distribution(boot->log(), bank) : boot.failure();
    if (!rule)
      return in_file(h.source, std::move(rule).failure());
    for (auto& one : rule->signers)
      if (std::ranges::find(out.signers, one) == out.signers.end())
        out.signers.push_back(std::move(one));
  }
  return out;
}

struct export_arguments {
  golden_files golden;
  std::vector<std::string> hosts;
  image_options image;
};

result<void> export_from_hosts(session& s, const export_arguments& a) {
  CUSTOS_CHECK(s.without_task());
  std::vector<golden_host> hosts;
  for (const auto& host : a.hosts) {
    CUSTOS_TRY(hosts.emplace_back(), fetch_golden_host(s, host));
  }
  CUSTOS_TRY(auto image, make_image(s, a.image, hosts));
  const auto check = [&](const base_image& one) { return check_before_export(s, a.hosts, one); };
  CUSTOS_CHECK(a.image.pcrs.empty() ? fit_to_quoted_pcrs(s, image, check) : check(image));
  return write_image(s, a.image, image);
}

result<void> export_image(session& s, const export_arguments& a) {
  CUSTOS_CHECK(cluster::check_object_name(object_kind::base_image, a.image.name));
  if (!a.hosts.empty())
    return export_from_hosts(s, a);
  CUSTOS_TRY(const auto hosts, read_golden_hosts(a.golden));
  CUSTOS_TRY(const auto image, make_image(s, a.image, hosts));
  return write_image(s, a.image, image);
}

result<std::vector<bytes>> unmarked_initrds_in(const std::vector<golden_host>& hosts,
                                               crypto::hash_alg bank) {
  std::set<bytes> out;
  for (const auto& host : hosts)
    for (const auto& one : host.reported.empty() ? host.values : host.reported) {
      if (one.pcr != attestation::phase_pcr || one.bank != static_cast<std::uint16_t>(bank))
        continue;
      CUSTOS_TRY(const auto measured, attestation::measured_boot::read(host.event_log, {}, {}));
      for (auto& initrd : attestation::unmarked_initrds_of(measured.log(), bank, one.value))
        out.insert(std::move(initrd));
    }
  return std::vector<bytes>(out.begin(), out.end());
}

void add_golden_files(CLI::App* c, golden_files& a) {
  add_file(c, "--event-log", a.event_logs,
           "Binary boot log of a golden host; repeat it for each host. Default: the log and PCR "
           "values of this machine")
      ->allow_extra_args(false);
  add_file(c, "--os-log", a.os_logs,
           "Log of systemd's measurements for the same boot, /run/log/systemd/tpm2-measure.log")
      ->allow_extra_args(false);
  add_file(c, "--pcr-values", a.pcr_values,
           "PCR values read with that log, {\"sha256\":{\"0\":\"<hex>\"}}; for PCRs that the logs "
           "do not cover")
      ->allow_extra_args(false);
  add_file(c, "--evidence", a.evidence, "Evidence that a golden host sent: log, values and quote")
      ->allow_extra_args(false);
}

void add_ima_options(CLI::App* c, image_options& a) {
  add_file(c, "--ima-log", a.ima_logs, "IMA log of a golden host; all files in it are accepted")
      ->allow_extra_args(false);
  add_file(c, "--ima-signer", a.ima_signers,
           "PEM file: public key; files signed with it are accepted")
      ->allow_extra_args(false);
  add_folder(c, "--ima-ignore", a.ima_ignored, "Path whose files are not checked")
      ->allow_extra_args(false);
  add_choice(c, "--ima-violations", a.ima_violations, {"refused", "noted"},
             "Files that changed while they were measured: refused or noted. Their paths are not "
             "measured, so noted accepts any such file");
}

/// Takes the PCRs of the image's newest version, if there is one and the caller may read it.
void inherit_pcrs(session& s, const std::string& name, std::uint32_t& mask) {
  const auto all = present_images(s);
  const auto versions =
      all ? coordinator::versions_called(*all, name) : std::vector<image_version>();
  if (versions.empty())
    return;
  const auto newest =
      s.ask("GET", below(base_images_path(s), "/" + segment(versions.front().object)));
  if (!newest)
    return s.warn("the PCRs of the newest version are unknown: " + newest.failure().message);
  // An image omits empty PCRs, so only the firmware's can have been left out on purpose.
  mask &= ~0xFFU;
  const auto image = cluster::decode_object<base_image>(json::object_in(*newest));
  for (const auto& policy : image.pcrs)
    if (policy.form != pcr_form::ignored)
      mask |= 1U << (policy.pcr % eventlog::pcrs_max);
}

} // namespace

result<base_image> make_image(session& s, const image_options& a,
                              const std::vector<golden_host>& hosts) {
  CUSTOS_TRY(auto options, options_of(a));
  if (a.pcrs.empty() && s.has_used_coordinator())
    inherit_pcrs(s, a.name, options.pcrs);
  options.with_parts = !a.no_rule && std::ranges::none_of(hosts, &golden_host::has_older_nodes);
  // A host that does not quote PCR 12 or 13 could never match.
  for (const auto pcr : attestation::pcrs_in(a.pcrs.empty() ? attestation::stub_pcrs : 0))
    if (std::ranges::any_of(hosts, [pcr](const golden_host& host) {
          return !host.values.empty() && !std::ranges::contains(host.values, pcr, &pcr_value::pcr);
        }))
      options.pcrs &= ~(1U << pcr);
  const auto boots = boots_with_needed_values(s, hosts, options);
  CUSTOS_TRY(auto built, attestation::build_image(boots, options));
  for (const auto& v : built.varying)
    tell(s, v);
  auto& image = built.image;
  explain_rule(s, built);
  explain_coverage(image);
  CUSTOS_TRY(image.ima, ima_of(a));
  image.audit_only = a.audit_only;
  CUSTOS_TRY(image.unmarked_initrds, unmarked_initrds_in(hosts, options.bank));
  if (a.updates) {
    CUSTOS_TRY(image.updates, updates_of(hosts, options.bank));
  }
  return std::move(image);
}

result<void> write_image(session& s, const image_options& a, const base_image& image) {
  CUSTOS_CHECK(
      cluster::read_object(object_kind::base_image, image.name, cluster::write_object(image)));
  const bool as_json = a.out == "-" || a.out.ends_with(".json");
  if (as_json && !a.sign_key.empty())
    return field_error(errc::invalid_argument, "--sign-key",
                       "expected an --out that is no JSON: only the packed form is signed");
  if (as_json) {
    CUSTOS_TRY(const auto document, document_of(image));
    if (a.out == "-") {
      s.show(document);
      return {};
    }
    CUSTOS_CHECK(files::write_output(a.out, as_bytes(as_indented_json(document)), 0644));
  }
  const auto file = a.out.empty() ? cluster::image_file_name(image) : a.out;
  if (!as_json) {
    std::optional<crypto::key> key;
    if (!a.sign_key.empty()) {
      CUSTOS_TRY(key, runtime::read_private_key(a.sign_key));
    }
    cluster::image_file content;
    content.image = image;
    content.created = runtime::system_clock_source()();
    content.created_by = std::string("custos ") + release_version;
    CUSTOS_TRY(const auto packed, cluster::write_image_file(content, key ? &*key : nullptr));
    CUSTOS_CHECK(files::write_output(file, packed, 0644));
  }
  s.say("wrote " + file + ": " + std::to_string(image.pcrs.size()) + " PCRs of bank " + a.bank +
        (a.sign_key.empty() ? "" : ", signed"));
  return {};
}

void add_image_options(CLI::App* c, image_options& a) {
  c->add_option("--pcrs", a.pcrs,
                std::string("PCRs in the image; default: ") + default_image_pcrs +
                    ", or from hosts, those of the newest version");
  c->add_option("--exact", a.exact, "PCRs that are compared by value instead of event by event");
  c->add_option(
      "--as-set", a.as_set,
      "PCRs that may have any of their events, such as 11, which grows with each boot phase");
  c->add_option("--ignore", a.ignored, "PCRs that are listed in the image, but not checked");
  add_choice(c, "--secure-boot", a.secure_boot, {"log", "on", "off", "none"},
             "Required state of Secure Boot: on, off, log (as on the golden hosts) or none");
  c->add_flag("--authorities", a.authorities,
              "With --secure-boot: accept only the certificates and hashes that vouched for code "
              "on the golden hosts");
  c->add_flag("--strict", a.strict,
              "With --secure-boot: refuse reduced DMA protection and vendor-specific events in PCR "
              "7, instead of only noting them");
  add_ima_options(c, a);
  c->add_flag("--allow-sha1", a.allow_sha1,
              "Accept SHA-1 digests of files; the cluster also needs the setting allow_sha1");
  c->add_flag("--audit-only", a.audit_only,
              "Create an image that is only reported: hosts that match it get no access");
  c->add_flag("--updates", a.updates,
              "Let hosts update themselves: boot loaders and kernels that the distribution signed "
              "are accepted at their next boot. The distribution's certificates are taken from "
              "shim's entries in the boot log");
  c->add_flag("--no-rule", a.no_rule,
              "Accept only exactly these boots. By default the image has a boot rule, which also "
              "accepts harmless differences in GRUB's commands and files, and each host may have "
              "its own boot options and partitions");
  c->add_option("--image-version", a.version, "Version of the image")->capture_default_str();
  add_file(c, "--out", a.out,
           "File; default: NAME-VERSION.custos-image.tgz. A name that ends in .json: plain JSON; "
           "-: JSON on standard output");
  add_file(c, "--sign-key", a.sign_key, "PEM file: private key that signs the file");
}

void add_image_export(command_set& commands, CLI::App* group) {
  const auto [c, a] = commands.command(
      group, "export", "Create a base image from the boots of golden hosts", export_image);
  add_golden_files(c, a.golden);
  c->add_option("--host", a.hosts,
                "Id of a running golden host, whose boot log is fetched and checked against the "
                "evidence that the nodes keep; may be repeated")
      ->allow_extra_args(false)
      ->excludes("--event-log", "--os-log", "--pcr-values", "--evidence");
  c->add_option("--name", a.image.name, "Name of the image")->required();
  add_choice(c, "--bank", a.image.bank, {"sha1", "sha256", "sha384", "sha512"},
             "PCR bank of the digests");
  add_choice(c, "--varying", a.image.varying, {"set", "ignore", "refuse"},
             "PCRs that differ between the golden hosts: set accepts every event of any of them, "
             "ignore does not check the PCR, refuse writes no image");
  add_image_options(c, a.image);
}

} // namespace custos::cli
