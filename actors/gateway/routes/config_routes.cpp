// Routes of the node API that read and write objects of the configuration.

#include "actors/audit/config_change.hpp"
#include "actors/gateway/node_api.hpp"
#include "actors/gateway/routes/configuration_wire.hpp"
#include "actors/gateway/routes/preconditions.hpp"
#include "actors/gateway/serving/call_record.hpp"
#include "actors/gateway/serving/page_query.hpp"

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

http::response status_answer(const config_status& s) {
  return with_revision(json_answer(bj::object{{"revision", s.revision},
                                              {"fingerprint", s.fingerprint},
                                              {"cluster_id", s.cluster_id},
                                              {"node", s.node}}),
                       s.revision);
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

/// Makes a change, and finds out what differs since. The object is read again for that: the store
/// keeps it in a form of its own, without what is as in every new object.
void change_and_tell(const service_ports& services, config_command command,
                     const std::shared_ptr<audit::config_change>& told,
                     callback<config_applied> finish) {
  const auto& read = std::get<port<get_config_object, config_document>>(services);
  const auto& write = std::get<port<config_command, config_applied>>(services);
  const get_config_object same{command.kind, command.name};
  read(same, [&read, &write, same, told, finish = std::move(finish),
              command = std::move(command)](const result<config_document>& before) mutable {
    const bool known = before || before.failure().code == errc::not_found;
    const bool tells = known && command.action != config_action::erase;
    write(std::move(command), [&read, same, told, finish = std::move(finish), before,
                               tells](const result<config_applied>& applied) {
      if (!applied || !applied->changed || !tells)
        return finish(applied);
      read(same, [told, finish, before, applied](const result<config_document>& after) {
        told->created = !before;
        if (after)
          told->members = audit::difference(before ? before->document : "", after->document);
        finish(applied);
      });
    });
  });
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
  add("GET", "/config/v1/status", access::consumer, "Revision and fingerprint of the configuration",
      [this](const routed_request&, const http::responder& respond) {
        return ask(get_config_status{}, answer_with<config_status>(respond, status_answer));
      });
  add("GET", "/config/v1/{kind}", access::auditor,
      "All objects of a kind, by name; ?after=NAME&limit=N for a page",
      [this](const routed_request& r, const http::responder& respond) -> result<void> {
        CUSTOS_TRY(const auto kind, kind_of(r));
        CUSTOS_TRY(const auto page, page_query_of(r.request));
        list_config_objects wanted{kind};
        if (page) {
          wanted.after = page->after;
          wanted.objects_max = page->objects_max;
        }
        return ask(std::move(wanted),
                   answer_with<config_documents>(respond, [kind](const auto& documents) {
                     return with_revision(text_answer(listed(kind, documents)), documents.revision);
                   }));
      });
  add("GET", "/config/v1/{kind}/{name}", access::auditor, "One object",
      [this](const routed_request& r, const http::responder& respond) -> result<void> {
        CUSTOS_TRY(const auto kind, kind_of(r));
        return ask(get_config_object{kind, r.path.at("name")},
                   answer_with<config_document>(respond, [kind](const auto& d) {
                     auto body = object_of(kind, d);
                     body["revision"] = d.revision;
                     return with_etag(json_answer(body), d.revision);
                   }));
      });
  add("PUT", "/config/v1/{kind}/{name}", access::administrator,
      "Creates or replaces an object; If-Match: revision, If-None-Match: * to create only",
      [this](const routed_request& r, const http::responder& respond) {
        const bool creates = r.request.header_value("If-None-Match") == "*";
        return write(creates ? config_action::create : config_action::put, r, respond);
      });
  add("DELETE", "/config/v1/{kind}/{name}", access::administrator, "Removes an object",
      [this](routed_request& r, const http::responder& respond) {
        r.request.body.clear();
        return write(config_action::erase, r, respond);
      });
}

result<void> node_api::write(config_action action, const routed_request& r,
                             const http::responder& respond) const {
  CUSTOS_TRY(const auto kind, kind_of(r));
  const auto& name = r.path.at("name");
  config_command command;
  CUSTOS_TRY(command.if_revision, if_match_of(r.request, *ports_.config->load(), kind, name));
  command.action = action;
  command.kind = kind;
  command.name = name;
  command.document = r.request.body.view();
  command.operation_id = r.request.header_value("Custos-Operation-Id");
  command.actor = r.principal;
  CUSTOS_TRY(auto whom, on_behalf_of(r.request));
  const auto told = std::make_shared<audit::config_change>();
  told->on_behalf_of = std::move(whom.name);
  told->task = std::move(whom.task);
  r.records_itself();
  const std::string kind_name(to_string(kind));
  auto finish = on_record<config_applied>(
      record_of(r, action == config_action::erase ? "config.erase" : "config.put",
                kind_name + "/" + name),
      respond,
      [action](const config_applied& applied) {
        return applied_answer(applied, action == config_action::create ? 201 : 200);
      },
      [told](const auto& applied, audit_record& record) {
        if (applied) {
          told->revision = applied->revision;
          record.detail = audit::detail_of(*told);
        }
      });
  // Whoever could write one would know the key that secrets are sealed under from then on.
  if (is_made_by_cluster(kind)) {
    finish(make_error(errc::forbidden, "only the cluster itself writes " + kind_name));
    return {};
  }
  change_and_tell(ports_.services, std::move(command), told, std::move(finish));
  return {};
}

} // namespace custos::gateway
