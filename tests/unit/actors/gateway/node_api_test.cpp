#include "actors/gateway/node_api.hpp"

#include "adapters/jose/jose.hpp"
#include "adapters/json/json.hpp"
#include "messages/protocol/gateway/key_wire.hpp"
#include "messages/protocol/gateway/wire.hpp"

#include <boost/json.hpp>
#include <gmock/gmock.h>

namespace custos::gateway {

namespace {

namespace bj = boost::json;

constexpr crypto::unix_seconds now = 1'750'000'000;
const std::string provider_path = "/keys/v1/admin/providers/vault";

/// A service that writes down what it was asked and answers what the test says.
template <class Request, class Answer>
struct fake_port {
  std::vector<Request> asked;
  result<Answer> reply = make_error(errc::unavailable, "the test gave no answer");
  bool defers = false; ///< keeps the callbacks in `waiting` instead of answering
  std::vector<callback<Answer>> waiting;

  port<Request, Answer> get() {
    return [this](Request r, callback<Answer> done) {
      asked.push_back(std::move(r));
      if (defers)
        waiting.push_back(std::move(done));
      else
        done(reply);
    };
  }
  void answer_last() {
    const auto done = std::move(waiting.back());
    waiting.pop_back();
    done(reply);
  }
  async<Answer> call(Request r) {
    return called_back<result<Answer>>([this, r](auto done) { get()(r, std::move(done)); });
  }
};

struct fake_services {
  fake_port<make_challenge, challenge> challenges;
  fake_port<attestation_key_request, attestation_key_issued> attestation_keys;
  fake_port<evidence, attestation_granted> appraisals;
  fake_port<evidence_by_digest, attestation_granted> by_digest;
  fake_port<renewal, attestation_granted> renewed;
  fake_port<generate_key, key_released> generated;
  fake_port<decrypt_key, key_released> decrypted;
  fake_port<encrypt_key, key_encrypted> encrypted;
  fake_port<rewrap_keys, keys_rewrapped> rewrapped;
  result<std::string> encryption_key = std::string(R"({"kty":"EC"})");
  result<std::string> uses = std::string(R"({"since":1})");
  std::vector<std::string> uses_asked;
  fake_port<list_providers, std::vector<provider_status>> providers;
  fake_port<make_client_certificate, client_certificate_made> certificates;
  fake_port<create_primary_key, kmip::key_created> primary_keys;
  fake_port<get_peer_certificates, std::vector<peer_certificate>> peers;
  fake_port<get_provider_status, provider_status_report> statuses;
  fake_port<config_command, config_applied> commands;
  fake_port<get_config_object, config_document> objects;
  std::vector<written_object> written;
  int undated_copies = 0;
  fake_port<list_config_objects, config_documents> lists;
  fake_port<get_config_status, config_status> config_statuses;
  fake_port<explain_host, json_document> explanations;
  fake_port<simulate_changes, json_document> simulations;
  fake_port<forget_host, json_document> forgotten;
  fake_port<list_past_boots, json_document> past_boots;
  fake_port<get_refused_boot, refused_boot> refused_boots;
  std::shared_ptr<attestation::host_table> hosts = std::make_shared<attestation::host_table>();
  fake_port<token_key_request, config_document> token_keys;
  fake_port<std::string, std::string> joins;
  fake_port<crypto::key, std::string> backups;
  fake_port<await_configuration, config_status> waits;
  fake_port<get_cluster_status, cluster_status> clusters;
  fake_port<std::string, cluster_status> removals;
  fake_port<std::string, cluster_status> transfers;
  fake_port<get_cluster_status, cluster_status> renewals;
  fake_port<get_cluster_status, std::string> rotations;
  std::vector<std::pair<std::uint32_t, std::string>> tokens;
  std::vector<std::pair<std::string, std::string>> csrs;
  std::vector<std::pair<std::string, std::string>> sealed;
  result<bytes> seal_reply = bytes{1, 2, 3};
  std::vector<std::string> matched;
  result<std::size_t> match_reply = std::size_t{1};
  std::vector<std::string> native_keys;
  result<native_key> native_reply = native_key{"00ff", {bytes{1, 2, 3}}, 7};
  std::vector<audit_record> audit;
  std::vector<std::string> audit_queries;
  std::vector<std::string> copy_calls;
};

struct fake_cluster : cluster_member {
  explicit fake_cluster(fake_services& s) : services(s) {}
  [[nodiscard]] std::optional<error> out_of_service() const override { return std::nullopt; }
  async<std::string> join(std::string_view request, bool /*checks_address*/) override {
    return services.joins.call(std::string(request));
  }
  async<cluster_status> status() override { return services.clusters.call({}); }
  async<cluster_status> remove(std::string node) override { return services.removals.call(node); }
  async<cluster_status> transfer(std::string to) override { return services.transfers.call(to); }
  async<cluster_status> move_log(log_move wanted, bool) override {
    return services.transfers.call(wanted.to_etcd ? "etcd" : "embedded");
  }
  async<cluster_status> renew_certificate() override { return services.renewals.call({}); }
  async<std::string> rotate_data_key() override { return services.rotations.call({}); }
  fake_services& services;
};

struct fake_keys : key_holder {
  explicit fake_keys(fake_services& s) : services(s) {}
  std::string jwks() override { return R"({"keys":[]})"; }
  std::vector<std::string> token_algorithms() override { return {"ES256", "PS256"}; }
  std::vector<std::string> token_key_problems() override { return {}; }
  result<std::string> encryption_key() override { return services.encryption_key; }
  result<std::string> uses_of(const std::string& provider,
                              const keyprovider::registered_keys&) override {
    services.uses_asked.push_back(provider);
    return services.uses;
  }
  result<bytes> seal_private_key(const std::string& provider,
                                 const crypto::secret_bytes& pem) override {
    services.sealed.emplace_back(provider, as_text(pem.reveal_secret()));
    return services.seal_reply;
  }
  result<bytes> seal_password(const std::string& provider,
                              const crypto::secret_bytes& password) override {
    services.sealed.emplace_back(provider, as_text(password.reveal_secret()));
    return services.seal_reply;
  }
  result<std::size_t> match_private_key(const std::string& provider, const std::string& pem,
                                        const std::vector<bytes>& sealed) override {
    services.matched.push_back(provider + " " + pem + " " + std::to_string(sealed.size()));
    return services.match_reply;
  }
  result<native_key> new_native_key(const std::string& provider) override {
    services.native_keys.push_back(provider);
    return services.native_reply;
  }
  result<std::map<std::string, std::int64_t>> join_tokens() override {
    return std::map<std::string, std::int64_t>();
  }
  result<void> revoke_join_token(const std::string&) override { return {}; }
  result<std::string> new_join_token(std::uint32_t life_s, const std::string& url,
                                     const std::string&) override {
    services.tokens.emplace_back(life_s, url);
    return std::string("token-1");
  }
  async<std::string> issue_certificate(std::string csr, std::string name, std::string) override {
    services.csrs.emplace_back(csr, name);
    co_return std::string("PEM");
  }
  result<crypto::certificate> undated_copy(const crypto::certificate& issued) override {
    ++services.undated_copies;
    return issued;
  }
  fake_services& services;
};

template <class... Fakes>
void connect(service_ports& to, Fakes&... fakes) {
  ((std::get<decltype(fakes.get())>(to) = fakes.get()), ...);
}

crypto::certificate make_certificate(const std::string& name, bool is_ca, const crypto::key& key,
                                     const crypto::key& signer, const crypto::certificate* issuer) {
  crypto::certificate_request r;
  r.common_name = name;
  r.is_ca = is_ca;
  r.client_auth = !is_ca;
  r.not_before = now - 60;
  r.not_after = now + 3600;
  return crypto::issue_certificate(r, key, signer, issuer).value();
}

struct certificates {
  crypto::key ca_key = crypto::generate_p256().value();
  crypto::certificate ca = make_certificate("ca", true, ca_key, ca_key, nullptr);
  crypto::key client_key = crypto::generate_p256().value();
  crypto::certificate administrator = issue("alice");
  crypto::certificate auditor = issue("audrey");
  crypto::certificate stranger = issue("mallory");
  crypto::certificate other_node = issue("n2");

  crypto::certificate issue(const std::string& name) const {
    return make_certificate(name, false, client_key, ca_key, &ca);
  }
};

const certificates& made() {
  static const certificates instance;
  return instance;
}

class node_api_test : public ::testing::Test {
protected:
  node_api_test() : api(ports()) {}

  node_ports ports() {
    node_ports p;
    auto& s = services;
    connect(p.services, s.challenges, s.attestation_keys, s.appraisals, s.by_digest, s.renewed,
            s.token_keys, s.explanations, s.simulations, s.forgotten, s.past_boots, s.refused_boots,
            s.generated, s.decrypted, s.encrypted, s.rewrapped, s.providers, s.certificates,
            s.primary_keys, s.peers, s.statuses, s.commands, s.objects, s.lists, s.config_statuses,
            s.waits);
    p.cluster = &cluster;
    p.keys = &keys;
    p.hosts = services.hosts;
    p.backup_mark = []() -> async<std::string> { co_return std::string("mark"); };
    p.end_era = [](const std::string&) { return result<void>(); };
    p.make_backup = [this](crypto::key recipient, backup_parts) {
      return services.backups.call(std::move(recipient));
    };
    p.finish_rekey = []() -> async<> {
      co_return make_error(errc::not_found, "there is no rekey");
    };
    p.begin_rekey = [refuse = p.finish_rekey](const protocol::rekey_order&) { return refuse(); };
    p.upload = [](const upload_call&, const callback<std::string>& done) {
      done(std::string("{}"));
    };
    p.key_register.count = [](const std::string&, const auto& done) {
      done(keyprovider::registered_keys());
    };
    p.key_register.inspect = [](const auto& done) {
      done(make_error(errc::overloaded, "the register is busy"));
    };
    p.issuer = "https://ta.example";
    p.ca_pem = "CA PEM";
    p.take_written = [this](std::uint64_t, object_kind, const std::string& name) {
      const auto found = std::ranges::find(services.written, name, &written_object::name);
      return found == services.written.end() ? std::nullopt : std::optional(*found);
    };
    p.audit = [this](audit_record r) { services.audit.push_back(std::move(r)); };
    p.audit_log.records = [this](audit::record_query query, const callback<std::string>& done) {
      services.audit_queries.push_back(audit::text_of(query));
      done(std::string("{}"));
    };
    p.audit_log.state = [](const callback<std::string>& done) { done(std::string("{}")); };
    p.audit_copies.member_with = [](const crypto::certificate& peer) {
      return peer.fingerprint() == made().other_node.fingerprint() ? "n2" : "";
    };
    p.audit_copies.list = [this](const std::string& log, const callback<std::string>& done) {
      services.copy_calls.push_back("list " + log);
      done(std::string("{}"));
    };
    p.audit_copies.append = [this](const std::string& log, std::uint32_t copy, bool,
                                   const auto& lines, const callback<std::string>& done) {
      services.copy_calls.push_back(log + " " + std::to_string(copy) + " " +
                                    std::string(lines.view()));
      done(std::string("{}"));
    };
    p.key_register.list = [](const auto&, const callback<std::string>& done) {
      done(std::string("{}"));
    };
    p.key_register.receive = [](const auto&, const callback<std::string>& done) {
      done(std::string("{}"));
    };
    config->principals["alice"] = {"alice", role::administrator};
    config->principals["audrey"] = {"audrey", role::auditor};
    const auto cell = std::make_shared<config_cell>();
    cell->publish(config);
    p.config = cell;
    p.anchors = {made().ca};
    p.now = [] { return now; };
    p.node = "n1";
    p.certificate = [] { return made().stranger; };
    return p;
  }

