#include "cli/cluster/node_key_options.hpp"

#include "adapters/files/files.hpp"
#include "cli/readable.hpp"
#include "cli/setup/local_server.hpp"
#include "cluster/secrets/node_key_detail.hpp"
#include "cluster/secrets/node_key_environment.hpp"
#include "cluster/store/node_store.hpp"
#include "runtime/program/demo_machine.hpp"

#include <boost/json.hpp>

namespace custos::cli {

namespace {

struct rotate_node_key_arguments {
  std::string data_dir;
  std::string present_passphrase_file;
  node_key_arguments next;
};

result<boost::json::object> rotate_node_key(session& s, const rotate_node_key_arguments& a) {
  CUSTOS_TRY(const auto next, node_key_request_of(a.next));
  CUSTOS_CHECK(check_node_may_open_tpm(a.data_dir, next.choice));
  auto present = next.access;
  present.passphrase_file = a.present_passphrase_file;
  CUSTOS_CHECK(cluster::rotate_node_key(a.data_dir, present, next));
  note_key_file(s, a.data_dir, next.choice);
  return boost::json::object{{"data_dir", a.data_dir}, {"node_key", text_of(next.choice)}};
}

} // namespace

void add_node_key_access(CLI::App* command, node_key_arguments& a) {
  add_file(command, "--node-key-passphrase-file", a.passphrase_file,
           "File or pipe with the passphrase of the node key, if it has one");
  command->add_option("--tcti", a.tcti, "TPM for the node key, in the syntax of tss2-tctildr")
      ->capture_default_str();
}

void add_node_key_choice(CLI::App* command, node_key_arguments& a) {
  command
      ->add_option("--node-key", a.source,
                   "Protection of the node's secrets: tpm, credential:NAME, passphrase, or file, "
                   "which does not protect against someone who has the disk. A machine without a "
                   "TPM needs this option")
      ->each([&a](const std::string&) { a.is_chosen = true; })
      ->capture_default_str();
  command->add_option(
      "--node-key-pcrs", a.pcrs,
      "With tpm: PCRs (SHA-256) whose values must stay as they are now, such as 0,7");
  add_node_key_access(command, a);
}

result<cluster::node_key_request> node_key_request_of(const node_key_arguments& a) {
  cluster::node_key_request out;
  auto choice = cluster::parse_node_key_choice(a.source, a.pcrs);
  if (!choice) {
    choice.failure().field = "--node-key";
    return std::move(choice).failure();
  }
  out.choice = *std::move(choice);
  out.access = cluster::node_key_access_of(a.tcti, a.passphrase_file);
  return out;
}

result<cluster::node_key_request> new_node_key_request(const node_key_arguments& a) {
  CUSTOS_TRY(auto out, node_key_request_of(a));
  const auto source = out.choice.source;
  if (source != cluster::node_key_source::passphrase && !a.passphrase_file.empty())
    return field_error(errc::invalid_argument, "--node-key-passphrase-file",
                       "this option needs --node-key passphrase");
  constexpr std::string_view device = "device:";
  if (std::error_code unreadable;
      source == cluster::node_key_source::tpm && a.tcti.starts_with(device) &&
      !std::filesystem::exists(a.tcti.substr(device.size()), unreadable))
    return field_error(errc::invalid_argument, "--node-key",
                       "this machine has no TPM at " + a.tcti.substr(device.size()) +
                           " to protect the site's secrets. Nothing has changed. Switch its TPM "
                           "on, or add --node-key file, with which anyone who has its disk can "
                           "read them");
  return out;
}

result<cluster::node_key_request> replacing_node_key_request(const std::string& data_dir,
                                                             const node_key_arguments& a) {
  if (a.is_chosen || !a.pcrs.empty() || !cluster::is_initialized(data_dir))
    return new_node_key_request(a);
  const auto refusal = [](const error& why) {
    return field_error(
        errc::invalid_argument, "--node-key",
        "the node key cannot be protected as before: " + why.message +
            ". Nothing has changed. Correct that, or choose a protection with this option");
  };
  const std::filesystem::path directory(data_dir);
  const auto folder = directory / "node";
  const auto stored = cluster::node_key_detail::read_record(folder, true);
  if (!stored)
    return refusal(stored.failure());
  if (std::error_code unreadable;
      stored->choice.source == cluster::node_key_source::file &&
      !std::filesystem::exists(directory / cluster::key_file_choice_name, unreadable))
    return new_node_key_request(a);
  CUSTOS_TRY(auto request, node_key_request_of(a));
  request.choice = stored->choice;
  // The old member is gone once the cluster admits the new one, so a failure must come first.
  if (request.choice.source == cluster::node_key_source::passphrase &&
      request.access.passphrase_file.empty())
    return refusal(make_error(errc::not_found, "--node-key-passphrase-file is missing"));
  if (request.choice.source == cluster::node_key_source::tpm ||
      request.choice.source == cluster::node_key_source::credential)
    if (const auto opened =
            cluster::node_key_detail::key_of_record(folder, *stored, request.access);
        !opened)
      return refusal(opened.failure());
  return request;
}

bool has_node_key_in_tpm(const std::string& data_dir) {
  const auto stored =
      cluster::node_key_detail::read_record(std::filesystem::path(data_dir) / "node", true);
  return stored && stored->choice.source == cluster::node_key_source::tpm;
}

std::string own_tcti() {
  const auto* const demo = runtime::this_demo_machine();
  return demo != nullptr ? demo->tcti : cluster::node_key_access().tcti;
}

void note_key_file(const session& s, const std::string& data_dir,
                   const cluster::node_key_choice& choice) {
  if (choice.source != cluster::node_key_source::file)
    return;
  s.warn(is_for_people(s)
             ? "no TPM protects this server's secrets, so anyone with its disk or a copy of it "
               "can read them. The manual's backup-and-secrets.md explains the alternatives"
             : std::string(cluster::key_file_warning));
  const auto record = std::filesystem::path(data_dir) / cluster::key_file_choice_name;
  if (const auto written = files::replace_file(record, {}, 0600); !written)
    s.warn("`custos status` will report this node key, because " + record.string() +
           " cannot be written: " + written.failure().message);
}

void add_node_key_commands(command_set& commands, CLI::App* group) {
  const auto [c, r] = commands.command(
      group, "rotate-node-key",
      "Replace the node key of a stopped node, or change how it is protected", rotate_node_key);
  add_folder(c, "--data-dir", r.data_dir, "Data directory of the node")->required();
  add_node_key_choice(c, r.next);
  c->get_option("--node-key")->required();
  add_file(c, "--current-passphrase-file,--present-passphrase-file", r.present_passphrase_file,
           "File or pipe with the current passphrase, if there is one");
}

} // namespace custos::cli
