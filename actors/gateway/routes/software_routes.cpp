#include "actors/gateway/routes/software_routes.hpp"

#include "actors/attestation/software/software_report.hpp"
#include "actors/gateway/node_api.hpp"
#include "actors/gateway/serving/page_query.hpp"
#include "actors/keyprovider/register/register_table.hpp"

namespace custos::gateway {

namespace {

result<attestation::software_query> software_query_of(const http::request& request) {
  const auto value_of = [&request](const char* name) {
    const auto found = request.query.find(name);
    return found == request.query.end() ? std::string() : found->second;
  };
  attestation::software_query out;
  CUSTOS_TRY(const auto page, page_query_of(request));
  if (page) {
    out.after = page->after;
    out.limit = page->objects_max;
  }
  out.host = value_of("host");
  out.package.package = value_of("package");
  out.package.version = value_of("version");
  out.is_brief = value_of("brief") == "true";
  return out;
}

async<http::response> show_software_hosts(const node_ports& ports, const routed_request& r) {
  CUSTOS_CO_TRY(const auto query, software_query_of(r.request));
  co_return json_answer(protocol::encode(
      attestation::report_software(*ports.hosts, *ports.config->load(), query, ports.now())));
}

async<http::response> show_packages(const node_ports& ports, const routed_request& r) {
  CUSTOS_CO_TRY(const auto query, software_query_of(r.request));
  co_return json_answer(protocol::encode(attestation::list_packages(*ports.config->load(), query)));
}

result<void> check_no_root_key(const keyprovider::register_table& keys,
                               const std::string& provider) {
  for (const auto& [position, row] : keys.rows())
    if (const auto& key = row.entry;
        key.provider == provider && key.kind == "root" && !key.is_forgotten() && !key.is_given_up())
      return field_error(errc::invalid_argument, "/access/claims/software",
                         provider + " has the key of the root disk of " + key.host +
                             ", which could then never boot. Require packaged software of "
                             "another provider");
  return {};
}

} // namespace

async<> check_spares_root_disks(const node_ports& ports, object_kind kind, std::string name,
                                std::string_view document) {
  if (kind != object_kind::key_provider)
    co_return result<void>();
  const auto given = json::parsed_object(document).value_or(boost::json::object());
  const auto config = ports.config->load();
  const auto stored = config->key_providers.find(name);
  if (!json::object_of(json::object_of(given, "access"), "claims").contains("software") ||
      (stored != config->key_providers.end() && stored->second.access.claims.contains("software")))
    co_return result<void>();
  auto checked = called_back<result<void>>([&ports, name](auto done) {
    ports.key_register.inspect(
        [name, done](const result<const keyprovider::register_table*>& keys) {
          done(keys ? check_no_root_key(**keys, name) : keys.failure());
        });
  });
  co_return co_await std::move(checked);
}

void node_api::add_software_routes() {
  add_async("GET", protocol::software_hosts_path, access::auditor,
            "Lists the software of the hosts that this node has accepted, in pages",
            show_software_hosts);
  add_async("GET", protocol::software_packages_path, access::auditor,
            "Lists the packages in the catalogue, in pages", show_packages, true);
}

} // namespace custos::gateway
