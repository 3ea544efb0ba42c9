#pragma once
// The HTTPS API of a node: routes, authorisation, decoding, encoding. Handlers run on socket
// threads and never block; answers may come from any thread. Administrative routes that wait for a
// service are coroutines. The routes that serve hosts use callbacks, which cost less per request.

#include "actors/gateway/key_uses.hpp"
#include "actors/gateway/node_ports.hpp"
#include "actors/gateway/serving/answers.hpp"
#include "actors/gateway/serving/principal.hpp"

#include <string_view>

namespace custos::gateway {

/// Cluster status stays available even when this node is out of service.
inline constexpr std::string_view cluster_status_pattern = "/cluster/v1/status";

/// Of what a caller does to something.
inline audit_record record_of(const routed_request& r, std::string action, std::string object = {},
                              std::string outcome = {}, std::string detail = {}) {
  return {r.principal,       r.request.remote,   std::move(action),
          std::move(object), std::move(outcome), std::move(detail)};
}

/// A handler that waits for services. Both arguments stay valid until it has finished, and an error
/// is answered as a problem document.
using async_handler =
    std::function<async<http::response>(const node_ports&, const routed_request&)>;

/// Thread-safe after construction.
class node_api {
public:
  explicit node_api(node_ports ports);
  node_api(const node_api&) = delete;
  node_api& operator=(const node_api&) = delete;
  void handle(http::request&& request, const http::responder& respond) const;
  /// Checks a client certificate of the cluster's CA at the port for metrics, and notes its use.
  [[nodiscard]] result<void> check_scraper(const crypto::certificate& peer) const;
  [[nodiscard]] const router& routes() const { return router_; }
  [[nodiscard]] std::vector<certificate_end> certificate_ends() const; ///< for metrics, too

private:
  void add_attestation_routes();
  void add_host_routes();
  void add_host_boot_routes();
  void add_token_key_routes();
  void add_key_routes();
  void add_key_register_routes();
  void add_provider_admin_routes();
  void add_consumer_routes();
  void add_provider_secret_routes();
  void add_config_routes();
  void add_cluster_routes();
  void add_backup_routes();
  void add_rekey_routes();
  void add_key_list_routes();
  void add_software_routes();
  void add_membership_routes();
  void add_well_known_routes();
  void add_status_routes();
  void add_certificate_routes();
  void add_dated_certificate_routes();
  void add_access_routes();
  void add_audit_copy_routes();

  /// `h` as handler_of() takes it.
  template <class Handler>
  void add(std::string method, std::string pattern, access who, std::string summary, Handler h) {
    router_.add(
        {std::move(method), std::move(pattern), who, std::move(summary), handler_of(std::move(h))});
  }
  void add_async(std::string method, std::string pattern, access who, std::string summary,
                 async_handler h, bool linearizable = false);
  /// Adds a POST route for administrators that needs no record if a crash interrupts it.
  void add_question(std::string pattern, std::string summary, async_handler h,
                    bool linearizable = false);
  [[nodiscard]] route_handler served_async(async_handler h) const;
  /// What hosts are served with: refused while the services are disabled.
  template <class Handler>
  void add_service(std::string method, std::string pattern, std::string summary, Handler h) {
    router_.add({std::move(method), std::move(pattern), access::open, std::move(summary),
                 while_enabled(handler_of(std::move(h)))});
  }
  [[nodiscard]] route_handler while_enabled(route_handler h) const;
  /// POST /keys/v1/providers/{provider}/{verb}
  template <class Request, class Answer>
  void add_key_call(const std::string& verb, std::string summary,
                    result<Request> (*decode)(std::string_view),
                    std::string (*encode)(const Answer&));

  /// Asks whoever answers such questions. It has no error of its own: handlers end with it.
  template <class Request, class Answer>
  result<void> ask(Request request, callback<Answer> done) const {
    std::get<port<Request, Answer>>(ports_.services)(std::move(request), std::move(done));
    return {};
  }
  /// Puts on record how it ended, and answers. `complete` adds to the record what only the outcome
  /// tells; may be empty.
  template <class T, class Encode>
  callback<T> on_record(audit_record about, const http::responder& respond, Encode encode,
                        std::function<void(const result<T>&, audit_record&)> complete = {}) const {
    return [this, about = std::move(about), complete = std::move(complete),
            answer = answer_with<T>(respond, std::move(encode))](result<T> r) {
      auto record = about.ended(r);
      if (complete)
        complete(r, record);
      ports_.audit(std::move(record));
      answer(std::move(r));
    };
  }

  [[nodiscard]] result<http::response> issue_successor(const routed_request& r) const;
  [[nodiscard]] result<principal> caller_of(const http::request& request, access needed) const;
  /// Returns whether the site requires a code for guarded calls, and this caller has given none.
  [[nodiscard]] bool is_locked(const crypto::certificate& peer) const;
  /// Routes and serves a request. `is_current` is true if the node has caught up for it.
  void serve(http::request&& request, const http::responder& respond, bool is_current) const;
  /// Serves a request whose key may have been put on the list a moment ago.
  later<void> serve_when_current(http::request request, http::responder respond) const;
  /// Returns the name of the only audit log that the caller's certificate allows it to copy here.
  [[nodiscard]] result<std::string> log_of_sender(const http::request& request) const;
  /// Handles it when the configuration here is as new as the caller has seen, or wants.
  void when_current(routed_request&& asked, const http::responder& respond,
                    const route& found) const;
  void refuse(const http::request& request, const std::string& who, const error& why,
              const http::responder& respond) const;

  node_ports ports_;
  known_peers peers_; ///< administrators
  mutable key_use_notes key_uses_;
  known_ends configured_;
  router router_;
};

} // namespace custos::gateway
