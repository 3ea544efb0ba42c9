#include "actors/attestation/boot/secure_boot.hpp"

#include "actors/attestation/boot/separators.hpp"
#include "adapters/eventlog/signature_list.hpp"
#include "adapters/octets/octets.hpp"
#include "adapters/text/printable.hpp"
#include "messages/protocol/attestation/evidence_error.hpp"

#include <algorithm>
#include <array>
#include <string_view>

namespace custos::attestation {

namespace {

namespace et = eventlog::event_type;
using eventlog::efi_guid;

constexpr std::size_t variable_name_chars_max = 64;
constexpr std::string_view debug_mode = "UEFI Debug Mode";
/// Both are found on whole product lines whose owners never chose them.
constexpr std::array<std::string_view, 2> lowered_protection{"DMA Protection Disabled",
                                                             "Security Level is Downgraded to 0"};
constexpr std::size_t sha256_bytes = 32;

enum variable_index : std::uint8_t {
  secure_boot,
  platform_key,
  key_exchange_keys,
  allowed,
  forbidden,
  setup_mode,
  audit_mode,
  deployed_mode,
  variables_end
};

struct known_variable {
  std::string_view name;
  const efi_guid& vendor;
};
constexpr std::array<known_variable, variables_end> variables{
    {{"SecureBoot", global_variable_guid},
     {"PK", global_variable_guid},
     {"KEK", global_variable_guid},
     {"db", image_security_guid},
     {"dbx", image_security_guid},
     {"SetupMode", global_variable_guid},
     {"AuditMode", global_variable_guid},
     {"DeployedMode", global_variable_guid}}};
/// The variables that every firmware has to log; the others are logged by some.
constexpr std::uint8_t mandatory_end = setup_mode;

struct known_authority {
  std::string_view name;
  const efi_guid& vendor;
  authority_origin origin;
};
constexpr std::array<known_authority, 14> known_authorities{{
    {"db", image_security_guid, authority_origin::db},
    {"Shim", shim_lock_guid, authority_origin::shim},
    {"vendor_db", image_security_guid, authority_origin::shim},
    {"MokList", shim_lock_guid, authority_origin::mok},
    {"MokListRT", shim_lock_guid, authority_origin::mok}, // shim's own certificate is in there, too
    {"SbatLevel", shim_lock_guid, authority_origin::setting},
    {"MokListTrusted", shim_lock_guid, authority_origin::setting},
    {"MokListX", shim_lock_guid, authority_origin::setting},
    {"MokSBState", shim_lock_guid, authority_origin::setting},
    {"MokDBState", shim_lock_guid, authority_origin::setting},
    {"MokIgnoreDB", shim_lock_guid, authority_origin::setting},
    {"MokPolicy", shim_lock_guid, authority_origin::setting},
    {"HSIStatus", shim_lock_guid, authority_origin::setting},
    {"vendor_dbx", image_security_guid, authority_origin::setting},
}};

error refused(std::optional<std::uint32_t> event, std::string message) {
  return check_error("secure-boot", secure_boot_pcr, event, "Secure Boot: " + std::move(message));
}

crypto::sha256_digest authority_id(byte_view certificate_or_hash) {
  if (certificate_or_hash.size() != sha256_bytes)
    return crypto::sha256(certificate_or_hash);
  crypto::sha256_digest out{};
  std::ranges::copy(certificate_or_hash, out.begin());
  return out;
}

/// One DER SEQUENCE (X.690, 8.1) and nothing behind it, with a length of two octets as every
/// certificate has it.
bool is_one_sequence(byte_view data) {
  return data.size() >= 4 && data[0] == 0x30 && data[1] == 0x82 &&
         decode_number(data.subspan(2, 2)) == data.size() - 4;
}

/// EFI_SIGNATURE_DATA without its owner; shim logs some certificates and hashes without one.
byte_view payload_of(byte_view data) {
  if (data.size() <= eventlog::owner_bytes || data.size() == sha256_bytes || is_one_sequence(data))
    return data;
  return data.subspan(eventlog::owner_bytes);
}

bool is_among(const crypto::sha256_digest& id, const std::vector<crypto::sha256_digest>& sorted) {
  return std::ranges::binary_search(sorted, id);
}

bool lists(const std::vector<bytes>& demanded, const crypto::sha256_digest& id) {
  return std::ranges::any_of(demanded, [&](const bytes& d) { return std::ranges::equal(d, id); });
}

/// The states that PCR 7 goes through: variables, then the separator, then authorities. Whatever
/// else is measured into it ends in a refusal.
class pcr7_machine {
public:
  pcr7_machine(const eventlog::parsed_log& log, crypto::hash_alg bank,
               const eventlog::data_rules& rules)
      : log_(log), bank_(bank), rules_(rules) {}