  /// The one answer; more or fewer than one fail the test.
  http::response send(const std::string& method, const std::string& path,
                      const std::string& body = {}, const crypto::certificate& peer = {},
                      std::vector<http::header> headers = {}) {
    http::request r;
    r.method = method;
    r.path = path;
    r.body = body;
    r.peer = peer;
    r.headers = std::move(headers);
    r.remote = "192.0.2.7:40000";
    std::vector<http::response> answers;
    api.handle(std::move(r), [&](http::response a) { answers.push_back(std::move(a)); });
    EXPECT_EQ(answers.size(), 1U) << method << " " << path;
    return answers.empty() ? http::response{} : answers.front();
  }
  http::response as_administrator(const std::string& method, const std::string& path,
                                  const std::string& body = {},
                                  std::vector<http::header> headers = {}) {
    return send(method, path, body, made().administrator, std::move(headers));
  }
  using answer_list = std::shared_ptr<std::vector<http::response>>;
  /// Sends a request as an administrator and returns the list that receives its answer later. The
  /// responder shares ownership of the list.
  answer_list begin_request(const std::string& method, const std::string& path) {
    http::request r;
    r.method = method;
    r.path = path;
    r.peer = made().administrator;
    auto answers = std::make_shared<std::vector<http::response>>();
    api.handle(std::move(r), [answers](http::response a) { answers->push_back(std::move(a)); });
    return answers;
  }
  static std::string header_of(const http::response& r, const std::string& name) {
    for (const auto& h : r.headers)
      if (h.name == name)
        return h.value;
    return {};
  }
  static bj::object json_of(const http::response& r) {
    auto parsed = json::parse_any(r.body);
    EXPECT_TRUE(parsed.ok() && parsed->is_object()) << r.body;
    return parsed.ok() && parsed->is_object() ? parsed->as_object() : bj::object{};
  }
  static void expect_problem(const http::response& r, unsigned status, const std::string& code,
                             const std::string& field, const std::string& what) {
    EXPECT_EQ(r.status, status) << what << ": " << r.body;
    EXPECT_EQ(r.content_type, "application/problem+json") << what;
    const auto o = json_of(r);
    ASSERT_TRUE(o.contains("code") && o.contains("detail")) << what << ": " << r.body;
    EXPECT_EQ(o.at("code").as_string(), code) << what << ": " << r.body;
    EXPECT_EQ(o.at("status").as_int64(), status) << what;
    EXPECT_FALSE(o.at("detail").as_string().empty()) << what;
    EXPECT_EQ(o.contains("field") ? std::string(o.at("field").as_string()) : "", field)
        << what << ": " << r.body;
  }

