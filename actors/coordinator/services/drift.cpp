#include "actors/coordinator/services/drift.hpp"

#include "actors/coordinator/api/documents.hpp"
#include "actors/coordinator/api/filter.hpp"
#include "actors/coordinator/status/health.hpp"
#include "messages/protocol/host/services.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <set>

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

/// Of a list for people; how many more there are is said.
constexpr std::size_t details_max = 100;

const std::vector<used_service>& list_of(const host_services& s, service_type type) {
  return type == service_type::attestation ? s.attestation : s.kms;
}

const used_service* find(const std::vector<used_service>& list, const network_address& address) {
  const auto found = std::find_if(list.begin(), list.end(),
                                  [&](const auto& s) { return address_of(s) == address; });
  return found == list.end() ? nullptr : &*found;
}

std::vector<std::string> fields_that_differ(const used_service& a, const used_service& b) {
  std::vector<std::string> out;
  if (a.service != b.service)
    out.emplace_back("service");
  if (a.trusted_ca != b.trusted_ca)
    out.emplace_back("trusted_CA");
  if (a.group != b.group)
    out.emplace_back("group");
  return out;
}

std::string named(service_type type, const used_service& s) {
  return (type == service_type::attestation ? "the attestation service " : "the key service ") +
         to_string(address_of(s));
}

std::string phrase(const deviation& d, const std::string& what) {
  switch (d.how) {
  case difference::missing:
    return "does not have " + what;
  case difference::extra:
    return "has " + what + ", which the cluster does not use";
  case difference::content:
    break;
  }
  return "has " + what + " with another " + joined(d.fields);
}

bj::array messages(std::vector<std::string> details) {
  const auto all = details.size();
  if (all > details_max) {
    details.resize(details_max);
    details.push_back("and " + std::to_string(all - details_max) + " more");
  }
  return messages_of(details);
}

bj::array texts(const std::vector<std::string>& list) {
  bj::array out;
  for (const auto& text : list)
    out.emplace_back(text);
  return out;
}

/// What it shows is not what it has.
bool lies(const host_survey& s) {
  return s.contents && host::services_fingerprint(*s.contents) != s.fingerprint;
}

const std::string lie = "shows another fingerprint than that of its services";

} // namespace

std::string_view to_string(difference how) {
  switch (how) {
  case difference::missing:
    return "MISSING";
  case difference::extra:
    return "EXTRA";
  case difference::content:
    break;
  }
  return "CONTENT";
}

std::vector<deviation> compare(const host_services& desired, const host_services& found) {
  std::vector<deviation> out;
  for (const auto type : service_types) {
    std::vector<deviation> of_type;
    for (const auto& want : list_of(desired, type)) {
      const auto* const has = find(list_of(found, type), address_of(want));
      if (has == nullptr)
        of_type.push_back({type, difference::missing, want, {}});
      else if (*has != want)
        of_type.push_back({type, difference::content, *has, fields_that_differ(want, *has)});
    }
    for (const auto& has : list_of(found, type))
      if (find(list_of(desired, type), address_of(has)) == nullptr)
        of_type.push_back({type, difference::extra, has, {}});
    std::sort(of_type.begin(), of_type.end(), [](const auto& a, const auto& b) {
      return address_of(a.service) < address_of(b.service);
    });
    out.insert(out.end(), of_type.begin(), of_type.end());
  }
  return out;
}

drift_report::drift_report(std::string cluster, host_services desired,
                           std::vector<host_survey> hosts)
    : cluster_(std::move(cluster)), desired_(std::move(desired)),
      fingerprint_(host::services_fingerprint(desired_)), hosts_(hosts.size()) {
  for (auto& one : hosts) {
    if (!one.problem.empty()) {
      unknown_.push_back(std::move(one));
      continue;
    }
    auto deviations = one.contents ? compare(desired_, *one.contents) : std::vector<deviation>{};
    if (!deviations.empty() || lies(one))
      different_.push_back({std::move(one), std::move(deviations)});
  }
}

std::string drift_report::health() const {
  // One that shows another fingerprint and does not say what it has differs all the same.
  const bool differs = std::any_of(unknown_.begin(), unknown_.end(), [&](const auto& u) {
    return !u.fingerprint.empty() && u.fingerprint != fingerprint_;
  });
  if (!different_.empty() || differs)
    return "ERROR";
  return unknown_.empty() ? "OK" : "NONE";
}

bj::object drift_report::cluster_info() const {
  std::vector<std::string> details;
  for (const auto& h : different_) {
    if (lies(h.said))
      details.push_back(h.said.host + ": " + lie);
    for (const auto& d : h.deviations)
      details.push_back(h.said.host + ": " + phrase(d, named(d.type, d.service)));
  }
  for (const auto& u : unknown_)
    details.push_back(u.host + ": " + u.problem);
  const auto warnings = warnings_of(desired_);
  details.insert(details.begin(), warnings.begin(), warnings.end());
  return {{"health", health()}, {"details", messages(std::move(details))}};
}

std::vector<network_address> drift_report::addresses(service_type type) const {
  std::set<network_address> out;
  for (const auto& s : list_of(desired_, type))
    out.insert(address_of(s));
  for (const auto& h : different_)
    for (const auto& d : h.deviations)
      if (d.type == type)
        out.insert(address_of(d.service));
  return {out.begin(), out.end()};
}