  result<void> take(const eventlog::event& e) {
    const auto digest = log_.digest(e, bank_);
    if (e.type == et::no_action) {
      if (std::ranges::any_of(digest, [](auto octet) { return octet != 0; }))
        return refused(e.index, "an event with a digest that claims not to be measured");
      return {};
    }
    if (e.type == et::os_separator)
      return {};
    if (e.type == et::separator)
      return take_separator(e, digest);
    if (eventlog::name_of(e.type).empty())
      return take_unknown(e, digest);
    CUSTOS_TRY(const auto data, eventlog::measured_data(log_, e, bank_, rules_));
    switch (e.type) {
    case et::efi_action:
      return take_action(e, data);
    case et::efi_variable_driver_config:
      return take_variable(e, data);
    case et::efi_variable_authority:
      return take_authority(e, data);
    case et::efi_spdm_device_policy:
    case et::efi_spdm_device_authority:
      return take_device(e, data);
    default:
      return refused(e.index, eventlog::type_text(e.type) + " does not belong into PCR 7");
    }
  }

  result<secure_boot_facts> finish() && {
    if (!separated_)
      return refused(std::nullopt, "PCR 7 has no separator");
    for (std::uint8_t v = 0; v < mandatory_end; ++v)
      if (!events_.at(v))
        return refused(std::nullopt,
                       "the variable " + std::string(variables.at(v).name) + " was not measured");
    CUSTOS_CHECK(read_states());
    CUSTOS_CHECK(read_databases());
    if (facts_.enabled)
      CUSTOS_CHECK(check_authorities());
    return std::move(facts_);
  }

private:
  result<void> take_separator(const eventlog::event& e, byte_view digest) {
    if (separated_)
      return refused(e.index, "a second separator");
    switch (kind_of_separator(digest, bank_)) {
    case separator_kind::success:
      separated_ = true;
      return {};
    case separator_kind::firmware_error:
      return refused(e.index, "the firmware ended PCR 7 with an error separator");
    case separator_kind::other:
      break;
    }
    return refused(e.index, "expected a separator over 00000000, found one over something else");
  }

  result<void> take_action(const eventlog::event& e, byte_view data) {
    auto text = as_text(data);
    if (!text.empty() && text.back() == '\0')
      text.remove_suffix(1);
    if (std::ranges::find(lowered_protection, text) != lowered_protection.end()) {
      facts_.peculiar.emplace_back(e.index, "the firmware says '" + std::string(text) + "'");
      return {};
    }
    if (text == debug_mode)
      return refused(e.index, "the firmware is in debug mode");
    return refused(e.index,
                   "the action '" + eventlog::describe(e) + "' does not belong into PCR 7");
  }

  /// A type that the profile does not know. Whoever extends PCR 7 after the boot could call the
  /// genuine events so and add better ones: the separator is known by its digest, and what comes
  /// behind it must show that it is no authority and no setting of shim.
  result<void> take_unknown(const eventlog::event& e, byte_view digest) {
    const auto hidden = [&](std::string_view text) {
      return crypto::equal(digest, crypto::digest(bank_, {as_bytes(text)}));
    };
    if (kind_of_separator(digest, bank_) != separator_kind::other || hidden(debug_mode))
      return refused(e.index, "a separator or the debug mode under the type of another event");
    const bool shown = crypto::equal(digest, crypto::digest(bank_, {e.data}));
    if (separated_ && !shown)
      return refused(e.index, "behind the separator, " + eventlog::type_text(e.type) +
                                  " does not show what was measured");
    if (shown && eventlog::parse_uefi_variable(e.data, eventlog::surplus_bytes_max))
      return refused(e.index,
                     "a variable under the type of another event: " + eventlog::type_text(e.type));
    if (!shown)
      facts_.unshown_event = e.index;
    facts_.peculiar.emplace_back(e.index,
                                 eventlog::type_text(e.type) + " is a type of the maker's own");
    return {};
  }

