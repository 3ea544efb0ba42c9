// What a coordinator has.

#include "adapters/json/json.hpp"
#include "adapters/json/member.hpp"
#include "cli/coordinator/consumer_principals.hpp"
#include "cli/declarative/coordinator.hpp"
#include "cli/declarative/documents.hpp"
#include "messages/configuration/member_name.hpp"

#include <boost/json.hpp>

namespace custos::declarative {

namespace bj = boost::json;
using cluster::member_name;

namespace {

constexpr std::size_t id_bytes_max = 128;
constexpr const char* documents_per_page = "5000";

/// A list, or the page of one: where the next begins (empty: it is the last), and what is on it.
struct documents_page {
  std::vector<std::pair<std::string, bj::object>> documents;
  std::string next;
};

class current_reader {
public:
  explicit current_reader(cli::session& s) : session_(s) {}

  result<configuration> run(const std::set<section>& sections) {
    for (const auto& [kind, type] :
         {std::pair{cli::cluster_kind::trust_authority, trust_authority_type},
          std::pair{cli::cluster_kind::trusted, trusted_type}}) {
      CUSTOS_TRY(const auto clusters, session_.clusters(kind));
      for (const auto& cluster : clusters)
        out_.objects[{part::cluster, "", cluster}] = {{type_member, type}};
    }
    out_.sections = sections;
    // Trusted clusters name what is registered, whether the file speaks of it or not.
    CUSTOS_CHECK(services());
    for (const auto& [kind, cluster] : sections)
      if (out_.objects.count({part::cluster, "", cluster}) != 0)
        CUSTOS_CHECK(one_section(kind, cluster));
    return std::move(out_);
  }

  result<void> visit(const std::string& cluster, std::string_view kind,
                     const document_visitor& each) {
    const auto path = "/api/custos/v1/trust-authority-clusters/" + cli::segment(cluster) +
                      "/configuration/" + std::string(kind) + "?limit=" + documents_per_page;
    std::string after;
    do {
      CUSTOS_TRY(const auto page,
                 listed(after.empty() ? path : path + "&after=" + cli::segment(after)));
      for (const auto& [name, document] : page.documents)
        CUSTOS_CHECK(each(name, document));
      after = page.next;
    } while (!after.empty());
    return {};
  }

private:
  result<void> one_section(part kind, const std::string& cluster) {
    switch (kind) {
    case part::node:
    case part::host:
      return members(kind, cluster);
    case part::consumer_principal:
      return principals(cluster);
    case part::used_service:
      return used_services(cluster);
    default:
      return documents(kind, cluster);
    }
  }

  /// Stored documents and inventory have one form of list. Coordinators of earlier releases know no
  /// pages.
  result<documents_page> listed(const std::string& path) {
    CUSTOS_TRY(const auto answer, session_.ask("GET", path));
    documents_page out;
    const auto* const page = answer.if_object();
    const auto* const objects = page == nullptr ? nullptr : page->if_contains("objects");
    if (page != nullptr)
      out.next = json::text_of(*page, "next");
    CUSTOS_TRY(auto items, cli::objects_in(objects == nullptr ? answer : *objects));
    for (auto& o : items) {
      CUSTOS_TRY(auto name, o.string("name", id_bytes_max));
      CUSTOS_TRY(const auto object, o.child("object"));
      CUSTOS_TRY(auto document, json::parse_any(object.text()));
      out.documents.emplace_back(std::move(name), std::move(document.as_object()));
    }
    return out;
  }

  result<void> add(const object_key& key, const bj::object& document) {
    auto normal = canonical(key.kind, key.name, document);
    if (!normal)
      return make_error(errc::malformed, "the coordinator has a " + to_string(key) +
                                             " that does not read: " + normal.failure().field +
                                             ": " + normal.failure().message);
    out_.objects[key] = *std::move(normal);
    return {};
  }

  result<void> members(part kind, const std::string& cluster) {
    CUSTOS_TRY(const auto all, listed("/api/custos/v1/clusters/" + cli::segment(cluster) +
                                      "/configuration/members"));
    for (const auto& [name, document] : all.documents)
      CUSTOS_CHECK(add({kind, cluster, name}, document));
    return {};
  }

