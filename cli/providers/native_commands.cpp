// custos provider rotate, retire, confirm-backup: the primary keys of providers.

#include "actors/keyprovider/native_keys.hpp"
#include "cli/cluster/backup_files.hpp"
#include "cli/commands.hpp"
#include "cli/impact/announcement.hpp"
#include "cli/providers/native_confirmation.hpp"
#include "cli/providers/provider_paths.hpp"
#include "cli/warn.hpp"
#include "cluster/secrets/sealing.hpp"
#include "messages/protocol/keyprovider/retirement.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::cli {

namespace bj = boost::json;

result<std::vector<std::string>> current_keys(session& s, const std::string& name) {
  CUSTOS_TRY(const auto info, s.ask("GET", below(contract_providers(s), "/" + segment(name))));
  const auto* const ours = member_of(info, "custos");
  const auto* const keys = ours == nullptr ? nullptr : member_of(*ours, "primary_keys");
  if (keys == nullptr || !keys->is_array())
    return field_error(errc::invalid_argument, "name",
                       "expected a native provider: the keys of " + name + " are on key servers");
  std::vector<std::string> out;
  for (const auto& key : keys->get_array())
    if (auto id = text_in(key, "id"))
      out.push_back(*std::move(id));
  return out;
}

namespace {

/// Ids of the keys that the backup holds: each was opened with what is in the backup alone, and is
/// the key that its id says.
result<std::vector<std::string>> keys_in(const backup::cluster_content& content,
                                         const std::string& name) {
  const auto* const found = content.state.find(object_kind::key_provider, name);
  if (found == nullptr)
    return field_error(errc::not_found, name, "the backup has no such provider");
  const auto& provider = std::get<key_provider>(found->value);
  const cluster::sealer seals(content.data_keys);
  std::vector<std::string> out;
  for (const auto& key : provider.primary_keys) {
    CUSTOS_TRY(const auto opened, seals.open(key.key, cluster::primary_key_use(name, key.id)));
    if (keyprovider::native_key_id(opened) != key.id)
      return field_error(errc::corrupted, name,
                         "primary key " + key.id + " of the backup is another key than it says");
    out.push_back(key.id);
  }
  return out;
}

struct confirm_arguments {
  std::string name;
  std::string file;
  opener_arguments with;
};

result<bj::object> confirm_backup(session& s, const confirm_arguments& a) {
  CUSTOS_TRY(const auto opened, open_backup(a.file, a.with));
  CUSTOS_TRY(const auto* const content, cluster_content_of(opened, a.file));
  CUSTOS_TRY(const auto held, confirm_native_keys(s, a.name, *content, a.file));
  return bj::object{{"backup", opened.head.about.id},
                    {"confirmed", bj::array(held.begin(), held.end())}};
}

struct key_arguments {
  std::string name;
  std::string key;
  std::uint32_t days = keyprovider::idle_days_default;
  bool force = false;
};

result<void> rotate_primary_key(session& s, const std::string& name) {
  CUSTOS_TRY(const auto answer,
             s.ask("POST", below(own_providers(s), "/" + segment(name) + "/primary-key")));
  s.show(answer);
  if (current_keys(s, name))
    warn("the new primary key is not used until it is in a backup. Run `custos backup create`.");
  return {};
}

result<bj::value> retire_primary_key(session& s, const key_arguments& a) {
  return s.ask("DELETE", below(own_providers(s),
                               "/" + segment(a.name) + "/primary-keys/" + segment(a.key) +
                                   (a.force ? "?force=true" : "?days=" + std::to_string(a.days))));
}

} // namespace

result<std::vector<std::string>> confirm_native_keys(session& s, const std::string& name,
                                                     const backup::cluster_content& content,
                                                     const std::string& file) {
  CUSTOS_TRY(auto held, keys_in(content, name));
  CUSTOS_TRY(const auto present, current_keys(s, name));
  std::erase_if(held, [&present](const std::string& id) {
    return std::find(present.begin(), present.end(), id) == present.end();
  });
  if (held.empty())
    return field_error(errc::invalid_argument, file,
                       "the backup holds no primary key that " + name +
                           " has now: make a new backup");
  CUSTOS_CHECK(s.ask("POST",
                     below(own_providers(s), "/" + segment(name) + "/primary-keys/confirm-backup"),
                     bj::object{{"keys", bj::array(held.begin(), held.end())}}));
  return held;
}

void add_primary_key_commands(command_set& commands, CLI::App* group) {
  const auto [rotate, n] =
      commands.command(group, "rotate",
                       "Create a new primary key. With key servers it is used at once; a native "
                       "provider uses it once a backup is confirmed to contain it",
                       rotate_primary_key);
  rotate->add_option("name", n, "Name of the provider")->required();

  const auto [retire, k] = commands.command(group, "retire",
                                            "Delete an old primary key of a native provider if no "
                                            "host needs it any more; exit code 75: not yet",
                                            retire_primary_key);
  retire->add_option("name", k.name, "Name of the provider")->required();
  retire->add_option("--key", k.key, "Id of the key, as shown by `custos provider show`")
      ->required();
  add_number(retire, "--days", k.days, 1U, keyprovider::idle_days_max,
             "Number of days for which no host may have needed the key");
  retire
      ->add_flag(
          "--force", k.force,
          "Delete the key even if hosts need it: everything still encrypted under it is lost")
      ->excludes("--days");
  add_yes_flag(retire);

  const auto [confirm, b] = commands.command(
      group, "confirm-backup",
      "Check that a backup contains the provider's primary keys, and let the cluster use them",
      confirm_backup);
  confirm->add_option("name", b.name, "Name of the native provider")->required();
  add_file(confirm, "file", b.file, "Backup file")->required();
  b.with.add_to(confirm);
}

} // namespace custos::cli