  result<void> take_variable(const eventlog::event& e, byte_view data) {
    if (separated_)
      return refused(e.index, "a variable behind the separator: " + eventlog::describe(e));
    CUSTOS_TRY(const auto variable, parse(e, data, 0));
    for (std::uint8_t v = 0; v < variables_end; ++v) {
      if (variable.name != variables.at(v).name)
        continue;
      if (variable.guid != variables.at(v).vendor)
        return refused(e.index, "a variable of another vendor under a reserved name: " +
                                    eventlog::describe(e));
      if (events_.at(v))
        return refused(e.index, "the variable " + variable.name + " a second time");
      events_.at(v) = e.index;
      values_.at(v) = variable.data;
    }
    return {}; // others are the maker's own
  }

  result<void> take_authority(const eventlog::event& e, byte_view data) {
    CUSTOS_TRY(const auto variable, parse(e, data, eventlog::surplus_bytes_max));
    const auto known = std::ranges::find_if(known_authorities, [&](const known_authority& k) {
      return k.name == variable.name && k.vendor == variable.guid;
    });
    secure_boot_authority found;
    if (known != known_authorities.end())
      found.origin = known->origin;
    else
      CUSTOS_CHECK(check_not_reserved(e, variable.name));
    if (facts_.authorities.size() == authorities_max)
      return refused(e.index, "more authorities than authorities_max");
    found.event = e.index;
    found.variable = text::printable_ascii(variable.name, variable_name_chars_max);
    found.id = authority_id(payload_of(variable.data));
    if (known != known_authorities.end() && known->name == "MokSBState")
      facts_.shim_validation_disabled |= !variable.data.empty() && variable.data[0] != 0;
    facts_.authorities.push_back(std::move(found));
    return {};
  }

  /// Devices that are trusted by SPDM (profile 1.06, 3.3.4.8): no part of Secure Boot's state.
  result<void> take_device(const eventlog::event& e, byte_view data) {
    CUSTOS_TRY(const auto variable, parse(e, data, 0));
    return check_not_reserved(e, variable.name);
  }

  /// An event of a variable that was given another type still shows the variable.
  static result<void> check_not_reserved(const eventlog::event& e, std::string_view name) {
    for (const auto& v : variables)
      if (v.name == name)
        return refused(e.index,
                       "a variable under the type of another event: " + eventlog::describe(e));
    return {};
  }

  static result<eventlog::uefi_variable> parse(const eventlog::event& e, byte_view data,
                                               std::size_t surplus) {
    auto variable = eventlog::parse_uefi_variable(data, surplus);
    if (!variable)
      return refused(e.index, variable.failure().message);
    return variable;
  }

  /// A state is one octet. Firmware that knows no Secure Boot logs SecureBoot without a value.
  result<bool> state_of(variable_index v) const {
    const auto value = values_.at(v);
    if (value.empty() && v == secure_boot)
      return false;
    if (value.size() != 1 || value[0] > 1)
      return refused(events_.at(v),
                     "expected 00 or 01 in the variable " + std::string(variables.at(v).name));
    return value[0] == 1;
  }

  result<void> read_states() {
    CUSTOS_TRY(facts_.enabled, state_of(secure_boot));
    facts_.secure_boot_event = *events_.at(secure_boot);
    for (const auto& [v, state] :
         {std::pair(setup_mode, &facts_.setup_mode), std::pair(audit_mode, &facts_.audit_mode),
          std::pair(deployed_mode, &facts_.deployed_mode)}) {
      if (!events_.at(v))
        continue;
      CUSTOS_TRY(*state, state_of(v));
    }
    return {};
  }

  /// What a database lists, by id, sorted.
  result<std::vector<crypto::sha256_digest>> read_database(variable_index v) const {
    const auto parsed = eventlog::parse_signature_lists(values_.at(v));
    const std::string name(variables.at(v).name);
    if (!parsed)
      return refused(events_.at(v), name + ": " + parsed.failure().message);
    if (facts_.enabled && v != forbidden && parsed->signatures.empty() && parsed->others == 0)
      return refused(events_.at(v), "enabled, but " + name + " is empty");
    std::vector<crypto::sha256_digest> out;
    out.reserve(parsed->signatures.size());
    for (const auto& s : parsed->signatures)
      out.push_back(s.kind == eventlog::signature_kind::x509 ? crypto::sha256(s.data)
                                                             : authority_id(s.data));
    std::ranges::sort(out);
    return out;
  }

