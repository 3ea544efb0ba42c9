// Routes of the node API that read and write objects of the configuration.

#include "actors/audit/config_change.hpp"
#include "actors/gateway/node_api.hpp"
#include "actors/gateway/routes/configuration_wire.hpp"
#include "actors/gateway/routes/preconditions.hpp"
#include "actors/gateway/serving/call_record.hpp"
#include "actors/gateway/serving/page_query.hpp"
#include "messages/protocol/config_batch.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::gateway {

namespace bj = boost::json;

namespace {

result<object_kind> kind_of(const routed_request& r) {
  const auto kind = object_kind_of(r.path.at("kind"));
  if (kind)
    return *kind;
  std::string known;
  for (unsigned i = 1; i <= static_cast<unsigned>(last_object_kind); ++i)
    known.append(known.empty() ? "" : ", ").append(to_string(static_cast<object_kind>(i)));
  return field_error(errc::not_found, "kind", "expected one of " + known);
}

http::response with_revision(http::response r, std::uint64_t revision) {
  r.headers.push_back({std::string(revision_header), std::to_string(revision)});
  return r;
}

http::response with_etag(http::response r, std::uint64_t revision) {
  r.headers.push_back({"ETag", '"' + std::to_string(revision) + '"'});
  return with_revision(std::move(r), revision);
}

http::response applied_answer(const config_applied& applied, unsigned status) {
  return with_etag(json_answer(bj::object{{"revision", applied.revision},
                                          {"fingerprint", applied.fingerprint},
                                          {"changed", applied.changed}},
                               status),
                   applied.revision);
}

/// Documents are JSON already, and names need no escape: nothing is parsed for a long list.
std::string listed(object_kind kind, const config_documents& documents) {
  std::string out = R"({"revision":)" + std::to_string(documents.revision) + R"(,"objects":[)";
  const auto before_name = R"({"kind":")" + std::string(to_string(kind)) + R"(","name":")";
  for (const auto& d : documents.objects) {
    out.append(out.back() == '[' ? "" : ",").append(before_name).append(d.name);
    out.append(R"(","object":)").append(d.document).append("}");
  }
  out += ']';
  if (!documents.next.empty())
    out.append(R"(,"next":")").append(documents.next).append("\"");
  return out += '}';
}

std::vector<written_object> written_by(const node_ports& ports, const config_applied& applied) {
  return applied.changed ? ports.take_written(applied.revision) : std::vector<written_object>();
}

/// Returns the last write of this object, or null.
const written_object* find_written(const std::vector<written_object>& all, object_kind kind,
                                   const std::string& name) {
  const auto found = std::find_if(all.rbegin(), all.rend(), [&](const written_object& one) {
    return one.kind == kind && one.name == name;
  });
  return found == all.rend() ? nullptr : &*found;
}

/// Makes a change, and puts the difference between the stored documents into `change`.
async<config_applied> apply_and_compare(const node_ports& ports, config_command command,
                                        audit::config_change& change) {
  // Whoever could write one would know the key that secrets are sealed under from then on.
  if (is_made_by_cluster(command.kind))
    co_return make_error(errc::forbidden,
                         "only the cluster itself writes " + std::string(to_string(command.kind)));
  const auto kind = command.kind;
  const auto name = command.name;
  CUSTOS_CO_TRY(auto applied, co_await ports.call<config_applied>(std::move(command)));
  change.revision = applied.revision;
  const auto written = written_by(ports, applied);
  if (const auto* const own = find_written(written, kind, name)) {
    change.created = own->before.empty();
    change.members = audit::difference(own->before, own->after);
  }
  co_return applied;
}

async<http::response> write_config(const node_ports& ports, const routed_request& r,
                                   config_action action) {
  CUSTOS_CO_TRY(const auto kind, kind_of(r));
  const auto& name = r.path.at("name");
  const bool erases = action == config_action::erase;
  config_command command;
  CUSTOS_CO_TRY(command.if_revision, if_match_of(r.request, *ports.config->load(), kind, name));
  command.action = action;
  command.kind = kind;
  command.name = name;
  if (!erases)
    command.document = r.request.body.view();
  command.operation_id = r.request.header_value("Custos-Operation-Id");
  command.actor = r.principal;
  CUSTOS_CO_TRY(auto whom, on_behalf_of(r.request));
  audit::config_change change;
  change.on_behalf_of = std::move(whom.name);
  change.task = std::move(whom.task);
  r.records_itself();
  const auto applied = co_await apply_and_compare(ports, std::move(command), change);
  const auto object = std::string(to_string(kind)) + "/" + name;
  auto record = record_of(r, erases ? "config.erase" : "config.put", object).ended(applied);
  if (applied)
    record.detail = audit::detail_of(change);
  ports.audit(std::move(record));
  if (!applied)
    co_return applied.failure();
  co_return applied_answer(*applied, action == config_action::create ? 201 : 200);
}

