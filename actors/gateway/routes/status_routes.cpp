// Whether this node serves hosts as it should, and that it does not while the services are
// disabled. What administrators do goes on either way.

#include "actors/gateway/node_api.hpp"
#include "actors/gateway/routes/provider_report.hpp"
#include "adapters/json/member.hpp"

#include <algorithm>
#include <array>
#include <atomic>
#include <boost/json.hpp>
#include <memory>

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
  const auto& s = config.settings;
  const bool by_ca =
      !s.require_endorsement_keys && (!config.tpm_cas.empty() || !s.require_certificate_validation);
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

/// The reports of several providers, in their order, a few at a time. Answers come on any thread.
struct provider_round : std::enable_shared_from_this<provider_round> {
  port<get_provider_status, provider_status_report> ask;
  std::function<void(bj::array)> then;
  std::vector<std::string> names;
  bj::array reports; ///< each is written by its own answer only
  std::atomic<std::size_t> next{0}, settled{0};

  void ask_next() {
    const auto mine = next++;
    if (mine >= names.size())
      return;
    ask({names[mine]}, [self = shared_from_this(), mine](const result<provider_status_report>& r) {
      self->reports[mine] = r ? json_of(*r)
                              : bj::object{{"provider", self->names[mine]},
                                           {"health", "error"},
                                           {"detail", r.failure().message}};
      if (++self->settled == self->names.size())
        self->then(std::move(self->reports));
      else
        self->ask_next();
    });
  }
};

} // namespace

route_handler node_api::while_enabled(route_handler h) const {
  return [this, h = std::move(h)](routed_request&& r, const http::responder& respond) {
    if (ports_.config->load()->settings.services_enabled)
      return h(std::move(r), respond);
    refuse(r.request, r.principal, services_disabled(), respond);
  };
}

void node_api::ask_providers(const config_snapshot& config, std::size_t at_once,
                             std::function<void(bj::array)> done) const {
  const auto round = std::make_shared<provider_round>();
  round->ask = std::get<port<get_provider_status, provider_status_report>>(ports_.services);
  round->then = std::move(done);
  for (const auto& [name, provider] : config.key_providers)
    round->names.push_back(name);
  if (round->names.empty())
    return round->then({});
  round->reports.resize(round->names.size());
  for (std::size_t i = 0; i < std::min(at_once, round->names.size()); ++i)
    round->ask_next();
}

/// What a node tells those who use the trust authority from outside: which key providers there are,
/// and whether they work. Nothing of how they reach their keys.
void node_api::add_consumer_routes() {
  add("GET", "/keys/v1/admin/providers", access::consumer, "All key providers and their health",
      [this](const routed_request&, const http::responder& respond) {
        const auto config = ports_.config->load();
        ask_providers(
            *config, config->key_providers.size(), [config, respond](const bj::array& reports) {
              bj::array all;
              for (const auto& [name, p] : config->key_providers)
                all.push_back(
                    bj::object{{"provider", p.name},
                               {"type", p.type == provider_type::native ? "native" : "kmip"},
                               {"health", reports[all.size()].at("health")}});
              respond(json_answer(bj::object{{"providers", std::move(all)}}));
            });
      });
}

void node_api::add_status_routes() {
  add("GET", "/attestation/v1/admin/status", access::auditor,
      "Whether this node attests hosts as it should", [this](const routed_request&) {
        const auto config = ports_.config->load();
        return judge_attestation(ports_, *config).told(*config);
      });
  add("GET", "/keys/v1/admin/status", access::auditor,
      "Whether this node releases keys as it should, with the status of every provider",
      [this](const routed_request&, const http::responder& respond) {
        const auto config = ports_.config->load();
        ask_providers(*config, providers_at_once, [this, config, respond](bj::array providers) {
          auto told = judge_keys(ports_, providers).told(*config);
          told["providers"] = std::move(providers);
          respond(json_answer(told));
        });
      });
}

} // namespace custos::gateway
