#include "actors/coordinator/keys/lost_generations.hpp"

#include "actors/coordinator/api/shared.hpp"
#include "actors/coordinator/inventory/member_documents.hpp"
#include "actors/coordinator/servers/site_history.hpp"
#include "adapters/json/member.hpp"
#include "messages/protocol/host_documents.hpp"

namespace custos::coordinator {

namespace {

/// The giver is often a machine that has broken down, and the hand-over must not wait long for it.
constexpr std::chrono::milliseconds giver_patience{3000};

} // namespace

async<bool> add_lost_generations(const rooms& in, std::string host, key_giver& giver) {
  CUSTOS_CO_TRY(const auto stored, in.known->entries());
  giver.is_site_restored =
      std::ranges::count(stored, former_names_key, &rocksdb::kv_entry::key) != 0;
  // An owner that an administrator has named comes with its generation.
  if (!giver.is_site_restored || giver.generation)
    co_return true;
  const auto found = trusted_host(*in.known, host);
  if (!found)
    co_return false;
  std::vector<member> asked(1, *found);
  http::call get("GET", "/host/v1/status");
  const auto answers =
      co_await in.calls.all(nullptr, std::move(asked), std::move(get), giver_patience);
  const auto statuses = statuses_of(cluster_type::trusted, answers,
                                    [](const std::string&) { return std::int64_t{0}; });
  const auto& status = json::object_of(json::object_of(statuses, host),
                                       protocol::name_of<&protocol::member_status::status>);
  const auto held = protocol::member_in<&protocol::host_report::held_keys>(status).value_or(
      std::vector<protocol::held_key>());
  for (const auto& key : held)
    if (const auto owner = parse_host_owner(key.owner); owner && owner->id == giver.tpm)
      giver.reported.insert(owner->generation);
  co_return !status.empty() && held.size() < protocol::reported_volumes_max &&
      !status.contains(protocol::name_of<&protocol::host_report::unreadable_key_files>);
}

} // namespace custos::coordinator
