// Routes of the node API about hosts that attest to this node: verdicts, explanations, simulations.

#include "actors/attestation/hosts/host_records.hpp"
#include "actors/gateway/node_api.hpp"
#include "actors/gateway/serving/behalf_detail.hpp"
#include "actors/gateway/serving/page_query.hpp"
#include "adapters/json/json.hpp"

#include <boost/json.hpp>

namespace custos::gateway {

namespace bj = boost::json;

namespace {

constexpr std::uint32_t hosts_per_page_max = 1000;
constexpr std::uint32_t hosts_per_page = 100;
constexpr std::size_t simulate_body_bytes_max = 8U << 20U;
constexpr std::size_t changes_max = 256;

/// Without the values, which tell a person nothing.
bj::array json_of(const host_boots& all) {
  bj::array out;
  for (const auto& boot : all.boots)
    out.emplace_back(bj::object{{"id", boot.id},
                                {"image", boot.image},
                                {"change", boot.change},
                                {"by", boot.by},
                                {"since", boot.since}});
  return out;
}

/// The record of a host and how it is bound; either may be missing.
bj::object shown(const host_id& host, const std::optional<host_record>& record,
                 const config_snapshot& config) {
  auto out = record ? attestation::json_of(*record) : bj::object{{"host", host}};
  const auto bound = config.hosts.find(host);
  if (bound != config.hosts.end()) {
    out["quarantined"] = bound->second.quarantined;
    out["ek_spki_sha256"] = crypto::hex(bound->second.ek_spki_sha256);
    out["bound_ak_name"] = crypto::hex(bound->second.ak_name);
  }
  const auto boots = config.boots.find(host);
  if (boots != config.boots.end() && !boots->second.boots.empty())
    out["accepted_boots"] = json_of(boots->second);
  return out;
}

/// Only how the host stands: less than half as long, for those who read of thousands.
bj::object shown_briefly(const host_record& record, const config_snapshot& config) {
  auto out = attestation::json_of(record);
  for (const auto* const member : {"evidence_kept", "ak_name", "first_seen_in_boot"})
    out.erase(member);
  if (const auto bound = config.hosts.find(record.host); bound != config.hosts.end())
    out["quarantined"] = bound->second.quarantined;
  return out;
}

/// {"kind","name"[,"object"]}.
result<config_command> change_of(json::object o, config_action action) {
  config_command out;
  out.action = action;
  CUSTOS_TRY(const auto kind, o.string("kind", 32));
  const auto known = object_kind_of(kind);
  if (!known)
    return field_error(errc::invalid_argument, o.path() + "/kind",
                       "expected a kind of configuration object, such as base-images");
  out.kind = *known;
  CUSTOS_TRY(out.name, o.string("name", 128));
  if (action != config_action::erase) {
    CUSTOS_TRY(const auto document, o.child("object"));
    out.document = document.text();
  }
  CUSTOS_CHECK(o.finish());
  return out;
}

result<simulate_changes> changes_of(std::string_view body) {
  CUSTOS_TRY(auto o, json::parse_object(body, simulate_body_bytes_max));
  simulate_changes out;
  for (const auto& [member, action] :
       {std::pair{"put", config_action::put}, std::pair{"erase", config_action::erase}}) {
    CUSTOS_TRY(const auto items, o.array(member, changes_max, true));
    for (const auto& item : items) {
      CUSTOS_TRY(auto change, item.as_object());
      CUSTOS_TRY(auto command, change_of(std::move(change), action));
      out.changes.push_back(std::move(command));
    }
  }
  CUSTOS_CHECK(o.finish());
  return out;
}

callback<json_document> document_to(const http::responder& respond) {
  return answer_with<json_document>(respond, [](json_document& d) { return std::move(d.text); });
}

} // namespace

void node_api::add_host_routes() {
  const std::string base = "/attestation/v1/hosts";
  add("GET", base, access::auditor,
      "Hosts that attested to this node, by id; ?after=ID&limit=N for a page; "
      "?brief=true leaves out keys and boots",
      [this](const routed_request& r) -> result<bj::object> {
        CUSTOS_TRY(const auto asked,
                   page_query_of(r.request, hosts_per_page, hosts_per_page_max, "hosts"));
        const auto page = asked.value_or(page_query{"", hosts_per_page});
        const auto config = ports_.config->load();
        const auto brief = r.request.query.find("brief");
        const bool is_brief = brief != r.request.query.end() && brief->second == "true";
        bj::array hosts;
        for (const auto& record : ports_.hosts->list({page.after, page.objects_max}))
          hosts.emplace_back(is_brief ? shown_briefly(record, *config)
                                      : shown(record.host, record, *config));
        return bj::object{{"hosts", std::move(hosts)}, {"known", ports_.hosts->size()}};
      });
  add("GET", base + "/{host}", access::auditor, "The last verdict on a host, and its binding",
      [this](const routed_request& r) -> result<bj::object> {
        const auto& host = r.path.at("host");
        const auto record = ports_.hosts->find(host);
        const auto config = ports_.config->load();
        if (!record && !config->hosts.contains(host))
          return make_error(errc::not_found, "this node has not seen that host");
        return shown(host, record, *config);
      });
  add("GET", base + "/{host}/explain", access::auditor,
      "The host's last boot, compared with every image, event by event",
      [this](const routed_request& r, const http::responder& respond) {
        return ask(explain_host{r.path.at("host")}, document_to(respond));
      });
  add("DELETE", base + "/{host}", access::administrator,
      "Forgets a host: binding, record and evidence; it may then be bound anew",
      [this](const routed_request& r, const http::responder& respond) {
        return forget(r, respond);
      });
  add("POST", "/attestation/v1/simulate", access::administrator,
      "Judges the kept evidence of all hosts as if these changes had been made",
      [this](const routed_request& r, const http::responder& respond) -> result<void> {
        CUSTOS_TRY(auto changes, changes_of(r.request.body));
        return ask(std::move(changes), document_to(respond));
      });
  add("GET", "/attestation/v1/images", access::auditor,
      "When a host was last attested with each image", [this](const routed_request&) {
        const auto times = ports_.hosts->images_last_attested();
        const auto config = ports_.config->load();
        bj::array out;
        for (const auto& [name, image] : config->base_images) {
          bj::object one{{"name", name}, {"version", image.version}};
          if (const auto at = times.find(name); at != times.end())
            one["last_attested"] = at->second;
          out.emplace_back(std::move(one));
        }
        return json_answer(std::move(out));
      });
}

/// The binding first: what is left when a later step fails does no harm, and the call may be
/// repeated.
result<void> node_api::forget(const routed_request& r, const http::responder& respond) const {
  CUSTOS_TRY(const auto whom, on_behalf_of(r.request));
  r.records_itself();
  config_command binding;
  binding.action = config_action::erase;
  binding.kind = object_kind::host;
  binding.name = r.path.at("host");
  binding.actor = r.principal;
  auto boots = binding;
  boots.kind = object_kind::host_boots;
  // Only where there are any: members of an earlier release could not read the command.
  const bool has_boots = ports_.config->load()->boots.contains(boots.name);
  const auto finish = [this, respond, about = record_of(r, "host.forget", binding.name), has_boots,
                       whom](const result<config_applied>& done) {
    const bool was_not_there = !done && done.failure().code == errc::not_found;
    auto record = about.ended(done);
    if (was_not_there)
      record.outcome = "ok";
    record.detail = with_behalf(std::move(record.detail), whom);
    ports_.audit(std::move(record));
    if (!done && !(was_not_there && (has_boots || ports_.hosts->find(about.object))))
      return respond(http::problem(done.failure()));
    static_cast<void>(ask(forget_host{about.object}, document_to(respond)));
  };
  return ask(std::move(binding),
             callback<config_applied>([this, finish, has_boots, boots = std::move(boots)](
                                          const result<config_applied>& done) {
               if (!has_boots || (!done && done.failure().code != errc::not_found))
                 return finish(done);
               static_cast<void>(ask(boots, callback<config_applied>(finish)));
             }));
}

} // namespace custos::gateway
