#include "cli/cluster/site_backup.hpp"

#include "adapters/files/files.hpp"
#include "cli/cluster/backup_files.hpp"
#include "cli/cluster/listings.hpp"
#include "cli/commands.hpp"
#include "cli/disaster/recovery_setup.hpp"
#include "cli/providers/native_confirmation.hpp"
#include "cli/warn.hpp"

#include <boost/json.hpp>
#include <cstdlib>

namespace custos::cli {

namespace bj = boost::json;

namespace {

/// Creates the folder, and returns the start of both file names, which no earlier backup has.
result<std::string> new_backup_stem(std::string folder) {
  if (const char* const home = std::getenv("HOME"); folder.empty() && home != nullptr)
    folder = std::string(home) + "/custos-backups";
  if (const auto failed = files::make_folders(folder))
    return field_error(errc::storage_failure, "--out",
                       "the folder \"" + folder + "\" cannot be created: " + failed.message());
  return folder + "/" + backup_time_stamp() + "-" + crypto::hex(crypto::random_bytes(2));
}

/// Calls `attempt` with the nodes of the inventory in turn, until one delivers a backup.
template <class Attempt>
auto through_any_node(session& s, const Attempt& attempt) -> decltype(attempt(s, "")) {
  CUSTOS_TRY(const auto nodes, read_members(s, cluster_path(s, cluster_kind::trust_authority)));
  auto failure = make_error(errc::not_found, "the inventory has no node. Add one with `custos "
                                             "inventory add-member`");
  for (const auto& node : nodes) {
    session download(s.options());
    auto made = attempt(download, node.url);
    if (made)
      return made;
    failure = made.failure();
  }
  return failure;
}

result<void> back_up_for_recipient(session& s, const backup_request& wanted,
                                   const std::string& stem) {
  CUSTOS_CHECK(through_any_node(s, [&](session& download, const std::string& node) {
    return create_backup(download, {node, false, false, stem + cluster_backup_ending,
                                    wanted.passphrase_file, wanted.recipient});
  }));
  session download(s.options());
  CUSTOS_CHECK(create_backup(
      download, {"", true, false, stem + coordinator_backup_ending, "", wanted.recipient}));
  warn("No native key was confirmed, because this command has not opened the backup. Run "
       "`custos provider confirm-backup` with the recipient's private key.");
  return {};
}

/// Returns who can open a backup of the site that has no recipient.
result<std::vector<backup::addressee>> site_addressees(session& s, const backup_request& wanted) {
  CUSTOS_TRY(const auto site_key, read_recovery_key(s));
  auto out = wanted.passphrases;
  if (site_key)
    out.emplace_back(site_key);
  if (out.empty())
    return no_way_to_open_backup();
  return out;
}

/// Returns the names of the native providers whose keys were confirmed.
result<bj::array> back_up_and_confirm(session& s, const std::vector<backup::addressee>& to,
                                      const std::string& stem) {
  const auto file = stem + cluster_backup_ending;
  CUSTOS_TRY(const auto saved, through_any_node(s, [&](session& download, const std::string& node) {
               return save_backup(download, {node, cluster_backup_path}, to, file);
             }));
  session download(s.options());
  CUSTOS_CHECK(
      save_backup(download, {"", coordinator_backup_path}, to, stem + coordinator_backup_ending));
  CUSTOS_TRY(const auto* const content, cluster_content_of(saved, file));
  bj::array out;
  for (const auto& provider : content->state.all(object_kind::key_provider)) {
    if (std::get<key_provider>(provider->value).primary_keys.empty())
      continue;
    CUSTOS_CHECK(confirm_native_keys(s, provider->name, *content, file));
    out.emplace_back(provider->name);
  }
  return out;
}

} // namespace

std::string backup_time_stamp() {
  auto out = timestamp(runtime::system_clock_source()());
  std::erase_if(out, [](char c) { return c == '-' || c == ':'; });
  return out;
}

result<backup_request> checked_site_backup(backup_request wanted) {
  if (wanted.out.ends_with(".custos-backup"))
    return field_error(errc::invalid_argument, "--out",
                       wanted.out + " is the name of a single backup. Add --node or "
                                    "--from-coordinator, or name a folder for both");
  if (!wanted.passphrase_file.empty() && !wanted.recipient.empty())
    return field_error(errc::invalid_argument, "--passphrase-file",
                       "expected either --passphrase-file or --recipient");
  if (!wanted.passphrase_file.empty() && wanted.passphrases.empty()) {
    CUSTOS_TRY(wanted.passphrases, addressees_of_passphrase(wanted.passphrase_file));
  }
  return wanted;
}

result<bj::object> write_site_backup(session& s, const backup_request& given) {
  CUSTOS_CHECK(s.without_task());
  CUSTOS_TRY(const auto wanted, checked_site_backup(given));
  CUSTOS_CHECK(s.cluster(cluster_kind::trust_authority)); // No file is made without a server.
  std::vector<backup::addressee> to;
  if (wanted.recipient.empty()) {
    CUSTOS_TRY(to, site_addressees(s, wanted));
  }
  CUSTOS_TRY(const auto stem, new_backup_stem(wanted.out));
  bj::object out{{"cluster", stem + cluster_backup_ending},
                 {"coordinator", stem + coordinator_backup_ending}};
  if (wanted.recipient.empty()) {
    if (!wanted.passphrase_file.empty())
      out["passphrase_file"] = wanted.passphrase_file;
    CUSTOS_TRY(out["confirmed_providers"], back_up_and_confirm(s, to, stem));
  } else {
    CUSTOS_CHECK(back_up_for_recipient(s, wanted, stem));
  }
  return out;
}

result<bj::object> back_up_site(session& s, const backup_request& wanted) {
  CUSTOS_TRY(auto out, write_site_backup(s, wanted));
  const auto file = text_in(out, "cluster").value_or("");
  const auto stem = file.substr(0, file.rfind(cluster_backup_ending));
  s.say("Copy " + stem + "-* to another machine. If this one is lost, so is the backup.");
  return out;
}

} // namespace custos::cli
