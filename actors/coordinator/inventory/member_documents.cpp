#include "actors/coordinator/inventory/member_documents.hpp"

#include "actors/coordinator/api/documents.hpp"
#include "actors/coordinator/hosts/host_report.hpp"
#include "adapters/crypto/x509.hpp"
#include "adapters/http/http.hpp"
#include "adapters/text/characters.hpp"
#include "adapters/text/shortened.hpp"
#include "messages/protocol/host_join.hpp"
#include "messages/protocol/host_report.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::coordinator {

namespace {

/// Added by one call; more hosts take more calls.
constexpr std::size_t members_added_max = 5000;
constexpr std::size_t members_bytes_max = 6U << 20U;

/// Ids of ours: what fits a URL path and a file name.
result<std::string> id_of(json::object& o, std::string_view name) {
  CUSTOS_TRY(auto id, o.string(name, 128));
  if (id.empty() || id.front() == '.' || !std::ranges::all_of(id, text::is_name_character))
    return field_error(errc::invalid_argument, o.path() + "/" + std::string(name),
                       "expected 1 to 128 of A-Z a-z 0-9 . _ -");
  return id;
}

result<member> read_member(json::object& spec, const std::string& cluster) {
  member m;
  m.cluster = cluster;
  CUSTOS_TRY(m.id, id_of(spec, "id"));
  CUSTOS_CHECK(read_place(spec, m));
  CUSTOS_CHECK(spec.finish());
  return m;
}

result<boost::json::object> read_member_status(cluster_type type, const target_outcome& o) {
  if (!o.ok)
    return make_error(errc::unavailable, o.message);
  if (type == cluster_type::trust_authority) {
    if (auto status = answered_object(o))
      return *std::move(status);
    return make_error(errc::malformed, "the node's status is not a JSON object");
  }
  auto report = read_host_report(o.body);
  if (report)
    return report;
  const auto& why = report.failure();
  return make_error(errc::malformed, "the host's status is not valid: " +
                                         (why.field.empty() ? "" : why.field + ": ") + why.message);
}

} // namespace

result<void> read_place(json::object& spec, member& m) {
  CUSTOS_TRY(m.url, spec.string("url", url_bytes_max));
  CUSTOS_CHECK(check_member_url(m.url, spec.path() + "/url"));
  CUSTOS_TRY(m.certificate, spec.string("certificate", pem_bytes_max));
  const auto parsed = crypto::certificates_from_pem(as_bytes(m.certificate));
  if (!parsed)
    return field_error(errc::invalid_argument, spec.path() + "/certificate",
                       parsed.failure().message);
  if (m.url != protocol::outbound_url)
    return {};
  if (parsed->size() != 1 || parsed->front().is_ca())
    return field_error(errc::invalid_argument, spec.path() + "/certificate",
                       "an outbound host is recognised by its own certificate, so give only that");
  m.certificate = parsed->front().pem();
  return {};
}

result<void> check_member_url(std::string_view text, const std::string& field) {
  const auto url = http::parse_url(text);
  if (text == protocol::outbound_url || (url && url->scheme == "https" && url->path == "/"))
    return {};
  return field_error(errc::invalid_argument, field, "expected https://host:port");
}

result<cluster_info> read_cluster(std::string_view body) {
  CUSTOS_TRY(auto spec, json::parse_object(body, body_bytes_max));
  cluster_info c;
  CUSTOS_TRY(c.id, id_of(spec, "id"));
  CUSTOS_TRY(const auto type, spec.string("type", 32));
  if (type != "trust-authority" && type != "trusted")
    return field_error(errc::invalid_argument, "/type", "expected trust-authority or trusted");
  c.type = type == "trusted" ? cluster_type::trusted : cluster_type::trust_authority;
  CUSTOS_CHECK(spec.finish());
  return c;
}

result<added_members> read_members(std::string_view body, const std::string& cluster) {
  CUSTOS_TRY(auto spec, json::parse_object(body, members_bytes_max));
  added_members out;
  out.many = spec.has("members");
  if (!out.many) {
    CUSTOS_TRY(auto one, read_member(spec, cluster));
    out.members.push_back(std::move(one));
    return out;
  }
  CUSTOS_TRY(const auto items, spec.array("members", members_added_max));
  CUSTOS_CHECK(spec.finish());
  if (items.empty())
    return field_error(errc::invalid_argument, "/members", "expected at least one member");
  for (const auto& item : items) {
    CUSTOS_TRY(auto o, item.as_object());
    CUSTOS_TRY(auto one, read_member(o, cluster));
    out.members.push_back(std::move(one));
  }
  return out;
}

result<member> read_changed_member(std::string_view body, std::string cluster, std::string id) {
  CUSTOS_TRY(auto spec, json::parse_object(body, body_bytes_max));
  member m;
  m.cluster = std::move(cluster);
  m.id = std::move(id);
  CUSTOS_CHECK(read_place(spec, m));
  CUSTOS_CHECK(spec.finish());
  return m;
}

boost::json::object
statuses_of(cluster_type type, const target_outcomes& outcomes,
            const std::function<std::int64_t(const std::string& member)>& silent_since) {
  boost::json::object out;
  for (const auto& o : outcomes) {
    protocol::member_status one;
    one.reachable = o.status != 0;
    if (auto status = read_member_status(type, o))
      one.status = *std::move(status);
    else
      one.message = text::shortened(status.failure().message, reported_text_bytes_max);
    if (const auto since = silent_since(o.target); since != 0)
      one.silent_since = since;
    out[o.target] = protocol::encode(one);
  }
  return out;
}

} // namespace custos::coordinator
