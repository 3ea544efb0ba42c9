// Documents of base images.

#include "messages/configuration/config_boot_rule.hpp"
#include "messages/configuration/config_rules.hpp"
#include "messages/configuration/tolerant_codec.hpp"
#include "messages/protocol/attestation/image_parts.hpp"
#include "messages/secure_boot_updates.hpp"

#include <algorithm>

namespace custos::cluster::codec {

namespace {

constexpr std::size_t version_bytes_max = 128;
constexpr std::size_t hint_bytes_max = 512;
constexpr std::size_t path_bytes_max = 4096;
constexpr std::size_t secure_boot_entries_max = 4096;
constexpr std::size_t ima_files_max = 65536;
constexpr std::size_t ima_digests_per_file_max = 64;
constexpr std::size_t ima_signers_max = 64;
constexpr std::size_t ima_paths_max = 1024;
constexpr std::size_t update_signers_max = 16;
constexpr std::size_t command_lines_max = 64;
constexpr std::size_t command_line_bytes_max = 4096;
constexpr std::size_t update_certificates_max = 16;
constexpr std::int64_t retire_days_max = 3650;
constexpr std::size_t firmware_entries_max = 512;
constexpr std::size_t image_parts_max = 1024;
constexpr std::size_t part_digest_bytes_max = 64;
constexpr std::size_t pcrs_in_tpm = 24; // PC Client Platform TPM Profile 1.05, 4.6

constexpr words<pcr_form, 4> forms{{{"exact", pcr_form::exact},
                                    {"ordered", pcr_form::ordered},
                                    {"set", pcr_form::set},
                                    {"ignored", pcr_form::ignored}}};
constexpr words<bool, 2> violations{{{"refused", false}, {"noted", true}}};

constexpr auto kinds_of_parts = [] {
  words<part_kind, attestation::part_kind_names.size()> out{};
  for (std::size_t i = 0; i < attestation::part_kind_names.size(); ++i)
    out.all[i] = {attestation::part_kind_names.at(i), static_cast<part_kind>(i + 1)};
  return out;
}();

bool is_bank(std::string_view name) {
  return crypto::hash_alg_of(name).ok();
}

bool is_ignorable(std::string_view prefix) {
  return prefix.size() >= 2 && (prefix.front() == '/' || prefix.starts_with("memfd:"));
}

struct event_of_bank {
  std::size_t digest_bytes = 0;

  void operator()(auto& v, like<image_event> auto& x) const {
    v.required("type", x.type, range{0, UINT32_MAX});
    v.required("digest", x.digest, digest{digest_bytes});
    v("hint", x.hint, text{hint_bytes_max});
  }
};

/// Members that belong to another form are refused: they would look as if they were judged.
struct policy_of_bank {
  std::size_t digest_bytes = 0;

  void operator()(auto& v, like<pcr_policy> auto& x) const {
    v.required("pcr", x.pcr, range{0, pcrs_in_tpm - 1});
    // 16 (debug) and 23 (application) can be reset by any software, so they prove nothing.
    v.check(x.pcr != 16 && x.pcr != 23, "/pcr",
            "a PCR other than 16 and 23, which software can reset");
    v.required("form", x.form, forms);
    if (x.form == pcr_form::exact)
      v.required("values", x.values,
                 texts<digest>{values_per_pcr_max, "at least one digest", {}, {digest_bytes}});
    else if (x.form != pcr_form::ignored)
      v.required("events", x.events, parts<event_of_bank>{events_per_pcr_max, {}, {digest_bytes}});
  }
};

struct firmware_value {
  std::size_t digest_bytes = 0;
  std::uint32_t allowed_pcrs = 0;

  void operator()(auto& v, like<accepted_pcr> auto& x) const {
    v.required("pcr", x.pcr, range{0, pcrs_in_tpm - 1});
    v.check((allowed_pcrs >> x.pcr & 1U) != 0, "/pcr",
            "0, 2, 3 or 6 in pcrs, and 1, 5 or 7 in settings");
    v.required("value", x.value, digest{digest_bytes});
  }
};

struct firmware_of_bank {
  std::size_t digest_bytes = 0;

