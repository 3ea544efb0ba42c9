#include "actors/coordinator/services/trusted_clusters.hpp"

#include "adapters/json/member.hpp"
#include "messages/protocol/host/services.hpp"
#include "messages/protocol/host_report.hpp"

#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;
using json::text_of;

namespace {

constexpr std::size_t host_answer_bytes_max = 1U << 20U;
const std::string services_path = "/host/v1/services";
const std::string status_path = "/host/v1/status";

host_survey read_status(const target_outcome& o) {
  host_survey out;
  out.host = o.target;
  if (!o.ok) {
    out.problem = o.message;
    return out;
  }
  const auto status = answered_object(o, host_answer_bytes_max).value_or(bj::object());
  const auto revision = protocol::member_in<&protocol::host_report::services_revision>(status);
  if (!revision) {
    out.problem = "unexpected answer: expected a host's status";
    return out;
  }
  out.revision = *revision;
  out.fingerprint =
      protocol::member_in<&protocol::host_report::services_fingerprint>(status).value_or("");
  return out;
}

/// Goes into what the status said, if it was asked for.
void read_contents(const target_outcome& o, host_survey& into) {
  auto services = o.ok ? host::read_services(o.body)
                       : result<host_services>(make_error(errc::unavailable, o.message));
  if (o.status == http_status_of(errc::not_found))
    services = host_services{}; // a host that was never configured
  if (!services) {
    into.problem = o.ok ? "unexpected answer: expected its services: " + services.failure().message
                        : services.failure().message;
    return;
  }
  into.revision = services->revision;
  const auto shown = answered_object(o, host_answer_bytes_max);
  const auto claim = shown ? text_of(*shown, "fingerprint") : std::string();
  if (!claim.empty())
    into.fingerprint = claim;
  else if (into.fingerprint.empty())
    into.fingerprint = host::services_fingerprint(*services);
  into.contents = *std::move(services);
}

/// A host that took something else than it was sent, or says so, has not taken it.
void judge(target_outcome& o, std::uint64_t revision, const std::string& fingerprint) {
  if (!o.ok)
    return;
  const auto answer = answered_object(o, host_answer_bytes_max);
  const auto* const of = answer ? answer->if_contains("revision") : nullptr;
  const auto shown = answer ? text_of(*answer, "fingerprint") : std::string();
  if (of == nullptr || !of->is_int64() || shown.empty())
    o.message = "answered with something else than a revision and a fingerprint";
  else if (static_cast<std::uint64_t>(of->get_int64()) != revision)
    o.message = "answered with another revision than that of what it was sent";
  else if (!fingerprint.empty() && shown != fingerprint)
    o.message = "answered with another fingerprint than that of what it was sent";
  o.ok = o.message.empty();
}

void keep(std::optional<service_type> only, apply_host_services& what) {
  if (only == service_type::attestation)
    what.kms.reset();
  if (only == service_type::kms)
    what.attestation.reset();
}

} // namespace

result<host_services> trusted_clusters::desired_by(const std::string& cluster) const {
  const auto desired = ports_.known->desired(cluster);
  apply_host_services out{ports_.known->id(), desired.revision, std::vector<used_service>{},
                          std::vector<used_service>{}};
  for (const auto& id : desired.attestation) {
    CUSTOS_TRY(const auto s, ports_.known->service(service_type::attestation, id));
    out.attestation->push_back(used_by_hosts(s));
  }
  for (const auto& id : desired.kms) {
    CUSTOS_TRY(const auto s, ports_.known->service(service_type::kms, id));
    out.kms->push_back(used_by_hosts(s));
  }
  return host::read_services(host::apply_document(out)); // in the order that hosts keep
}

result<desired_services>
trusted_clusters::renew(const task_ptr& run, const std::string& cluster,
                        const std::function<result<void>(desired_services&)>& change) const {
  auto next = ports_.known->desired(cluster);
  if (run && run->again() && next.task == run->id())
    return next;
  if (change)
    CUSTOS_CHECK(change(next));
  next.task = run ? run->id() : std::string();
  return ports_.known->set_desired(cluster, std::move(next), ports_.now());
}

