#include "runtime/cli/cluster/site_backup.hpp"

#include "adapters/crypto/secret_encoding.hpp"
#include "adapters/files/files.hpp"
#include "runtime/cli/cluster/backup_files.hpp"
#include "runtime/cli/commands.hpp"
#include "runtime/cli/providers/native_confirmation.hpp"
#include "runtime/cli/setup/context.hpp"

#include <array>
#include <boost/json.hpp>
#include <cstdlib>
#include <ctime>
#include <iostream>

namespace custos::cli {

namespace bj = boost::json;

namespace {

constexpr std::size_t generated_passphrase_bytes = 24;

/// Returns the file of the default passphrase, and creates it if it does not exist.
result<std::string> default_passphrase_file() {
  CUSTOS_TRY(const auto folder, settings_folder());
  const auto file = folder / backup_passphrase_name;
  std::error_code unreadable;
  if (std::filesystem::exists(file, unreadable))
    return file.string();
  if (const auto failed = files::make_folders(folder))
    return field_error(errc::storage_failure, folder, "cannot be created: " + failed.message());
  const auto phrase = crypto::base64url_of(crypto::random_secret(generated_passphrase_bytes));
  CUSTOS_CHECK(files::create_file(file, phrase.reveal_secret(), 0600));
  std::cerr << "Created the passphrase " << file.string()
            << ". No backup opens without it, so keep a copy on another machine.\n";
  return file.string();
}

/// Creates the folder, and returns the start of both file names, which no earlier backup has.
result<std::string> new_backup_stem(std::string folder) {
  if (const char* const home = std::getenv("HOME"); folder.empty() && home != nullptr)
    folder = std::string(home) + "/custos-backups";
  if (const auto failed = files::make_folders(folder))
    return field_error(errc::storage_failure, "--out",
                       "the folder \"" + folder + "\" cannot be created: " + failed.message());
  const std::time_t now = runtime::system_clock_source()();
  std::tm utc{};
  std::array<char, 32> time{};
  std::strftime(time.data(), time.size(), "%Y%m%dT%H%M%SZ", ::gmtime_r(&now, &utc));
  return folder + "/" + time.data() + "-" + crypto::hex(crypto::random_bytes(2));
}

/// Tries the nodes of the inventory in turn until one delivers a backup.
result<void> back_up_cluster(session& s, backup_request request) {
  CUSTOS_TRY(const auto nodes,
             s.ask("GET", below(cluster_path(s, cluster_kind::trust_authority), "/members")));
  auto failure = make_error(errc::not_found, "the inventory has no node. Add one with `custos "
                                             "inventory add-member`");
  for (const auto& node : nodes.is_array() ? nodes.get_array() : bj::array()) {
    request.node = text_in(node, "url").value_or("");
    session download(s.options());
    const auto made = create_backup(download, request);
    if (made)
      return {};
    failure = made.failure();
  }
  return failure;
}

/// Returns the names of the native providers whose keys were confirmed.
result<bj::array> confirm_all_native_keys(session& s, const backup_request& made) {
  CUSTOS_TRY(const auto opened, open_backup(made.out, {made.passphrase_file, ""}));
  CUSTOS_TRY(const auto* const content, cluster_content_of(opened, made.out));
  bj::array out;
  for (const auto& provider : content->state.all(object_kind::key_provider)) {
    if (std::get<key_provider>(provider->value).primary_keys.empty())
      continue;
    CUSTOS_CHECK(confirm_native_keys(s, provider->name, *content, made.out));
    out.emplace_back(provider->name);
  }
  return out;
}

} // namespace

result<bj::object> back_up_site(session& s, const backup_request& wanted) {
  CUSTOS_CHECK(s.without_task());
  if (wanted.out.ends_with(".custos-backup"))
    return field_error(errc::invalid_argument, "--out",
                       wanted.out + " is the name of a single backup. Add --node or "
                                    "--from-coordinator, or name a folder for both");
  CUSTOS_CHECK(s.cluster(cluster_kind::trust_authority)); // No file is made without a server.
  auto cluster = wanted;
  if (cluster.passphrase_file.empty() && cluster.recipient.empty()) {
    CUSTOS_TRY(cluster.passphrase_file, default_passphrase_file());
  }
  CUSTOS_TRY(const auto stem, new_backup_stem(wanted.out));
  auto coordinator = cluster;
  cluster.out = stem + "-cluster.custos-backup";
  coordinator.out = stem + "-coordinator.custos-backup";
  coordinator.from_coordinator = true;
  CUSTOS_CHECK(back_up_cluster(s, cluster));
  session download(s.options());
  CUSTOS_CHECK(create_backup(download, coordinator));
  bj::object out{{"cluster", cluster.out}, {"coordinator", coordinator.out}};
  if (cluster.passphrase_file.empty()) {
    s.say("No native key was confirmed, because only the recipient can open the backup. Run "
          "`custos provider confirm-backup` with its private key.");
  } else {
    out["passphrase_file"] = cluster.passphrase_file;
    CUSTOS_TRY(out["confirmed_providers"], confirm_all_native_keys(s, cluster));
  }
  s.say("Copy " + stem + "-* to another machine. If this one is lost, so is the backup.");
  return out;
}

} // namespace custos::cli
