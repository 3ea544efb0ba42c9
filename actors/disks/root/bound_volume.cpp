#include "actors/disks/root/bound_volume.hpp"

#include "actors/disks/root/own_slots.hpp"
#include "actors/host/agent/short_certificate.hpp"
#include "adapters/crypto/crypto.hpp"
#include "adapters/files/files.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/text/shell_word.hpp"
#include "messages/protocol/gateway/key_wire.hpp"
#include "messages/protocol/host/services.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <filesystem>
#include <iostream>

namespace custos::root {

namespace bj = boost::json;
namespace fs = std::filesystem;

namespace {

constexpr std::size_t settings_bytes_max = 2U << 20U;
constexpr std::size_t name_bytes_max = 128;
constexpr std::size_t node_reason_bytes_max = 4096;

std::string settings_file(const folders& in) {
  return in.settings + (in.is_root() ? "/initramfs.json" : "/volumes.json");
}

result<host_services> read_services_of(json::object& o) {
  CUSTOS_TRY(const auto services, o.child("services"));
  return host::read_services(services.text());
}

error about(const std::string& what, error e) {
  e.message = what + ": " + (e.field.empty() ? "" : e.field + ": ") + e.message;
  e.field.clear();
  return e;
}

/// As far as host::is_refusal() looks at it.
result<host_status> ask_standing(const host::agent_address& agent) {
  CUSTOS_TRY(auto told, host::ask_status(agent.socket));
  host_status out;
  CUSTOS_TRY(out.state, told.string("state", name_bytes_max));
  CUSTOS_TRY(const auto check, told.optional_string("check", name_bytes_max));
  out.check = check.value_or("");
  CUSTOS_TRY(const auto retryable, told.optional_boolean("retryable"));
  out.retryable = retryable.value_or(false);
  return out;
}

} // namespace

bytes fingerprint_of(const crypto::secret_bytes& volume_key) {
  return to_bytes(crypto::hmac_sha256(volume_key.reveal_secret(), {as_bytes("custos volume")}));
}

result<boot_settings> read_settings(std::string_view document) {
  CUSTOS_TRY(auto o, json::parse_object(document, settings_bytes_max));
  boot_settings out;
  CUSTOS_TRY(out.host, o.string("host", name_bytes_max));
  CUSTOS_TRY(out.trusted, read_services_of(o));
  CUSTOS_TRY(const auto wait_s, o.integer("wait_s", 0, 86400));
  out.wait_s = static_cast<unsigned>(wait_s);
  CUSTOS_TRY(const auto kept_wait_s, o.optional_integer("kept_key_wait_s", 0, 86400));
  out.kept_key_wait_s = static_cast<unsigned>(kept_wait_s.value_or(out.kept_key_wait_s));
  CUSTOS_TRY(auto volumes, o.child("volumes"));
  for (const auto& uuid : volumes.names()) {
    CUSTOS_TRY(auto one, volumes.child(uuid));
    CUSTOS_TRY(out.volumes[uuid].fingerprint, one.hex("fingerprint", 32));
    CUSTOS_TRY(out.volumes[uuid].recipient, one.string("recipient", files::pem_file_bytes_max));
    CUSTOS_TRY(const auto layout, one.optional_string("layout", settings_bytes_max));
    out.volumes[uuid].layout = layout.value_or("");
    CUSTOS_TRY(const auto provider, one.optional_string("provider", name_bytes_max));
    out.volumes[uuid].provider = provider.value_or("");
  }
  return out;
}

result<boot_settings> load_settings(const folders& in) {
  std::error_code failed;
  if (!fs::exists(settings_file(in), failed) && !failed)
    return boot_settings{};
  CUSTOS_TRY(const auto document, files::read_text_file(settings_file(in), settings_bytes_max));
  auto settings = read_settings(document);
  return settings ? std::move(settings) : about(settings_file(in), settings.failure());
}

result<void> save_settings(const folders& in, const boot_settings& settings) {
  std::error_code failed;
  if (settings.volumes.empty())
    fs::remove(settings_file(in), failed);
  else
    fs::create_directories(in.settings, failed);
  if (failed)
    return make_error(errc::storage_failure, settings_file(in) + ": " + failed.message());
  if (settings.volumes.empty())
    return fs::exists(in.settings, failed) ? files::sync_folder(in.settings) : result<void>();
  bj::object volumes;
  for (const auto& [uuid, known] : settings.volumes) {
    volumes[uuid] = {{"fingerprint", crypto::hex(known.fingerprint)},
                     {"recipient", known.recipient},
                     {"layout", known.layout}};
    if (!known.provider.empty())
      volumes[uuid].get_object()["provider"] = known.provider;
  }
  bj::object document{{"host", settings.host},
                      {"services", bj::parse(host::services_document(settings.trusted))},
                      {"wait_s", settings.wait_s},
                      {"volumes", std::move(volumes)}};
  // The initramfs is measured, so the default must not change it.
  if (settings.kept_key_wait_s != boot_settings::kept_key_wait_s_default)
    document["kept_key_wait_s"] = settings.kept_key_wait_s;
  return files::write_file(settings_file(in), as_bytes(json::canonical(document)), 0644);
}

result<settings_lock> lock_settings(const folders& in) {
  auto folder = files::open_file(in.settings, O_RDONLY | O_DIRECTORY);
  if (folder ? files::try_lock(folder) : errno == ENOENT)
    return folder;
  if (folder)
    say("waiting for another command that has locked " + in.settings);
  if (!folder || !files::wait_for_lock(folder))
    return make_error(errc::storage_failure, in.settings + " cannot be locked: " + files::reason());
  return folder;
}

result<std::optional<host::root_token>> read_token(const luks::volume& volume) {
  const auto kind =
      volume.token(host::root_token_type) ? host::volume_kind::root : host::volume_kind::data;
  const auto document = volume.token(host::token_type_of(kind));
  if (!document)
    return std::optional<host::root_token>();
  auto token = host::read_root_token(*document, kind);
  if (!token)
    return about(volume.device() + ": its token", token.failure());
  return std::optional(*std::move(token));
}

std::string bind_command(host::volume_kind kind) {
  return kind == host::volume_kind::root ? "bind-root" : "bind";
}

result<void> check_kind(const luks::volume& volume, host::volume_kind kind) {
  const auto other =
      kind == host::volume_kind::root ? host::volume_kind::data : host::volume_kind::root;
  if (!volume.token(host::token_type_of(other)))
    return {};
  return make_error(errc::already_exists,
                    volume.device() + " was bound with `custos-host " + bind_command(other) +
                        "`. To remove that binding, run `custos-host un" + bind_command(other) +
                        " " + text::shell_operand(volume.device()) + "`");
}

result<bound_volume> open_bound(const std::string& device, host::volume_kind advised) {
  CUSTOS_TRY(auto volume, luks::volume::open(device));
  CUSTOS_TRY(auto token, read_token(volume));
  if (!token)
    return make_error(errc::not_found, device + " is not bound: `custos-host " +
                                           bind_command(advised) + "` does that");
  return bound_volume{std::move(volume), *std::move(token)};
}

result<void> save(bound_volume& v) {
  // cryptsetup takes a slot out of the token when it removes the slot. Its number may be in use
  // again.
  const auto assigned = v.volume.assigned_slots(host::token_type_of(v.token.kind));
  const bool has_slot = own_slot(v.volume, v.token.slot) ||
                        std::ranges::find(assigned, v.token.slot) != assigned.end();
  const auto write = [&v, has_slot] {
    return write_token(v.volume, host::token_type_of(v.token.kind),
                       host::token_document(v.token, has_slot));
  };
  auto written = write();
  const auto needs_room = [&] {
    return !written && written.failure().check == luks::header_full_check &&
           !v.token.ak_certificate.empty();
  };
  if (!written && written.failure().check == luks::header_full_check &&
      !std::exchange(v.token.quick_digest, {}).empty())
    written = write();
  // A header has 12 KiB for all slots and tokens, and some makers' chains are long.
  if (needs_room()) {
    v.token.ak_certificate = host::shorten_ak_certificate(v.token.ak_certificate);
    written = write();
  }
  if (needs_room() && !v.token.addresses.empty()) {
    v.token.addresses.clear();
    written = write();
  }
  if (needs_room() && !v.token.eras.empty()) {
    say("warning: the header of " + v.volume.device() +
        " has no room for the site's era, so a boot may use servers from before a restore");
    v.token.eras.clear();
    written = write();
  }
  if (needs_room() && v.token.kept) {
    CUSTOS_TRY(const auto stored, read_token(v.volume));
    if (stored && !stored->kept && !stored->ak_certificate.empty()) {
      say("warning: the header of " + v.volume.device() + " has no room for a kept key");
      v.token.kept.reset();
      written = write();
    }
  }
  if (needs_room()) {
    v.token.ak_certificate.clear();
    written = write();
    if (written)
      say("warning: the header of " + v.volume.device() +
          " has no room for the certificate of the attestation key. If the TPM has an endorsement "
          "password, the next boot asks for a passphrase");
  }
  return written;
}

result<host_identity> ask_identity(const host::agent_address& agent) {
  CUSTOS_TRY(auto told, host::ask_agent(agent, bj::object{{"op", "identity"}}));
  host_identity out;
  CUSTOS_TRY(out.host, told.string("host", name_bytes_max));
  CUSTOS_TRY(out.services, read_services_of(told));
  CUSTOS_TRY(out.addresses, host::read_node_addresses(told));
  CUSTOS_TRY(const auto eras, told.optional_string("eras", host::root_eras_bytes_max));
  out.eras = eras.value_or("");
  CUSTOS_TRY(out.attestation_key, told.base64url("attestation_key", settings_bytes_max));
  CUSTOS_TRY(out.ak_certificate,
             told.base64url("ak_certificate", host::root_certificate_bytes_max));
  return out;
}

void take_identity(host::root_token& token, const host_identity& identity) {
  if (token.kind == host::volume_kind::data)
    return;
  token.services = identity.services;
  // The agent may have started while the name servers were down.
  if (!identity.addresses.empty())
    token.addresses = identity.addresses;
  if (!identity.eras.empty())
    token.eras = identity.eras;
  token.attestation_key = identity.attestation_key;
  token.ak_certificate = identity.ak_certificate;
}

result<void> test_root_key(const host::agent_address& agent, const host::root_token& token) {
  auto item = token.key;
  item.events.clear(); // refresh-root reports them, once.
  auto question = gateway::json_of(item);
  question["op"] = "rewrap-key";
  question["provider"] = token.provider;
  CUSTOS_TRY(auto answer, host::ask_agent(agent, question));
  CUSTOS_TRY(const auto not_opened, answer.optional_string("not_opened", node_reason_bytes_max));
  if (not_opened)
    return make_error(errc::crypto_failure, *not_opened);
  return {};
}

result<crypto::secret_bytes> ask_key(const host::agent_address& agent,
                                     const host::root_token& token, bool keep) {
  bj::object question{{"op", "decrypt"},
                      {"provider", token.provider},
                      {"ciphertext", crypto::base64url(token.key.ciphertext)},
                      {"context", crypto::base64url(token.key.context)},
                      {"keep", keep}};
  if (token.kind == host::volume_kind::data) {
    // The register of keys shows the UUID, because device names change between boots.
    const std::string context(as_text(token.key.context));
    question["label"] =
        bj::object{{"kind", "disk"}, {"name", "UUID=" + context.substr(context.find(':') + 1)}};
  }
  CUSTOS_TRY(auto answer, host::ask_agent(agent, question));
  return host::key_of(answer);
}

bool is_host_refused(const host::agent_address& agent) {
  const auto standing = ask_standing(agent);
  return standing && host::is_refusal(*standing);
}

bool has_bound_twin(const folders& in, const luks::volume& volume) {
  const auto link = in.volumes + "/" + volume.uuid();
  if (std::error_code absent; fs::canonical(link, absent) == fs::canonical(volume.device(), absent))
    return false;
  const auto twin = luks::volume::open(link);
  return twin && twin->token(host::token_type_of(in.kind));
}

std::vector<std::string> absent_volumes(const folders& in, const boot_settings& settings,
                                        const std::string& except) {
  std::vector<std::string> out;
  for (const auto& [uuid, known] : settings.volumes)
    if (std::error_code failed; uuid != except && !fs::exists(in.volumes + "/" + uuid, failed))
      out.push_back("the bound volume " + uuid + " is not in " + in.volumes +
                    ". If its disk is dead or was formatted again, run `custos-host un" +
                    bind_command(in.kind) + " " + text::shell_word("UUID=" + uuid) + "`");
  return out;
}

std::string lease_file(const folders& in, const std::string& uuid) {
  return in.run + "/" + uuid + ".lease";
}

void say(const std::string& line) {
  std::cerr << "custos-host: " << text::printable(line) << "\n";
}

} // namespace custos::root