  result<void> read_databases() {
    CUSTOS_CHECK(read_database(platform_key));
    CUSTOS_CHECK(read_database(key_exchange_keys));
    CUSTOS_TRY(facts_.db_entries, read_database(allowed));
    facts_.dbx_event = *events_.at(forbidden);
    CUSTOS_TRY(facts_.dbx_entries, read_database(forbidden));
    return {};
  }

  /// Firmware that verifies says by which entry of db; what it forbids cannot have vouched.
  result<void> check_authorities() const {
    bool verified = false;
    for (const auto& a : facts_.authorities) {
      if (a.origin == authority_origin::setting)
        continue;
      if (a.origin == authority_origin::db && !is_among(a.id, facts_.db_entries))
        return refused(a.event, "an authority that db does not list");
      if (is_among(a.id, facts_.dbx_entries))
        return refused(a.event, "an authority that dbx forbids");
      verified |= a.origin == authority_origin::db;
    }
    if (!verified)
      return refused(std::nullopt,
                     "enabled, but nothing was verified: PCR 7 has no authority of db");
    return {};
  }

  const eventlog::parsed_log& log_;
  crypto::hash_alg bank_;
  eventlog::data_rules rules_;
  bool separated_ = false;
  std::array<std::optional<std::uint32_t>, variables_end> events_{};
  std::array<byte_view, variables_end> values_{};
  secure_boot_facts facts_;
};

} // namespace

result<secure_boot_facts> read_secure_boot(const eventlog::parsed_log& log, crypto::hash_alg bank,
                                           const eventlog::data_rules& rules) {
  pcr7_machine machine(log, bank, rules);
  for (const auto& e : log.events)
    if (e.pcr == secure_boot_pcr)
      CUSTOS_CHECK(machine.take(e));
  return std::move(machine).finish();
}

result<void> check_secure_boot(const secure_boot_demand& demand, const secure_boot_facts& facts) {
  if (demand.strict && !facts.peculiar.empty())
    return refused(facts.peculiar.front().first, facts.peculiar.front().second);
  if (facts.enabled != demand.enabled)
    return refused(facts.secure_boot_event,
                   demand.enabled ? "expected enabled, found disabled" : "expected disabled");
  for (const auto& hash : demand.revoked)
    if (std::ranges::none_of(facts.dbx_entries,
                             [&](const auto& id) { return std::ranges::equal(hash, id); }))
      return refused(facts.dbx_event, "expected dbx to forbid " + crypto::hex(hash));
  if (!demand.enabled)
    return {};
  if (facts.setup_mode.value_or(false))
    return refused(facts.secure_boot_event, "the firmware is in setup mode");
  if (facts.audit_mode.value_or(false))
    return refused(facts.secure_boot_event, "the firmware is in audit mode: it verifies nothing");
  if (facts.shim_validation_disabled)
    return refused(facts.secure_boot_event, "shim was told to verify nothing (MokSBState)");
  if (!demand.authorities.empty() && facts.unshown_event)
    return refused(
        facts.unshown_event,
        "the image lists the authorities that are accepted, and this event does not show "
        "whether it is one");
  for (const auto& a : facts.authorities) {
    if (a.origin == authority_origin::setting || lists(demand.authorities, a.id))
      continue;
    if (!demand.authorities.empty())
      return refused(a.event, "the authority " + crypto::hex(a.id) + " (" + a.variable +
                                  ") is none of those accepted");
    if (a.origin == authority_origin::other)
      return refused(a.event, "an authority of unknown origin: " + a.variable);
  }
  return {};
}

result<void> check_signatures_enforced(const eventlog::parsed_log& log, crypto::hash_alg bank) {
  CUSTOS_TRY(auto facts, read_secure_boot(log, bank));
  facts.authorities.clear(); // Only an image restricts who may sign.
  return check_secure_boot(secure_boot_demand(), facts);
}

bool digests_show_verification(const eventlog::parsed_log& log, crypto::hash_alg bank) {
  bool is_enabled = false;
  for (const auto& e : log.events) {
    if (!eventlog::is_judged(e, secure_boot_pcr))
      continue;
    const auto digest = log.digest(e, bank);
    is_enabled = is_enabled || enables_verification(digest, bank);
    // Only what comes before the separator is the firmware's.
    if (disables_verification(digest, bank) ||
        (!is_enabled && kind_of_separator(digest, bank) != separator_kind::other))
      return false;
  }
  return is_enabled;
}

} // namespace custos::attestation
