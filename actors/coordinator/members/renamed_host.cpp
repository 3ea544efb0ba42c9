#include "actors/coordinator/members/renamed_host.hpp"

#include "adapters/json/json.hpp"
#include "adapters/json/member.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

struct id_change {
  std::string from, to;
};

/// Where a host group or a key provider names hosts; null: nowhere.
bj::array* host_list_in(bj::object& document) {
  auto* const access = document.if_contains("access");
  auto* const holder = access == nullptr ? &document : access->if_object();
  auto* const list = holder == nullptr ? nullptr : holder->if_contains("hosts");
  return list == nullptr ? nullptr : list->if_array();
}

/// Whether the old id was there.
bool rename_in(bj::object& document, const id_change& id) {
  auto* const hosts = host_list_in(document);
  if (hosts == nullptr)
    return false;
  const auto old = std::find(hosts->begin(), hosts->end(), bj::value(id.from));
  if (old == hosts->end())
    return false;
  hosts->erase(old);
  if (std::find(hosts->begin(), hosts->end(), bj::value(id.to)) == hosts->end())
    hosts->emplace_back(id.to);
  return true;
}

async<> rename_in_all(const cluster_nodes& nodes, std::string kind, const id_change& id) {
  CUSTOS_CO_TRY(const auto all, co_await nodes.read_all(kind));
  for (const auto& one : all.objects) {
    auto document = json::parsed_object(one.document);
    if (!document || !rename_in(*document, id))
      continue;
    CUSTOS_CO_CHECK(co_await nodes.edit(kind, one.name, [&id](bj::object& present) {
      rename_in(present, id);
      return result<void>();
    }));
  }
  co_return result<void>();
}

/// One that is there was written before.
async<> create_if_missing(const cluster_nodes& nodes, std::string kind, std::string name,
                          std::string document) {
  auto made = co_await nodes.create(kind, name, document);
  if (!made && made.failure().code == errc::already_exists)
    co_return result<void>();
  co_return made;
}

} // namespace

later<target_outcomes> forget_host(const cluster_nodes& nodes, std::string host) {
  auto said = co_await nodes.ask_all({"DELETE", "/attestation/v1/hosts/" + host});
  const bool somewhere = std::any_of(said.begin(), said.end(), [](const auto& o) { return o.ok; });
  for (auto& one : said) // a node that never saw it has nothing to forget
    one.ok = one.ok || (somewhere && one.status == 404);
  co_return said;
}

async<> rename_host(cluster_nodes nodes, std::string from, std::string to) {
  const id_change id{from, to};
  CUSTOS_CO_TRY(auto binding, co_await nodes.read_if_there("hosts", id.from));
  CUSTOS_CO_TRY(const auto taken, co_await nodes.read_if_there("hosts", id.to));
  if (json::is_true(binding, "quarantined"))
    co_return field_error(errc::forbidden, "member",
                          "the host is in quarantine: lift that first, or remove the host");
  if (!binding.empty() && !taken.empty())
    co_return field_error(errc::already_exists, "/id",
                          "host " + id.to +
                              " is bound to another TPM: `custos host forget` takes that back");
  CUSTOS_CO_CHECK(co_await rename_in_all(nodes, "host-groups", id));
  CUSTOS_CO_CHECK(co_await rename_in_all(nodes, "key-providers", id));
  if (binding.empty())
    co_return result<void>(); // the host never attested, or all is done
  CUSTOS_CO_TRY(auto boots, co_await nodes.read_if_there("host-boots", id.from));
  if (!boots.empty()) {
    boots["revision"] = 1; // the first of its name
    CUSTOS_CO_CHECK(co_await create_if_missing(nodes, "host-boots", id.to, bj::serialize(boots)));
  }
  // A TPM is bound to one id at a time.
  const auto forgotten = co_await forget_host(nodes, id.from);
  if (std::ranges::none_of(forgotten, &target_outcome::ok))
    if (auto failed = failure_of(forgotten))
      co_return *std::move(failed);
  co_return co_await create_if_missing(nodes, "hosts", id.to, bj::serialize(binding));
}

} // namespace custos::coordinator