  result<void> documents(part kind, const std::string& cluster) {
    // Settings that nobody changed are nowhere stored.
    if (kind == part::settings)
      CUSTOS_CHECK(add({kind, cluster, "settings"}, {}));
    return visit(cluster, kind_name(kind),
                 [&](const std::string& name, const bj::object& document) {
                   const object_key key{kind, cluster, name};
                   return kind == part::key_provider ? provider(key, document) : add(key, document);
                 });
  }

  /// What a file may want, and beside it what it may not.
  result<void> provider(const object_key& key, bj::object document) {
    bj::object told;
    for (const auto name : {password_set, next_certificate, own_keys})
      if (const auto* const value = document.if_contains(name); value != nullptr) {
        told[name] = *value;
        document.erase(name);
      }
    if (const auto* const type = document.if_contains(member_name(&key_provider::type));
        type != nullptr && *type == bj::value("native"))
      document.erase(member_name(&key_provider::primary_key_id));
    CUSTOS_CHECK(add(key, document));
    auto& object = out_.objects[key];
    for (const auto& [name, value] : told)
      object[name] = value;
    return {};
  }

  result<void> principals(const std::string& cluster) {
    CUSTOS_TRY(const auto all, cli::consumer_principals(session_, cli::segment(cluster)));
    for (const auto& one : all) {
      const object_key key{part::consumer_principal, cluster, one.content.alias};
      if (out_.objects.count(key) != 0)
        return field_error(errc::already_exists, to_string(key),
                           "expected an alias of its own for each issuer: two have this one");
      auto document = cli::principal_spec(one.content);
      document.erase("issuer_alias");
      out_.objects[key] = std::move(document);
      out_.ids[key] = one.id;
    }
    return {};
  }

  result<void> services() {
    for (const auto kind : cli::service_kinds) {
      CUSTOS_TRY(const auto all, cli::registered_services(session_, kind));
      for (const auto& one : all) {
        const auto key = service_key(kind, one.entry, "");
        out_.objects[key] = document_of(one.entry);
        out_.ids[key] = one.id;
      }
    }
    return {};
  }

  result<void> used_services(const std::string& cluster) {
    for (const auto kind : cli::service_kinds) {
      CUSTOS_TRY(const auto all, cli::used_services(session_, kind, cluster));
      for (const auto& [address, id] : all) {
        CUSTOS_TRY(const auto entry, cli::entry_at(address));
        // The coordinator may have registered a new node's service since the registry was read.
        if (!out_.objects.contains(service_key(kind, entry, "")))
          CUSTOS_CHECK(services());
        const auto key = service_key(kind, entry, cluster);
        out_.objects[key] = {};
        out_.ids[key] = id;
      }
    }
    return {};
  }

  cli::session& session_;
  configuration out_;
};

} // namespace

result<std::set<section>> sections_at(cli::session& s, const std::string& cluster) {
  std::set<section> out;
  const auto add_all = [&](cli::cluster_kind kind, const auto& sections) -> result<bool> {
    CUSTOS_TRY(const auto clusters, s.clusters(kind));
    bool any = false;
    for (const auto& one : clusters)
      if (cluster.empty() || one == cluster) {
        any = true;
        for (const auto& each : sections)
          out.insert({each.kind, one});
      }
    return any;
  };
  CUSTOS_TRY(const bool authority,
             add_all(cli::cluster_kind::trust_authority, trust_authority_sections));
  CUSTOS_TRY(const bool trusted, add_all(cli::cluster_kind::trusted, trusted_sections));
  if (!authority && !trusted && !cluster.empty())
    return field_error(errc::invalid_argument, "--cluster",
                       "the coordinator knows no such cluster");
  // They belong to trusted clusters' side.
  if (trusted)
    out.insert({part::service, ""});
  return out;
}

result<configuration> read_present(cli::session& s, const std::set<section>& sections) {
  return current_reader(s).run(sections);
}

result<void> for_documents(cli::session& s, const std::string& cluster, std::string_view kind,
                           const document_visitor& each) {
  return current_reader(s).visit(cluster, kind, each);
}

} // namespace custos::declarative