/// Applies a batch, and records each of its writes as if it had come alone.
async<http::response> write_batch(const node_ports& ports, const routed_request& r) {
  CUSTOS_CO_TRY(const auto writes, protocol::decode_batch(r.request.body));
  CUSTOS_CO_TRY(const auto whom, on_behalf_of(r.request));

  auto command = writes.front().command();
  command.action = config_action::batch;
  command.document = r.request.body.view();
  command.operation_id = r.request.header_value("Custos-Operation-Id");
  command.actor = r.principal;
  CUSTOS_CO_TRY(const auto applied, co_await ports.call<config_applied>(std::move(command)));
  r.records_itself();
  const auto written = written_by(ports, applied);
  for (const auto& one : writes) {
    const auto object = std::string(to_string(one.kind)) + "/" + one.name;
    auto record = record_of(r, one.document.empty() ? "config.erase" : "config.put", object)
                      .ended(result<void>());
    audit::config_change change;
    change.on_behalf_of = whom.name;
    change.task = whom.task;
    change.revision = applied.revision;
    if (const auto* const own = find_written(written, one.kind, one.name)) {
      change.created = own->before.empty();
      change.members = audit::difference(own->before, one.document);
    }
    record.detail = audit::detail_of(change);
    ports.audit(std::move(record));
  }
  co_return applied_answer(applied, 200);
}

async<http::response> show_config_status(const node_ports& ports, const routed_request&) {
  CUSTOS_CO_TRY(const auto s, co_await ports.call<config_status>(get_config_status()));
  const bj::object out{{"revision", s.revision},
                       {"fingerprint", s.fingerprint},
                       {"cluster_id", s.cluster_id},
                       {"node", s.node}};
  co_return with_revision(json_answer(out), s.revision);
}

async<http::response> list_config(const node_ports& ports, const routed_request& r) {
  CUSTOS_CO_TRY(const auto kind, kind_of(r));
  CUSTOS_CO_TRY(const auto page, page_query_of(r.request));
  list_config_objects wanted{kind};
  if (page) {
    wanted.after = page->after;
    wanted.objects_max = page->objects_max;
  }
  CUSTOS_CO_TRY(const auto documents, co_await ports.call<config_documents>(wanted));
  co_return with_revision(text_answer(listed(kind, documents)), documents.revision);
}

async<http::response> read_config(const node_ports& ports, const routed_request& r) {
  CUSTOS_CO_TRY(const auto kind, kind_of(r));
  const get_config_object wanted{kind, r.path.at("name")};
  CUSTOS_CO_TRY(const auto document, co_await ports.call<config_document>(wanted));
  auto body = object_of(kind, document);
  body["revision"] = document.revision;
  co_return with_etag(json_answer(body), document.revision);
}

} // namespace

bj::object object_of(object_kind kind, const config_document& d) {
  bj::object out;
  out["kind"] = to_string(kind);
  out["name"] = d.name;
  boost::system::error_code failed;
  out["object"] = bj::parse(d.document, failed);
  return out;
}

void node_api::add_config_routes() {
  add_async("GET", "/config/v1/status", access::consumer,
            "Revision and fingerprint of the configuration", show_config_status);
  add_async("POST", protocol::config_batch_path, access::administrator,
            "Writes and erases several objects, all or none", write_batch, true);
  add_async("GET", "/config/v1/{kind}", access::auditor,
            "All objects of a kind, by name; ?after=NAME&limit=N for a page", list_config);
  add_async("GET", "/config/v1/{kind}/{name}", access::auditor, "One object", read_config);
  add_async("PUT", "/config/v1/{kind}/{name}", access::administrator,
            "Creates or replaces an object; If-Match: revision, If-None-Match: * to create only",
            [](const node_ports& ports, const routed_request& r) {
              const bool creates = r.request.header_value("If-None-Match") == "*";
              return write_config(ports, r, creates ? config_action::create : config_action::put);
            });
  add_async("DELETE", "/config/v1/{kind}/{name}", access::administrator, "Removes an object",
            [](const node_ports& ports, const routed_request& r) {
              return write_config(ports, r, config_action::erase);
            });
}

} // namespace custos::gateway
