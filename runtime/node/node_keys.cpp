#include "actors/audit/changes/logged_change.hpp"
#include "actors/keyprovider/gate/token_reader.hpp"
#include "actors/keyprovider/native_keys.hpp"
#include "actors/kmip/group_actor.hpp"
#include "adapters/tls/stream.hpp"
#include "cluster/config/common_version.hpp"
#include "cluster/config/key_list_writes.hpp"
#include "cluster/secrets/sealing.hpp"
#include "cluster/store/bootstrap.hpp"
#include "messages/causes.hpp"
#include "messages/configuration/config_codec.hpp"
#include "messages/protocol/key_list.hpp"
#include "runtime/node/node_parts.hpp"

#include <chrono>

namespace custos::runtime {

namespace {

using store_ptr = std::shared_ptr<cluster::node_store>;

constexpr std::chrono::milliseconds peer_certificate_budget{10000};

keyprovider::seal_function seals_of(const store_ptr& store) {
  return [store](const crypto::secret_bytes& secret, std::string_view label) {
    return store->seals()->seal(secret.reveal_secret(), label);
  };
}

} // namespace

class node_process::own_keys : public gateway::key_holder {
public:
  explicit own_keys(node_process& node) : node_(node) {}

  std::string jwks() override { return ring()->jwks_at(node_.now()); }
  std::vector<std::string> token_algorithms() override {
    return ring()->algorithms_at(node_.now());
  }
  std::vector<std::string> token_key_problems() override { return ring()->problems(); }
  result<std::string> encryption_key() override {
    CUSTOS_TRY(const auto current, node_.encryption_keys->current());
    return cluster::jwk_text(current);
  }
  result<std::string> uses_of(const std::string& provider,
                              const keyprovider::registered_keys& registered) override {
    const auto snapshot = node_.config->load();
    const auto found = snapshot->key_providers.find(provider);
    if (found == snapshot->key_providers.end())
      return no_such_object("", "there is no key provider " + provider);
    return keyprovider::uses_document(*node_.uses, node_.store->identity().name, provider,
                                      found->second.primary_key_id, registered);
  }

  result<bytes> seal_private_key(const std::string& provider,
                                 const crypto::secret_bytes& pem) override {
    auto key = crypto::private_key_from_pem(pem.reveal_secret());
    if (!key)
      return field_error(errc::invalid_argument, "/private_key", key.failure().message);
    return sealed(key->pkcs8_der(), cluster::client_private_key_use(provider));
  }
  result<bytes> seal_password(const std::string& provider,
                              const crypto::secret_bytes& password) override {
    const auto use = cluster::password_use(provider);
    // The stored text is returned for the same password, so that setting it again changes nothing.
    const auto snapshot = node_.config->load();
    if (const auto found = snapshot->key_providers.find(provider);
        found != snapshot->key_providers.end())
      if (const auto stored = node_.store->seals()->open(found->second.password, use);
          stored && crypto::equal(stored->reveal_secret(), password.reveal_secret()))
        return found->second.password.sealed;
    return sealed(password, use);
  }
  result<std::size_t> match_private_key(const std::string& provider, const std::string& pem,
                                        const std::vector<bytes>& sealed_keys) override {
    const auto chain = crypto::certificates_from_pem(as_bytes(pem));
    if (!chain || chain->empty())
      return field_error(errc::invalid_argument, "/certificate",
                         "expected PEM certificates, the client's own first" +
                             (chain ? std::string() : ": " + chain.failure().message));
    const auto wanted = chain->front().public_key();
    for (std::size_t i = 0; i < sealed_keys.size(); ++i) {
      CUSTOS_TRY(
          const auto opened,
          node_.store->seals()->open({sealed_keys[i]}, cluster::client_private_key_use(provider)));
      CUSTOS_TRY(const auto key, crypto::private_key_from_pkcs8(opened.reveal_secret()));
      if (wanted.same_public(key))
        return i;
    }
    return field_error(errc::invalid_argument, "/certificate",
                       "expected a certificate for a private key of this provider: for the request "
                       "made last, or with its own private_key");
  }
  result<native_key> new_native_key(const std::string& provider) override {
    return keyprovider::make_native_key(provider, seals_of(node_.store), node_.now());
  }

