#pragma once
// What the API of a node needs from the process: composed in runtime/, doubled in tests. So this
// room knows neither actors nor sockets.

#include "actors/attestation/hosts/host_table.hpp"
#include "actors/audit/open_changes.hpp"
#include "actors/gateway/serving/audit_routes.hpp"
#include "actors/gateway/serving/certificate_ends.hpp"
#include "adapters/async/async.hpp"
#include "messages/attestation.hpp"
#include "messages/clock.hpp"
#include "messages/cluster.hpp"
#include "messages/config_cell.hpp"
#include "messages/config_commands.hpp"
#include "messages/host_verdict.hpp"
#include "messages/keys.hpp"
#include "messages/kmip/requests.hpp"
#include "messages/local.hpp"
#include "messages/protocol/backup_night.hpp"
#include "messages/protocol/cluster_report.hpp"
#include "messages/protocol/era/era.hpp"
#include "messages/protocol/keyprovider/register/own_keys.hpp"
#include "messages/protocol/keyprovider/use_table.hpp"
#include "messages/short_evidence.hpp"
#include "messages/written_object.hpp"

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <variant>
#include <vector>

namespace custos::keyprovider {
struct register_move;
struct register_query;
class register_table;
} // namespace custos::keyprovider

namespace custos::protocol {
struct rekey_order;
} // namespace custos::protocol

namespace custos::gateway {

template <class T>
using callback = std::function<void(result<T>)>;

/// A question to a service: request in, answer through the callback, exactly once.
template <class Request, class Answer>
using port = std::function<void(Request, callback<Answer>)>;

/// What can be asked, by the type of the question.
using service_ports = std::tuple<
    port<make_challenge, challenge>, port<attestation_key_request, attestation_key_issued>,
    port<evidence, attestation_granted>, port<evidence_by_digest, attestation_granted>,
    port<renewal, attestation_granted>, port<token_key_request, config_document>,
    port<explain_host, json_document>, port<simulate_changes, json_document>,
    port<forget_host, json_document>, port<get_refused_boot, refused_boot>,
    port<generate_key, key_released>, port<decrypt_key, key_released>,
    port<encrypt_key, key_encrypted>, port<rewrap_keys, keys_rewrapped>,
    port<issue_login_token, login_token_issued>, port<list_providers, std::vector<provider_status>>,
    port<make_client_certificate, client_certificate_made>,
    port<create_primary_key, kmip::key_created>,
    port<get_peer_certificates, std::vector<peer_certificate>>,
    port<get_provider_status, provider_status_report>, port<config_command, config_applied>,
    port<get_config_object, config_document>, port<list_config_objects, config_documents>,
    port<get_config_status, config_status>, port<await_configuration, config_status>,
    port<list_past_boots, json_document>>;

/// The node as one of its cluster.
class cluster_member {
public:
  virtual ~cluster_member() = default;

  /// Why this node serves nobody; nothing: it does.
  [[nodiscard]] virtual std::optional<error> out_of_service() const = 0;
  /// A join request (JSON, cluster/store/bootstrap) to its answer (JSON).
  virtual async<std::string> join(std::string_view request, bool checks_address) = 0;
  virtual async<cluster_status> status() = 0;
  /// By name of a node; the answer is how the cluster stands then.
  virtual async<cluster_status> remove(std::string node) = 0;
  virtual async<cluster_status> transfer(std::string to) = 0;
  /// Begins to move the replicated log. If `only_checks` is true, it only verifies that this node
  /// could follow.
  virtual async<cluster_status> move_log(log_move wanted, bool only_checks) = 0;
  /// A new key and certificate for this node.
  virtual async<cluster_status> renew_certificate() = 0;
  /// Begins to change the cluster's data key; the answer is the id of the new one.
  virtual async<std::string> rotate_data_key() = 0;
};

/// What a node does with keys by itself, at once. Private keys only leave it sealed.
class key_holder {
public:
  virtual ~key_holder() = default;

  /// The JWK set document of the keys that verify our tokens.
  virtual std::string jwks() = 0;
  /// Algorithms of the keys in it, each once.
  virtual std::vector<std::string> token_algorithms() = 0;
  /// Token keys of the configuration that this node cannot use, and why.
  virtual std::vector<std::string> token_key_problems() = 0;
  /// The JWK of the key that hosts encrypt to.
  virtual result<std::string> encryption_key() = 0;
  /// How often primary keys of a provider were used on this node: the document of the answer.
  virtual result<std::string> uses_of(const std::string& provider,
                                      const keyprovider::registered_keys& registered) = 0;

