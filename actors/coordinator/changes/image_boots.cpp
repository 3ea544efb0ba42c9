#include "actors/coordinator/changes/image_boots.hpp"

#include "actors/coordinator/changes/guard.hpp"
#include "actors/coordinator/hosts/judged_hosts.hpp"
#include "adapters/json/json.hpp"
#include "messages/boot_ids.hpp"
#include "messages/checks.hpp"
#include "messages/configuration/editable.hpp"
#include "messages/host_identity.hpp"

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

bj::object without_boots(const bj::object& stored, std::string accepted_boot::*member,
                         const std::string& value) {
  cluster::editable<host_boots> all(stored);
  std::erase_if(all->boots, [&](const accepted_boot& boot) { return boot.*member == value; });
  return all.document();
}

/// Returns the `host-boots` objects that name the image, by host.
async<std::map<std::string, bj::object>> boots_of_image(const cluster_nodes& nodes,
                                                        std::string image) {
  std::map<std::string, bj::object> out;
  list_order order{{}, "host-boots"};
  order.each = [&out, named = R"("image":")" + image + '"'](const kept_object& one) {
    if (one.document.find(named) != std::string::npos)
      out[one.name] = json::parsed_object(one.document).value_or(bj::object());
    return true;
  };
  CUSTOS_CO_CHECK(co_await nodes.list(std::move(order)));
  co_return out;
}

async<> withdraw_announcement(const cluster_nodes& nodes, std::string host, std::string image) {
  http::call get("GET", "/attestation/v1/hosts/" + host);
  const auto answers = co_await nodes.ask_all(std::move(get));
  if (!silent_nodes(answers).empty())
    co_return make_error(errc::unavailable,
                         "a node did not answer, so the boot that it runs is unknown");
  newest_hosts newest;
  for (const auto& one : answers)
    if (const auto entry = answered_object(one))
      newest.add(one.target, *entry, judged_at(*entry));
  for (const auto& [name, seen] : newest.all()) {
    const auto record = protocol::decode<protocol::host_entry>(seen.second);
    const auto id = pending_boot_in(record, std::vector<std::string>(1, image));
    if (id.empty())
      continue;
    if (!shows_running_boot(record.verdict))
      co_return make_error(errc::unavailable, "its last verdict does not show which boot it runs");
    CUSTOS_CO_CHECK(co_await withdraw_boot(nodes, host, id));
    add_warning(
        nodes,
        host + ": the announced boot is withdrawn. After the reboot, run `custos host approve " +
            host + "`.");
  }
  co_return result<void>();
}

async<> send_withdrawal(const cluster_nodes& nodes, std::string path) {
  auto erase = as_guarded({"DELETE", path});
  erase.headers.push_back({"Custos-Consistency", "linearizable"});
  CUSTOS_CO_CHECK(co_await nodes.ask_one(std::move(erase)));
  co_return result<void>();
}

} // namespace

std::string pending_boot_in(const protocol::host_entry& record,
                            const std::vector<std::string>& images) {
  auto boots = record.accepted_boots;
  std::erase_if(boots, [](const accepted_boot& boot) { return !boot.by.empty(); });
  if (boots.empty() || std::find(images.begin(), images.end(), boots.back().image) == images.end())
    return {};
  const auto& id = boots.back().id;
  return record.verdict && names_boot(record.verdict->accepted_boot, id) ? std::string() : id;
}

bool shows_running_boot(const std::optional<host_verdict>& verdict) {
  return verdict && (verdict->accepted || verdict->check == checks::base_image);
}

async<std::vector<change_step>> approvals_lost_with(const cluster_nodes& nodes, std::string image) {
  std::vector<change_step> out;
  CUSTOS_CO_TRY(const bool are_withdrawn, co_await nodes.has_version(cluster_version_identities));
  if (!are_withdrawn)
    co_return out;
  CUSTOS_CO_TRY(const auto all, co_await boots_of_image(nodes, image));
  for (const auto& [host, boots] : all)
    out.push_back(step_of(object_kind::host_boots, host, boots,
                          without_boots(boots, &accepted_boot::image, image)));
  co_return out;
}

async<> withdraw_boot(const cluster_nodes& nodes, std::string host, std::string id) {
  CUSTOS_CO_TRY(const auto stored, co_await nodes.read_if_there("host-boots", host));
  protocol::config_writes writes;
  if (!stored.empty())
    writes.push_back({object_kind::host_boots, host,
                      bj::serialize(without_boots(stored, &accepted_boot::id, id))});
  const guarded_action send = [&] {
    return send_withdrawal(nodes, "/attestation/v1/hosts/" + host + "/boots/" + id);
  };
  co_return co_await pass_guard(nodes, std::move(writes), send);
}

later<void> withdraw_announcements(const cluster_nodes& nodes, std::string image) {
  const auto warn = [&](const std::string& who, const error& why) {
    add_warning(nodes, "the boot that " + who + " announced is still accepted: " + why.message +
                           ". Run `custos image updates " + image + " off`.");
  };
  const auto all = co_await boots_of_image(nodes, image);
  if (!all)
    co_return warn("each host", all.failure());
  for (const auto& [host, boots] : *all)
    if (const auto done = co_await withdraw_announcement(nodes, host, image); !done)
      warn(host, done.failure());
}

} // namespace custos::coordinator
