#include "cli/coordinator/consumer_principals.hpp"
#include "cli/commands.hpp"

#include "cli/hosts/service_registry.hpp"

#include <boost/json.hpp>

namespace custos::cli {

namespace bj = boost::json;

namespace {

constexpr std::size_t principal_text_bytes_max = 2048;
constexpr std::size_t chains_max = 64;
constexpr std::string_view principal_format = "custos-principal";

std::string principals_path(const std::string& cluster) {
  return infrastructure_path + "trust-authority-clusters/" + cluster + "/consumer-principals";
}

/// ti:StsPrincipal.
result<void> read_sts_principal(json::object& o, consumer_principal& out) {
  CUSTOS_TRY(auto principal, o.child("principal"));
  CUSTOS_TRY(auto id, principal.child("id"));
  CUSTOS_TRY(out.name, id.string("name", principal_text_bytes_max));
  CUSTOS_TRY(out.domain, id.string("domain", principal_text_bytes_max));
  CUSTOS_CHECK(id.finish());
  CUSTOS_TRY(const auto type, principal.string("type", principal_text_bytes_max));
  if (type != "STS_USER" && type != "STS_GROUP")
    return field_error(errc::invalid_argument, principal.path() + "/type",
                       "expected STS_USER or STS_GROUP");
  out.group = type == "STS_GROUP";
  return principal.finish();
}

result<void> read_chains(json::object& o, consumer_principal& out) {
  CUSTOS_TRY(const auto items, o.array("certificates", chains_max));
  for (const auto& item : items) {
    CUSTOS_TRY(auto chain, item.as_object());
    CUSTOS_TRY(auto certificates, read_chain(chain));
    out.chains.push_back(std::move(certificates));
  }
  return {};
}

/// `alias`: what its name is called there. ti:Principal.Info calls it a name.
result<consumer_principal> read_principal(json::object& o, std::string_view alias) {
  consumer_principal out;
  CUSTOS_TRY(out.alias, o.string(alias, principal_text_bytes_max));
  CUSTOS_TRY(out.issuer, o.string("issuer", principal_text_bytes_max));
  CUSTOS_CHECK(read_sts_principal(o, out));
  CUSTOS_CHECK(read_chains(o, out));
  return out;
}

bj::array chains_json(const consumer_principal& p) {
  bj::array out;
  for (const auto& chain : p.chains)
    out.push_back(chain_json(chain));
  return out;
}

bj::object sts_principal_json(const consumer_principal& p) {
  return {{"id", bj::object{{"name", p.name}, {"domain", p.domain}}},
          {"type", p.group ? "STS_GROUP" : "STS_USER"}};
}

} // namespace

std::vector<std::string> differences(const consumer_principal& a, const consumer_principal& b) {
  std::vector<std::string> out;
  if (a.chains != b.chains)
    out.emplace_back("certificates");
  if (a.issuer != b.issuer)
    out.emplace_back("issuer");
  if (a.alias != b.alias)
    out.emplace_back("issuer_alias");
  if (a.name != b.name || a.domain != b.domain || a.group != b.group)
    out.emplace_back("principal");
  return out;
}

bj::object principal_spec(const consumer_principal& p) {
  return {{"issuer_alias", p.alias},
          {"issuer", p.issuer},
          {"principal", sts_principal_json(p)},
          {"certificates", chains_json(p)}};
}

result<consumer_principal> read_principal_spec(json::object& o) {
  return read_principal(o, "issuer_alias");
}

result<consumer_principal> read_principal_file(std::string_view text) {
  CUSTOS_TRY(auto file, json::parse_object(text, principal_file_bytes_max));
  CUSTOS_CHECK(check_format(file, principal_format, "custos principal export"));
  CUSTOS_TRY(auto out, read_principal(file, "name"));
  CUSTOS_CHECK(file.finish());
  return out;
}

bj::object principal_file(const consumer_principal& p) {
  return {{"format", principal_format},
          {"version", exchange_format_version},
          {"name", p.alias},
          {"issuer", p.issuer},
          {"principal", sts_principal_json(p)},
          {"certificates", chains_json(p)}};
}

result<consumer_principal> own_principal(session& s) {
  CUSTOS_TRY(const auto answer, s.ask("GET", infrastructure_path + "principal"));
  CUSTOS_TRY(auto o, json::reader_of(answer));
  return read_principal(o, "name");
}

result<std::vector<registered_principal>> consumer_principals(session& s,
                                                              const std::string& cluster) {
  const auto path = principals_path(cluster);
  CUSTOS_TRY(const auto answer, s.ask("POST", path + "?action=query", bj::object()));
  CUSTOS_TRY(auto items, objects_in(answer));
  std::vector<registered_principal> out;
  for (auto& o : items) {
    registered_principal one;
    CUSTOS_TRY(one.id, o.string("id", principal_text_bytes_max));
    // A summary lacks the certificates.
    CUSTOS_TRY(const auto info, s.ask("GET", path + "/" + segment(one.id)));
    CUSTOS_TRY(auto whole, json::reader_of(info));
    CUSTOS_TRY(one.content, read_principal_spec(whole));
    out.push_back(std::move(one));
  }
  return out;
}

result<std::string> create_principal(session& s, const std::string& cluster,
                                     const consumer_principal& p) {
  CUSTOS_TRY(const auto id, s.ask("POST", principals_path(cluster), principal_spec(p)));
  return id_in(id);
}

result<void> delete_principal(session& s, const std::string& cluster, const std::string& id) {
  CUSTOS_CHECK(s.ask("DELETE", principals_path(cluster) + "/" + segment(id)));
  return {};
}

} // namespace custos::cli
