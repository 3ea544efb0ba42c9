#include "runtime/coordinator/keys/protect_command.hpp"

#include "adapters/files/files.hpp"
#include "cluster/rekey/coordinator_client.hpp"
#include "cluster/rekey/pending_keys.hpp"
#include "cluster/secrets/node_key_environment.hpp"
#include "cluster/store/bootstrap.hpp"
#include "runtime/coordinator/group/data_folder.hpp"
#include "runtime/program/child_process.hpp"

#include <iostream>

namespace custos::runtime {

namespace {

/// Returns the files with the coordinator's private keys, each with its key.
result<std::map<std::filesystem::path, crypto::key>>
read_key_files(const coordinator_options& options, const cluster::key_vault& vault) {
  const std::filesystem::path data_dir = options.data_dir;
  CUSTOS_TRY(auto all, cluster::pending_keys(data_dir).files());
  all.emplace_back(options.client_key);
  for (const auto* const name :
       {"coordinator.key", "principal.key", former_signing_key_name, cluster::rekeyed_key_name})
    if (std::error_code unreadable; std::filesystem::exists(data_dir / name, unreadable))
      all.push_back(data_dir / name);
  std::map<std::filesystem::path, crypto::key> out;
  for (const auto& file : all) {
    CUSTOS_TRY(out[file], vault.read(file));
  }
  return out;
}

/// Root's new files must belong to the user who owns the data directory.
result<void> hand_to_service(const coordinator_options& options, const std::string& folder) {
  CUSTOS_TRY(const bool is_owned, run_program({"chown", "--recursive",
                                               "--reference=" + options.data_dir, "--", folder}));
  if (!is_owned)
    return field_error(errc::storage_failure, folder, "its owner cannot be set. Run this as root");
  return {};
}

result<void> protect_all_keys(const coordinator_options& options,
                              const cluster::node_key_choice& choice) {
  const bool has_group = belongs_to_group(options.data_dir);
  // The open store also keeps the coordinator from starting meanwhile.
  auto store =
      has_group ? open_group_store(options.data_dir) : open_single_store(options.data_dir, "tasks");
  if (!store && store.failure().code == errc::unavailable)
    store.failure().message = "the coordinator is running. Stop it first";
  CUSTOS_CHECK(store);
  CUSTOS_TRY(auto vault, open_key_vault(options));
  CUSTOS_TRY(const auto keys, read_key_files(options, vault));
  CUSTOS_CHECK(vault.change_source(
      {choice, cluster::node_key_access_of(options.tcti, options.node_key_passphrase_file)}));
  CUSTOS_CHECK(hand_to_service(options, cluster::key_vault::folder_beside(options.client_key)));
  for (const auto& [file, key] : keys) {
    CUSTOS_TRY(auto stored, vault.encode(key));
    if (!vault.protects() && file == options.client_key)
      stored = cluster::private_key_pem(key);
    CUSTOS_CHECK(files::replace_file_as_it_is(file, stored.reveal_secret()));
  }
  if (has_group) {
    CUSTOS_TRY(const auto group, load_group_keys(**store, vault));
    CUSTOS_CHECK(store_group_keys(**store, group, vault));
  }
  return vault.drop_former_sources();
}

result<void> protect_and_report(const coordinator_options& options, const std::string& source,
                                const std::string& pcrs) {
  CUSTOS_TRY(const auto choice, cluster::parse_node_key_choice(source, pcrs));
  if (std::error_code unreadable;
      options.client_key.empty() || !std::filesystem::is_directory(options.data_dir, unreadable))
    return make_error(errc::not_found, "this needs a coordinator that has run. Name its settings "
                                       "with --config /etc/custos/coordinator.toml");
  CUSTOS_CHECK(prepare_data_folder(options.data_dir));
  const auto done = protect_all_keys(options, choice);
  CUSTOS_CHECK(hand_to_service(options, options.data_dir));
  CUSTOS_CHECK(done);
  if (choice.source == cluster::node_key_source::file)
    std::cerr << "The coordinator's keys are no longer protected.\n";
  else
    std::cerr
        << "The coordinator's keys are now protected by: " << text_of(choice)
        << ". The disk may keep earlier copies, which `custos cluster rekey` makes useless.\n";
  return {};
}

} // namespace

protect_command::protect_command(program& app)
    : command_(app.app().add_subcommand(
          "protect-keys", "Protect the private keys of a stopped coordinator like a node key")) {
  command_->fallthrough()->configurable(false);
  command_->add_option("source", source_, "tpm, credential:NAME, passphrase, or file for nothing")
      ->required();
  command_->add_option("--pcrs", pcrs_, "With tpm: PCRs that must keep their values, as in 0,7");
}

std::optional<int> protect_command::run(const coordinator_options& options) const {
  if (!command_->parsed())
    return std::nullopt;
  const auto done = protect_and_report(options, source_, pcrs_);
  return done ? exit_ok : complain("custos-coordinator", done.failure());
}

} // namespace custos::runtime
