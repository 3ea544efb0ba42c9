// What the hosts of trusted clusters do use: whether it is what they should, and making it so.

#include "actors/coordinator/api/documents.hpp"
#include "actors/coordinator/changes/service_removal.hpp"
#include "actors/coordinator/rooms.hpp"
#include "actors/coordinator/services/drift.hpp"
#include "adapters/text/characters.hpp"
#include "messages/protocol/host/services.hpp"
#include "messages/protocol/impact/consent.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;
using p = privilege;

namespace {

/// ti:NetworkAddress as parameters of a GET: its members.
result<network_address> address_in(const http::request& r) {
  network_address out;
  const auto hostname = r.query.find("hostname");
  if (hostname == r.query.end() || hostname->second.empty())
    return field_error(errc::invalid_argument, "hostname", "expected the host name of a service");
  out.hostname = hostname->second;
  const auto port = r.query.find("port");
  if (port == r.query.end())
    return out;
  out.port = text::number_of<std::uint16_t>(port->second).value_or(0);
  if (out.port == 0)
    return field_error(errc::invalid_argument, "port", "expected a number from 1 to 65535");
  return out;
}

/// A cluster whose hosts have services applied, or might have.
result<std::string> cluster_of_hosts(const inventory& known, const call& c) {
  const auto id = c.at("cluster");
  if (known.cluster(id, cluster_type::trust_authority))
    return field_error(errc::invalid_argument, "cluster",
                       "expected a cluster of hosts, not of a trust authority's nodes");
  CUSTOS_TRY(const auto found, known.cluster(id, cluster_type::trusted));
  return found.id;
}

bool wants_contents(const http::request& r) {
  const auto deep = r.query.find("deep");
  return deep != r.query.end() && deep->second == "true";
}

/// What a survey is to tell.
using survey_answer = std::function<result<reply>(const drift_report&)>;

/// `read` says what a request wants to know; `deep`: the hosts' contents are read whatever
/// fingerprint they show.
void add_survey(operations& to, const rooms& in, row about,
                std::function<result<survey_answer>(const http::request&)> read,
                bool deep = false) {
  to.survey(
      std::move(about),
      [&in, read](call& c) -> result<survey_answer> {
        CUSTOS_CHECK(cluster_of_hosts(*in.known, c));
        return read(c.request);
      },
      [&in, deep](call& c, const survey_answer& answer) -> async<reply> {
        CUSTOS_CO_TRY(
            const auto seen,
            co_await in.trusted.survey(c.run, c.at("cluster"), deep || wants_contents(c.request)));
        co_return answer(seen);
      });
}

survey_answer answer_with(boost::json::object (drift_report::*part)() const) {
  return [part](const drift_report& seen) { return result<reply>((seen.*part)()); };
}

/// Returns whether every host reports that it has no services, and none is going to get them back.
later<bool> is_stripped(const rooms& in, std::string cluster) {
  if (const auto desired = in.known->desired(cluster);
      !desired.follows.empty() || desired.minimum_revision != 0)
    co_return false;
  http::call get("GET", "/host/v1/services");
  const auto answers = co_await in.calls.all(nullptr, in.known->members(cluster), std::move(get));
  co_return std::ranges::all_of(answers, [](const target_outcome& one) {
    const auto services = one.ok ? host::read_services(one.body) : error();
    return services && services->attestation.empty() && services->kms.empty();
  });
}

/// Remediation and removal of the applied configuration, of one kind of services or both.
void add_applied(operations& to, const rooms& in, const std::string& path,
                 const std::string& service, std::optional<service_type> only) {
  const auto cluster = [&in](call& c) { return cluster_of_hosts(*in.known, c); };
  to.change({"PATCH", path, service + ".update", p::manage_trusted_hosts,
             "Applies the desired services on every host"},
            cluster, [&in, only](call& c, const std::string& id) -> async<reply> {
              CUSTOS_CO_TRY(auto said,
                            co_await in.trusted.remediate(c.run, id, in.known->members(id), only));
              co_return c.ends_with(std::move(said));
            });
  to.change({"DELETE", path, service + ".delete", p::manage_trusted_hosts,
             "Removes the applied services from every host, and keeps the desired ones"},
            cluster, [&in, only](call& c, const std::string& id) -> async<reply> {
              // For VMware's clients, which send no such header, every host is called anyway.
              if (!c.request.header_value(protocol::confirm_header).empty() && !c.runs_again())
                if (co_await is_stripped(in, id))
                  co_return reply();
              CUSTOS_CO_CHECK(co_await confirm_loss_of_services(in, c, id));
              CUSTOS_CO_CHECK(in.following.end(id)); // It would restore the services.
              CUSTOS_CO_TRY(auto said,
                            co_await in.trusted.strip(c.run, id, in.known->members(id), only));
              co_return c.ends_with(std::move(said));
            });
}

/// One kind of services.
void add_applied_services(operations& to, const rooms& in, const std::string& path,
                          service_type type) {
  const auto service = "ti.tc." + to_string(type) + ":ServicesAppliedConfig";
  add_applied(to, in, path, service, type);
  add_survey(to, in,
             {"POST", path + "?action=query", service + ".list", p::read_trusted_hosts,
              "The health of each service that is desired or applied on hosts"},
             [type](const http::request& r) -> result<survey_answer> {
               CUSTOS_TRY(const auto filter, read_applied_filter(r.body));
               return survey_answer([type, filter](const drift_report& seen) {
                 return result<reply>(seen.summaries(type, filter));
               });
             });
  add_survey(
      to, in,
      {"GET", path, service + ".get", p::read_trusted_hosts,
       "One service, with the hosts on which it differs"},
      [type](const http::request& r) -> result<survey_answer> {
        CUSTOS_TRY(const auto address, address_in(r));
        return survey_answer([type, address](const drift_report& seen) -> result<reply> {
          CUSTOS_TRY(const auto one, seen.info(type, address));
          return reply(one);
        });
      },
      true);
}

} // namespace

void add_applied_config_operations(operations& to, const rooms& in) {
  const std::string trusted = "/vcenter/trusted-infrastructure/trusted-clusters/{cluster}/";
  const std::string end = "services-applied-config";
  add_applied(to, in, trusted + end, "ti.tc:ServicesAppliedConfig", std::nullopt);
  add_survey(to, in,
             {"GET", trusted + end, "ti.tc:ServicesAppliedConfig.get", p::read_trusted_hosts,
              "Whether every host has the desired services"},
             [](const http::request&) { return result(answer_with(&drift_report::cluster_info)); });
  for (const auto type : service_types)
    add_applied_services(to, in, trusted + to_string(type) + "/" + end, type);
  const std::string own = "/custos/v1/clusters/{cluster}";
  add_survey(to, in,
             {"GET", own + "/drift", "custos:Clusters.drift", p::read_trusted_hosts,
              "Lists the differences between the desired and the applied services of each host"},
             [](const http::request&) { return result(answer_with(&drift_report::whole)); });
  to.change(
      {"POST", own + "/members/{member}/remediate", "custos:Members.remediate",
       p::manage_trusted_hosts, "Applies the desired services on one host"},
      [&in](call& c) -> result<member> {
        CUSTOS_TRY(const auto cluster, cluster_of_hosts(*in.known, c));
        return member_named(in.known->members(cluster), c.at("member"));
      },
      [&in](call& c, const member& host) -> async<reply> {
        CUSTOS_CO_TRY(auto said, co_await in.trusted.remediate(c.run, host.cluster,
                                                               std::vector<member>(1, host)));
        co_return c.ends_with(std::move(said));
      });
}

} // namespace custos::coordinator
