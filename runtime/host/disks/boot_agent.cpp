#include "runtime/host/disks/boot_agent.hpp"

#include "actors/host/agent/agent_actor.hpp"
#include "actors/host/agent/enrolment.hpp"
#include "actors/host/agent/short_certificate.hpp"
#include "actors/host/tpm/tpm_actor.hpp"
#include "adapters/files/files.hpp"
#include "adapters/http/undated_client.hpp"
#include "adapters/net/known_addresses.hpp"
#include "messages/caf_error.hpp"
#include "messages/causes.hpp"
#include "messages/checks.hpp"
#include "messages/config_commands.hpp"
#include "messages/protocol/attestation/phase_words.hpp"
#include "messages/protocol/era/era_client.hpp"
#include "runtime/server/server_threads.hpp"
#include "runtime/usage/refusal_text.hpp"

#include <atomic>
#include <caf/scoped_actor.hpp>

namespace custos::root {

namespace {

/// More than the agent gives TPM and nodes.
constexpr std::chrono::minutes answer_budget{15};

/// Returns the certificate in DER, or nothing if it is stored in its short form and the TPM does
/// not supply the rest. The running system may have used any of the endorsement keys.
bytes whole_certificate(const bytes& stored, const std::string& tcti) {
  if (!host::is_short_ak_certificate(stored))
    return stored;
  using enum tpm::ek_kind;
  for (const auto kind : {rsa_2048, ecc_p256, ecc_p384, rsa_3072}) {
    const auto device = tpm::host_tpm::open(tcti, kind);
    const auto ek =
        device ? (*device)->read_ek_credentials() : result<tpm::ek_credentials>(device.failure());
    if (!ek)
      say(ek.failure().message);
    else if (auto whole = host::restore_ak_certificate(stored, *ek))
      return *std::move(whole);
  }
  return {};
}

/// Explains an enrolment that failed because the initramfs has no endorsement password: either the
/// TPM asked for it, or the agent fell back on an endorsement key that nodes do not know.
error explained_for_boot(error e, bool used_other_ek) {
  const std::string explanation =
      "the volume's header has no valid certificate of the attestation key, and a new one needs "
      "the "
      "TPM's endorsement password; the running system stores one with `custos-host refresh-root`";
  if (e.reason == cause::needs_endorsement_password)
    e.message = explanation;
  else if (used_other_ek && e.check == checks::host_binding)
    e.message += ". Probably " + explanation;
  return e;
}

class running_agent final : public boot_agent, public runtime::server_threads {
public:
  running_agent(runtime::host_options options, boot_settings settings, host::root_token token)
      : server_threads(options.common), options_(std::move(options)),
        settings_(std::move(settings)), token_(std::move(token)) {}
  ~running_agent() override { running_agent::stop(); }

  result<void> start() override {
    CUSTOS_TRY(auto of_tpm, runtime::tpm_options_of(options_));
    of_tpm.say = [this](const std::string& event, const std::string&) {
      if (event == "host.ek_second_choice")
        used_other_ek_ = true;
    };
    CUSTOS_CHECK(files::write_file(of_tpm.ak.file, token_.attestation_key, 0600));
    CUSTOS_TRY(const auto ak, host::read_ak_file(of_tpm.ak.file));
    host::agent_dependencies given;
    CUSTOS_TRY(from_header_, enrolment_in_header(ak.value_or(tpm::ak_blob{})));
    CUSTOS_CHECK(offer_certificate());
    given.store = store_;
    given.clock = clock_ = of_tpm.clock;
    given.renews_certificate = false; // a new one would be lost with the store
    tpm_ = host::spawn_tpm(system, std::move(of_tpm));
    given.host = settings_.host;
    given.tpm = tpm_;
    given.now = runtime::system_clock_source();
    const auto eras = std::make_shared<protocol::era_memory>();
    eras->learn(token_.eras);
    given.connect =
        [this, eras](const std::string& trusted_ca,
                     const http::tls_identity& identity) -> result<std::shared_ptr<http::client>> {
      http::client_options c;
      c.trusted_pem = trusted_ca;
      c.identity = identity;
      CUSTOS_TRY(auto plain, http::create_undated_client(pool, std::move(c))); // decision 42
      return protocol::with_eras(std::move(plain), eras, trusted_ca);
    };
    for (const auto& [name, addresses] : token_.addresses)
      net::set_fallback_addresses(name, addresses);
    agent_ = host::spawn_agent(system, std::move(given));
    auto services = host::anchored_in(settings_.trusted, token_.services);
    CUSTOS_CHECK(ask<services_applied>(agent_, apply_host_services{"initramfs", 1,
                                                                   std::move(services.attestation),
                                                                   std::move(services.kms)}));
    return {};
  }

  int stop() override {
    end(runtime::all_of(std::exchange(agent_, {}), std::exchange(tpm_, {})));
    return runtime::exit_ok;
  }