  void operator()(auto& v, like<firmware_entry> auto& x) const {
    v.required("id", x.id, text{version_bytes_max, is_object_name, "letters and digits"});
    v("label", x.label, text{version_bytes_max});
    v("pcrs", x.pcrs, parts<firmware_value>{pcrs_in_tpm, {}, {digest_bytes, 0b0100'1101}});
    v("settings", x.settings, parts<firmware_value>{pcrs_in_tpm, {}, {digest_bytes, 0b1010'0010}});
  }
};

struct event_of_signers {
  void operator()(auto& v, like<image_event> auto& x) const {
    v.required("type", x.type, range{0, UINT32_MAX});
    v("digest", x.digest, hex{part_digest_bytes_max});
    v("hint", x.hint, text{hint_bytes_max});
  }
};

struct part_of_image {
  void operator()(auto& v, like<image_part> auto& x) const {
    v.required("id", x.id, text{version_bytes_max});
    v.required("kind", x.kind, kinds_of_parts);
    v("label", x.label, text{attestation::part_label_bytes_max});
    v("digest", x.digest, hex{part_digest_bytes_max});
    v("events", x.events, parts<event_of_signers>{events_per_pcr_max});
    v("any_order", x.any_order, flag{});
    v("inherited", x.inherited, flag{});
    v.check(x.id == attestation::id_of(x), "/id",
            "the id that belongs to the kind and the measurements");
  }
};

/// Digests of files: SHA-1 (judged only where allow_sha1), SHA-256, SHA-384 or SHA-512 by length.
struct file_digest {
  static constexpr std::size_t bytes_max = 128;
  static result<bytes> parse(const std::string& given) {
    auto out = crypto::from_hex(given);
    const auto n = out ? out->size() : 0;
    if (n != 20 && n != 32 && n != 48 && n != 64)
      return bad("", "40, 64, 96 or 128 hex digits");
    return out;
  }
  static std::string print(const bytes& x) { return crypto::hex(x); }
};

/// A path is written as text or, if it is not UTF-8, as octets in hex.
struct file_path {
  static result<void> read(json::object& o, std::string& out) {
    if (o.has("path_hex")) {
      CUSTOS_TRY(const auto octets, o.hex("path_hex", path_bytes_max));
      out = std::string(as_text(octets));
      if (json::is_utf8(out))
        return bad(o.path() + "/path_hex", "octets that are no UTF-8; others are a \"path\"");
    } else {
      CUSTOS_TRY(out, o.string("path", path_bytes_max));
    }
    if (out.empty() || out.find('\0') != std::string::npos)
      return bad(o.path() + "/path", "a path or name that is not empty and has no zero octet");
    return {};
  }
  static void read_tolerantly(const bj::object& from, std::string& out) {
    if (!from.contains("path_hex"))
      out = json::text_of(from, "path");
    else if (const auto octets = crypto::from_hex(json::text_of(from, "path_hex")))
      out = std::string(as_text(*octets));
  }
  static void write(bj::object& out, const std::string& path) {
    if (json::is_utf8(path))
      out["path"] = path;
    else
      out["path_hex"] = crypto::hex(as_bytes(path));
  }
};

struct secure_boot_updates_part {
  /// Earlier releases refuse the member even if it is null.
  static constexpr bool null_is_unknown = true;

  void operator()(auto& v, like<secure_boot_updates> auto& x) const {
    v("certificates", x.certificates,
      texts<certificate_pem>{update_certificates_max, {}, "each certificate once"});
    v("revocations", x.revocations, flag{});
    v.check(x.revocations || !x.certificates.empty(), "", "certificates or revocations");
  }
  static result<void> read(json::object& o, std::string_view name,
                           std::shared_ptr<const secure_boot_updates>& out) {
    secure_boot_updates given;
    CUSTOS_CHECK(part<secure_boot_updates_part>::read(o, name, given));
    out = std::make_shared<const secure_boot_updates>(std::move(given));
    return {};
  }
  static bj::value write(const std::shared_ptr<const secure_boot_updates>& x) {
    return x ? part<secure_boot_updates_part>::write(*x) : bj::value();
  }
};

/// A boot rule reads the events of these PCRs, so the log must be replayed for them.
bool judges_loader_events(const base_image& image) {
  return std::ranges::count_if(image.pcrs, [](const pcr_policy& p) {
           return (p.pcr == 4 || p.pcr == 8 || p.pcr == 9) &&
                  (p.form == pcr_form::ordered || p.form == pcr_form::set);
         }) == 3;
}

} // namespace

void members(auto& v, like<secure_boot_demand> auto& x) {
  v.required("enabled", x.enabled, flag{});
  v("authorities", x.authorities, texts<digest>{secure_boot_entries_max});
  v("revoked", x.revoked, texts<digest>{secure_boot_entries_max});
  v("strict", x.strict, flag{});
  v.check(x.enabled || x.authorities.empty(), "/authorities",
          "none where Secure Boot is demanded to be off");
}

void members(auto& v, like<ima_file> auto& x) {
  v.own(x.path, file_path{});
  v.required("digests", x.digests,
             texts<file_digest>{ima_digests_per_file_max, "at least one digest"});
}

void members(auto& v, like<ima_policy> auto& x) {
  v("files", x.files, parts<>{ima_files_max});
  v("buffers", x.buffers, parts<>{ima_files_max});
  v("signers", x.signers, texts<public_key_pem>{ima_signers_max});
  v("ignored", x.ignored,
    texts<text>{ima_paths_max,
                {},
                {},
                {path_bytes_max, is_ignorable, "an absolute path below the root, or memfd:"}});
  v("violations", x.note_violations, violations);
}

void members(auto& v, like<update_rule> auto& x) {
  v.required("signers", x.signers,
             texts<certificate_pem>{update_signers_max, "at least one certificate",
                                    "each certificate once"});
  v("command_lines", x.command_lines,
    texts<text>{command_lines_max,
                {},
                {},
                {command_line_bytes_max, is_not_empty, "arguments of the kernel"}});
}

void members(auto& v, like<base_image> auto& x) {
  v.required("version", x.version,
             text{version_bytes_max, is_not_empty, "a version that is not empty"});
  v.always(
      "bank", x.bank,
      text{16, is_bank, R"("sha256", "sha384", "sha512", or "sha1" for hosts that have no other)"});
  const auto bank = crypto::hash_alg_of(x.bank);
  v.required("pcrs", x.pcrs,
             parts<policy_of_bank>{pcrs_in_tpm, {}, {bank ? crypto::digest_size(*bank) : 0}});
  v.distinct("pcrs", x.pcrs, &pcr_policy::pcr, "/pcr", "each PCR once");
  v("secure_boot", x.secure_boot, part<>{});
  v("ima", x.ima, part<>{});
  v("audit_only", x.audit_only, flag{});
  v("version_of", x.version_of,
    text{object_name_bytes_max, is_object_name, "the name of an image"});
  v("updates", x.updates, part<>{});
  v("rule", x.rule, boot_rule_part{bank ? crypto::digest_size(*bank) : 0});
  v.check(!x.rule || judges_loader_events(x), "/rule",
          "no rule, unless PCRs 4, 8 and 9 have the form ordered or set");
  v("secure_boot_updates", x.allowed_updates, secure_boot_updates_part{});
  v("retire_after_days", x.retire_after_days, newer{range{1, retire_days_max}});
  v("unmarked_initrds", x.unmarked_initrds, initrd_digests);
  const newer firmware{
      parts<firmware_of_bank>{firmware_entries_max, {}, {bank ? crypto::digest_size(*bank) : 0}}};
  v("own_firmware", x.own_firmware, firmware);
  v("firmware", x.firmware, firmware);
  v("withdrawn_firmware", x.withdrawn_firmware, firmware);
  const newer listed_parts{parts<part_of_image>{image_parts_max}};
  v("parts", x.parts, listed_parts);
  v("withdrawn_parts", x.withdrawn_parts, listed_parts);
  v.check(std::any_of(x.pcrs.begin(), x.pcrs.end(),
                      [](const auto& p) { return p.form != pcr_form::ignored; }),
          "/pcrs",
          "at least one PCR that is not ignored: an image that judges nothing would accept "
          "everything");
}

template struct kind<base_image>;
template struct tolerant<base_image>;

} // namespace custos::cluster::codec