later<target_outcomes> trusted_clusters::apply(task_ptr run, std::vector<member> hosts,
                                               apply_host_services what) const {
  // Where one kind stays as it is, what the host has in the end is not known here.
  const auto fingerprint = what.attestation && what.kms
                               ? host::services_fingerprint({{}, 0, *what.attestation, *what.kms})
                               : std::string();
  auto said = co_await calls_.all(std::move(run), std::move(hosts),
                                  {"PUT", services_path, host::apply_document(what)});
  for (auto& one : said)
    judge(one, what.revision, fingerprint);
  co_return said;
}

async<target_outcomes>
trusted_clusters::change(task_ptr run, std::string cluster,
                         std::function<result<void>(desired_services&)> change) const {
  CUSTOS_CO_CHECK(renew(run, cluster, change));
  CUSTOS_CO_TRY(const auto desired, desired_by(cluster));
  apply_host_services what{desired.coordinator, desired.revision, desired.attestation, desired.kms};
  co_return co_await apply(run, ports_.known->members(cluster), std::move(what));
}

async<target_outcomes> trusted_clusters::remediate(task_ptr run, std::string cluster,
                                                   std::vector<member> hosts,
                                                   std::optional<service_type> only) const {
  CUSTOS_CO_CHECK(renew(run, cluster, {}));
  CUSTOS_CO_TRY(const auto desired, desired_by(cluster));
  apply_host_services what{desired.coordinator, desired.revision, desired.attestation, desired.kms};
  keep(only, what);
  co_return co_await apply(run, std::move(hosts), std::move(what));
}

async<target_outcomes> trusted_clusters::strip(task_ptr run, std::string cluster,
                                               std::vector<member> hosts,
                                               std::optional<service_type> only) const {
  CUSTOS_CO_TRY(const auto renewed, renew(run, cluster, {}));
  apply_host_services nothing{ports_.known->id(), renewed.revision, std::vector<used_service>(),
                              std::vector<used_service>()};
  keep(only, nothing);
  co_return co_await apply(run, std::move(hosts), std::move(nothing));
}

async<target_outcomes> trusted_clusters::resend(std::string cluster,
                                                std::vector<member> hosts) const {
  CUSTOS_CO_TRY(const auto desired, desired_by(cluster));
  apply_host_services what{desired.coordinator, desired.revision, desired.attestation, desired.kms};
  co_return co_await apply(nullptr, std::move(hosts), std::move(what));
}

later<std::map<std::string, std::uint64_t>>
trusted_clusters::revisions_of(std::vector<member> hosts) const {
  const auto answers = co_await calls_.all(nullptr, std::move(hosts), {"GET", status_path});
  std::map<std::string, std::uint64_t> out;
  for (const auto& answer : answers)
    if (const auto status = read_status(answer); status.problem.empty())
      out[answer.target] = status.revision;
  co_return out;
}

async<drift_report> trusted_clusters::survey(task_ptr run, std::string cluster, bool deep) const {
  CUSTOS_CO_TRY(const auto desired, desired_by(cluster));
  const auto hosts = ports_.known->members(cluster);
  const auto wanted = host::services_fingerprint(desired);
  std::map<std::string, host_survey> seen;
  std::vector<member> differ; // those whose contents are read
  if (deep) {
    differ = hosts;
    for (const auto& h : hosts)
      seen[h.id].host = h.id;
  } else {
    for (const auto& o : co_await calls_.all(run, hosts, {"GET", status_path}))
      seen[o.target] = read_status(o);
    for (const auto& h : hosts)
      if (const auto& one = seen[h.id]; one.problem.empty() && one.fingerprint != wanted)
        differ.push_back(h);
  }
  for (const auto& o : co_await calls_.all(run, differ, {"GET", services_path}))
    read_contents(o, seen[o.target]);
  std::vector<host_survey> all;
  for (auto& [id, one] : seen)
    all.push_back(std::move(one));
  co_return drift_report(cluster, desired, std::move(all));
}

} // namespace custos::coordinator
