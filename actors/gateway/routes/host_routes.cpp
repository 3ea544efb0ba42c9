// Routes of the node API about hosts that attest to this node: verdicts, explanations, simulations.

#include "actors/attestation/explain/refused_change.hpp"
#include "actors/gateway/node_api.hpp"
#include "actors/gateway/routes/host_view.hpp"
#include "actors/gateway/routes/proposed_changes.hpp"
#include "actors/gateway/serving/behalf_detail.hpp"
#include "actors/gateway/serving/host_standings.hpp"
#include "actors/gateway/serving/page_query.hpp"
#include "adapters/json/json.hpp"
#include "messages/protocol/boot_order.hpp"
#include "messages/protocol/host_documents.hpp"

#include <boost/json.hpp>

namespace custos::gateway {

namespace bj = boost::json;

namespace {

constexpr std::uint32_t hosts_per_page_max = 1000;
constexpr std::uint32_t hosts_per_page = 100;

host_view view_of_hosts(const node_ports& ports, const attestation::trust_source& trust) {
  const auto config = ports.config->load();
  return {{config, trust.of(config)}, ports.now()};
}

bool is_switched_on(const http::request& request, std::string_view parameter) {
  const auto found = request.query.find(parameter);
  return found != request.query.end() && found->second == "true";
}

async<http::response> list_hosts(const node_ports& ports, const routed_request& r,
                                 const attestation::trust_source& trust) {
  CUSTOS_CO_TRY(const auto asked,
                page_query_of(r.request, hosts_per_page, hosts_per_page_max, "hosts"));
  const auto page = asked.value_or(page_query{"", hosts_per_page});
  auto view = view_of_hosts(ports, trust);
  CUSTOS_CO_CHECK(view.choose(r.request));
  if (is_switched_on(r.request, "bulk")) {
    standings_writer writer(ports.hosts->lost_until());
    view.visit(*ports.hosts, page.after, [&](const host_record& record) {
      return writer.add(record, view.condition_of(record));
    });
    co_return text_answer(writer.finish());
  }
  const bool is_brief = is_switched_on(r.request, "brief");
  protocol::host_page out;
  view.visit(*ports.hosts, page.after, [&](const host_record& record) {
    out.hosts.emplace_back(protocol::with_boot_order(
        protocol::encode(is_brief ? view.brief_entry(record) : view.full_entry(record)), record));
    return out.hosts.size() < page.objects_max;
  });
  if (const auto until = ports.hosts->lost_until(); until != 0)
    out.lost_until = until;
  out.known = static_cast<std::int64_t>(ports.hosts->size());
  co_return json_answer(protocol::encode(out));
}

async<http::response> explain_boot(const node_ports& ports, const routed_request& r) {
  const explain_host wanted{r.path.at("host")};
  CUSTOS_CO_TRY(auto document, co_await ports.call<json_document>(wanted));
  co_return text_answer(std::move(document.text));
}

async<http::response> past_boots(const node_ports& ports, const routed_request& r) {
  const list_past_boots wanted{r.path.at("host")};
  CUSTOS_CO_TRY(auto document, co_await ports.call<json_document>(wanted));
  co_return text_answer(std::move(document.text));
}

async<http::response> simulate(const node_ports& ports, const routed_request& r) {
  CUSTOS_CO_TRY(auto changes, proposed_changes_of(r.request.body));
  CUSTOS_CO_TRY(auto document, co_await ports.call<json_document>(std::move(changes)));
  co_return text_answer(std::move(document.text));
}

/// The binding first: what is left when a later step fails does no harm, and the call may be
/// repeated.
async<http::response> forget(const node_ports& ports, const routed_request& r) {
  CUSTOS_CO_TRY(const auto whom, on_behalf_of(r.request));
  r.records_itself();
  const auto& host = r.path.at("host");
  // Only where there are any: members of an earlier release could not read the command.
  const bool has_boots = ports.config->load()->boots.contains(host);
  config_command erase;
  erase.action = config_action::erase;
  erase.kind = object_kind::host;
  erase.name = host;
  erase.actor = r.principal;
  auto erased = co_await ports.call<config_applied>(erase);
  if (has_boots && (erased || erased.failure().code == errc::not_found)) {
    erase.kind = object_kind::host_boots;
    erased = co_await ports.call<config_applied>(erase);
  }
  const bool was_not_there = !erased && erased.failure().code == errc::not_found;
  auto record = record_of(r, "host.forget", host).ended(erased);
  if (was_not_there)
    record.outcome = "ok";
  record.detail = with_behalf(std::move(record.detail), whom);
  ports.audit(std::move(record));
  if (!erased && !(was_not_there && (has_boots || ports.hosts->find(host))))
    co_return erased.failure();
  const forget_host records{host};
  CUSTOS_CO_TRY(auto document, co_await ports.call<json_document>(records));
  co_return text_answer(std::move(document.text));
}

} // namespace

void node_api::add_host_routes() {
  const std::string base = "/attestation/v1/hosts";
  const auto trust = std::make_shared<const attestation::trust_source>();
  add_async("GET", base, access::auditor,
            "Lists the hosts that have attested to this node by id, in pages",
            [trust](const node_ports& ports, const routed_request& r) {
              return list_hosts(ports, r, *trust);
            });
  add("GET", base + "/{host}", access::auditor, "The last verdict on a host, and its binding",
      [this, trust](const routed_request& r) -> result<bj::object> {
        const auto& host = r.path.at("host");
        const auto record = ports_.hosts->find(host);
        const auto config = ports_.config->load();
        if (!record && !config->hosts.contains(host) && !config->quarantines.contains(host))
          return make_error(errc::not_found, "this node has not seen that host");
        const auto known = record.value_or(unseen_host(host));
        auto entry = view_of_hosts(ports_, *trust).full_entry(known);
        if (verdict_on_running_boot(*config, known) == &known.last)
          entry.boot = known.last.boot;
        entry.lost_until = ports_.hosts->lost_until();
        entry.last_accepted = attestation::last_accepted_boot(known, *config);
        return protocol::with_boot_order(protocol::encode(entry), known);
      });
  add_async("GET", base + "/{host}/boots", access::auditor,
            "The boots with which this node has accepted the host, the newest first", past_boots);
  add_async("GET", base + "/{host}/explain", access::auditor,
            "The host's last boot, compared with every image, event by event", explain_boot);
  add_async("DELETE", base + "/{host}", access::administrator,
            "Deletes a host's binding, record and evidence, so that it can be bound again", forget);
  add_question("/attestation/v1/simulate",
               "Appraises the stored evidence of all hosts as if the given changes had been made",
               simulate);
  add("GET", "/attestation/v1/images", access::auditor,
      "When a host was last attested with each image", [this](const routed_request&) {
        const auto times = ports_.hosts->images_last_attested();
        const auto config = ports_.config->load();
        bj::array out;
        for (const auto& [name, image] : config->base_images) {
          bj::object one{{"name", name}, {"version", image.version}};
          if (const auto at = times.find(name); at != times.end())
            one["last_attested"] = at->second;
          if (!image.version_of.empty())
            one["version_of"] = image.version_of;
          if (image.audit_only)
            one["audit_only"] = true;
          if (image.retire_after_days != 0)
            one["retire_after_days"] = image.retire_after_days;
          out.emplace_back(std::move(one));
        }
        return json_answer(std::move(out));
      });
}

} // namespace custos::gateway
