#include "runtime/root/boot_agent.hpp"

#include "actors/host/agent_actor.hpp"
#include "actors/host/enrolment.hpp"
#include "actors/host/tpm_actor.hpp"
#include "messages/caf_error.hpp"
#include "messages/config_commands.hpp"
#include "runtime/files.hpp"
#include "runtime/server_threads.hpp"

#include <caf/scoped_actor.hpp>

namespace custos::root {

namespace {

/// More than the agent gives TPM and nodes.
constexpr std::chrono::minutes answer_budget{15};

class running_agent final : public boot_agent, public runtime::server_threads {
public:
  running_agent(runtime::host_options options, boot_settings settings, host::root_token token)
      : server_threads(options.common), options_(std::move(options)),
        settings_(std::move(settings)), token_(std::move(token)) {}
  ~running_agent() override { running_agent::stop(); }

  result<void> start() override {
    CUSTOS_TRY(auto of_tpm, runtime::tpm_options_of(options_));
    of_tpm.say = {};
    CUSTOS_CHECK(runtime::write_file(of_tpm.ak.file, token_.attestation_key, 0600));
    CUSTOS_TRY(const auto ak, host::read_ak_file(of_tpm.ak.file));
    host::agent_dependencies given;
    CUSTOS_TRY(given.store, store_with(ak.value_or(tpm::ak_blob{})));
    tpm_ = host::spawn_tpm(system, std::move(of_tpm));
    given.host = settings_.host;
    given.tpm = tpm_;
    given.now = runtime::system_clock_source();
    given.connect = [this](const std::string& trusted_ca, const http::tls_identity& identity) {
      http::client_options c;
      c.trusted_pem = trusted_ca;
      c.identity = identity;
      return http::client::create(pool, std::move(c));
    };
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
      CUSTOS_CHECK(ask<host_status>(agent_, attest_now{}));
    return ask<key_ready>(agent_,
                          request_key{token.provider, 0, token.key.ciphertext, token.key.context});
  }

  result<sealed_to_boot> seal(crypto::secret_ptr key) override {
    return ask<sealed_to_boot>(tpm_, seal_to_boot{std::move(key)});
  }

  result<boot_secret> unseal(const sealed_to_boot& sealed) override {
    return ask<boot_secret>(tpm_, sealed);
  }

private:
  /// With the certificate of the attestation key, if the token has one.
  result<std::shared_ptr<rocksdb::kv_store>> store_with(const tpm::ak_blob& ak) const {
    auto store = rocksdb::make_memory_store();
    CUSTOS_TRY(auto name, host::ak_name_of(ak));
    const auto attesters = host::anchored_in(settings_.trusted, token_.services).attestation;
    const auto enrolled =
        host::read_enrolment(token_.ak_certificate, std::move(name),
                             host::authority_of(host::anchors_of(attesters), settings_.host));
    if (enrolled)
      CUSTOS_CHECK(host::save_enrolment(*store, *enrolled));
    return store;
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
  managed_tpm_api tpm_;
  host_agent_api agent_;
};

} // namespace

result<std::unique_ptr<boot_agent>> boot_agent::start(runtime::host_options options,
                                                      const boot_settings& settings,
                                                      const host::root_token& token) {
  auto agent = std::make_unique<running_agent>(std::move(options), settings, token);
  CUSTOS_CHECK(agent->start());
  return std::unique_ptr<boot_agent>(std::move(agent));
}

} // namespace custos::root
