#pragma once
// A coordinator whose members are doubles: nodes that keep objects and hosts that keep services.
// They can be away, silent, refuse, or lie.

#include "actors/coordinator/coordinator_api.hpp"
#include "actors/coordinator/fan_out/fan_out_actor.hpp"
#include "actors/coordinator/hosts/host_tokens.hpp"
#include "adapters/json/json.hpp"
#include "tests/actors/coordinator/disk_double.hpp"
#include "tests/actors/coordinator/host_double.hpp"
#include "tests/actors/deterministic.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <gmock/gmock.h>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace custos::coordinator {

/// What an operation takes of its caller: as it was released, or as its row says.
std::optional<requirement> needed_for(const std::string& method, const std::string& pattern,
                                      const std::string& action);

} // namespace custos::coordinator

namespace custos::test {

namespace bj = boost::json;

inline http::response json_answer(const std::string& body, unsigned status = 200) {
  http::response r;
  r.status = status;
  r.body = body;
  return r;
}

/// A node or host.
struct member_double {
  bool away = false;                             ///< cannot be reached
  bool silent = false;                           ///< never answers
  std::string only_at;                           ///< is away at other URLs; empty: at none
  std::map<std::string, std::string> objects;    ///< "key-providers/vault" to its document
  std::map<std::string, http::response> instead; ///< by "GET /path", before anything else
  std::vector<proxied_call> calls;
  host_double host;                                 ///< what it keeps if it is one
  std::map<std::string, http::response> operations; ///< what was answered, by operation id
  int changes = 0;                                  ///< of the configuration, repetitions apart
  /// Nodes of one cluster, itself among them: what one takes all have.
  std::vector<member_double*> cluster;

  [[nodiscard]] std::size_t count(const std::string& method) const {
    return static_cast<std::size_t>(std::count_if(
        calls.begin(), calls.end(), [&method](const auto& c) { return c.method == method; }));
  }

  /// Like a node: an operation that is sent again is answered as the first time.
  http::response answer(const proxied_call& c);

private:
  http::response first_answer(const proxied_call& c);
  /// `query`: "?limit=N", perhaps with "&after=NAME"; or nothing.
  [[nodiscard]] std::string list(const std::string& kind, const std::string& query) const;
};

class coordinator_fixture : public deterministic {
protected:
  static constexpr std::int64_t now = 1'750'000'000;

  coordinator_fixture();
  ~coordinator_fixture() override;
  void add(const std::string& cluster, const std::string& id);
  /// As after kill -9: a new process finds what is on disk now, and nothing else is left.
  void restart();
  member_double& at(const std::string& id) { return *state_of(id); }
  std::vector<std::string> nodes() const { return {"n1", "n2", "n3"}; }

  /// Answers that came, in order; the one expected is there after run() or advance().
  using answers = std::shared_ptr<std::vector<http::response>>;
  answers start(const std::string& method, const std::string& path, const std::string& body = {},
                std::map<std::string, std::string, std::less<>> query = {},
                const crypto::certificate& peer = certificates().administrator);
  http::response send(const std::string& method, const std::string& path,
                      const std::string& body = {},
                      std::map<std::string, std::string, std::less<>> query = {},
                      const crypto::certificate& peer = certificates().administrator);
  /// Sends a call with the header that gives consent.
  http::response send_confirmed(const std::string& method, const std::string& path,
                                const std::string& body = {},
                                std::map<std::string, std::string, std::less<>> query = {},
                                const crypto::certificate& peer = certificates().administrator);
  /// The id of the task that was begun.
  std::string send_task(const std::string& method, const std::string& path,
                        const std::string& body = {});
  bj::object task(const std::string& id) { return object_of(send("GET", "/cis/tasks/" + id)); }

  static bj::value value_of(const http::response& r);
  static bj::object object_of(const http::response& r);
  static void expect_error(const http::response& r, unsigned status, const std::string& type,
                           const std::string& field, const std::string& what = {});
  static std::string message_of(const http::response& r);

  struct made_certificates {
    crypto::key ca_key = crypto::generate_p256().value();
    crypto::certificate ca = make("ca", true, ca_key, nullptr);
    crypto::certificate administrator = make("alice", false, crypto::generate_p256().value(), &ca);
    crypto::certificate auditor = make("audrey", false, crypto::generate_p256().value(), &ca);
    crypto::certificate stranger = make("mallory", false, crypto::generate_p256().value(), &ca);

    [[nodiscard]] crypto::certificate make(const std::string& name, bool is_ca,
                                           const crypto::key& key,
                                           const crypto::certificate* issuer) const;
  };
  static const made_certificates& certificates();
  static const std::shared_ptr<const coordinator::own_principal>& own_principal();

  /// What the API of this fixture is made of.
  coordinator::coordinator_ports ports();

  /// Returns clients that call the doubles of these members.
  std::vector<coordinator::fan_out_call::target>
  targets_of(const std::vector<coordinator::member>& members);
  std::shared_ptr<member_double> state_of(const std::string& id);

  disk_double disk;
  std::shared_ptr<rocksdb::kv_store> store = disk.store(rocksdb::make_memory_store());
  std::shared_ptr<coordinator::inventory> known = coordinator::inventory::open(store).value();
  std::shared_ptr<coordinator::accounts> users = coordinator::accounts::open(store).value();
  std::shared_ptr<coordinator::administrators> certified =
      coordinator::administrators::open(store,
                                        {{"alice", role::administrator}, {"audrey", role::auditor}})
          .value();
  std::shared_ptr<coordinator::session_table> sessions =
      std::make_shared<coordinator::session_table>();
  std::shared_ptr<coordinator::token_issuers> issuers =
      coordinator::token_issuers::create({}).value();
  std::shared_ptr<rocksdb::kv_store> task_store = disk.store(rocksdb::make_memory_store());
  std::shared_ptr<coordinator::task_book> tasks =
      coordinator::task_book::open(task_store, [] { return now; }).value();
  /// Hosts that do not answer are tried again; then a test has to move time.
  bool insists = false;
  bool confirms = false; ///< While this is set, every call gives consent.
  std::map<std::string, std::chrono::milliseconds> extra_times; ///< By path, for the last call.
  /// Tokens are their secrets in hex.
  std::shared_ptr<coordinator::host_joining> joining = [this] {
    auto out = std::make_shared<coordinator::host_joining>();
    out->tokens = coordinator::host_tokens::open(disk.store(rocksdb::make_memory_store())).value();
    out->management_ca = "PEM of the CA";
    out->manager = "coordinator";
    out->token_text = [](const std::string&, byte_view secret) -> result<std::string> {
      return crypto::hex(secret);
    };
    return out;
  }();
  std::vector<audit_record> audit;
  std::shared_ptr<coordinator::event_watch> events =
      std::make_shared<coordinator::event_watch>(std::make_shared<coordinator::event_hub>(now));
  std::shared_ptr<const coordinator::coordinator_api> api;

private:
  std::vector<std::shared_ptr<const coordinator::coordinator_api>> gone_;
  std::map<std::string, std::shared_ptr<member_double>> members_;
};

} // namespace custos::test