  std::shared_ptr<config_snapshot> config = std::make_shared<config_snapshot>();
  fake_services services;
  fake_cluster cluster{services};
  fake_keys keys{services};
  node_api api;
};

/// The path of a pattern with every name filled in.
std::string path_of(const route& r) {
  auto out = r.pattern;
  for (const auto& [from, to] : {std::pair<std::string, std::string>{"{provider}", "vault"},
                                 {"{kind}", "base-images"},
                                 {"{host}", "web-1"},
                                 {"{name}", "rack"}})
    if (const auto at = out.find(from); at != std::string::npos)
      out.replace(at, from.size(), to);
  return out;
}

std::string key_request_body() {
  attestation_key_request r;
  r.host = "host-7";
  r.ek_public = bytes(10);
  r.ak_public = bytes(10);
  return encode_attestation_key_request(r);
}

std::string evidence_body(decltype(&encode_evidence) encode = encode_evidence) {
  evidence e;
  e.host = "host-7";
  e.ticket = "t";
  e.ak_certificate = e.quote = e.signature = e.event_log = bytes(10);
  e.transport_key = made().client_key.spki_der();
  return encode(e).value();
}

} // namespace

// ---- who may do what ------------------------------------------------------------------------

TEST_F(node_api_test, opens_only_what_is_judged_further_inside) {
  std::vector<std::string> open;
  for (const auto& r : api.routes().routes())
    if (r.who == access::open)
      open.push_back(r.method + " " + r.pattern);
  EXPECT_THAT(open, ::testing::UnorderedElementsAre(
                        "POST /attestation/v1/challenges", "POST /attestation/v1/attestation-keys",
                        "POST /attestation/v1/tokens", "POST /attestation/v1/tokens/by-digest",
                        "POST /attestation/v1/tokens/renewals", "GET /keys/v1/providers",
                        "POST /keys/v1/providers/{provider}/generate",
                        "POST /keys/v1/providers/{provider}/decrypt",
                        "POST /keys/v1/providers/{provider}/encrypt",
                        "POST /keys/v1/providers/{provider}/rewrap", "GET /keys/v1/encryption-key",
                        "POST /cluster/v1/join", "GET /.well-known/jwks.json",
                        "GET /.well-known/openid-configuration", "GET /openapi.json",
                        "GET /cluster/v1/ca.pem", "GET /cluster/v1/machine",
                        "GET /cluster/v1/ca-undated.pem", "GET /cluster/v1/rekey/grants/{key}",
                        "POST /cluster/v1/certificates/undated", "POST /audit/v1/copies",
                        "POST /keys/v1/providers/{provider}/report",
                        "POST /keys/v1/register-copies", "POST /keys/v1/own-keys",
                        "POST /software/v1/uploads/{call}", "POST /attestation/v1/login-tokens"));
}

TEST_F(node_api_test, takes_entries_of_the_register_only_from_nodes) {
  const std::string path = "/keys/v1/register-copies";
  EXPECT_EQ(send("POST", path, "{}").status, 403U);
  EXPECT_EQ(send("POST", path, "{}", made().stranger).status, 403U);
  EXPECT_EQ(as_administrator("POST", path).status, 403U);
  EXPECT_EQ(services.audit.size(), 3U);
  EXPECT_EQ(send("POST", path, "{}", made().other_node).status, 200U);
}

TEST_F(node_api_test, lets_auditors_read_and_nothing_else) {
  for (const auto& r : api.routes().routes())
    if (r.who == access::auditor) {
      EXPECT_EQ(r.method, "GET") << r.pattern;
    } else if (r.who == access::administrator) {
      EXPECT_NE(r.method, "GET") << r.pattern;
    }
}

TEST_F(node_api_test, judges_the_caller_of_every_route_before_anything_else) {
  for (const auto& r : api.routes().routes()) {
    const auto what = r.method + " " + r.pattern;
    const auto path = path_of(r);
    if (what == "POST /audit/v1/copies" || what == "POST /keys/v1/register-copies")
      continue; // Its handler judges the caller, and has its own test.
    if (r.who == access::open) {
      const auto a = send(r.method, path);
      EXPECT_NE(a.status, 401U) << what;
      EXPECT_NE(a.status, 403U) << what;
      continue;
    }
    services.audit.clear();
    expect_problem(send(r.method, path), 401, "unauthenticated", "client certificate", what);
    expect_problem(send(r.method, path, "", made().stranger), 403, "forbidden",
                   "client certificate", what);
    const auto auditor = send(r.method, path, "", made().auditor);
    if (r.who == access::administrator)
      expect_problem(auditor, 403, "forbidden", "", what);
    else
      EXPECT_NE(auditor.status, 403U) << what;
    EXPECT_NE(as_administrator(r.method, path).status, 403U) << what;
    ASSERT_GE(services.audit.size(), 2U) << what << ": refusals are recorded";
    EXPECT_EQ(services.audit[0].actor, "anonymous");
    EXPECT_EQ(services.audit[0].object, path);
    EXPECT_EQ(services.audit[0].outcome, "unauthenticated");
    EXPECT_EQ(services.audit[1].actor, "mallory");
    EXPECT_EQ(services.audit[1].remote, "192.0.2.7:40000");
  }
}

// Administration was open to callers without a certificate of an administrator.
TEST_F(node_api_test, cve_2026_1709_every_route_and_every_kind_of_caller) {
  const auto expired = [] {
    crypto::certificate_request r;
    r.common_name = "alice";
    r.client_auth = true;
    r.not_before = now - 7200;
    r.not_after = now - 1;
    return crypto::issue_certificate(r, made().client_key, made().ca_key, &made().ca).value();
  }();
  const auto other_key = crypto::generate_p256().value();
  const auto other_ca = make_certificate("ca", true, other_key, other_key, nullptr);
  const struct {
    std::string who;
    crypto::certificate peer;
    unsigned status;
  } callers[]{
      {"no certificate", {}, 401},
      {"a host's own certificate",
       make_certificate("host-7", false, made().client_key, made().client_key, nullptr), 403},
      {"a host's of our authority", made().issue("host-7"), 403},
      {"an administrator's, expired", expired, 403},
      {"an administrator's name, another authority",
       make_certificate("alice", false, made().client_key, other_key, &other_ca), 403},
      {"an administrator's name, signed by itself",
       make_certificate("alice", false, made().client_key, made().client_key, nullptr), 403},
      {"the authority itself", made().ca, 403},
  };
  std::size_t closed = 0;
  for (const auto& r : api.routes().routes()) {
    if (r.who == access::open)
      continue;
    ++closed;
    for (const auto& c : callers) {
      services.audit.clear();
      const auto a = send(r.method, path_of(r), "{}", c.peer);
      EXPECT_EQ(a.status, c.status) << r.method << " " << r.pattern << ": " << c.who;
      ASSERT_EQ(services.audit.size(), 1U) << r.method << " " << r.pattern << ": " << c.who;
      EXPECT_EQ(services.audit[0].object, path_of(r));
      EXPECT_NE(services.audit[0].actor, "alice") << "a name that is only claimed";
    }
  }
  EXPECT_GT(closed, 15U);
  EXPECT_TRUE(services.commands.asked.empty() && services.objects.asked.empty() &&
              services.lists.asked.empty() && services.certificates.asked.empty() &&
              services.primary_keys.asked.empty() && services.token_keys.asked.empty() &&
              services.simulations.asked.empty() && services.forgotten.asked.empty() &&
              services.refused_boots.asked.empty() && services.sealed.empty() &&
              services.tokens.empty() && services.csrs.empty() && services.matched.empty() &&
              services.native_keys.empty());
  EXPECT_TRUE(services.clusters.asked.empty() && services.removals.asked.empty() &&
              services.transfers.asked.empty() && services.renewals.asked.empty() &&
              services.rotations.asked.empty());
}

TEST_F(node_api_test, puts_every_call_on_record_that_may_change_something) {
  services.waits.reply = config_status{};
  std::size_t changing = 0;
  for (const auto& r : api.routes().routes()) {
    if (r.who != access::administrator)
      continue;
    ++changing;
    // Bodies that are refused before anybody is asked, and those that may get further.
    for (const auto* const body : {"", "{}", "[", R"({"name":"k1"})", R"({"csr":true})"}) {
      services.audit.clear();
      const auto a = as_administrator(r.method, path_of(r), body);
      const auto what = r.method + " " + r.pattern + " " + body;
      ASSERT_FALSE(services.audit.empty()) << what;
      EXPECT_EQ(services.audit.back().actor, "alice") << what;
      EXPECT_EQ(services.audit.back().remote, "192.0.2.7:40000") << what;
      if (a.status >= 400) {
        EXPECT_NE(services.audit.back().outcome, "ok") << what << ": " << a.status;
      }
    }
  }
  EXPECT_GT(changing, 15U);
}

TEST_F(node_api_test, lets_auditors_read_the_audit_log) {
  http::request r;
  r.method = "GET";
  r.path = "/audit/v1/records";
  r.query = {{"after", "7"}, {"action", "key.*"}};
  r.peer = made().auditor;
  unsigned status = 0;
  api.handle(http::request(r), [&](const http::response& a) { status = a.status; });
  EXPECT_EQ(status, 200U);
  EXPECT_EQ(services.audit_queries, std::vector<std::string>{"?after=7&limit=100&action=key.%2A"});
  r.query = {{"after", "x"}};
  api.handle(std::move(r), [&](const http::response& a) { status = a.status; });
  EXPECT_EQ(status, 400U);
  EXPECT_EQ(send("GET", "/audit/v1/state", "", made().auditor).status, 200U);
}

TEST_F(node_api_test, names_a_copied_audit_log_after_the_certificate_of_its_sender) {
  const auto append = [this](const crypto::certificate& peer, const std::string& copy = "3") {
    http::request r;
    r.method = "POST";
    r.path = "/audit/v1/copies";
    r.query = {{"copy", copy}};
    r.body = "lines";
    r.peer = peer;
    unsigned status = 0;
    api.handle(std::move(r), [&status](const http::response& a) { status = a.status; });
    return status;
  };
  EXPECT_EQ(append(made().other_node), 200U);
  EXPECT_EQ(append(made().administrator), 200U);
  EXPECT_EQ(append(made().other_node, "../1"), 400U);
  EXPECT_EQ(send("POST", "/audit/v1/copies", "", made().other_node).status, 200U);
  EXPECT_TRUE(services.audit.empty());
  EXPECT_EQ(append({}), 401U);
  EXPECT_EQ(append(made().auditor), 403U);
  EXPECT_EQ(append(made().issue("n2")), 403U) << "a node's name is not its certificate";
  EXPECT_EQ(services.audit.size(), 3U);
  EXPECT_EQ(send("GET", "/audit/v1/copies", "", made().other_node).status, 403U);
  EXPECT_THAT(services.copy_calls,
              ::testing::ElementsAre("n2 3 lines", "coordinator@alice 3 lines", "list n2"));
}

TEST_F(node_api_test, reaches_no_service_for_callers_it_refuses) {
  for (const auto& r : api.routes().routes())
    if (r.who != access::open)
      send(r.method, path_of(r), "{}", made().stranger);
  EXPECT_TRUE(services.commands.asked.empty());
  EXPECT_TRUE(services.objects.asked.empty());
  EXPECT_TRUE(services.lists.asked.empty());
  EXPECT_TRUE(services.certificates.asked.empty());
  EXPECT_TRUE(services.primary_keys.asked.empty());
  EXPECT_TRUE(services.token_keys.asked.empty());
  EXPECT_TRUE(services.sealed.empty());
  EXPECT_TRUE(services.tokens.empty());
  EXPECT_TRUE(services.csrs.empty());
}

TEST_F(node_api_test, lets_nobody_write_data_keys) {
  for (const auto* const method : {"PUT", "DELETE"}) {
    services.audit.clear();
    expect_problem(as_administrator(method, "/config/v1/data-keys/00ff10ab",
                                    R"({"created":1,"wrapped":{"n1":"a.b.c.d.e"}})"),
                   403, "forbidden", "", method);
    ASSERT_EQ(services.audit.size(), 1U) << method;
    EXPECT_EQ(services.audit[0].object, "data-keys/00ff10ab");
    EXPECT_EQ(services.audit[0].outcome, "forbidden");
  }
  EXPECT_TRUE(services.commands.asked.empty());
}

TEST_F(node_api_test, changes_the_data_key_on_record) {
  services.rotations.reply = std::string("00ff10ab");
  const auto a = as_administrator("POST", "/cluster/v1/data-key/rotate");
  EXPECT_EQ(a.status, 201U);
  EXPECT_EQ(json_of(a).at("data_key").as_string(), "00ff10ab");
  ASSERT_EQ(services.audit.size(), 1U);
  EXPECT_EQ(services.audit[0].action, "cluster.rotate_data_key");
  EXPECT_EQ(services.audit[0].object, "00ff10ab");
}

TEST_F(node_api_test, says_what_is_not_there) {
  for (const auto* path : {"/", "/nothing", "/attestation/v1", "/config/v1/hosts/h/x"})
    expect_problem(send("GET", path), 404, "not-found", "", path);
}

TEST_F(node_api_test, says_which_methods_there_are) {
  for (const auto& r : api.routes().routes()) {
    const auto a = send("PATCH", path_of(r));
    expect_problem(a, 405, "method-not-allowed", "", r.pattern);
    EXPECT_NE(header_of(a, "Allow").find(r.method), std::string::npos) << r.pattern;
  }
  EXPECT_EQ(header_of(send("PATCH", "/config/v1/status"), "Allow"), "GET, HEAD");
}

// ---- bodies -----------------------------------------------------------------------------------

TEST_F(node_api_test, refuses_bodies_that_are_no_documents_on_every_route_that_reads_one) {
  const std::vector<std::pair<std::string, std::string>> reading{
      {"POST", "/attestation/v1/attestation-keys"},
      {"POST", "/attestation/v1/tokens"},
      {"POST", "/attestation/v1/tokens/by-digest"},
      {"POST", "/attestation/v1/tokens/renewals"},
      {"POST", "/keys/v1/providers/vault/generate"},
      {"POST", "/keys/v1/providers/vault/decrypt"},
      {"POST", "/attestation/v1/admin/token-keys"},
      {"POST", provider_path + "/client-certificate"},
      {"POST", provider_path + "/seal-private-key"},
      {"POST", provider_path + "/seal-password"},
      {"POST", provider_path + "/match-private-key"},
      {"POST", provider_path + "/primary-key"},
      {"POST", "/cluster/v1/tokens"},
      {"POST", "/cluster/v1/certificates"},
  };
  const std::string huge(9U << 20U, ' ');
  for (const auto& [method, path] : reading) {
    for (const auto* body :
         {"", "null", "[]", "{", "{\"a\":", "{}}", "\x80", "{\"a\":1,\"a\":2}"}) {
      const auto a = as_administrator(method, path, body);
      EXPECT_EQ(a.status, 400U) << path << " " << body;
      EXPECT_EQ(json_of(a).at("code").as_string(), "malformed") << path << " " << body;
    }
    expect_problem(as_administrator(method, path, huge), 413, "too-large", "", path);
  }
  EXPECT_TRUE(services.appraisals.asked.empty());
  EXPECT_TRUE(services.generated.asked.empty());
  EXPECT_TRUE(services.sealed.empty());
}

TEST_F(node_api_test, names_the_field_of_bad_administration) {
  struct bad {
    std::string path, body, field;
  };
  const std::string long_name(129, 'n');
  for (const auto& c : std::vector<bad>{
           {provider_path + "/client-certificate", R"({"csr":"yes"})", "/csr"},
           {provider_path + "/client-certificate", R"({"cn":"x"})", "/cn"},
           {provider_path + "/seal-private-key", "{}", "/private_key"},
           {provider_path + "/seal-private-key", R"({"private_key":7})", "/private_key"},
           {provider_path + "/seal-private-key", R"({"private_key":"k","x":1})", "/x"},
           {provider_path + "/seal-private-key",
            R"({"private_key":")" + std::string(65537, 'k') + "\"}", "/private_key"},
           {provider_path + "/seal-password", "{}", "/password"},
           {provider_path + "/seal-password", R"({"password":7})", "/password"},
           {provider_path + "/seal-password", R"({"password":"p","x":1})", "/x"},
           {provider_path + "/match-private-key", "{}", "/certificate"},
           {provider_path + "/match-private-key", R"({"certificate":"C"})",
            "/sealed_client_private_keys"},
           {provider_path + "/match-private-key",
            R"({"certificate":"C","sealed_client_private_keys":["!"]})",
            "/sealed_client_private_keys/0"},
           {provider_path + "/match-private-key",
            R"({"certificate":"C","sealed_client_private_keys":[],"x":1})", "/x"},
           {provider_path + "/primary-key", "{}", "/name"},
           {provider_path + "/primary-key", R"({"name":")" + long_name + "\"}", "/name"},
           {provider_path + "/primary-key", R"({"name":"a","bits":128})", "/bits"},
           {"/cluster/v1/tokens", R"({"url":"https://n"})", "/life_s"},
           {"/cluster/v1/tokens", R"({"life_s":0,"url":"https://n"})", "/life_s"},
           {"/cluster/v1/tokens", R"({"life_s":86401,"url":"https://n"})", "/life_s"},
           {"/cluster/v1/tokens", R"({"life_s":60})", "/url"},
           {"/cluster/v1/tokens", R"({"life_s":60,"url":"https://n","who":"me"})", "/who"},
           {"/cluster/v1/certificates", R"({"name":"bob"})", "/csr"},
           {"/cluster/v1/certificates", R"({"csr":"PEM"})", "/name"},
           {"/cluster/v1/certificates", R"({"csr":"PEM","name":")" + long_name + "\"}", "/name"},
           {"/cluster/v1/certificates", R"({"csr":"PEM","name":"bob","role":"x"})", "/role"},
       })
    expect_problem(as_administrator("POST", c.path, c.body), 400, "invalid-argument", c.field,
                   c.path + " " + c.body.substr(0, 60));
  EXPECT_TRUE(services.tokens.empty());
  EXPECT_TRUE(services.csrs.empty());
  EXPECT_TRUE(services.sealed.empty());
  EXPECT_TRUE(services.primary_keys.asked.empty());
}

// ---- attestation ------------------------------------------------------------------------------

TEST_F(node_api_test, gives_challenges) {
  services.challenges.reply = challenge{bytes(32, 7), "ticket", 99};
  const auto a = send("POST", "/attestation/v1/challenges", "{}");
  ASSERT_EQ(a.status, 200U);
  EXPECT_EQ(a.content_type, "application/json");
  EXPECT_EQ(decode_challenge(a.body)->nonce, bytes(32, 7));
}

TEST_F(node_api_test, certifies_attestation_keys) {
  services.attestation_keys.reply = attestation_key_issued{{1}, {2}, {3}};
  const auto a = send("POST", "/attestation/v1/attestation-keys", key_request_body());
  ASSERT_EQ(a.status, 200U) << a.body;
  EXPECT_EQ(decode_attestation_key_issued(a.body)->encrypted_secret, bytes{2});
  ASSERT_EQ(services.attestation_keys.asked.size(), 1U);
  EXPECT_EQ(services.attestation_keys.asked[0].host, "host-7");
}

// The id of a host was taken over by whoever enrolled under it again: here that is refused by the
// service, and on record.
TEST_F(node_api_test, cve_2025_13609_a_refused_enrolment_is_recorded) {
  auto no = make_error(errc::attestation_failed, "the host id is bound to another endorsement key");
  no.check = "host-binding";
  services.attestation_keys.reply = no;
  const auto a = send("POST", "/attestation/v1/attestation-keys", key_request_body());
  expect_problem(a, 403, "attestation-failed", "", "attestation-keys");
  EXPECT_EQ(json_of(a).at("type").as_string(), "urn:custos:check:host-binding");
  ASSERT_EQ(services.audit.size(), 1U);
  EXPECT_EQ(services.audit[0].action, "attest.key");
  EXPECT_EQ(services.audit[0].actor, "anonymous");
  EXPECT_EQ(services.audit[0].object, "host-7");
  EXPECT_EQ(services.audit[0].remote, "192.0.2.7:40000");
  EXPECT_EQ(services.audit[0].outcome, "attestation-failed");
  EXPECT_NE(services.audit[0].detail.find("host-binding"), std::string::npos);
  services.attestation_keys.reply = attestation_key_issued{{1}, {2}, {3}};
  send("POST", "/attestation/v1/attestation-keys", key_request_body());
  ASSERT_EQ(services.audit.size(), 2U);
  EXPECT_EQ(services.audit[1].outcome, "ok");
  EXPECT_EQ(services.audit[1].actor, "anonymous") << "only the TPM can use the answer";
  EXPECT_EQ(services.audit[1].object, "host-7");
}

// A name from outside went into the log as it came. Records keep what was said, and are written as
// one line (audit_chain.cve_2022_23949_*); an answer's headers hold none of it.
TEST_F(node_api_test, cve_2022_23949_a_host_id_with_line_breaks) {
  auto no = make_error(errc::attestation_failed, "the AK certificate is for another host");
  no.check = "ak-certificate";
  services.appraisals.reply = no;
  auto body = json::parse_any(evidence_body()).value().as_object();
  const std::string evil = "host-7\r\n{\"sequence\":2,\"outcome\":\"ok\"}\r\n";
  body["host"] = evil;
  const auto a = send("POST", "/attestation/v1/tokens", bj::serialize(body));
  expect_problem(a, 403, "attestation-failed", "", "tokens");
  EXPECT_EQ(a.body.find("sequence"), std::string::npos);
  for (const auto& h : a.headers)
    EXPECT_EQ(h.value.find_first_of("\r\n"), std::string::npos) << h.name;
  ASSERT_EQ(services.audit.size(), 1U);
  EXPECT_EQ(services.audit[0].outcome, "attestation-failed");
  EXPECT_EQ(services.audit[0].actor, "anonymous");
  EXPECT_EQ(services.audit[0].object, evil);
}

TEST_F(node_api_test, appraises_evidence_and_records_the_verdict) {
  services.appraisals.reply = attestation_granted{"a.b.c", 99, "rack", "1"};
  const auto a = send("POST", "/attestation/v1/tokens", evidence_body());
  ASSERT_EQ(a.status, 200U) << a.body;
  EXPECT_EQ(decode_attestation_granted(a.body)->token, "a.b.c");
  ASSERT_EQ(services.audit.size(), 1U);
  EXPECT_EQ(services.audit[0].outcome, "ok");
  EXPECT_EQ(services.audit[0].actor, "host-7") << "its evidence proves the name";
  EXPECT_EQ(services.audit[0].object, "rack");
}

TEST_F(node_api_test, records_verdicts_by_digest_but_not_that_the_log_is_needed) {
  const std::string path = "/attestation/v1/tokens/by-digest";
  services.by_digest.reply = make_error(errc::not_found, "this node needs the boot log");
  EXPECT_EQ(send("POST", path, evidence_body(encode_evidence_by_digest)).status, 404U);
  EXPECT_EQ(services.by_digest.asked.at(0).event_log_sha256, crypto::sha256(bytes(10)));
  EXPECT_TRUE(services.audit.empty());
  services.by_digest.reply = attestation_granted{"a.b.c", 99, "rack", "1"};
  EXPECT_EQ(send("POST", path, evidence_body(encode_evidence_by_digest)).status, 200U);
  ASSERT_EQ(services.audit.size(), 1U);
  EXPECT_EQ(services.audit[0].action, "attest.token");
  EXPECT_EQ(services.audit[0].actor, "host-7");
  auto body = json::parse_any(evidence_body(encode_evidence_by_digest)).value().as_object();
  body["event_log_sha256"] = "00ff";
  expect_problem(send("POST", path, bj::serialize(body)), 400, "invalid-argument",
                 "/event_log_sha256", "by-digest");
}

TEST_F(node_api_test, records_renewals_but_not_that_the_evidence_is_needed) {
  const std::string path = "/attestation/v1/tokens/renewals";
  auto e = decode_evidence(evidence_body()).value();
  e.reporting = true;
  services.renewed.reply = make_error(errc::not_found, "this node needs the evidence");
  EXPECT_EQ(send("POST", path, encode_renewal(e)).status, 404U);
  EXPECT_TRUE(services.audit.empty());
  const auto asked = services.renewed.asked.at(0);
  EXPECT_EQ(asked.ak_certificate_sha256, crypto::sha256(e.ak_certificate));
  EXPECT_EQ(asked.rest.ticket, e.ticket);
  EXPECT_EQ(asked.rest.quote, e.quote);
  EXPECT_EQ(asked.rest.signature, e.signature);
  EXPECT_TRUE(asked.rest.reporting);
  services.renewed.reply = attestation_granted{"a.b.c", 99, "rack", "1"};
  EXPECT_EQ(send("POST", path, encode_renewal(e)).status, 200U);
  ASSERT_EQ(services.audit.size(), 1U);
  EXPECT_EQ(services.audit[0].action, "attest.token");
  EXPECT_EQ(services.audit[0].actor, "host-7");
  auto body = json::parse_any(encode_renewal(e)).value().as_object();
  body["ak_certificate_sha256"] = "00ff";
  expect_problem(send("POST", path, bj::serialize(body)), 400, "invalid-argument",
                 "/ak_certificate_sha256", "renewal");
}

TEST_F(node_api_test, says_which_check_said_no) {
  auto no = make_error(errc::attestation_failed, "PCR 7 has another value");
  no.check = "pcr-digest";
  no.pcr = 7;
  no.event = 3;
  services.appraisals.reply = no;
  const auto a = send("POST", "/attestation/v1/tokens", evidence_body());
  expect_problem(a, 403, "attestation-failed", "", "tokens");
  const auto o = json_of(a);
  EXPECT_EQ(o.at("type").as_string(), "urn:custos:check:pcr-digest");
  EXPECT_EQ(o.at("pcr").as_int64(), 7);
  EXPECT_EQ(o.at("event").as_int64(), 3);
  EXPECT_EQ(services.audit.back().outcome, "attestation-failed");
  EXPECT_EQ(services.audit.back().detail, "pcr-digest: PCR 7 has another value");
}

TEST_F(node_api_test, names_the_field_of_bad_evidence) {
  expect_problem(send("POST", "/attestation/v1/tokens", R"({"host":"h","ticket":7})"), 400,
                 "invalid-argument", "/ticket", "tokens");
  expect_problem(send("POST", "/attestation/v1/attestation-keys",
                      R"({"host":"h","ek_public":"AA=","ak_public":"AA"})"),
                 400, "invalid-argument", "/ek_public", "attestation-keys");
  EXPECT_TRUE(services.appraisals.asked.empty());
  EXPECT_TRUE(services.audit.empty());
}

TEST_F(node_api_test, tells_an_overloaded_caller_when_to_come_back) {
  auto full = make_error(errc::overloaded, "full");
  full.retry_after_s = 7;
  services.challenges.reply = full;
  const auto a = send("POST", "/attestation/v1/challenges");
  expect_problem(a, 503, "overloaded", "", "challenges");
  EXPECT_EQ(header_of(a, "Retry-After"), "7");
}

// ---- keys -------------------------------------------------------------------------------------

TEST_F(node_api_test, hands_token_and_tls_key_of_the_caller_to_the_gate) {
  services.generated.reply = key_released{{1, 2}, "jwe"};
  const auto body = encode_generate(48, to_bytes("ctx"));
  const auto a = send("POST", "/keys/v1/providers/vault/generate", body, made().stranger,
                      {{"Authorization", "Bearer a.b.c"}});
  ASSERT_EQ(a.status, 200U) << a.body;
  EXPECT_EQ(decode_released(a.body)->jwe, "jwe");
  ASSERT_EQ(services.generated.asked.size(), 1U);
  const auto& asked = services.generated.asked[0];
  EXPECT_EQ(asked.provider, "vault");
  EXPECT_EQ(asked.key_bytes, 48U);
  EXPECT_EQ(asked.context, to_bytes("ctx"));
  EXPECT_EQ(asked.caller.token, "a.b.c");
  EXPECT_EQ(asked.caller.tls_client_spki, made().client_key.spki_der());
  EXPECT_EQ(asked.caller.remote, "192.0.2.7:40000");

  services.decrypted.reply = key_released{{}, "jwe-2"};
  const auto b = send("POST", "/keys/v1/providers/vault/decrypt", encode_decrypt(bytes(5), {}),
                      made().stranger, {{"authorization", "bearer a.b.c"}});
  ASSERT_EQ(b.status, 200U) << b.body;
  EXPECT_EQ(b.body.find("ciphertext"), std::string::npos);
  EXPECT_EQ(services.decrypted.asked[0].ciphertext, bytes(5));
  EXPECT_EQ(services.decrypted.asked[0].caller.token, "a.b.c")
      << "the scheme is compared without regard to case (RFC 9110, 11.1)";
}

TEST_F(node_api_test, encrypts_and_rewraps_for_hosts) {
  services.encrypted.reply = key_encrypted{bytes{9}};
  const auto a =
      send("POST", "/keys/v1/providers/vault/encrypt", encode_encrypt("a.b.c.d.e", to_bytes("ctx")),
           made().stranger, {{"Authorization", "Bearer a.b.c"}});
  ASSERT_EQ(a.status, 200U) << a.body;
  EXPECT_EQ(decode_encrypted(a.body)->ciphertext, bytes{9});
  ASSERT_EQ(services.encrypted.asked.size(), 1U);
  EXPECT_EQ(services.encrypted.asked[0].jwe, "a.b.c.d.e");
  EXPECT_EQ(services.encrypted.asked[0].provider, "vault");
  EXPECT_EQ(services.encrypted.asked[0].context, to_bytes("ctx"));
  EXPECT_EQ(services.encrypted.asked[0].caller.token, "a.b.c");

  services.rewrapped.reply = keys_rewrapped{{{bytes{7}, true, {}}}};
  const auto b = send("POST", "/keys/v1/providers/vault/rewrap", encode_rewrap({{bytes(5), {}}}),
                      made().stranger, {{"Authorization", "Bearer a.b.c"}});
  ASSERT_EQ(b.status, 200U) << b.body;
  EXPECT_EQ(decode_rewrapped(b.body)->keys[0].ciphertext, bytes{7});
  ASSERT_EQ(services.rewrapped.asked.size(), 1U);
  EXPECT_EQ(services.rewrapped.asked[0].provider, "vault");
  EXPECT_EQ(services.rewrapped.asked[0].caller.tls_client_spki, made().client_key.spki_der());
}

TEST_F(node_api_test, too_many_rewraps_are_413) {
  const auto a =
      send("POST", "/keys/v1/providers/vault/rewrap",
           encode_rewrap(std::vector<rewrap_item>(rewrap_items_max + 1, {bytes(3, 1), {}})));
  EXPECT_EQ(a.status, 413U);
  EXPECT_EQ(json_of(a).at("field").as_string(), "/keys");
  EXPECT_TRUE(services.rewrapped.asked.empty());
}

TEST_F(node_api_test, publishes_the_encryption_key) {
  const auto a = send("GET", "/keys/v1/encryption-key");
  EXPECT_EQ(a.status, 200U);
  EXPECT_EQ(a.body, R"({"kty":"EC"})");
  services.encryption_key = make_error(errc::crypto_failure, "no key");
  EXPECT_GE(send("GET", "/keys/v1/encryption-key").status, 400U);
}

TEST_F(node_api_test, tells_auditors_how_often_primary_keys_were_used) {
  const std::string path = "/keys/v1/admin/providers/vault/uses";
  EXPECT_EQ(send("GET", path).status, 401U);
  EXPECT_TRUE(services.uses_asked.empty());
  const auto a = send("GET", path, "", made().auditor);
  EXPECT_EQ(a.status, 200U);
  EXPECT_EQ(a.body, R"({"since":1})");
  EXPECT_EQ(services.uses_asked, std::vector<std::string>{"vault"});
  services.uses = make_error(errc::not_found, "there is no key provider vault");
  EXPECT_EQ(send("GET", path, "", made().auditor).status, 404U);
}

TEST_F(node_api_test, takes_no_token_that_is_no_bearer_token) {
  services.providers.reply = std::vector<provider_status>{};
  for (const auto& value : {std::string("Basic YTpi"), std::string("Bearer"), std::string(""),
                            std::string("Bearera.b.c"), "Bearer " + std::string(16385, 'a')}) {
    services.providers.asked.clear();
    EXPECT_EQ(send("GET", "/keys/v1/providers", "", {}, {{"Authorization", value}}).status, 200U);
    ASSERT_EQ(services.providers.asked.size(), 1U);
    EXPECT_TRUE(services.providers.asked[0].caller.token.empty()) << value.substr(0, 20);
    EXPECT_TRUE(services.providers.asked[0].caller.tls_client_spki.empty());
  }
}

TEST_F(node_api_test, lists_providers) {
  services.providers.reply = std::vector<provider_status>{{"vault", "ok", ""}};
  const auto a = send("GET", "/keys/v1/providers");
  EXPECT_EQ(a.body, encode_providers({{"vault", "ok", ""}}));
}

TEST_F(node_api_test, passes_the_no_of_the_gate_on) {
  auto no = make_error(errc::token_invalid, "the token has expired");
  no.check = "token-expired";
  services.generated.reply = no;
  expect_problem(send("POST", "/keys/v1/providers/vault/generate", "{}"), 401, "token-invalid", "",
                 "generate");
}

// ---- administration of providers --------------------------------------------------------------

TEST_F(node_api_test, makes_client_certificates_whose_key_is_answered_sealed) {
  services.certificates.reply = client_certificate_made{"PEM", {0xFF, 0xFE}};
  const auto a = as_administrator("POST", provider_path + "/client-certificate", R"({"csr":true})");
  ASSERT_EQ(a.status, 200U) << a.body;
  EXPECT_EQ(json_of(a).at("pem").as_string(), "PEM");
  EXPECT_EQ(json_of(a).at("sealed_client_private_key").as_string(), "__4");
  ASSERT_EQ(services.certificates.asked.size(), 1U);
  EXPECT_TRUE(services.certificates.asked[0].csr);
  EXPECT_EQ(services.certificates.asked[0].provider, "vault");
  as_administrator("POST", provider_path + "/client-certificate", "{}");
  EXPECT_FALSE(services.certificates.asked[1].csr);
}

TEST_F(node_api_test, seals_uploaded_keys_and_repeats_none_of_it) {
  const auto a = as_administrator("POST", provider_path + "/seal-private-key",
                                  R"({"private_key":"SECRET\nPEM"})");
  ASSERT_EQ(a.status, 200U) << a.body;
  EXPECT_EQ(services.sealed,
            (std::vector<std::pair<std::string, std::string>>{{"vault", "SECRET\nPEM"}}));
  EXPECT_EQ(json_of(a).at("sealed_client_private_key").as_string(), "AQID");
  services.seal_reply = field_error(errc::invalid_argument, "/private_key", "expected PEM");
  const auto bad =
      as_administrator("POST", provider_path + "/seal-private-key", R"({"private_key":"SECRET"})");
  expect_problem(bad, 400, "invalid-argument", "/private_key", "seal");
  EXPECT_EQ(bad.body.find("SECRET"), std::string::npos);
  for (const auto& record : services.audit)
    EXPECT_EQ(record.detail.find("SECRET"), std::string::npos);
}

TEST_F(node_api_test, makes_native_keys_that_are_answered_sealed) {
  const auto a = as_administrator("POST", provider_path + "/native-key", "{}");
  ASSERT_EQ(a.status, 201U) << a.body;
  EXPECT_EQ(bj::value(json_of(a)), bj::parse(R"({"id":"00ff","sealed_key":"AQID","created":7})"));
  EXPECT_EQ(services.native_keys, std::vector<std::string>{"vault"});
  ASSERT_EQ(services.audit.size(), 1U);
  EXPECT_EQ(services.audit[0].action, "provider.make_native_key");
  EXPECT_EQ(services.audit[0].detail, "primary-key=00ff");
  services.native_reply = make_error(errc::crypto_failure, "cannot be sealed");
  EXPECT_EQ(as_administrator("POST", provider_path + "/native-key", "{}").status, 422U);
  EXPECT_EQ(services.audit.back().outcome, "crypto-failure");
}

TEST_F(node_api_test, tells_which_private_key_a_certificate_is_for) {
  const std::string body = R"({"certificate":"C","sealed_client_private_keys":["AQID","BAUG"]})";
  const auto a = as_administrator("POST", provider_path + "/match-private-key", body);
  ASSERT_EQ(a.status, 200U) << a.body;
  EXPECT_EQ(json_of(a).at("index").as_int64(), 1);
  EXPECT_EQ(services.matched, std::vector<std::string>{"vault C 2"});
  services.match_reply = field_error(errc::invalid_argument, "/certificate", "expected another");
  expect_problem(as_administrator("POST", provider_path + "/match-private-key", body), 400,
                 "invalid-argument", "/certificate", "match");
}

TEST_F(node_api_test, seals_passwords_and_repeats_none_of_it) {
  const auto a =
      as_administrator("POST", provider_path + "/seal-password", R"({"password":"SECRET"})");
  ASSERT_EQ(a.status, 200U) << a.body;
  EXPECT_EQ(json_of(a).at("sealed_password").as_string(), "AQID");
  EXPECT_EQ(services.sealed,
            (std::vector<std::pair<std::string, std::string>>{{"vault", "SECRET"}}));
  for (const auto& record : services.audit)
    EXPECT_EQ(record.detail.find("SECRET"), std::string::npos);
}

TEST_F(node_api_test, creates_primary_keys_on_record) {
  services.primary_keys.reply = kmip::key_created{"uid-1"};
  const auto a = as_administrator("POST", provider_path + "/primary-key", R"({"name":"k1"})");
  ASSERT_EQ(a.status, 201U) << a.body;
  EXPECT_EQ(json_of(a).at("primary_key_id").as_string(), "uid-1");
  EXPECT_EQ(services.primary_keys.asked[0].key_name, "k1");
  ASSERT_EQ(services.audit.size(), 2U);
  EXPECT_EQ(services.audit[0].action, "provider.create_primary_key");
  EXPECT_EQ(services.audit[0].outcome, "asked");
  EXPECT_EQ(services.audit[1].actor, "alice");
  EXPECT_EQ(services.audit[1].outcome, "ok");
}

TEST_F(node_api_test, shows_what_key_servers_present_and_how_they_are) {
  services.peers.reply = std::vector<peer_certificate>{{"a:5696", "PEM", ""}, {"b:5696", "", "no"}};
  const auto a = send("GET", provider_path + "/peer-certificates", "", made().auditor);
  ASSERT_EQ(a.status, 200U);
  EXPECT_EQ(json_of(a).at("peer_certificates").at(1).at("error").as_string(), "no");
  provider_status_report report;
  report.provider = "vault";
  report.health = "ok";
  report.primary_key_state = "Active";
  report.servers.emplace_back().server = "a";
  report.servers.back().client_trust_server = true;
  services.statuses.reply = report;
  const auto b = send("GET", provider_path + "/status", "", made().auditor);
  ASSERT_EQ(b.status, 200U);
  EXPECT_EQ(json_of(b).at("primary_key_state").as_string(), "Active");
  EXPECT_TRUE(json_of(b).at("servers").at(0).at("client_trust_server").as_bool());
  EXPECT_FALSE(json_of(b).contains("next_client_certificate") || json_of(b).contains("rotation") ||
               json_of(b).contains("client_certificate") || json_of(b).contains("mode"));
  services.statuses.reply->client_certificate = "next";
  services.statuses.reply->next_servers = {{"a", "ok", true, true, "1.4", ""}};
  services.statuses.reply->rotation = "it is due";
  services.statuses.reply->mode = "local";
  services.statuses.reply->mode_reason = "Encrypt is refused";
  const auto c = json_of(send("GET", provider_path + "/status", "", made().auditor));
  EXPECT_EQ(c.at("client_certificate").as_string(), "next");
  EXPECT_EQ(c.at("next_client_certificate").at("servers").at(0).at("server").as_string(), "a");
  EXPECT_EQ(c.at("rotation").as_string(), "it is due");
  EXPECT_EQ(c.at("mode").as_string(), "local");
  EXPECT_EQ(c.at("mode_reason").as_string(), "Encrypt is refused");
}

// ---- configuration ----------------------------------------------------------------------------

TEST_F(node_api_test, writes_objects_and_answers_with_the_revision) {
  services.commands.reply = config_applied{12, "ab", true};
  const auto a = as_administrator("PUT", "/config/v1/base-images/rack", R"({"version":"1"})",
                                  {{"Custos-Operation-Id", "op-1"}, {"If-Match", "\"11\""}});
  ASSERT_EQ(a.status, 200U) << a.body;
  EXPECT_EQ(header_of(a, "ETag"), "\"12\"");
  EXPECT_EQ(json_of(a).at("revision").as_int64(), 12);
  ASSERT_EQ(services.commands.asked.size(), 1U);
  const auto& c = services.commands.asked[0];
  EXPECT_EQ(c.action, config_action::put);
  EXPECT_EQ(c.kind, object_kind::base_image);
  EXPECT_EQ(c.name, "rack");
  EXPECT_EQ(c.document, R"({"version":"1"})");
  EXPECT_EQ(c.if_revision, 11U);
  EXPECT_EQ(c.operation_id, "op-1");
  EXPECT_EQ(c.actor, "alice");
  EXPECT_EQ(services.audit.back().action, "config.put");
  EXPECT_EQ(services.audit.back().object, "base-images/rack");
  EXPECT_EQ(services.audit.back().outcome, "ok");
}

TEST_F(node_api_test, records_the_requested_values_if_it_does_not_see_what_was_stored) {
  const auto put = [this] {
    services.audit.clear();
    as_administrator("PUT", "/config/v1/host-groups/db", R"({"hosts":["a"]})");
    return services.audit.at(0).outcome + " " + services.audit.at(0).detail;
  };
  const std::string values = R"( {"requested":true,"changes":{"hosts":{"from":null,"to":["a"]}}})";
  services.commands.reply = config_applied{12, "ab", true};
  EXPECT_EQ(put(), "ok revision 12" + values);
  auto lost = make_error(errc::unavailable, "there is no majority");
  lost.check = "cluster-outcome-unknown";
  services.commands.reply = lost;
  EXPECT_EQ(put(), "unknown revision 0" + values);
}

TEST_F(node_api_test, records_for_whom_an_object_was_changed_and_how) {
  services.commands.reply = config_applied{12, "ab", true};
  services.written = {{object_kind::key_provider, "disk", "{}", "{}"}};
  const std::vector<http::header> for_ann{{"Custos-On-Behalf-Of", "YW5u"}, {"Custos-Task", "1:ta"}};
  const auto put = [&] {
    return as_administrator("PUT", "/config/v1/key-providers/disk", "{}", for_ann);
  };
  EXPECT_EQ(put().status, 200U);
  EXPECT_EQ(services.audit.back().actor, "alice") << "who called";
  EXPECT_EQ(services.audit.back().detail, R"(revision 12 {"for":"ann","task":"1:ta"})");
  services.written[0].before.clear();
  EXPECT_EQ(put().status, 200U);
  EXPECT_EQ(services.audit.back().detail,
            R"(revision 12 {"for":"ann","task":"1:ta","created":true})");
  const auto asked = services.commands.asked.size();
  for (const auto& wrong : {http::header{"Custos-On-Behalf-Of", "ann"},
                            {"Custos-On-Behalf-Of", std::string(200, 'Y')},
                            {"Custos-Task", "1 2"},
                            {"Custos-Task", std::string(200, '1')}})
    expect_problem(as_administrator("PUT", "/config/v1/key-providers/disk", "{}", {wrong}), 400,
                   "invalid-argument", wrong.name, wrong.value);
  EXPECT_EQ(services.commands.asked.size(), asked);
}

TEST_F(node_api_test, creates_only_when_asked_to) {
  services.commands.reply = config_applied{1, "ab", true};
  EXPECT_EQ(as_administrator("PUT", "/config/v1/hosts/h", "{}", {{"If-None-Match", "*"}}).status,
            201U);
  EXPECT_EQ(services.commands.asked[0].action, config_action::create);
  EXPECT_EQ(services.commands.asked[0].if_revision, std::nullopt);
}

TEST_F(node_api_test, removes_objects_without_a_document) {
  services.commands.reply = config_applied{2, "ab", true};
  EXPECT_EQ(as_administrator("DELETE", "/config/v1/hosts/h", "body").status, 200U);
  EXPECT_EQ(services.commands.asked[0].action, config_action::erase);
  EXPECT_TRUE(services.commands.asked[0].document.empty());
  EXPECT_EQ(services.audit.back().action, "config.erase");
}

TEST_F(node_api_test, refuses_revisions_that_are_none) {
  for (const auto* value : {"", " ", "\"1", "1\"", "-1", "+1", "1.0", "18446744073709551616"}) {
    expect_problem(as_administrator("PUT", "/config/v1/hosts/h", "{}", {{"If-Match", value}}), 400,
                   "invalid-argument", "If-Match", value);
  }
  EXPECT_TRUE(services.commands.asked.empty());
}

TEST_F(node_api_test, says_when_the_configuration_moved_on) {
  services.commands.reply = make_error(errc::revision_conflict, "the revision is 13");
  expect_problem(as_administrator("PUT", "/config/v1/hosts/h", "{}", {{"If-Match", "\"12\""}}), 412,
                 "revision-conflict", "", "PUT");
  EXPECT_EQ(services.audit.back().outcome, "revision-conflict");
}

TEST_F(node_api_test, names_the_kinds_there_are) {
  for (const auto& [method, path] :
       {std::pair<std::string, std::string>{"GET", "/config/v1/passwords"},
        {"GET", "/config/v1/passwords/x"},
        {"PUT", "/config/v1/passwords/x"},
        {"DELETE", "/config/v1/Hosts/x"}}) {
    const auto a = as_administrator(method, path, "{}");
    expect_problem(a, 404, "not-found", "kind", method + path);
    EXPECT_NE(a.body.find("key-providers"), std::string::npos);
  }
  EXPECT_TRUE(services.commands.asked.empty());
}

TEST_F(node_api_test, reads_objects) {
  services.objects.reply = config_document{"rack", R"({"version":"1"})", 5};
  const auto one = send("GET", "/config/v1/base-images/rack", "", made().auditor);
  ASSERT_EQ(one.status, 200U);
  EXPECT_EQ(header_of(one, "ETag"), "\"5\"");
  EXPECT_EQ(json_of(one).at("object").at("version").as_string(), "1");
  EXPECT_EQ(json_of(one).at("kind").as_string(), "base-images");
  services.lists.reply = config_documents{{{"rack", "{}", 0}, {"tower", "{}", 0}}, 5};
  const auto all = send("GET", "/config/v1/base-images", "", made().auditor);
  EXPECT_EQ(json_of(all).at("objects").as_array().size(), 2U);
  EXPECT_EQ(json_of(all).at("revision").as_int64(), 5);
  EXPECT_FALSE(json_of(all).contains("next"));
  EXPECT_EQ(services.lists.asked.back().objects_max, 0U) << "whoever asks for no page gets all";
  services.config_statuses.reply = config_status{5, "ff", "cluster-1", "n1"};
  const auto status = send("GET", "/config/v1/status", "", made().auditor);
  EXPECT_EQ(json_of(status).at("node").as_string(), "n1");
  services.objects.reply = make_error(errc::not_found, "there is none");
  expect_problem(send("GET", "/config/v1/hosts/x", "", made().auditor), 404, "not-found", "", "x");
}

TEST_F(node_api_test, lists_objects_page_by_page) {
  const auto ask = [&](std::map<std::string, std::string, std::less<>> query) {
    http::request r;
    r.method = "GET";
    r.path = "/config/v1/endorsement-keys";
    r.query = std::move(query);
    r.peer = made().auditor;
    http::response out;
    api.handle(std::move(r), [&out](http::response a) { out = std::move(a); });
    return out;
  };
  services.lists.reply = config_documents{{{"b", R"({"x":1})", 0}, {"c", "{}", 0}}, 5, "c"};
  const auto page = ask({{"after", "a"}, {"limit", "2"}});
  EXPECT_EQ(page.body, R"({"revision":5,"objects":[)"
                       R"({"kind":"endorsement-keys","name":"b","object":{"x":1}},)"
                       R"({"kind":"endorsement-keys","name":"c","object":{}}],"next":"c"})");
  EXPECT_EQ(header_of(page, "Custos-Revision"), "5");
  EXPECT_EQ(services.lists.asked.back().kind, object_kind::endorsement_key);
  EXPECT_EQ(services.lists.asked.back().after, "a");
  EXPECT_EQ(services.lists.asked.back().objects_max, 2U);
  expect_problem(ask({{"limit", "0"}}), 400, "invalid-argument", "limit", "no object");
}

// ---- token keys ---------------------------------------------------------------------------------

TEST_F(node_api_test, makes_token_keys_and_puts_them_on_record) {
  const std::string path = "/attestation/v1/admin/token-keys";
  services.token_keys.reply = config_document{"kid-1", R"({"algorithm":"ES384"})", 0};
  const auto a = as_administrator(
      "POST", path, R"({"algorithm":"ES384","signs_from":5,"signs_for_s":6,"verifies_for_s":7})");
  ASSERT_EQ(a.status, 201U) << a.body;
  EXPECT_EQ(json_of(a).at("kind").as_string(), "token-keys");
  EXPECT_EQ(json_of(a).at("name").as_string(), "kid-1");
  EXPECT_EQ(json_of(a).at("object").at("algorithm").as_string(), "ES384");
  const auto& wish = services.token_keys.asked.back();
  EXPECT_EQ(wish.algorithm, "ES384");
  EXPECT_EQ(wish.signs_from, std::optional<std::int64_t>(5));
  EXPECT_EQ(wish.signs_for_s, std::optional<std::int64_t>(6));
  EXPECT_EQ(wish.verifies_for_s, std::optional<std::int64_t>(7));
  EXPECT_EQ(services.audit.back().action, "attestation.make_token_key");
  EXPECT_EQ(services.audit.back().object, "kid-1");
  ASSERT_EQ(as_administrator("POST", path, "{}").status, 201U);
  EXPECT_EQ(services.token_keys.asked.back().algorithm, "ES256");
  EXPECT_FALSE(services.token_keys.asked.back().signs_from);
  expect_problem(as_administrator("POST", path, R"({"algorithm":1})"), 400, "invalid-argument",
                 "/algorithm", "a number");
  expect_problem(as_administrator("POST", path, R"({"signs_from":-1})"), 400, "invalid-argument",
                 "/signs_from", "before time");
  expect_problem(as_administrator("POST", path, R"({"private_key":"x"})"), 400, "invalid-argument",
                 "/private_key", "unknown member");
  services.token_keys.reply = field_error(errc::invalid_argument, "/algorithm", "expected ...");
  expect_problem(as_administrator("POST", path, "{}"), 400, "invalid-argument", "/algorithm", "");
  EXPECT_EQ(services.audit.back().outcome, "invalid-argument");
}

// ---- cluster and well-known documents -----------------------------------------------------------

TEST_F(node_api_test, issues_join_tokens_on_record) {
  const auto a =
      as_administrator("POST", "/cluster/v1/tokens", R"({"life_s":86400,"url":"https://n1:443"})");
  ASSERT_EQ(a.status, 201U) << a.body;
  EXPECT_EQ(json_of(a).at("token").as_string(), "token-1");
  EXPECT_EQ(services.tokens.front(),
            (std::pair<std::uint32_t, std::string>{86400, "https://n1:443"}));
  ASSERT_EQ(services.audit.size(), 1U);
  for (const auto& record : services.audit)
    EXPECT_EQ(record.detail.find("token-1"), std::string::npos) << "a token is a secret";
}

TEST_F(node_api_test, lets_nodes_join_and_records_both_ends) {
  services.joins.reply = std::string("{\"sealed\":1}");
  EXPECT_EQ(send("POST", "/cluster/v1/join", "request").body, "{\"sealed\":1}");
  EXPECT_EQ(services.joins.asked.front(), "request");
  EXPECT_EQ(services.audit.back().outcome, "ok");
  services.joins.reply = make_error(errc::unauthenticated, "the token is used up");
  expect_problem(send("POST", "/cluster/v1/join", "request"), 401, "unauthenticated", "", "join");
  EXPECT_EQ(services.audit.back().outcome, "unauthenticated");
}

TEST_F(node_api_test, hands_out_backups_for_a_key_and_on_record) {
  services.waits.reply = config_status{};
  services.backups.reply = std::string("a line\n\0\xff sealed", 16);
  const auto key = crypto::generate_p256().value();
  const auto body = [](const crypto::key& k) {
    return bj::serialize(bj::object{{"recipient", k.public_pem()}});
  };
  const auto a = as_administrator("POST", "/cluster/v1/backup", body(key));
  EXPECT_EQ(a.status, 200U);
  EXPECT_EQ(a.content_type, "application/octet-stream");
  EXPECT_EQ(header_of(a, "Cache-Control"), "no-store");
  EXPECT_EQ(a.body, *services.backups.reply);
  ASSERT_EQ(services.backups.asked.size(), 1U);
  EXPECT_TRUE(services.backups.asked[0].same_public(key));
  ASSERT_EQ(services.audit.size(), 2U);
  EXPECT_EQ(services.audit[0].action, "cluster.backup");
  EXPECT_EQ(services.audit[0].outcome, "asked");
  EXPECT_EQ(services.audit[1].outcome, "ok");
  EXPECT_EQ(services.audit[1].detail, "for " + jose::thumbprint(key).value());
  ASSERT_EQ(services.waits.asked.size(), 1U);
  EXPECT_TRUE(services.waits.asked[0].linearizable);

  services.backups.reply = make_error(errc::overloaded, "another backup is being made");
  expect_problem(as_administrator("POST", "/cluster/v1/backup", body(key)), 503, "overloaded", "",
                 "busy");
  EXPECT_EQ(services.audit.back().outcome, "overloaded");
  for (const auto& bad :
       {std::string(R"({"recipient":"x"})"), body(crypto::generate_p384().value())})
    expect_problem(as_administrator("POST", "/cluster/v1/backup", bad), 400, "invalid-argument",
                   "/recipient", bad);
  EXPECT_EQ(services.backups.asked.size(), 2U);
}

TEST_F(node_api_test, a_backup_without_a_majority_must_be_asked_for) {
  services.waits.reply = make_error(errc::unavailable, "no majority");
  services.backups.reply = std::string("file");
  const auto body =
      bj::serialize(bj::object{{"recipient", crypto::generate_p256().value().public_pem()}});
  expect_problem(as_administrator("POST", "/cluster/v1/backup", body), 503, "unavailable", "",
                 "no majority");
  EXPECT_TRUE(services.backups.asked.empty());
  const auto local =
      as_administrator("POST", "/cluster/v1/backup", body, {{"Custos-Consistency", "local"}});
  EXPECT_EQ(local.status, 200U);
  EXPECT_EQ(services.waits.asked.size(), 1U);
}

TEST_F(node_api_test, issues_client_certificates) {
  const auto a =
      as_administrator("POST", "/cluster/v1/certificates", R"({"csr":"CSR","name":"bob"})");
  ASSERT_EQ(a.status, 201U) << a.body;
  EXPECT_EQ(json_of(a).at("certificate").as_string(), "PEM");
  EXPECT_EQ(services.csrs.front(), (std::pair<std::string, std::string>{"CSR", "bob"}));
}

// ---- whether hosts are served -------------------------------------------------------------------

TEST_F(node_api_test, serves_no_host_while_the_services_are_disabled) {
  config->settings.services_enabled = false;
  for (const auto* path :
       {"/attestation/v1/challenges", "/attestation/v1/attestation-keys", "/attestation/v1/tokens",
        "/attestation/v1/tokens/by-digest", "/attestation/v1/tokens/renewals",
        "/keys/v1/providers/vault/generate", "/keys/v1/providers/vault/decrypt",
        "/keys/v1/providers/vault/encrypt", "/keys/v1/providers/vault/rewrap"}) {
    services.audit.clear();
    const auto r = send("POST", path, "{}");
    expect_problem(r, 503, "unavailable", "", path);
    EXPECT_EQ(json_of(r).at("type").as_string(), "urn:custos:check:services-disabled");
    EXPECT_EQ(header_of(r, "Retry-After"), "10");
    ASSERT_EQ(services.audit.size(), 1U) << path;
    EXPECT_EQ(services.audit.front().object, path);
  }
  EXPECT_EQ(send("GET", "/keys/v1/providers").status, 503U);
  EXPECT_TRUE(services.challenges.asked.empty());
  EXPECT_TRUE(services.providers.asked.empty());
  // Everything else goes on.
  services.commands.reply = config_applied{7, "ff", true};
  EXPECT_EQ(as_administrator("PUT", "/config/v1/settings/settings", "{}").status, 200U);
  EXPECT_EQ(send("GET", "/.well-known/jwks.json").status, 200U);
  config->settings.services_enabled = true;
  services.challenges.reply = challenge{};
  EXPECT_EQ(send("POST", "/attestation/v1/challenges").status, 200U);
}

TEST_F(node_api_test, a_page_of_another_origin_cannot_use_the_browsers_certificate) {
  const auto rotate = [&](std::vector<http::header> headers) {
    return as_administrator("POST", "/cluster/v1/data-key/rotate", "", std::move(headers)).status;
  };
  EXPECT_EQ(rotate({{"Sec-Fetch-Site", "cross-site"}}), 403U);
  EXPECT_EQ(rotate({{"Sec-Fetch-Site", "same-site"}}), 403U);
  EXPECT_EQ(rotate({{"Host", "n1.example.org"}, {"Origin", "https://example.org"}}), 403U);
  EXPECT_TRUE(services.rotations.asked.empty());
  rotate({{"Host", "n1.example.org"}, {"Origin", "https://n1.example.org"}});
  rotate({});
  EXPECT_EQ(services.rotations.asked.size(), 2U);
}

TEST_F(node_api_test, says_whether_it_attests_hosts_as_it_should) {
  const auto status = [&] {
    return json_of(send("GET", "/attestation/v1/admin/status", "", made().auditor));
  };
  config->revision = 7;
  EXPECT_EQ(status().at("health").as_string(), "warning") << "nothing is trusted yet";
  EXPECT_EQ(status().at("details").as_array().size(), 2U);
  config->settings.require_certificate_validation = false;
  EXPECT_EQ(status().at("details").as_array().size(), 2U) << "this setting trusts no TPM";
  config->tpm_cas["maker"] = {};
  config->base_images["web"] = {};
  EXPECT_EQ(bj::value(status()),
            bj::parse(R"({"health":"ok","details":[],"revision":7,"fingerprint":""})"));
  config->base_images["web"].audit_only = true;
  EXPECT_EQ(status().at("health").as_string(), "warning");
  config->settings.services_enabled = false;
  EXPECT_EQ(status().at("health").as_string(), "none");
}

TEST_F(node_api_test, says_whether_it_releases_keys_as_it_should) {
  const auto status = [&] {
    return json_of(send("GET", "/keys/v1/admin/status", "", made().auditor));
  };
  EXPECT_EQ(bj::value(status()), bj::parse(R"({"health":"ok","details":[],"revision":0,
                                              "fingerprint":"","providers":[]})"));
  for (int i = 0; i < 20; ++i) // more than are asked at once
    config->key_providers["p" + std::to_string(i)] = {};
  services.statuses.reply = provider_status_report{"p", "ok", "Active", {}, "", {}, ""};
  EXPECT_EQ(status().at("health").as_string(), "ok");
  EXPECT_EQ(status().at("providers").as_array().size(), 20U);
  EXPECT_EQ(services.statuses.asked.size(), 40U);
  services.statuses.reply = make_error(errc::unavailable, "no key server answers");
  const auto failed = status();
  EXPECT_EQ(failed.at("health").as_string(), "error");
  EXPECT_EQ(failed.at("details").at(0).as_string(), "provider p0: error: no key server answers");
  EXPECT_EQ(failed.at("providers").at(0).at("provider").as_string(), "p0");
  services.statuses.reply = provider_status_report{"p", "warning", "Active", {}, "", {}, ""};
  EXPECT_EQ(status().at("health").as_string(), "warning");
}

TEST_F(node_api_test, lists_hosts_briefly) {
  host_record record;
  record.host = "db-3";
  record.last.at = now;
  record.failed_since = now;
  services.hosts->restore(record);
  const auto listed = [this](const std::string& brief) {
    http::request r;
    r.method = "GET";
    r.path = "/attestation/v1/hosts";
    r.query["brief"] = brief;
    r.peer = made().administrator;
    http::response answer;
    api.handle(std::move(r), [&answer](http::response a) { answer = std::move(a); });
    return json_of(answer).at("hosts").at(0).as_object();
  };
  const auto whole = listed("false");
  const auto brief = listed("true");
  for (const auto* const member : {"host", "verdict", "last_attested", "failed_since"})
    EXPECT_EQ(brief.at(member), whole.at(member)) << member;
  EXPECT_TRUE(whole.contains("ak_name"));
  EXPECT_FALSE(brief.contains("ak_name"));
}

TEST_F(node_api_test, shows_no_verdict_during_the_first_attestation_of_a_host) {
  ASSERT_TRUE(services.hosts->see_clock("db-1", as_bytes("ak"), {}, {}, 7));
  const auto answer = as_administrator("GET", "/attestation/v1/hosts/db-1");
  EXPECT_EQ(answer.status, 200);
  EXPECT_FALSE(json_of(answer).contains("verdict"));
}

TEST_F(node_api_test, lists_hosts_in_bulk) {
  host_verdict verdict;
  verdict.at = 7;
  for (const auto* const host : {"db-3", "db-1", "db-2"})
    services.hosts->settle(host, verdict);
  http::request r;
  r.method = "GET";
  r.path = "/attestation/v1/hosts";
  r.query = {{"bulk", "true"}, {"after", "db-1"}, {"limit", "1"}};
  r.peer = made().administrator;
  http::response answer;
  api.handle(std::move(r), [&answer](http::response a) { answer = std::move(a); });
  EXPECT_EQ(boost::json::serialize(json_of(answer).at("rows")),
            R"([["db-2",0,7,0,0,null],["db-3",0,7,0,0,null]])");
}

// ---- boots accepted of one host -----------------------------------------------------------------

namespace {

const std::string one_host = "/attestation/v1/hosts/db-3";

refused_boot updated() {
  refused_boot out;
  out.ek_spki_sha256 = bytes(32, 0xEE);
  out.boot.id = "00112233445566aa";
  out.boot.image = "web";
  out.boot.pcrs = {{4, bytes(32, 1)}};
  out.boot.since = now;
  out.boot.change = "kernel 1 -> 2";
  return out;
}

} // namespace

TEST_F(node_api_test, approves_what_a_host_was_refused_for) {
  services.refused_boots.reply = updated();
  services.commands.reply = config_applied{};
  const auto a = as_administrator("POST", one_host + "/approve");
  ASSERT_EQ(a.status, 200U) << a.body;
  EXPECT_EQ(bj::value(json_of(a)), bj::parse(R"({"host":"db-3","image":"web",
      "change":"kernel 1 -> 2","id":"00112233445566aa"})"));
  ASSERT_EQ(services.commands.asked.size(), 1U);
  const auto& stored = services.commands.asked.front();
  EXPECT_EQ(to_string(stored.kind), "host-boots");
  EXPECT_EQ(stored.name, "db-3");
  const auto document = bj::parse(stored.document).as_object();
  EXPECT_EQ(document.at("ek_spki_sha256").as_string(), crypto::hex(bytes(32, 0xEE)));
  EXPECT_EQ(document.at("revision").as_int64(), 1);
  EXPECT_EQ(document.at("boots").at(0).at("by").as_string(), "alice");
  ASSERT_EQ(services.audit.size(), 1U);
  EXPECT_EQ(services.audit.front().action, "host.approve");
  EXPECT_EQ(services.audit.front().detail, "00112233445566aa of web: kernel 1 -> 2");
}

TEST_F(node_api_test, approves_nothing_that_nobody_has_seen) {
  services.refused_boots.reply = updated();
  services.commands.reply = config_applied{};
  for (const auto* const same :
       {R"({"change":"kernel 1 -> 2"})", R"({"change":"kernel 1 -> 2","image":"web"})"})
    EXPECT_EQ(as_administrator("POST", one_host + "/approve", same).status, 200U) << same;
  services.commands.asked.clear();
  const auto other = as_administrator("POST", one_host + "/approve", R"({"change":"kernel 1"})");
  expect_problem(other, 412, "revision-conflict", "/change", "another difference");
  EXPECT_NE(json_of(other).at("detail").as_string().find("kernel 1 -> 2"), std::string::npos);
  expect_problem(as_administrator("POST", one_host + "/approve", R"({"image":"db"})"), 412,
                 "revision-conflict", "/image", "another image");
  expect_problem(as_administrator("POST", one_host + "/approve", R"({"chance":"x"})"), 400,
                 "invalid-argument", "/chance", "a member that is misspelt");
  services.refused_boots.reply = make_error(errc::not_found, "it was not refused");
  EXPECT_EQ(as_administrator("POST", one_host + "/approve").status, 404U);
  EXPECT_TRUE(services.commands.asked.empty());
}

TEST_F(node_api_test, compares_the_digest_of_a_change_if_the_caller_sends_one) {
  const auto with_digest = [](const std::string& description, char digit) {
    return description + " [digest " + std::string(32, digit) + "]";
  };
  const auto status_for = [this](const std::string& change) {
    const auto body = bj::serialize(bj::object{{"change", change}});
    return as_administrator("POST", one_host + "/approve", body).status;
  };
  auto refused = updated();
  refused.boot.change = with_digest("kernel 1 -> 2", 'a');
  services.refused_boots.reply = refused;
  services.commands.reply = config_applied{};
  EXPECT_EQ(status_for(with_digest("kernel 1 -> 2", 'b')), 412U);
  EXPECT_EQ(status_for(with_digest("kernel", 'a')), 200U);
  EXPECT_EQ(status_for("kernel 1 -> 2"), 200U);
}

TEST_F(node_api_test, a_rejection_grants_nothing_and_only_yields_to_an_overruling) {
  auto refused = updated();
  refused.refusal.boot = std::make_shared<const boot_facts>(boot_facts{"b1"});
  services.refused_boots.reply = refused;
  services.commands.reply = config_applied{};
  config->boots["db-3"] = {"db-3", bytes(32, 0xDD), {updated().boot}, 1}; // of a former TPM
  config->version.number = 13;
  EXPECT_NE(as_administrator("POST", one_host + "/reject").status, 200U);
  config->version.number = 14;
  EXPECT_EQ(as_administrator("POST", one_host + "/reject", R"({"boot":"b0"})").status, 412U);
  ASSERT_EQ(as_administrator("POST", one_host + "/reject", R"({"reason":"odd"})").status, 200U);
  const auto stored = bj::parse(services.commands.asked.back().document).as_object();
  EXPECT_EQ(stored.at("ek_spki_sha256").as_string(), crypto::hex(bytes(32, 0xDD)));
  const auto& rejection = stored.at("rejected").at(0);
  EXPECT_EQ(rejection.at("by"), "alice");
  EXPECT_EQ(services.audit.back().action, "host.reject");
  config->boots["db-3"].rejected.push_back({std::string(rejection.at("id").as_string())});
  EXPECT_EQ(as_administrator("POST", one_host + "/approve").status, 412U);
  ASSERT_EQ(as_administrator("POST", one_host + "/approve", R"({"overrule":true})").status, 200U);
  EXPECT_FALSE(bj::parse(services.commands.asked.back().document).as_object().contains("rejected"));
}

TEST_F(node_api_test, stores_the_coordinators_words_only_for_the_same_digest) {
  const auto with_digest = [](const std::string& words, char digit) {
    return words + " [digest " + std::string(32, digit) + "]";
  };
  const auto approve_as = [this](const std::string& change) {
    return as_administrator("POST", one_host + "/approve",
                            bj::serialize(bj::object{{"described", change}}));
  };
  auto refused = updated();
  refused.boot.change = with_digest("a different initrd", 'a');
  services.refused_boots.reply = refused;
  services.commands.reply = config_applied{};
  EXPECT_EQ(approve_as(with_digest("image web -> lab", 'b')).status, 412U);
  EXPECT_EQ(json_of(approve_as(with_digest("image web -> lab", 'a'))).at("change").as_string(),
            with_digest("image web -> lab", 'a'));
}

TEST_F(node_api_test, records_for_whom_a_host_is_forgotten) {
  services.commands.reply = config_applied{};
  services.forgotten.reply = json_document{"{}"};
  const std::vector<http::header> for_ann{{"Custos-On-Behalf-Of", "YW5u"}, {"Custos-Task", "1:ta"}};
  ASSERT_EQ(as_administrator("DELETE", one_host, "", for_ann).status, 200U);
  EXPECT_EQ(services.audit.back().detail, R"({"for":"ann","task":"1:ta"})");
}

TEST_F(node_api_test, repeats_a_change_of_boots_that_came_second) {
  services.refused_boots.reply = updated();
  services.commands.reply = make_error(errc::revision_conflict, "somebody was first");
  services.waits.reply = config_status{};
  EXPECT_EQ(as_administrator("POST", one_host + "/approve").status, 412U);
  EXPECT_EQ(services.commands.asked.size(), 5U);
  EXPECT_EQ(services.waits.asked.size(), 4U);
  EXPECT_TRUE(services.waits.asked.front().linearizable);
  EXPECT_EQ(services.audit.size(), 1U);
}

TEST_F(node_api_test, withdraws_a_boot_and_shows_those_that_are_left) {
  auto second = updated().boot;
  second.id = "00112233445566bb";
  config->boots["db-3"] = {"db-3", bytes(32, 0xEE), {updated().boot, second}, 2};
  config->hosts["db-3"] = {"db-3", bytes(32, 0xEE), false};
  const auto shown = json_of(as_administrator("GET", one_host)).at("accepted_boots").as_array();
  ASSERT_EQ(shown.size(), 2U);
  EXPECT_EQ(shown.at(0).at("change").as_string(), "kernel 1 -> 2");
  services.commands.reply = config_applied{};
  ASSERT_EQ(as_administrator("DELETE", one_host + "/boots/00112233445566aa").status, 200U);
  const auto document = bj::parse(services.commands.asked.front().document).as_object();
  ASSERT_EQ(document.at("boots").as_array().size(), 1U);
  EXPECT_EQ(document.at("boots").at(0).at("id").as_string(), "00112233445566bb");
  EXPECT_EQ(document.at("revision").as_int64(), 3);
  EXPECT_EQ(services.audit.back().action, "host.withdraw");
  EXPECT_EQ(as_administrator("DELETE", one_host + "/boots/00112233445566cc").status, 404U);
}

TEST_F(node_api_test, forgets_what_is_accepted_of_a_host_with_it) {
  services.commands.reply = config_applied{};
  services.forgotten.reply = json_document{"{}"};
  EXPECT_EQ(as_administrator("DELETE", one_host).status, 200U);
  EXPECT_EQ(services.commands.asked.size(), 1U) << "nodes of an earlier release know no such thing";
  config->boots["db-3"] = {"db-3", bytes(32, 0xEE), {}, 1};
  services.audit.clear();
  EXPECT_EQ(as_administrator("DELETE", one_host).status, 200U);
  ASSERT_EQ(services.commands.asked.size(), 3U);
  EXPECT_EQ(to_string(services.commands.asked.back().kind), "host-boots");
  EXPECT_EQ(services.audit.size(), 1U);
  EXPECT_EQ(services.forgotten.asked.size(), 2U);
}

TEST_F(node_api_test, keeps_the_request_until_a_late_answer_arrives) {
  const std::string host = "a-host-whose-name-needs-memory-on-the-heap";
  services.commands.defers = services.forgotten.defers = true;
  services.commands.reply = config_applied{};
  services.forgotten.reply = json_document{"{}"};
  const auto answers = begin_request("DELETE", "/attestation/v1/hosts/" + host);
  ASSERT_EQ(services.commands.waiting.size(), 1U);
  EXPECT_TRUE(services.audit.empty());
  services.commands.answer_last();
  ASSERT_EQ(services.audit.size(), 1U);
  EXPECT_EQ(services.audit[0].actor, "alice");
  EXPECT_EQ(services.audit[0].object, host);
  ASSERT_EQ(services.forgotten.waiting.size(), 1U);
  EXPECT_EQ(services.forgotten.asked[0].host, host);
  EXPECT_TRUE(answers->empty());
  services.forgotten.answer_last();
  ASSERT_EQ(answers->size(), 1U);
  EXPECT_EQ(answers->front().status, 200U);
  EXPECT_EQ(answers.use_count(), 1);
}

// The HTTP server answers 500 when a responder is released without having been called.
TEST_F(node_api_test, releases_the_responder_if_a_service_never_answers) {
  config->key_providers["a"].name = "a";
  config->key_providers["b"].name = "b";
  services.statuses.defers = true;
  for (const auto& path : {provider_path + "/status", std::string("/keys/v1/admin/status")}) {
    const auto answers = begin_request("GET", path);
    EXPECT_GT(answers.use_count(), 1) << path;
    services.statuses.waiting.clear();
    EXPECT_EQ(answers.use_count(), 1) << path;
    EXPECT_TRUE(answers->empty()) << path;
  }
}

TEST_F(node_api_test, asks_eight_providers_at_a_time_and_reports_them_in_order) {
  const std::string names = "abcdefghijk";
  for (const auto name : names)
    config->key_providers[std::string(1, name)].name = name;
  services.statuses.defers = true;
  const auto answers = begin_request("GET", "/keys/v1/admin/status");
  for (auto left = names.size(); left > 0; --left) {
    ASSERT_EQ(services.statuses.waiting.size(), std::min<std::size_t>(left, 8));
    EXPECT_TRUE(answers->empty());
    services.statuses.answer_last();
  }
  ASSERT_EQ(answers->size(), 1U);
  const auto body = json_of(answers->front());
  std::string reported;
  for (const auto& report : body.at("providers").as_array())
    reported += report.at("provider").as_string();
  EXPECT_EQ(reported, names);
}

TEST_F(node_api_test, tells_administrators_why_a_host_gets_no_keys) {
  const auto path = provider_path + "/hosts/web-7/explain";
  expect_problem(as_administrator("POST", path), 404, "not-found", "provider", "no provider");
  config->key_providers["vault"].name = "vault";
  const auto unknown = json_of(as_administrator("POST", path));
  EXPECT_EQ(unknown.at("gets_keys"), false);
  EXPECT_EQ(unknown.at("check"), "gate-token");
  config->hosts["web-7"] = {"web-7", bytes(32, 0xEE), true};
  const auto quarantined = json_of(as_administrator("POST", path));
  EXPECT_EQ(quarantined.at("check"), "gate-host");
  EXPECT_EQ(quarantined.at("quarantined"), true);
  EXPECT_EQ(send("POST", path, {}, made().auditor).status, 403U);
}

TEST_F(node_api_test, tells_when_certificates_end) {
  const auto ends_of = [this](const crypto::certificate& caller) {
    return json_of(send("GET", "/config/v1/certificates", {}, caller)).at("certificates");
  };
  const auto end = std::to_string(now + 3600);
  const std::string own = R"([{"kind":"node","name":"n1","ends":)" + end +
                          R"(},{"kind":"cluster-ca","name":"ca","ends":)" + end + "}";
  const std::string audrey =
      R"(,{"kind":"administrator","name":"audrey","ends":)" + end + R"(,"role":"auditor"})";
  EXPECT_EQ(ends_of(made().auditor), bj::parse(own + audrey + "]"));
  EXPECT_EQ(send("GET", "/config/v1/certificates", {}, made().stranger).status, 403U);
  EXPECT_EQ(ends_of(made().administrator),
            bj::parse(own + R"(,{"kind":"administrator","name":"alice","ends":)" + end +
                      R"(,"role":"administrator"})" + audrey + "]"))
      << "whoever has called, and may";
}

TEST_F(node_api_test, publishes_what_relying_parties_need) {
  const auto jwks = send("GET", "/.well-known/jwks.json");
  EXPECT_EQ(jwks.body, R"({"keys":[]})");
  EXPECT_EQ(header_of(jwks, "Cache-Control"), "public, max-age=120");
  const auto discovery = json_of(send("GET", "/.well-known/openid-configuration"));
  EXPECT_EQ(discovery.at("issuer").as_string(), "https://ta.example");
  EXPECT_EQ(discovery.at("jwks_uri").as_string(), "https://ta.example/.well-known/jwks.json");
  EXPECT_EQ(bj::serialize(discovery.at("id_token_signing_alg_values_supported")),
            R"(["ES256","PS256","RS256"])");
  // All that OpenID Connect Discovery 1.0, 3 requires of an issuer of the implicit grant.
  EXPECT_EQ(discovery.at("authorization_endpoint").as_string(),
            "https://ta.example/attestation/v1/tokens");
  EXPECT_EQ(bj::serialize(discovery.at("grant_types_supported")), R"(["implicit"])");
  EXPECT_EQ(bj::serialize(discovery.at("response_types_supported")), R"(["id_token"])");
  EXPECT_EQ(bj::serialize(discovery.at("subject_types_supported")), R"(["public"])");
  const auto ca = send("GET", "/cluster/v1/ca.pem");
  EXPECT_EQ(ca.body, "CA PEM");
  EXPECT_EQ(ca.content_type, "application/x-pem-file");
  EXPECT_EQ(send("HEAD", "/cluster/v1/ca.pem").status, 200U);
  const auto api_document = json_of(send("GET", "/openapi.json"));
  EXPECT_TRUE(api_document.at("paths").as_object().contains("/attestation/v1/tokens"));
}

TEST_F(node_api_test, signs_the_undated_copy_of_its_ca_only_once) {
  for (int i = 0; i < 3; ++i)
    EXPECT_EQ(send("GET", "/cluster/v1/ca-undated.pem").body, made().ca.pem());
  EXPECT_EQ(services.undated_copies, 1);
}

} // namespace custos::gateway