  result<key_ready> open(const host::root_token& token) override {
    CUSTOS_TRY(const auto status, ask<host_status>(agent_, get_host_status{}));
    if (status.state != "attested")
      CUSTOS_CHECK(attest());
    auto key = ask<key_ready>(
        agent_, request_key{token.provider, 0, token.key.ciphertext, token.key.context});
    if (!key)
      return explained_for_boot(key.failure(), used_other_ek_);
    return key;
  }

  /// Makes a second attempt with a new certificate if the nodes refuse the old one.
  result<host_status> attest() override {
    CUSTOS_CHECK(offer_certificate());
    CUSTOS_TRY(auto status, ask<host_status>(agent_, attest_now{}));
    if (status.check == checks::ak_certificate)
      return ask<host_status>(agent_, attest_now{});
    return status;
  }

  result<key_ready> generate(const host::root_token& token, std::uint32_t key_bytes) override {
    return ask<key_ready>(agent_, request_key{token.provider, key_bytes, {}, token.key.context});
  }

  result<bytes> boot_state() override {
    CUSTOS_TRY(auto status, ask<host_status>(agent_, get_host_status{}));
    return std::move(status.boot_state);
  }

  result<sealed_to_boot> seal(crypto::secret_ptr key) override {
    return ask<sealed_to_boot>(tpm_, seal_to_boot{std::move(key)});
  }

  result<boot_secret> unseal(const sealed_to_boot& sealed) override {
    return ask<boot_secret>(tpm_, sealed);
  }

  host::clock_reading time() const override { return clock_->read(); }

private:
  /// Returns the header's certificate, or nullopt if it has none that can be read. The host then
  /// enrols.
  result<std::optional<host::enrolment>> enrolment_in_header(const tpm::ak_blob& ak) const {
    CUSTOS_TRY(auto name, host::ak_name_of(ak));
    const auto attesters = host::anchored_in(settings_.trusted, token_.services).attestation;
    auto enrolled = host::read_enrolment(
        whole_certificate(token_.ak_certificate, options_.tcti), std::move(name),
        host::authority_of(host::anchors_of(attesters), settings_.host));
    return enrolled ? std::optional(*std::move(enrolled)) : std::nullopt;
  }

  /// Gives the agent the header's certificate if it has none. The agent forgets one that a node has
  /// refused, but that node's clock may be wrong, and some TPMs cannot enrol in an initramfs.
  result<void> offer_certificate() {
    if (!from_header_ || host::load_enrolment(*store_))
      return {};
    return host::save_enrolment(*store_, *from_header_);
  }

  template <class Answer, class Handle, class Message>
  result<Answer> ask(const Handle& actor, Message message) {
    result<Answer> out = make_error(errc::internal, "there was no answer");
    const caf::scoped_actor self(system);
    self->request(actor, answer_budget, std::move(message))
        .receive([&out](Answer& a) { out = std::move(a); },
                 [&out](const caf::error& e) { out = from_caf(e); });
    return out;
  }

  runtime::host_options options_;
  boot_settings settings_;
  host::root_token token_;
  std::optional<host::enrolment> from_header_;
  std::shared_ptr<rocksdb::kv_store> store_ = rocksdb::make_memory_store();
  std::shared_ptr<host::attested_clock> clock_;
  std::atomic<bool> used_other_ek_ = false; ///< set on the TPM actor's thread
  managed_tpm_api tpm_;
  host_agent_api agent_;
};

result<std::unique_ptr<boot_agent>> start_agent(runtime::host_options options,
                                                const boot_settings& settings,
                                                const std::vector<bound_volume>& volumes) {
  // They are secrets, and so not in the initramfs. An attestation key in the TPM needs neither.
  // Only this PCR proves the phase, without which the nodes release no root disk's key.
  options.pcrs.push_back(attestation::phase_pcr);
  options.tpm_owner_password_file.clear();
  options.tpm_endorsement_password_file.clear();
  const auto enrolled = std::ranges::find_if(
      volumes, [](const bound_volume& v) { return !v.token.ak_certificate.empty(); });
  const auto& identity = enrolled == volumes.end() ? volumes.front() : *enrolled;
  auto agent = std::make_unique<running_agent>(std::move(options), settings, identity.token);
  CUSTOS_CHECK(agent->start());
  return std::unique_ptr<boot_agent>(std::move(agent));
}

} // namespace

boot_environment boot_environment_of(const runtime::host_options& options) {
  return {options.tcti,
          [options](const std::string& data_dir, const boot_settings& settings,
                    const std::vector<bound_volume>& volumes) {
            auto own = options;
            own.data_dir = data_dir;
            return start_agent(std::move(own), settings, volumes);
          },
          runtime::shut_out_file_of(options), runtime::usage::refusal_at_boot};
}

} // namespace custos::root
