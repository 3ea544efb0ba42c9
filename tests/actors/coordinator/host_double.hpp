#pragma once
// The services of a host, kept by the rules of its agent (actors/host/agent/config_store.hpp).

#include "actors/host/agent/config_store.hpp"
#include "adapters/http/http.hpp"

#include <boost/json.hpp>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace custos {

/// A call as a member gets it.
struct proxied_call {
  std::string method;
  std::string path; ///< with its query
  crypto::wiped_text body;
  std::vector<std::pair<std::string, std::string>> headers;
  std::chrono::milliseconds timeout{0};
};

} // namespace custos

namespace custos::test {

struct host_double {
  host::applied_services applied;
  std::string claims; ///< shows this fingerprint instead of its own

  std::optional<http::response> answer(const proxied_call& c) {
    if (c.path == "/host/v1/status")
      return body({{"state", "attested"},
                   {"services_revision", applied.services.revision},
                   {"services_fingerprint", shown_fingerprint()}});
    if (c.path != "/host/v1/services")
      return std::nullopt;
    if (c.method == "PUT") {
      auto asked = host::read_apply(c.body);
      if (!asked)
        return http::problem(asked.failure());
      auto to = host::application_of(applied, *std::move(asked), 1'750'000'000);
      if (!to)
        return http::problem(to.failure());
      applied = std::move(to->next);
    }
    auto shown = host::shown_services(applied);
    shown["fingerprint"] = shown_fingerprint();
    return body(shown);
  }

private:
  [[nodiscard]] const std::string& shown_fingerprint() const {
    return claims.empty() ? applied.fingerprint : claims;
  }
  static http::response body(const boost::json::object& o) {
    http::response r;
    r.body = boost::json::serialize(o);
    return r;
  }
};

} // namespace custos::test
