#include "runtime/coordinator/group/admission.hpp"

#include "adapters/crypto/secret_encoding.hpp"
#include "adapters/files/files.hpp"
#include "adapters/http/unverified_client.hpp"
#include "adapters/json/json.hpp"
#include "cluster/replica/wire.hpp"
#include "messages/protocol/contract_error.hpp"
#include "runtime/coordinator/coordinator_joining.hpp"
#include "runtime/coordinator/group/group_runner.hpp"
#include "runtime/program/identity.hpp"

#include <boost/json.hpp>
#include <iostream>

namespace custos::runtime {

namespace {

constexpr std::size_t admission_bytes_max = 1U << 20U;
constexpr std::chrono::seconds admission_patience{60};
constexpr std::chrono::milliseconds admission_pause{200};

bytes proof_message(byte_view fingerprint) {
  return to_bytes("custos coordinator identity:" + crypto::hex(fingerprint));
}

struct proven_coordinator {
  crypto::sha256_digest fingerprint{};
  bool shares_certificate = false;
  bool uses_etcd = false;
};

result<proven_coordinator> read_identity_proof(std::string_view text, const http::tls_identity& own,
                                               const std::vector<crypto::certificate>& anchors) {
  CUSTOS_TRY(auto o, json::parse_object(text, admission_bytes_max));
  proven_coordinator out;
  CUSTOS_TRY(const auto fingerprint, o.hex("fingerprint", out.fingerprint.size()));
  CUSTOS_TRY(const auto pem, o.string("client_certificate", files::pem_file_bytes_max));
  CUSTOS_TRY(const auto signature, o.base64url("signature", admission_bytes_max));
  CUSTOS_TRY(out.shares_certificate, o.boolean("shares_certificate"));
  CUSTOS_TRY(out.uses_etcd, o.boolean("uses_etcd"));
  CUSTOS_TRY(const auto signer, crypto::certificate_from_pem(as_bytes(pem)));
  CUSTOS_CHECK(check_coordinator_certificate(signer, own, anchors));
  const auto key = signer.public_key();
  const auto verify =
      key.type() == crypto::key_type::rsa ? crypto::rsassa_verify : crypto::ecdsa_verify;
  if (!verify(key, crypto::hash_alg::sha256, proof_message(fingerprint), signature))
    return make_error(errc::forbidden, "the coordinator's proof of its identity is not valid");
  std::ranges::copy(fingerprint, out.fingerprint.begin());
  return out;
}

result<void> check_settings_match(const coordinator_options& options,
                                  const proven_coordinator& other) {
  if (other.uses_etcd && options.etcd.members.empty())
    return field_error(errc::invalid_argument, "--etcd",
                       "the coordinators keep their log in etcd. Set the etcd options here too");
  bool matches = options.tls_certificate.empty() == other.shares_certificate;
  if (matches && !other.shares_certificate) {
    CUSTOS_TRY(const auto own, load_identity(options.tls_certificate, options.tls_key));
    CUSTOS_TRY(const auto chain,
               crypto::certificates_from_pem(as_bytes(own.certificate_chain_pem)));
    matches = chain.front().fingerprint() == other.fingerprint;
  }
  if (matches)
    return {};
  return field_error(errc::invalid_argument, "--tls-certificate",
                     "all coordinators need the same server certificate, or none of their own. Use "
                     "the same setting as the others");
}

result<http::response> answer_of(http::client& client, http::call call) {
  CUSTOS_TRY(auto answer, client.send_wait(std::move(call)));
  if (answer.status == http_status_of(errc::not_found))
    return make_error(errc::unsupported, "it is not a coordinator that others can join. Check the "
                                         "URL, and upgrade that coordinator");
  if (answer.status >= 300)
    return protocol::error_of_contract(answer);
  return answer;
}

struct joining_coordinator {
  const coordinator_options& options;
  http::tls_identity identity;
  std::vector<crypto::certificate> anchors;
  bool has_answered = false;
};

result<std::string> ask_for_admission(joining_coordinator& self, const std::string& url) {
  http::io_pool pool(1);
  CUSTOS_TRY(const auto stranger, http::create_unverified_client(pool));
  CUSTOS_TRY(const auto proof,
             answer_of(*stranger, {"GET", url + "/api/custos/v1/coordinator-identity"}));
  self.has_answered = true;
  CUSTOS_TRY(const auto other, read_identity_proof(proof.body, self.identity, self.anchors));
  CUSTOS_CHECK(check_settings_match(self.options, other));
  http::client_options pinned;
  pinned.pinned = {other.fingerprint};
  pinned.identity = self.identity;
  CUSTOS_TRY(const auto client, http::client::create(pool, std::move(pinned)));
  CUSTOS_TRY(const auto own, own_roster_entry(self.options));
  http::call call("POST", url + "/api/custos/v1/coordinators",
                  boost::json::serialize(boost::json::object{
                      {"name", own.name}, {"url", own.url}, {"link_port", own.link_port}}));
  call.timeout = admission_patience / 3;
  CUSTOS_TRY(auto welcome, answer_of(*client, std::move(call)));
  return std::move(welcome.body);
}

void append_identity(std::string& to, const char* name, const std::string& certificate,
                     const crypto::key& key) {
  to.append(",\"").append(name).append(R"(":{"certificate":)");
  to.append(boost::json::serialize(boost::json::string(certificate))).append(R"(,"key":")");
  to.append(as_text(crypto::base64url_of(key.pkcs8_der()).reveal_secret())).append("\"}");
}

result<http::tls_identity> read_shared_identity(json::object& from, const char* name) {
  CUSTOS_TRY(auto o, from.child(name));
  CUSTOS_TRY(auto certificate, o.string("certificate", files::pem_file_bytes_max));
  CUSTOS_TRY(const auto text, o.secret_string("key", files::pem_file_bytes_max));
  CUSTOS_TRY(const auto der, crypto::secret_from_base64url(text));
  CUSTOS_TRY(auto key, crypto::private_key_from_pkcs8(der.reveal_secret()));
  return http::tls_identity{std::move(certificate), std::move(key)};
}

result<void> accept_welcome(const coordinator_options& options, const cluster::key_vault& vault,
                            std::string_view text) {
  CUSTOS_TRY(auto o, json::parse_secret_object(text, admission_bytes_max));
  CUSTOS_TRY(const auto id, o.integer("id", 1, INT64_MAX));
  CUSTOS_TRY(const auto encoded, o.base64url("members", admission_bytes_max));
  CUSTOS_TRY(const auto members, cluster::replica::decode_members(encoded));
  CUSTOS_TRY(const auto ca, read_shared_identity(o, "group"));
  CUSTOS_TRY(const auto certificate,
             crypto::certificate_from_pem(as_bytes(ca.certificate_chain_pem)));
  for (const std::string name : {"principal", "coordinator"}) {
    if (!o.has(name))
      continue;
    CUSTOS_TRY(const auto shared, read_shared_identity(o, name.c_str()));
    CUSTOS_CHECK(store_shared_identity(options, vault, name, shared));
  }
  return enter_group(options.data_dir, {ca.private_key, certificate},
                     static_cast<raft::replica_id>(id), members, vault);
}

} // namespace

result<void> check_coordinator_certificate(const crypto::certificate& peer,
                                           const http::tls_identity& own,
                                           const std::vector<crypto::certificate>& anchors) {
  CUSTOS_TRY(const auto chain, crypto::certificates_from_pem(as_bytes(own.certificate_chain_pem)));
  // An intermediate CA in the own chain is the issuer, and nothing else below its root counts.
  CUSTOS_TRY(const auto issuer,
             crypto::certificate_from_pem(
                 as_bytes(chain.size() > 1 ? chain[1].pem() : issuer_of(chain, anchors))));
  crypto::verify_options o;
  o.use = crypto::purpose::tls_client;
  o.now = system_clock_source()();
  if (peer && peer.common_name() == chain.front().common_name() &&
      crypto::verify_chain(peer, {}, {issuer}, o))
    return {};
  return field_error(errc::forbidden, "client certificate",
                     "the coordinators of a group need valid client certificates with the same "
                     "name and issuer. Those of the trust authority and of a separate trusted "
                     "cluster cannot join each other");
}

result<std::string> write_identity_proof(const coordinator_options& options,
                                         const coordinator_identities& identities, bool uses_etcd) {
  const auto fingerprint = identities.server_certificate.fingerprint();
  const auto& key = identities.towards_members.private_key;
  const auto sign = key.type() == crypto::key_type::rsa ? crypto::rsassa_sign : crypto::ecdsa_sign;
  CUSTOS_TRY(const auto signature, sign(key, crypto::hash_alg::sha256, proof_message(fingerprint)));
  return boost::json::serialize(
      boost::json::object{{"fingerprint", crypto::hex(fingerprint)},
                          {"client_certificate", identities.client_certificate.pem()},
                          {"signature", crypto::base64url(signature)},
                          {"shares_certificate", options.tls_certificate.empty()},
                          {"uses_etcd", uses_etcd}});
}

std::string write_welcome(const coordinator_options& options,
                          const coordinator_identities& identities, const group_keys& keys,
                          raft::replica_id id, const raft::membership& members) {
  std::string out;
  out.reserve(files::pem_file_bytes_max); // Growth would leave copies of the keys in freed memory.
  out.append(R"({"id":)").append(std::to_string(id)).append(R"(,"members":")");
  out.append(crypto::base64url(cluster::replica::encode(members))).append("\"");
  append_identity(out, "group", keys.ca.pem(), keys.ca_key);
  append_identity(out, "principal", identities.signing.certificate_chain_pem,
                  identities.signing.private_key);
  if (options.tls_certificate.empty())
    append_identity(out, "coordinator", identities.own.certificate_chain_pem,
                    identities.own.private_key);
  out.append("}");
  return out;
}

result<void> join_group(const coordinator_options& options, const std::string& url) {
  const std::filesystem::path data_dir = options.data_dir;
  if (const auto parsed = http::parse_url(url);
      !parsed || parsed->scheme != "https" || parsed->path != "/")
    return field_error(errc::invalid_argument, "url", url + " is not https://host:port");
  CUSTOS_CHECK(prepare_data_folder(data_dir));
  if (std::error_code unreadable;
      belongs_to_group(data_dir) || std::filesystem::exists(data_dir / "db", unreadable))
    return field_error(errc::already_exists, data_dir,
                       "this holds a coordinator already. To replace its data with the group's, "
                       "stop it and move the directory away");
  CUSTOS_TRY(const auto vault, open_key_vault(options));
  CUSTOS_TRY(const auto own, load_client_identity(options, vault));
  joining_coordinator self{options, own.towards_members, own.anchors};
  const auto base = url.substr(0, url.find_last_not_of('/') + 1);
  const auto deadline = std::chrono::steady_clock::now() + admission_patience;
  for (bool is_first = true;; is_first = false) {
    auto welcome = ask_for_admission(self, base);
    if (welcome) {
      auto accepted = accept_welcome(options, vault, *welcome);
      crypto::wipe(welcome->data(), welcome->size());
      return accepted;
    }
    const auto code = welcome.failure().code;
    const bool may_pass = code == errc::unavailable || code == errc::io_failure ||
                          code == errc::timeout || code == errc::revision_conflict;
    if (!may_pass || !self.has_answered || std::chrono::steady_clock::now() > deadline) {
      welcome.failure().message.insert(0, "joining " + base + " failed: ");
      return welcome.failure();
    }
    if (is_first)
      std::cerr << "Waiting for the other server: " << welcome.failure().message << "\n";
    std::this_thread::sleep_for(admission_pause);
  }
}

} // namespace custos::runtime
