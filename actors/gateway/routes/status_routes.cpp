// Whether this node serves hosts as it should, and that it does not while the services are
// disabled. What administrators do goes on either way.

#include "actors/gateway/node_api.hpp"
#include "actors/gateway/routes/provider_report.hpp"
#include "adapters/json/member.hpp"
#include "messages/protocol/gateway/unsure_answer.hpp"

#include <algorithm>
#include <array>
#include <atomic>
#include <boost/json.hpp>

namespace custos::gateway {

namespace {

namespace bj = boost::json;
using json::text_of;

/// Hosts are soon back when the services are.
constexpr std::uint32_t disabled_retry_s = 10;
/// Providers whose key servers are asked at the same time.
constexpr std::size_t providers_at_once = 8;

error services_disabled() {
  auto e = make_error(errc::unavailable, "the trust authority cluster is disabled: no host is "
                                         "attested and no key is released");
  e.check = "services-disabled";
  e.retry_after_s = disabled_retry_s;
  return e;
}

enum class level : std::uint8_t { ok, warning, error };

/// What is found to be wrong with a service; the worst decides.
class findings {
public:
  void add(level how, std::string what) {
    worst_ = std::max(worst_, how);
    details_.emplace_back(std::move(what));
  }
  /// {"health", "details", "revision", "fingerprint"}. A service that is disabled has no health.
  [[nodiscard]] bj::object told(const config_snapshot& config) const {
    constexpr std::array names{"ok", "warning", "error"};
    const auto* health = names.at(static_cast<std::size_t>(worst_));
    auto details = details_;
    if (!config.settings.services_enabled) {
      health = "none";
      details.insert(details.begin(), bj::value("the trust authority cluster is disabled"));
    }
    return {{"health", health},
            {"details", std::move(details)},
            {"revision", config.revision},
            {"fingerprint", config.fingerprint}};
  }

private:
  level worst_ = level::ok;
  bj::array details_;
};

void judge_audit(const node_ports& ports, findings& out) {
  if (ports.audit_writable && !ports.audit_writable())
    out.add(level::error, "the audit log cannot be written: nothing is granted");
}

findings judge_attestation(const node_ports& ports, const config_snapshot& config) {
  findings out;
  judge_audit(ports, out);
  if (ports.keys->token_algorithms().empty())
    out.add(level::error, "there is no key to sign tokens with");
  for (const auto& problem : ports.keys->token_key_problems())
    out.add(level::warning, problem);
  const bool by_ca = !config.settings.require_endorsement_keys && !config.tpm_cas.empty();
  if (!by_ca && config.endorsement_keys.empty())
    out.add(level::warning, "no TPM is trusted yet: there is neither a CA nor an endorsement key");
  if (std::ranges::none_of(config.base_images,
                           [](const auto& image) { return !image.second.audit_only; }))
    out.add(level::warning, "there is no base image that a host could be attested with");
  return out;
}

findings judge_keys(const node_ports& ports, const bj::array& providers) {
  findings out;
  judge_audit(ports, out);
  if (const auto key = ports.keys->encryption_key(); !key)
    out.add(level::warning,
            "hosts cannot have keys of their own encrypted: " + key.failure().message);
  std::size_t failed = 0;
  for (const auto& one : providers) {
    const auto& report = one.get_object();
    const auto health = text_of(report, "health");
    if (health == "ok")
      continue;
    failed += health == "error" ? 1 : 0;
    auto text = "provider " + text_of(report, "provider") + ": " + health;
    if (const auto why = text_of(report, "detail"); !why.empty())
      text += ": " + why;
    out.add(level::warning, std::move(text));
  }
  if (failed > 0 && failed == providers.size())
    out.add(level::error, "no provider can release a key");
  return out;
}

/// Takes the next provider from `wanted` and fetches its report, until none is left. Several of
/// these may run on different threads: each element of `reports` is written by only one of them.
async<> fetch_reports(const node_ports& ports, const std::vector<get_provider_status>& wanted,
                      std::atomic<std::size_t>& next, bj::array& reports) {
  for (auto i = next++; i < wanted.size(); i = next++) {
    const auto report = co_await ports.call<provider_status_report>(wanted[i]);
    if (report)
      reports[i] = json_of(*report);
    else
      reports[i] = bj::object{{"provider", wanted[i].provider},
                              {"health", "error"},
                              {"detail", report.failure().message}};
  }
  co_return result<void>();
}

/// Returns the reports of all key providers, sorted by name, with at most `at_once` in flight.
later<bj::array> provider_reports(const node_ports& ports, const config_snapshot& config,
                                  std::size_t at_once) {
  std::vector<get_provider_status> wanted;
  for (const auto& [name, provider] : config.key_providers)
    wanted.push_back({name});
  bj::array reports(wanted.size());
  std::atomic<std::size_t> next = 0;
  std::vector<async<>> fetches;
  while (fetches.size() < std::min(at_once, wanted.size()))
    fetches.push_back(fetch_reports(ports, wanted, next, reports));
  co_await together(std::move(fetches));
  co_return reports;
}

async<http::response> show_providers(const node_ports& ports, const routed_request&) {
  const auto config = ports.config->load();
  const auto reports = co_await provider_reports(ports, *config, config->key_providers.size());
  bj::array all;
  for (const auto& [name, p] : config->key_providers)
    all.push_back(bj::object{{"provider", p.name},
                             {"type", p.type == provider_type::native ? "native" : "kmip"},
                             {"health", reports[all.size()].at("health")}});
  co_return json_answer(bj::object{{"providers", std::move(all)}});
}

async<http::response> show_key_service(const node_ports& ports, const routed_request&) {
  const auto config = ports.config->load();
  auto reports = co_await provider_reports(ports, *config, providers_at_once);
  auto out = judge_keys(ports, reports).told(*config);
  out["providers"] = std::move(reports);
  co_return json_answer(out);
}

} // namespace

route_handler node_api::while_enabled(route_handler h) const {
  return [this, h = std::move(h)](routed_request&& r, const http::responder& respond) {
    if (ports_.is_behind()) {
      auto why = make_error(errc::unavailable,
                            "this node lacks recent changes of its cluster. Use another node");
      why.check = "cluster-behind";
      why.retry_after_s = 1;
      return respond(http::problem(why));
    }
    if (!ports_.config->load()->settings.services_enabled)
      return refuse(r.request, r.principal, services_disabled(), respond);
    if (ports_.has_leader())
      return h(std::move(r), respond);
    const bool is_rewrap = r.request.path.ends_with("/rewrap");
    const bool is_evidence = r.request.path.starts_with("/attestation/");
    h(std::move(r), [respond, is_rewrap, is_evidence](http::response answer) {
      if (!is_evidence || answer.status != 404) // That only asks for a longer form.
        mark_as_unsure(answer, is_rewrap);
      respond(std::move(answer));
    });
  };
}

/// What a node tells those who use the trust authority from outside: which key providers there are,
/// and whether they work. Nothing of how they reach their keys.
void node_api::add_consumer_routes() {
  add_async("GET", "/keys/v1/admin/providers", access::consumer,
            "All key providers and their health", show_providers);
}

void node_api::add_status_routes() {
  add("GET", "/attestation/v1/admin/status", access::auditor,
      "The health of this node's attestation service", [this](const routed_request&) {
        const auto config = ports_.config->load();
        return judge_attestation(ports_, *config).told(*config);
      });
  add_async("GET", "/keys/v1/admin/status", access::auditor,
            "The health of this node's key service and of every provider", show_key_service);
}

} // namespace custos::gateway
