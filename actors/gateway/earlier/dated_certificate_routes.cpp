// Routes that replace the certificates of earlier releases, which have an expiry date.

#include "actors/gateway/node_api.hpp"
#include "actors/gateway/routes/configuration_wire.hpp"
#include "adapters/crypto/undated.hpp"
#include "adapters/json/json.hpp"
#include "messages/protocol/client_certificate.hpp"
#include "messages/protocol/earlier/certificate_successor.hpp"

#include <boost/json.hpp>
#include <memory>
#include <mutex>

namespace custos::gateway {

namespace {

/// Anybody may ask for the undated copy of the CA, so it is signed only once. It is thread-safe.
class undated_authority {
public:
  result<std::string> pem(const node_ports& ports) {
    const std::lock_guard guard(mutex_);
    if (pem_.empty()) {
      auto ca = ports.anchors.front();
      if (!crypto::is_undated(ca)) {
        CUSTOS_TRY(ca, ports.keys->undated_copy(ca));
      }
      pem_ = ca.pem();
    }
    return pem_;
  }

private:
  std::mutex mutex_;
  std::string pem_;
};

} // namespace

/// The caller needs no proof: the successor is useless without the private key.
result<http::response> node_api::issue_successor(const routed_request& r) const {
  constexpr std::size_t certificate_bytes_max = 16384;
  CUSTOS_TRY(auto body, json::parse_object(r.request.body, admin_body_bytes_max));
  CUSTOS_TRY(const auto pem, body.string("certificate", certificate_bytes_max));
  CUSTOS_CHECK(body.finish());
  CUSTOS_TRY(const auto dated, crypto::certificate_from_pem(as_bytes(pem)));
  if (crypto::is_undated(dated))
    return field_error(errc::invalid_argument, "/certificate",
                       "it never expires, so keep using it");
  const auto config = ports_.config->load();
  const auto judged_at = std::max(dated.not_before(), std::min(ports_.undated_since, ports_.now()));
  CUSTOS_CHECK(peers_.principal_of(dated, *config, judged_at));
  CUSTOS_TRY(const auto next, ports_.keys->undated_copy(dated));
  // This also ends the warnings about the dated certificate.
  CUSTOS_TRY(const auto owner, peers_.principal_of(next, *config, ports_.now()));
  ports_.audit(
      record_of(r, "cluster.undated_certificate", owner.name, "ok", protocol::key_id_of(next)));
  return json_answer(boost::json::object{{"certificate", next.pem()}}, 201);
}

void node_api::add_dated_certificate_routes() {
  add("POST", protocol::successor_path, access::open,
      "Issues an undated certificate for the key of a client certificate from an earlier release",
      [this](const routed_request& r) { return issue_successor(r); });
  add("GET", "/cluster/v1/ca-undated.pem", access::open,
      "The cluster's CA with the same key and name, but without an expiry date",
      [this, kept = std::make_shared<undated_authority>()](
          const routed_request&) -> result<http::response> {
        CUSTOS_TRY(auto pem, kept->pem(ports_));
        auto answer = text_answer(std::move(pem));
        answer.content_type = "application/x-pem-file";
        return answer;
      });
}

} // namespace custos::gateway