  result<std::string> new_join_token(std::uint32_t life_s, const std::string& url,
                                     const std::string& by) override {
    return cluster::issue_join_token(*node_.store, url, life_s, node_.now(),
                                     cluster::creator_named(by, *node_.config->load()));
  }

  result<std::map<std::string, std::int64_t>> join_tokens() override {
    CUSTOS_CHECK(cluster::revoke_orphaned_tokens(*node_.store, *node_.config->load()));
    return cluster::list_join_tokens(*node_.store, node_.now());
  }

  result<void> revoke_join_token(const std::string& id) override {
    return cluster::revoke_join_token(*node_.store, id);
  }
  async<std::string> issue_certificate(std::string csr_pem, std::string name,
                                       std::string by) override {
    const auto issue = [&] {
      return cluster::issue_client_certificate(*node_.store->keys(),
                                               {name, csr_pem, generation_of(name)});
    };
    CUSTOS_CO_TRY(auto issued, issue()); // A bad request must not change the configuration.
    if (is_new_name(name)) {
      CUSTOS_CO_CHECK(co_await begin_generations(name));
      CUSTOS_CO_TRY(issued, issue());
    }
    CUSTOS_CO_CHECK(co_await accept_key(issued.certificate_pem, std::move(by)));
    co_return std::move(issued.certificate_pem);
  }
  result<crypto::certificate> undated_copy(const crypto::certificate& issued) override {
    return crypto::undated_copy(issued, node_.store->keys()->ca_key);
  }

private:
  /// Puts the key of a new certificate on the list. An open list needs no majority, because it
  /// collects the key at its first use.
  async<> accept_key(std::string pem, std::string by) {
    CUSTOS_CO_TRY(const auto certificate, crypto::certificate_from_pem(as_bytes(pem)));
    const auto current = node_.config->load();
    auto key = protocol::entry_for_new(certificate, by, node_.now());
    if (protocol::is_withdrawn(key, *current))
      co_return field_error(errc::invalid_argument, "csr",
                            "this key of " + key.owner + " was withdrawn. Make a new key");
    if (current->version.number < protocol::cluster_version_key_lists)
      co_return result<void>();
    if (const auto* const known = protocol::listed_key(certificate, *current))
      key.server = known->server;
    const auto stored =
        co_await node_.cluster->call<config_applied>(cluster::accept_key_command(key));
    if (!stored && protocol::key_policy_of(*current).closed)
      co_return stored.failure();
    co_return result<void>();
  }
  [[nodiscard]] bool is_new_name(const std::string& name) const {
    const auto current = node_.config->load();
    return current->version.number >= cluster::cluster_version_withdrawals &&
           name != audit::coordinator_actor && !current->principals.contains(name) &&
           !current->withdrawals.contains(name);
  }
  /// Ends all earlier certificates of a name that the site does not know. After a restore, a person
  /// who was added and removed since the backup has such a name.
  async<> begin_generations(std::string name) {
    const config_command first{.action = config_action::create,
                               .kind = object_kind::withdrawal,
                               .name = name,
                               .document = cluster::write_object(withdrawal{name, node_.now()}),
                               .actor = "cluster"};
    const auto made = co_await node_.cluster->call<config_applied>(first);
    if (!made && made.failure().code != errc::already_exists)
      co_return made.failure();
    co_return result<void>();
  }
  [[nodiscard]] std::int64_t generation_of(const std::string& name) const {
    return protocol::current_generation(*node_.config->load(), name);
  }
  [[nodiscard]] std::shared_ptr<const attestation::token_keyring> ring() const {
    return node_.token_keys->of(node_.config->load()).ring;
  }
  [[nodiscard]] result<bytes> sealed(const crypto::secret_bytes& secret,
                                     const std::string& label) const {
    CUSTOS_TRY(auto out, node_.store->seals()->seal(secret.reveal_secret(), label));
    return std::move(out.sealed);
  }

