// Trusted clusters: which registered services their hosts should use.

#include "actors/coordinator/api/documents.hpp"
#include "actors/coordinator/changes/service_removal.hpp"
#include "actors/coordinator/rooms.hpp"
#include "actors/coordinator/services/service_documents.hpp"
#include "messages/protocol/host/services.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;
using p = privilege;

namespace {

std::vector<std::string>& ids_of_type(desired_services& d, service_type type) {
  return type == service_type::attestation ? d.attestation : d.kms;
}

/// What a Services.CreateSpec of a trusted cluster names.
struct wanted_services {
  std::string field;            ///< of the spec that names them
  std::vector<std::string> ids; ///< one of the registry, or all of a trust authority cluster
};

result<wanted_services> read_wanted(const call& c, const inventory& known, service_type type) {
  CUSTOS_TRY(const auto of, known.cluster(c.at("cluster"), cluster_type::trusted));
  CUSTOS_TRY(auto spec, json::parse_object(c.request.body, body_bytes_max));
  CUSTOS_TRY(const auto source, spec.string("type", 16));
  CUSTOS_TRY(const auto service, spec.optional_string("service", text_bytes_max));
  CUSTOS_TRY(const auto cluster, spec.optional_string("trust_authority_cluster", text_bytes_max));
  CUSTOS_CHECK(spec.finish());
  if (source == "SERVICE" && service && !cluster) {
    CUSTOS_TRY(const auto found, known.service(type, *service));
    return wanted_services{"/service", {found.id}};
  }
  if (source != "CLUSTER" || !cluster || service)
    return field_error(errc::invalid_argument, "/type",
                       "expected SERVICE with service, or CLUSTER with trust_authority_cluster");
  wanted_services out{"/trust_authority_cluster", {}};
  for (const auto& s : known.services(type))
    if (s.trust_authority_cluster == *cluster)
      out.ids.push_back(s.id);
  if (out.ids.empty())
    return field_error(errc::not_found, "/trust_authority_cluster",
                       "no registered service belongs to that cluster");
  return out;
}

/// Adds what is not there yet.
result<void> add_to(std::vector<std::string>& list, const wanted_services& wanted) {
  const auto before = list.size();
  for (const auto& id : wanted.ids)
    if (std::find(list.begin(), list.end(), id) == list.end())
      list.push_back(id);
  if (list.size() == before)
    return field_error(errc::already_exists, wanted.field, "the cluster uses it already");
  if (list.size() > host::services_max)
    return field_error(errc::too_large, wanted.field,
                       "expected a cluster to use no more than 64 services of a kind");
  return {};
}

result<void> remove_from(std::vector<std::string>& list, const std::string& id) {
  const auto found = std::find(list.begin(), list.end(), id);
  if (found == list.end())
    return field_error(errc::not_found, "service", "the cluster does not use such a service");
  list.erase(found);
  return {};
}

std::vector<service_info> used_services(const inventory& known, const std::string& cluster,
                                        service_type type) {
  auto desired = known.desired(cluster);
  std::vector<service_info> used;
  for (const auto& id : ids_of_type(desired, type))
    if (auto s = known.service(type, id); s)
      used.push_back(*std::move(s));
  return used;
}

result<service_info> used_one(const inventory& known, const std::string& cluster, service_type type,
                              const std::string& id) {
  CUSTOS_TRY(const auto c, known.cluster(cluster, cluster_type::trusted));
  auto desired = known.desired(c.id);
  const auto& list = ids_of_type(desired, type);
  if (std::find(list.begin(), list.end(), id) == list.end())
    return field_error(errc::not_found, "service", "the cluster does not use such a service");
  return known.service(type, id);
}

using wanted_by_kind = std::vector<std::pair<service_type, wanted_services>>;

/// The query parameter `kind` limits the call to one kind of service.
result<wanted_by_kind> read_wanted_kinds(const call& c, const inventory& known) {
  const auto only = c.request.query.find("kind");
  wanted_by_kind out;
  auto failure = field_error(errc::invalid_argument, "kind", "expected attestation or kms");
  for (const auto type : service_types) {
    if (only != c.request.query.end() && only->second != to_string(type))
      continue;
    auto wanted = read_wanted(c, known, type);
    if (wanted) {
      out.emplace_back(type, *std::move(wanted));
      continue;
    }
    failure = std::move(wanted).failure();
    // A service that is named by its ID exists in only one of the kinds.
    if (failure.code != errc::not_found || failure.field != "service")
      return failure;
  }
  if (out.empty())
    return failure;
  return out;
}

result<void> catch_up_later(desired_services& desired) {
  desired.minimum_revision = desired.revision;
  return {};
}

/// Returns the first wanted service of each kind of which the cluster has gained any.
async<reply> use_services(const rooms& in, call& c, const wanted_by_kind& kinds) {
  bj::array gained;
  bj::array all;
  for (const auto& [type, wanted] : kinds)
    all.insert(all.end(), wanted.ids.begin(), wanted.ids.end());
  c.note_change("added_services", nullptr, std::move(all));
  const std::function<result<void>(desired_services&)> add = [&](desired_services& d) {
    for (const auto& [type, wanted] : kinds) {
      auto added = add_to(ids_of_type(d, type), wanted);
      if (added)
        gained.emplace_back(wanted.ids.front());
      else if (added.failure().code != errc::already_exists)
        return added;
    }
    return result<void>();
  };
  CUSTOS_CO_TRY(auto answers, co_await in.trusted.change(c.run, c.at("cluster"), add));
  if (failure_of(answers)) {
    CUSTOS_CO_CHECK(in.trusted.renew(nullptr, c.at("cluster"), catch_up_later));
  }
  CUSTOS_CO_CHECK(c.ends_with(std::move(answers)));
  co_return gained;
}

} // namespace