  /// Seals a client private key (PEM, unencrypted) of a provider.
  virtual result<bytes> seal_private_key(const std::string& provider,
                                         const crypto::secret_bytes& pem) = 0;
  /// The same for what a key server asks of `username`.
  virtual result<bytes> seal_password(const std::string& provider,
                                      const crypto::secret_bytes& password) = 0;
  /// Which of the sealed private keys of a provider a certificate (PEM chain) is for; by index.
  /// errc::invalid_argument with field "/certificate": for none.
  virtual result<std::size_t> match_private_key(const std::string& provider, const std::string& pem,
                                                const std::vector<bytes>& sealed_keys) = 0;
  /// A primary key for a native provider, which need not exist yet; it goes into its object.
  virtual result<native_key> new_native_key(const std::string& provider) = 0;

  /// A one-time join token, living `life_s` seconds, for nodes that reach this one at `url`.
  virtual result<std::string> new_join_token(std::uint32_t life_s, const std::string& url,
                                             const std::string& by) = 0;
  /// Returns the expiry times of this node's usable join tokens by id.
  virtual result<std::map<std::string, std::int64_t>> join_tokens() = 0;
  /// Deletes a join token. Fails with errc::not_found if this node has none with that id.
  virtual result<void> revoke_join_token(const std::string& id) = 0;
  /// A CSR (PEM) to a client certificate (PEM) of this common name.
  /// Its key is put on the list of accepted keys as made by `by`.
  virtual async<std::string> issue_certificate(std::string csr_pem, std::string name,
                                               std::string by) = 0;
  /// Returns an undated copy of a certificate. The caller has verified that our CA issued it.
  virtual result<crypto::certificate> undated_copy(const crypto::certificate& issued) = 0;
};

/// The copies of other audit logs that this node keeps. The answers are JSON documents.
struct audit_copy_ports {
  /// Returns the name of the node that has this certificate, or an empty text.
  std::function<std::string(const crypto::certificate&)> member_with;
  /// Lists the copies of one log, or of all logs if `log` is empty.
  std::function<void(std::string log, callback<std::string>)> list;
  std::function<void(std::string log, std::uint32_t copy, bool continues, crypto::wiped_text lines,
                     callback<std::string>)>
      append;
  std::function<void(std::string log, std::uint32_t copy, audit::record_query,
                     callback<std::string>)>
      records;
};

/// This node's copy of the register of keys. The answers are JSON documents.
struct key_register_ports {
  std::function<void(const keyprovider::register_query&, callback<std::string>)> list;
  /// Counts the entries under each primary key of a provider.
  port<std::string, keyprovider::registered_keys> count;
  /// Forgets a key at one host, or at all hosts if `host` is empty.
  std::function<void(std::string id, std::string host, callback<std::string>)> forget;
  /// Moves the entries of a host to another name.
  port<keyprovider::register_move, std::string> move;
  /// Calls back on the register's thread. The table is valid only during that call.
  std::function<void(callback<const keyprovider::register_table*>)> inspect;
  /// Finds the entries of the calling host, if it passes the gate.
  std::function<void(const key_caller&, const keyprovider::own_key_query&, callback<std::string>)>
      find_own;
  /// Merges the entries that another node has sent.
  std::function<void(crypto::wiped_text entries, callback<std::string>)> receive;
};

/// A call of messages/protocol/software/upload.hpp.
struct upload_call {
  key_caller caller;
  std::string name, body;
};

/// The parts of a backup that earlier releases of `custos` cannot read.
struct backup_parts {
  bool key_register = false;
  bool key_list = false;     ///< The backup's place in the history comes with it.
  crypto::key also_for = {}; ///< A second recipient.
};

struct era_view {
  protocol::era_facts facts = {};
  std::set<std::string> rivals = {}; ///< The other eras of the site that have not been ended.
  bool has_ended = false;
};

struct node_ports {
  service_ports services;
  cluster_member* cluster = nullptr; ///< outlives the API, as does:
  key_holder* keys = nullptr;
  /// What this node knows of hosts; never null.
  std::shared_ptr<const attestation::host_table> hosts;
  std::shared_ptr<const config_cell> config;
  /// A backup (cluster/backup) sealed for whoever has the private key of this public one, P-256.
  std::function<async<std::string>(crypto::key, backup_parts)> make_backup;
  /// Returns a text that changes whenever a backup would have a change that matters.
  std::function<async<std::string>()> backup_mark;
  std::function<era_view()> era = [] { return era_view(); };
  std::function<result<void>(const std::string& id)> end_era;
  /// Returns whether the root disk of this machine is bound, so that it needs a key to start.
  std::function<bool()> has_bound_root = [] { return false; };
  /// Commits new keys for the cluster. The order must outlive the call.
  std::function<async<>(const protocol::rekey_order&)> begin_rekey;
  std::function<async<>()> finish_rekey;
  /// Returns the configuration as it would be after these changes, which are not made.
  std::function<result<config_ptr>(const config_ptr&, const std::vector<config_command>&)> preview;
  std::function<void(audit_record)> audit;
  std::shared_ptr<audit::open_changes> open_changes; ///< If it is null, answers do not wait.
  /// Returns what the change with this revision has written to an object, once, and only at the
  /// node that was asked.
  std::function<std::optional<written_object>(std::uint64_t revision, object_kind,
                                              const std::string& name)>
      take_written;
  /// Returns the canonical document of a key or of the policy.
  std::function<std::string(const std::variant<accepted_key, key_policy>&)> key_list_document;
  std::set<std::string> left_keys; ///< As in known_peers.
  audit_source audit_log;
  audit_copy_ports audit_copies;
  key_register_ports key_register;
  port<upload_call, std::string> upload; ///< It passes the caller through the gate first.
  /// Whether the audit log takes records: nothing is granted without. May be empty.
  std::function<bool()> audit_writable;
  /// Returns whether another node has changes that this one should have by now.
  std::function<bool()> is_behind = [] { return false; };
  /// Returns whether this node leads or follows a leader, and so would know if it were behind.
  std::function<bool()> has_leader = [] { return true; };
  /// Returns the share of the data directory's file system that is free, if it can be found.
  std::function<std::optional<double>()> disk_free = [] { return std::optional<double>(); };
  /// Returns when the certificates in the node's own settings expire.
  std::function<std::vector<certificate_end>()> local_certificates = [] {
    return std::vector<certificate_end>();
  };
  /// When this node last made a backup of the cluster, unix seconds; 0: never.
  std::function<std::int64_t()> last_backup = [] { return std::int64_t{0}; };
  /// Returns the same for the backups that a client has read back.
  std::function<std::int64_t()> last_stored_backup = [] { return std::int64_t{0}; };
  /// The native providers with a primary key in use that this node's newest backup lacks.
  std::function<std::vector<std::string>()> not_in_backup = [] {
    return std::vector<std::string>();
  };
  std::optional<protocol::key_file_report> node_key_file; ///< This is set if the key is in a file.
  /// The outcome of this server's last daily backup, if no coordinator has received it.
  std::function<std::optional<protocol::backup_night>()> unreported_night = [] {
    return std::nullopt;
  };
  /// Counts a backup as of now, and as read back if `is_stored` is set.
  std::function<async<>(bool is_stored)> count_backup = [](bool) -> async<> {
    co_return result<void>();
  };
  /// Returns the IDs of the data keys that this node holds, including retired ones.
  std::function<std::vector<std::string>()> data_key_ids = [] {
    return std::vector<std::string>();
  };
  std::string node;                         ///< this one's name
  std::string issuer;                       ///< `iss` of our tokens
  std::string ca_pem;                       ///< the cluster CA
  std::vector<crypto::certificate> anchors; ///< issuers of administrators' certificates
  clock_source now;
  /// The time of the upgrade. A client certificate that had expired by then gets no successor.
  crypto::unix_seconds undated_since = 0;
  std::function<crypto::certificate()> certificate; ///< this node's own, as it is then

  /// Sends the request to its service when the result is awaited. If the service drops the request,
  /// as it does when the node stops, the waiting coroutine is destroyed and never resumed.
  template <class Answer, class Request>
  async<Answer> call(Request request) const {
    return called_back<result<Answer>>([this, request = std::move(request)](auto done) mutable {
      std::get<port<Request, Answer>>(services)(std::move(request), std::move(done));
    });
  }
};

} // namespace custos::gateway