  node_process& node_;
};

std::unique_ptr<gateway::key_holder> node_process::make_key_holder() {
  return std::make_unique<own_keys>(*this);
}

// ---- the Key Provider Service -------------------------------------------------------------------

result<kmip_api> node_process::spawn_group(const key_provider& provider) {
  kmip::kmip_group_options o;
  o.provider = provider.name;
  o.servers = provider.servers;
  o.trusted_pem = provider.trusted_peer_certificates;
  o.username = provider.username;
  o.device = provider.device;
  o.timeout = std::chrono::milliseconds(provider.timeout_ms);
  o.legacy_ciphers = provider.legacy_ciphers;
  o.wall_clock = now;
  if (!provider.client_certificate.empty()) {
    o.client_certificate_pem = provider.client_certificate;
    CUSTOS_TRY(const auto key,
               store->seals()->open(provider.client_private_key,
                                    cluster::client_private_key_use(provider.name)));
    CUSTOS_TRY(o.client_private_key, crypto::private_key_from_pkcs8(key.reveal_secret()));
  }
  if (!provider.password.sealed.empty()) {
    CUSTOS_TRY(auto password,
               store->seals()->open(provider.password, cluster::password_use(provider.name)));
    o.password = std::make_shared<const crypto::secret_bytes>(std::move(password));
  }
  return kmip::spawn_kmip_group(system, peer_pool, std::move(o));
}

keyprovider::key_provider_dependencies node_process::key_dependencies() {
  keyprovider::key_provider_dependencies given;
  given.config = config;
  given.now = now;
  given.audit = audit;
  given.fast_path = fast_path;
  given.spawn_group = [this](const key_provider& p) { return spawn_group(p); };
  given.seal = seals_of(store);
  given.unseal = [s = store](const sealed_secret& sealed, std::string_view label) {
    return s->seals()->open(sealed, label);
  };
  given.rotation_problem = [problems = rotation_problems](const std::string& provider) {
    return problems->of(provider);
  };
  given.encryption_key = [this](std::string_view kid) { return encryption_keys->find(kid); };
  given.read_peer_certificates = [this](const key_server& s,
                                        std::function<void(result<std::string>)> done) {
    tls::fetch_peer_certificates(pool, s.host, s.port, peer_certificate_budget, std::move(done));
  };
  return given;
}

keyprovider::key_fast_path_dependencies node_process::fast_path_dependencies() {
  keyprovider::key_fast_path_dependencies given;
  given.config = config;
  given.now = now;
  given.write_audit = write_audit;
  given.uses = uses;
  given.key_register = key_register->inbox();
  // Revocations depend on the ids, so neither a rekey nor a restore may change them.
  const auto& first = store->keys()->first_challenge_key;
  auto id_secret =
      crypto::hmac_sha256((first ? first : store->keys()->challenge_key)->reveal_secret(),
                          {as_bytes("custos key ids")});
  given.key_id_secret = std::make_shared<const crypto::secret_bytes>(byte_view(id_secret));
  crypto::wipe(id_secret.data(), id_secret.size());
  given.check_token = keyprovider::tokens_of(store->keys()->issuer,
                                             [source = token_keys, cell = config](std::int64_t at) {
                                               const auto ring = source->of(cell->load()).ring;
                                               const auto trusted = ring->trusted_at(at);
                                               return std::vector(trusted.begin(), trusted.end());
                                             });
  // The gate's own view of the keys: used under its lock only.
  struct gate_view {
    config_reader config;
    attestation::token_keyring_reader keys;
  };
  const auto view = std::make_shared<gate_view>(
      gate_view{config_reader(config), attestation::token_keyring_reader(token_keys)});
  given.token_keys_generation = [view, at = now] {
    return view->keys.trust_generation(view->config.get(), at());
  };
  given.last_seen_state = [hosts = verifying.hosts](const std::string& host) {
    return hosts->standing(host);
  };
  return given;
}

/// The node's part in changing primary keys that are due.
keyprovider::rotation_dependencies node_process::rotation_parts() {
  keyprovider::rotation_dependencies given;
  given.config = config;
  given.now = now;
  given.leads = cluster->leadership();
  given.keys = keys;
  given.config_store = cluster->config_store();
  given.audit = audit;
  given.make_native_key = [s = store, at = now](const std::string& provider) {
    return keyprovider::make_native_key(provider, seals_of(s), at());
  };
  given.document_of = [](const key_provider& p) { return cluster::write_object(p); };
  given.problems = rotation_problems;
  given.actor = "node:" + store->identity().name;
  return given;
}

} // namespace custos::runtime
