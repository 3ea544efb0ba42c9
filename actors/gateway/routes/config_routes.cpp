// Routes of the node API that read and write objects of the configuration.

#include "actors/audit/config_change.hpp"
#include "actors/gateway/node_api.hpp"
#include "actors/gateway/routes/configuration_wire.hpp"
#include "actors/gateway/routes/preconditions.hpp"
#include "actors/gateway/routes/software_routes.hpp"
#include "actors/gateway/serving/call_record.hpp"
#include "actors/gateway/serving/page_query.hpp"
#include "messages/protocol/config_batch.hpp"
#include "messages/protocol/key_list.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <map>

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

/// Fails if the caller may not write objects of this kind through these routes.
result<void> check_writable(const routed_request& r, object_kind kind) {
  // Whoever could write one would know the key that secrets are sealed under from then on.
  if (is_made_by_cluster(kind) || is_of_key_list(kind))
    return make_error(errc::forbidden,
                      "only the cluster itself writes " + std::string(to_string(kind)));
  if (r.is_locked && (kind == object_kind::principal || kind == object_kind::withdrawal))
    return protocol::needs_code();
  return {};
}

/// The audit records of a call that writes or erases objects, one for each of them.
class write_records {
public:
  write_records(const node_ports& ports, const routed_request& r, on_behalf whom)
      : request_(r), whom_(std::move(whom)), era_(ports.era().facts.number) {}

  /// Adds a write with the values that the caller has asked for.
  void add(object_kind kind, const std::string& name, std::string_view document, bool erases) {
    audit::config_change change;
    change.on_behalf_of = whom_.name;
    change.task = whom_.task;
    change.era = era_;
    change.members = audit::difference("", document);
    change.is_request = !change.members.empty();
    writes_.push_back({kind, name, erases, std::move(change)});
  }

  /// Replaces the requested values with the difference between the stored documents. They stay if
  /// that is unknown, as when the change has reached this node in a snapshot.
  void complete(const node_ports& ports, const config_applied& applied) {
    std::map<std::pair<object_kind, std::string_view>, written_object> stored;
    for (const auto& one : writes_)
      if (auto own = applied.changed ? ports.take_written(applied.revision, one.kind, one.name)
                                     : std::nullopt)
        stored[{one.kind, one.name}] = *std::move(own);
    for (auto& [kind, name, erases, change] : writes_) {
      change.revision = applied.revision;
      if (applied.changed && stored.empty())
        continue;
      change.is_request = false;
      change.members.clear();
      if (const auto own = stored.find({kind, name}); own != stored.end()) {
        change.created = own->second.before.empty();
        change.members = audit::difference(own->second.before, erases ? "" : own->second.after);
      }
    }
  }

  [[nodiscard]] std::vector<audit_record> records() const {
    std::vector<audit_record> out;
    out.reserve(writes_.size());
    for (const auto& [kind, name, erases, change] : writes_)
      out.push_back(record_of(request_, erases ? "config.erase" : "config.put",
                              std::string(to_string(kind)) + "/" + name, "ok",
                              audit::detail_of(change)));
    return out;
  }

private:
  struct write {
    object_kind kind;
    std::string name;
    bool erases;
    audit::config_change change;
  };
  const routed_request& request_;
  on_behalf whom_;
  std::int64_t era_;
  std::vector<write> writes_;
};

/// Makes a change, and records its writes unless it has surely failed.
async<config_applied> apply_on_record(const node_ports& ports, const routed_request& r,
                                      config_command command, write_records& writes) {
  CUSTOS_CO_CHECK(check_writable(r, command.kind));
  command.operation_id = r.request.header_value("Custos-Operation-Id");
  command.actor = r.principal;
  r.intends(writes.records());
  auto applied = co_await ports.call<config_applied>(std::move(command));
  if (!applied && may_still_take_effect(applied.failure()))
    for (auto& record : writes.records()) {
      record.outcome = audit::unknown_outcome;
      ports.audit(std::move(record));
    }
  CUSTOS_CO_CHECK(applied);
  r.records_itself();
  writes.complete(ports, *applied);
  for (auto& record : writes.records())
    ports.audit(std::move(record));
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
  CUSTOS_CO_TRY(auto whom, on_behalf_of(r.request));
  CUSTOS_CO_CHECK(co_await check_spares_root_disks(ports, kind, name, command.document));
  write_records writes(ports, r, std::move(whom));
  writes.add(kind, name, command.document, erases);
  const auto applied = co_await apply_on_record(ports, r, std::move(command), writes);
  if (applied)
    co_return applied_answer(*applied, action == config_action::create ? 201 : 200);
  r.records_itself();
  auto failed = writes.records().front();
  failed.detail.clear();
  ports.audit(failed.ended(applied));
  co_return applied.failure();
}

/// Applies a batch, and records each of its writes as if it had come alone.
async<http::response> write_batch(const node_ports& ports, const routed_request& r) {
  CUSTOS_CO_TRY(const auto batch, protocol::decode_batch(r.request.body));
  CUSTOS_CO_TRY(auto whom, on_behalf_of(r.request));
  write_records writes(ports, r, std::move(whom));
  for (const auto& one : batch) {
    CUSTOS_CO_CHECK(check_writable(r, one.kind));
    CUSTOS_CO_CHECK(co_await check_spares_root_disks(ports, one.kind, one.name, one.document));
    writes.add(one.kind, one.name, one.document, one.document.empty());
  }
  auto command = batch.front().command();
  command.action = config_action::batch;
  command.document = r.request.body.view();
  CUSTOS_CO_TRY(const auto applied, co_await apply_on_record(ports, r, std::move(command), writes));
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
            "Writes and erases several objects atomically", write_batch, true);
  add_async("GET", "/config/v1/{kind}", access::auditor,
            "Lists the objects of one kind by name, in pages", list_config);
  add_async("GET", "/config/v1/{kind}/{name}", access::auditor, "One object", read_config);
  add_async("PUT", "/config/v1/{kind}/{name}", access::administrator,
            "Creates or replaces an object; honours If-Match and If-None-Match",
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