void add_trusted_cluster_operations(operations& to, const rooms& in) {
  to.change(
      {"POST", "/custos/v1/clusters/{cluster}/services", "custos:Services.use",
       p::manage_trusted_hosts,
       "Sets the attestation and key services of the hosts; a host that is off gets them when it "
       "returns"},
      [&in](call& c) { return read_wanted_kinds(c, *in.known); },
      [&in](call& c, const wanted_by_kind& kinds) { return use_services(in, c, kinds); });
  const std::string clusters = "/vcenter/trusted-infrastructure/trusted-clusters/{cluster}/";
  for (const auto type : service_types) {
    const auto path = clusters + to_string(type) + "/services";
    const auto name = "ti.tc." + to_string(type) + ":Services";
    to.change(
        {"POST", path, name + ".create", p::manage_trusted_hosts,
         "Makes the hosts of the cluster use these services", 201},
        [&in, type](call& c) { return read_wanted(c, *in.known, type); },
        [&in, type](call& c, const wanted_services& wanted) -> async<reply> {
          c.note_change("added_services", nullptr, bj::value_from(wanted.ids));
          CUSTOS_CO_TRY(auto said, co_await in.trusted.change(
                                       c.run, c.at("cluster"), [&](desired_services& d) {
                                         return add_to(ids_of_type(d, type), wanted);
                                       }));
          // As in vSphere, a host that is off otherwise stays behind until it is remediated.
          if (failure_of(said) && c.request.query.contains("custos-catch-up")) {
            CUSTOS_CO_CHECK(in.trusted.renew(nullptr, c.at("cluster"), catch_up_later));
          }
          CUSTOS_CO_CHECK(c.ends_with(std::move(said)));
          co_return reply(wanted.ids.front());
        });
    to.read({"POST", path + "?action=query", "", p::read_trusted_hosts,
             "The services that the cluster uses"},
            read_service_filter,
            [&in, type](call& c, const service_filter& filter) -> async<reply> {
              CUSTOS_CO_TRY(const auto cluster,
                            in.known->cluster(c.at("cluster"), cluster_type::trusted));
              co_return summaries_of(used_services(*in.known, cluster.id, type), filter);
            });
    to.read({"GET", path + "/{service}", "", p::read_trusted_hosts,
             "One service that the cluster uses"},
            [&in, type](call& c) -> async<reply> {
              CUSTOS_CO_TRY(const auto s,
                            used_one(*in.known, c.at("cluster"), type, c.at("service")));
              co_return service_details(s);
            });
    to.change(
        {"DELETE", path + "/{service}", name + ".delete", p::manage_trusted_hosts,
         "Removes the service from the hosts of the cluster"},
        [&in](call& c) { return in.known->cluster(c.at("cluster"), cluster_type::trusted); },
        [&in, type](call& c, const cluster_info& cluster) -> async<reply> {
          if (auto used = in.known->desired(cluster.id);
              ids_of_type(used, type) == std::vector<std::string>(1, c.at("service")))
            CUSTOS_CO_CHECK(co_await confirm_loss_of_services(in, c, cluster.id));
          CUSTOS_CO_TRY(auto said,
                        co_await in.trusted.change(c.run, cluster.id, [&](desired_services& d) {
                          // The service of a followed node would come back at once.
                          if (const auto left = in.known->service(type, c.at("service"));
                              left && left->trust_authority_cluster == d.follows)
                            d.follows.clear();
                          return remove_from(ids_of_type(d, type), c.at("service"));
                        }));
          co_return c.ends_with(std::move(said));
        });
  }
}

} // namespace custos::coordinator
