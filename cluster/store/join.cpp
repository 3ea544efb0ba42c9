#include "adapters/jose/jose.hpp"
#include "adapters/json/json.hpp"
#include "adapters/octets/fields.hpp"
#include "adapters/octets/octets.hpp"
#include "cluster/earlier/dated_certificates.hpp"
#include "cluster/replica/wire.hpp"
#include "cluster/store/bootstrap.hpp"
#include "messages/protocol/client_certificate.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <limits>

namespace custos::cluster {

namespace {

constexpr std::uint8_t answer_version = 1;
constexpr std::size_t csr_bytes_max = 16U << 10U;
constexpr std::size_t names_max = 32;
constexpr std::size_t node_name_bytes_max = 253;
constexpr std::size_t address_bytes_max = 300;
constexpr std::string_view token_prefix = "join-token/";
constexpr std::size_t join_token_id_chars = 16;

/// What the JWE holds. Never stored.
enum answer_tag : std::uint8_t {
  tag_keys = 1,
  tag_node_certificate,
  tag_replica,
  tag_members_digest,
  tag_data_keys
};

std::string token_key(byte_view secret) {
  return std::string(token_prefix) + crypto::hex(crypto::sha256(secret));
}

/// base64url of something secret into memory that is wiped.
result<crypto::secret_bytes> decoded_secret(std::string_view text, std::size_t bytes_max) {
  if (text.size() > bytes_max / 3 * 4 + 4)
    return make_error(errc::too_large, "too long");
  CUSTOS_TRY(auto octets, crypto::from_base64url(text));
  crypto::secret_bytes out{byte_view(octets)};
  crypto::wipe(octets.data(), octets.size());
  return out;
}

result<std::int64_t> expiry_of(const bytes& record) {
  CUSTOS_TRY(auto o, json::parse_object(as_text(record)));
  return o.integer("expires", 0, std::numeric_limits<std::int64_t>::max());
}

} // namespace

// ---- tokens -------------------------------------------------------------------------------------

token_creator creator_named(const std::string& name, const config_snapshot& config) {
  const auto ended = config.withdrawals.find(name);
  return {name, protocol::current_generation(config, name),
          ended == config.withdrawals.end() ? 0 : std::ssize(ended->second.keys)};
}

result<std::string> issue_join_token(node_store& node, const std::string& url, std::uint32_t life_s,
                                     crypto::unix_seconds now, const token_creator& by) {
  CUSTOS_CHECK(protocol::check_join_url(url));
  if (life_s < join_token_life_s_min || life_s > join_token_life_s_max)
    return field_error(errc::invalid_argument, "life_s", "expected one minute to seven days");
  const std::lock_guard guard(node.join_mutex());
  CUSTOS_TRY(const auto issued, node.store()->scan(token_prefix));
  rocksdb::write_batch batch;
  std::size_t alive = 0;
  for (const auto& entry : issued) {
    const auto expires = expiry_of(entry.value);
    if (expires && *expires > now)
      ++alive;
    else
      batch.erase(entry.key);
  }
  if (alive >= join_tokens_max)
    return make_error(errc::too_large, "expected at most " + std::to_string(join_tokens_max) +
                                           " join tokens at a time");
  const auto secret = crypto::random_secret(protocol::join_secret_bytes);
  batch.put(token_key(secret.reveal_secret()),
            json::canonical(boost::json::object{{"expires", now + life_s},
                                                {"by", by.name},
                                                {"generation", by.generation},
                                                {"removed_keys", by.removed_keys}}));
  CUSTOS_CHECK(node.store()->write(batch));
  return protocol::join_token_text(url, node.keys()->ca_certificate.fingerprint(),
                                   secret.reveal_secret());
}

result<std::map<std::string, std::int64_t>> list_join_tokens(const node_store& node,
                                                             crypto::unix_seconds now) {
  CUSTOS_TRY(const auto issued, node.store()->scan(token_prefix));
  std::map<std::string, std::int64_t> out;
  for (const auto& entry : issued)
    if (const auto expires = expiry_of(entry.value); expires && *expires > now)
      out[entry.key.substr(token_prefix.size(), join_token_id_chars)] = *expires;
  return out;
}

result<void> revoke_orphaned_tokens(node_store& node, const config_snapshot& config) {
  const std::lock_guard guard(node.join_mutex());
  CUSTOS_TRY(const auto issued, node.store()->scan(token_prefix));
  rocksdb::write_batch batch;
  for (const auto& entry : issued) {
    CUSTOS_TRY(auto o, json::parse_object(as_text(entry.value)));
    CUSTOS_TRY(const auto by, o.optional_string("by", object_name_bytes_max));
    CUSTOS_TRY(const auto generation, o.optional_integer("generation", 0, INT64_MAX));
    if (!by || by->empty()) // An earlier release has made it.
      continue;
    CUSTOS_TRY(const auto removed_keys, o.optional_integer("removed_keys", 0, INT64_MAX));
    const auto current = creator_named(*by, config);
    const auto creator = config.principals.find(*by);
    if (creator == config.principals.end() || creator->second.may != role::administrator ||
        generation < current.generation || (removed_keys && *removed_keys < current.removed_keys))
      batch.erase(entry.key);
  }
  return batch.empty() ? result<void>() : node.store()->write(batch);
}

result<void> revoke_join_token(node_store& node, std::string_view id) {
  const std::lock_guard guard(node.join_mutex());
  CUSTOS_TRY(const auto found, node.store()->scan(std::string(token_prefix).append(id)));
  if (id.size() != join_token_id_chars || found.empty())
    return field_error(errc::not_found, "token", "this node has no token with this id");
  rocksdb::write_batch batch;
  batch.erase(found.front().key);
  return node.store()->write(batch);
}

// ---- the new node asks --------------------------------------------------------------------------

result<join_attempt> make_join_request(const std::filesystem::path& data_dir,
                                       std::string_view token, const node_request& node,
                                       bool replaces) {
  if (is_initialized(data_dir) && !replaces)
    return make_error(errc::already_exists, data_dir.string() + " holds a node already");
  CUSTOS_CHECK(check_node_request(node));
  join_attempt out;
  out.replaces = replaces;
  CUSTOS_TRY(out.token, protocol::parse_join_token(token));
  out.node = node;
  CUSTOS_TRY(out.tls_key, crypto::generate_p256());
  CUSTOS_TRY(out.transport_key, crypto::generate_p256());
  crypto::certificate_request subject;
  subject.common_name = node_common_name(node.name);
  CUSTOS_TRY(const auto csr, crypto::make_csr_pem(subject, out.tls_key));
  out.request = json::canonical(
      boost::json::object{{"secret", crypto::base64url(out.token.secret.reveal_secret())},
                          {"node_name", node.name},
                          {"dns_names", boost::json::value_from(node.dns_names)},
                          {"ip_addresses", boost::json::value_from(node.ip_addresses)},
                          {"cluster_address", cluster_address_of(node)},
                          {"replace", replaces},
                          {"csr", csr},
                          {"transport_key", jose::jwk_of(out.transport_key, {}, "enc")}});
  return out;
}

// ---- a running node answers ---------------------------------------------------------------------

namespace {

struct join_request {
  node_request node;
  bool replaces = false;
  crypto::key tls_public;
  crypto::key transport_public;
};

/// The token, if it is known and has not expired.
result<rocksdb::kv_entry> accepted_token(const node_store& node, json::object& o,
                                         crypto::unix_seconds now) {
  const auto refused = [] {
    return field_error(errc::unauthenticated, "/secret",
                       "expected the secret of a join token that is neither used nor expired");
  };
  CUSTOS_TRY(const auto text, o.secret_string("secret", 64));
  const auto secret = decoded_secret(as_text(text.reveal_secret()), protocol::join_secret_bytes);
  if (!secret || secret->size() != protocol::join_secret_bytes)
    return refused();
  auto key = token_key(secret->reveal_secret());
  CUSTOS_TRY(auto record, node.store()->get(key));
  if (!record)
    return refused();
  const auto expires = expiry_of(*record);
  if (!expires || *expires <= now)
    return refused();
  return rocksdb::kv_entry{std::move(key), *std::move(record)};
}

result<std::vector<std::string>> read_texts(json::object& o, std::string_view name) {
  CUSTOS_TRY(const auto items, o.array(name, names_max, true));
  std::vector<std::string> out;
  for (const auto& item : items) {
    CUSTOS_TRY(auto text, item.as_string(node_name_bytes_max));
    out.push_back(std::move(text));
  }
  return out;
}

result<crypto::key> read_transport_key(json::object& o) {
  constexpr auto expected = "expected the public JWK of a P-256 key";
  CUSTOS_TRY(auto member, o.child("transport_key"));
  boost::json::object jwk;
  for (const auto& name : member.names()) {
    CUSTOS_TRY(const auto text, member.string(name, 1024));
    jwk[name] = text;
  }
  auto key = jose::key_of_jwk(json::canonical(jwk));
  if (!key)
    return field_error(errc::invalid_argument, "/transport_key",
                       std::string(expected) + ": " + key.failure().message);
  if (key->type() != crypto::key_type::p256)
    return field_error(errc::invalid_argument, "/transport_key", expected);
  return key;
}

result<join_request> read_request(json::object& o) {
  join_request out;
  CUSTOS_TRY(out.node.name, o.string("node_name", object_name_bytes_max));
  CUSTOS_TRY(out.node.dns_names, read_texts(o, "dns_names"));
  CUSTOS_TRY(out.node.ip_addresses, read_texts(o, "ip_addresses"));
  CUSTOS_TRY(out.node.cluster_address, o.string("cluster_address", address_bytes_max));
  CUSTOS_TRY(out.replaces, o.boolean("replace"));
  auto checked = check_node_request(out.node);
  if (!checked)
    return field_error(checked.failure().code, "/" + checked.failure().field,
                       checked.failure().message);
  CUSTOS_TRY(const auto csr_pem, o.string("csr", csr_bytes_max));
  const auto csr = crypto::read_csr_pem(as_bytes(csr_pem));
  if (!csr)
    return field_error(errc::invalid_argument, "/csr", csr.failure().message);
  if (csr->public_key.type() != crypto::key_type::p256)
    return field_error(errc::invalid_argument, "/csr", "expected a P-256 key");
  out.tls_public = csr->public_key;
  CUSTOS_TRY(out.transport_public, read_transport_key(o));
  CUSTOS_CHECK(o.finish());
  return out;
}

} // namespace

result<join_admission> admit_node(node_store& node, std::string_view request,
                                  crypto::unix_seconds now) {
  CUSTOS_TRY(auto o, json::parse_object(request, join_request_bytes_max));
  const std::lock_guard guard(node.join_mutex());
  CUSTOS_TRY(auto token, accepted_token(node, o, now));
  CUSTOS_TRY(const auto wanted, read_request(o));
  if (wanted.node.name == node.identity().name)
    return field_error(errc::already_exists, "/node_name",
                       "expected a name that is not that of the node which issued the token");
  join_admission out;
  out.replaces = wanted.replaces;
  CUSTOS_TRY(out.certificate, issue_node_certificate(*node.keys(), wanted.node, wanted.tls_public));
  CUSTOS_TRY(const auto address, replica::parse_link_address(wanted.node.cluster_address));
  out.info = member_info_of({wanted.node.name, wanted.tls_public, out.certificate}, address);
  out.transport_public = wanted.transport_public;
  rocksdb::write_batch batch;
  batch.erase(token.key);
  CUSTOS_CHECK(node.store()->write(batch));
  out.token_at = std::move(token.key);
  out.token_record = std::move(token.value);
  return out;
}

result<void> give_back_token(node_store& node, const join_admission& admission) {
  rocksdb::write_batch batch;
  batch.put(admission.token_at, admission.token_record);
  return node.store()->write(batch);
}

result<std::string> answer_join(const node_store& node, const join_admission& admission,
                                raft::replica_id id, byte_view members) {
  CUSTOS_TRY(const auto passed_on, keys_to_pass_on(node));
  const auto keys = serialize(passed_on);
  const auto data_keys = serialize(node.seals()->ring());
  const auto digest = crypto::sha256(members);
  octet_writer replica;
  replica(id);
  const auto replica_octets = replica.take();
  const auto secrets =
      write_fields(answer_version, {{tag_keys, keys.reveal_secret()},
                                    {tag_node_certificate, admission.certificate.der()},
                                    {tag_replica, replica_octets},
                                    {tag_members_digest, digest},
                                    {tag_data_keys, data_keys.reveal_secret()}});
  CUSTOS_TRY(const auto kid, jose::thumbprint(admission.transport_public));
  CUSTOS_TRY(const auto jwe, jose::encrypt_ecdh_es_a256kw(admission.transport_public, kid,
                                                          secrets.reveal_secret()));
  return json::canonical(
      boost::json::object{{"jwe", jwe}, {"members", crypto::base64url(members)}});
}

// ---- the new node takes the answer --------------------------------------------------------------

namespace {

error bad_answer(const std::string& what) {
  return make_error(errc::malformed, "join answer: " + what);
}

/// The certificate is for our key, our name, and of the CA that the token names.
result<node_identity> read_identity(const join_attempt& attempt, const cluster_keys& keys,
                                    byte_view der, crypto::unix_seconds now) {
  if (!crypto::equal(keys.ca_certificate.fingerprint(), attempt.token.ca_fingerprint))
    return make_error(errc::crypto_failure,
                      "join answer: its CA certificate is not the one the token names");
  node_identity out;
  out.name = attempt.node.name;
  out.tls_key = attempt.tls_key;
  CUSTOS_TRY(out.certificate, crypto::certificate_from_der(der));
  if (!out.certificate.public_key().same_public(out.tls_key) ||
      out.certificate.common_name() != node_common_name(out.name))
    return bad_answer("expected a certificate for this node's key and name");
  crypto::verify_options options;
  options.use = crypto::purpose::tls_server;
  options.now = now;
  CUSTOS_CHECK(crypto::verify_chain(out.certificate, {}, {keys.ca_certificate}, options));
  return out;
}

result<raft::replica_id> read_replica(byte_view octets) {
  octet_reader in(octets);
  raft::replica_id out = 0;
  in(out);
  if (!in.finish() || out == 0)
    return bad_answer("expected a replica's number");
  return out;
}

/// Whom to listen to; as whoever sealed the answer meant it.
result<raft::membership> read_members(json::object& o, byte_view digest, raft::replica_id self) {
  CUSTOS_TRY(const auto octets, o.base64url("members", join_answer_bytes_max));
  if (!crypto::equal(crypto::sha256(octets), digest))
    return make_error(errc::crypto_failure, "join answer: the members were changed on the way");
  CUSTOS_TRY(auto members, replica::decode_members(octets));
  if (raft::find_member(members, self) == nullptr)
    return bad_answer("expected a membership that this node is in");
  return members;
}

} // namespace

result<void> accept_join_answer(const std::filesystem::path& data_dir, const join_attempt& attempt,
                                std::string_view answer, crypto::unix_seconds now,
                                const node_key_request& how) {
  CUSTOS_TRY(auto o, json::parse_object(answer, join_answer_bytes_max));
  CUSTOS_TRY(const auto jwe, o.string("jwe", join_answer_bytes_max));
  CUSTOS_TRY(const auto secrets, jose::decrypt_ecdh_es_a256kw(attempt.transport_key, jwe));
  CUSTOS_TRY(const auto fields, read_fields(answer_version, secrets.reveal_secret()));
  CUSTOS_TRY(const auto key_octets, one_field(fields, tag_keys));
  CUSTOS_TRY(const auto keys, parse_cluster_keys(key_octets));
  CUSTOS_TRY(const auto der, one_field(fields, tag_node_certificate));
  CUSTOS_TRY(const auto identity, read_identity(attempt, keys, der, now));
  CUSTOS_TRY(const auto replica_field, one_field(fields, tag_replica));
  CUSTOS_TRY(const auto id, read_replica(replica_field));
  CUSTOS_TRY(const auto digest, one_field(fields, tag_members_digest));
  CUSTOS_TRY(auto members, read_members(o, digest, id));
  CUSTOS_CHECK(o.finish());
  CUSTOS_TRY(const auto ring_field, one_field(fields, tag_data_keys));
  CUSTOS_TRY(const auto data_keys, parse_data_key_ring(ring_field));
  new_node made{keys, data_keys, identity};
  made.replica = id;
  made.introduction = std::move(members);
  made.replaces = attempt.replaces;
  return create_node_store(data_dir, made, how);
}

} // namespace custos::cluster