drift_report::judged drift_report::judge(service_type type, const network_address& address) const {
  judged out;
  const auto* const wanted = find(list_of(desired_, type), address);
  if (wanted != nullptr)
    out.service = wanted->service;
  std::set<std::string> groups;
  std::set<std::vector<std::string>> anchors;
  for (const auto& h : different_)
    for (const auto& d : h.deviations) {
      if (d.type != type || address_of(d.service) != address)
        continue;
      out.details.push_back(h.said.host + ": " + phrase(d, "it"));
      if (d.how == difference::missing)
        continue;
      if (wanted == nullptr || wanted->group != d.service.group)
        groups.insert(d.service.group);
      if (wanted == nullptr || wanted->trusted_ca != d.service.trusted_ca)
        anchors.insert(d.service.trusted_ca);
    }
  out.groups.assign(groups.begin(), groups.end());
  out.anchors.assign(anchors.begin(), anchors.end());
  if (out.details.empty())
    out.health = unknown_.empty() ? "OK" : "NONE";
  else
    out.health = "ERROR";
  for (const auto& u : unknown_)
    out.details.push_back(u.host + ": " + u.problem);
  return out;
}

bj::array drift_report::summaries(service_type type, const filter& f) const {
  bj::array out;
  for (const auto& address : addresses(type)) {
    if (!lets_pass(f.addresses, address))
      continue;
    const auto one = judge(type, address);
    if (!lets_pass(f.health, one.health))
      continue;
    bj::object summary{{"health", one.health}, {"address", address_json(address)}};
    if (!one.service.empty())
      summary["service"] = one.service;
    out.push_back(std::move(summary));
  }
  return out;
}

result<bj::object> drift_report::info(service_type type, const network_address& address) const {
  const auto known = addresses(type);
  if (std::find(known.begin(), known.end(), address) == known.end())
    return field_error(errc::not_found, "address",
                       "the cluster does not use a service of that address, and no host has one");
  auto one = judge(type, address);
  bj::array anchors;
  for (const auto& chain : one.anchors)
    anchors.push_back(bj::object{{"cert_chain", texts(chain)}});
  bj::object out{{"health", one.health},
                 {"address", address_json(address)},
                 {"groups", texts(one.groups)},
                 {"trustedc_as", std::move(anchors)},
                 {"details", messages(std::move(one.details))}};
  if (!one.service.empty())
    out["service"] = one.service;
  return out;
}

bj::object drift_report::whole() const {
  bj::array different;
  for (const auto& h : different_) {
    bj::array objects;
    for (const auto& d : h.deviations)
      objects.push_back(bj::object{{"kind", to_string(d.type)},
                                   {"address", to_string(address_of(d.service))},
                                   {"service", d.service.service},
                                   {"difference", to_string(d.how)},
                                   {"fields", joined(d.fields)}});
    different.push_back(bj::object{{"host", h.said.host},
                                   {"revision", h.said.revision},
                                   {"fingerprint", h.said.fingerprint},
                                   {"truthful", !lies(h.said)},
                                   {"objects", std::move(objects)}});
  }
  bj::array unknown;
  for (const auto& u : unknown_)
    unknown.push_back(bj::object{{"host", u.host}, {"message", u.problem}});
  return {{"cluster", cluster_},
          {"health", health()},
          {"revision", desired_.revision},
          {"fingerprint", fingerprint_},
          {"hosts", hosts_},
          {"as_desired", hosts_ - different_.size() - unknown_.size()},
          {"different", std::move(different)},
          {"unknown", std::move(unknown)},
          {"warnings", texts(warnings_of(desired_))}};
}

result<drift_report::filter> read_applied_filter(std::string_view body) {
  drift_report::filter f;
  CUSTOS_TRY(auto o, filter_body(body));
  constexpr std::size_t health_values = 3;
  CUSTOS_TRY(const auto items, o.array("health", health_values, true));
  for (const auto& item : items) {
    CUSTOS_TRY(auto text, item.as_string(16));
    if (text != "NONE" && text != "OK" && text != "ERROR")
      return field_error(errc::invalid_argument, "/health/" + std::to_string(f.health.size()),
                         "expected NONE, OK or ERROR");
    f.health.push_back(std::move(text));
  }
  CUSTOS_TRY(f.addresses, read_addresses(o));
  CUSTOS_CHECK(o.finish());
  return f;
}

std::vector<std::string> warnings_of(const host_services& desired) {
  std::set<std::string> groups;
  for (const auto& s : desired.attestation)
    groups.insert(s.group);
  std::vector<std::string> out;
  for (const auto& s : desired.kms)
    if (groups.count(s.group) == 0)
      out.push_back("the key service " + to_string(address_of(s)) +
                    " takes tokens of the group \"" + s.group +
                    "\" only, and the cluster uses no attestation service of that group");
  if (groups.size() > 1)
    out.push_back("the attestation services are of " + std::to_string(groups.size()) +
                  " groups: a host uses the key services of the group that attested it");
  return out;
}

} // namespace custos::coordinator
