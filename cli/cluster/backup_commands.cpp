// custos backup: makes, inspects, verifies and restores backups of a trust authority cluster and of
// a coordinator. What is secret in them is opened on this machine only where a command needs it.

#include "adapters/files/output_file.hpp"
#include "adapters/json/json.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/text/strings.hpp"
#include "cli/cluster/backup_files.hpp"
#include "cli/cluster/credentials.hpp"
#include "cli/cluster/node_key_options.hpp"
#include "cli/cluster/node_names.hpp"
#include "cli/cluster/restored_object.hpp"
#include "cli/cluster/site_backup.hpp"
#include "cli/disaster/disaster_commands.hpp"
#include "cli/disaster/earlier_eras.hpp"
#include "cli/disaster/restore_purpose.hpp"
#include "cli/disaster/restored_keys.hpp"
#include "cli/hosts/changed_names.hpp"
#include "cli/inputs.hpp"
#include "cli/readable.hpp"
#include "cli/session.hpp"
#include "cli/setup/context.hpp"
#include "cli/setup/local_server.hpp"
#include "cli/warn.hpp"
#include "cluster/backup/restore.hpp"
#include "cluster/secrets/data_key_rotation.hpp"
#include "cluster/store/bootstrap.hpp"
#include "messages/protocol/key_list.hpp"
#include "runtime/program/certificate_file.hpp"
#include "runtime/program/machine_name.hpp"
#include "runtime/program/program.hpp"

#include <boost/json.hpp>
#include <filesystem>

namespace custos::cli {

namespace bj = boost::json;

namespace {

// ---- look and verify ----------------------------------------------------------------------------

result<bj::object> inspect_backup(session&, const std::string& file) {
  CUSTOS_TRY(const auto read, read_backup(file));
  auto shown = summary_of(read->parts.head);
  shown["signature"] = "good";
  return shown;
}

struct verify_backup_arguments {
  std::string file;
  opener_arguments with;
};

result<bj::object> verify_backup(session&, const verify_backup_arguments& a) {
  if (!a.with.given()) {
    CUSTOS_TRY(const auto read, read_backup(a.file));
    return bj::object{{"id", read->parts.head.about.id},
                      {"signature", "good"},
                      {"digest", "good"},
                      {"content", "not opened: give --passphrase-file or --recipient-key"}};
  }
  CUSTOS_TRY(const auto opened, open_backup(a.file, a.with));
  return bj::object{{"id", opened.head.about.id},
                    {"signature", "good"},
                    {"digest", "good"},
                    {"content", "good"},
                    {"fingerprint", opened.head.about.fingerprint}};
}

// ---- one object ---------------------------------------------------------------------------------

struct object_arguments {
  std::string file;
  std::string object;
  std::string node;
  opener_arguments with;
};

/// Reads a kind as it is stored, or as commands spell it, in the singular or the plural.
std::optional<object_kind> kind_spelled(std::string word) {
  if (const auto exact = object_kind_of(word))
    return exact;
  if (!word.ends_with('s'))
    word += 's';
  for (const auto* const prefix : {"", "key-", "base-", "host-", "tpm-"})
    if (const auto kind = object_kind_of(prefix + word))
      return kind;
  return word == "eks" ? object_kind_of("endorsement-keys") : std::nullopt;
}

result<object_address> address_of(const std::string& text) {
  const auto slash = text.find('/');
  const auto kind = kind_spelled(text.substr(0, slash));
  if (slash == std::string::npos || !kind)
    return field_error(errc::invalid_argument, "KIND/NAME",
                       "expected a kind and a name, such as provider/disk or image/web, not " +
                           text + ". `custos backup show FILE` lists the objects");
  return object_address{*kind, text.substr(slash + 1)};
}

/// Opens the backup with the given key, or else with the secret that a person types.
result<opened_backup> open_for_objects(const object_arguments& a) {
  auto with = a.with;
  CUSTOS_CHECK(with.take_passphrase());
  return open_backup(a.file, with);
}

bj::array names_in_backup(const backup_content& opened) {
  bj::array out;
  if (const auto* const content = std::get_if<backup::coordinator_content>(&opened)) {
    for (const auto& entry : content->entries)
      out.emplace_back(entry.key);
    return out;
  }
  for (unsigned i = 1; i <= static_cast<unsigned>(last_object_kind); ++i) {
    const auto kind = static_cast<object_kind>(i);
    for (const auto& object : std::get<backup::cluster_content>(opened).state.all(kind))
      out.emplace_back(std::string(to_string(kind)) + "/" + object->name);
  }
  return out;
}

result<const cluster::stored_object*> find_object(const backup::cluster_content& content,
                                                  const std::string& text) {
  CUSTOS_TRY(const auto address, address_of(text));
  const auto* const found = content.state.find(address.kind, address.name);
  if (found == nullptr)
    return field_error(
        errc::not_found, text,
        "there is no such object in the backup. `custos backup show FILE` lists them");
  return found;
}

result<bj::value> show_object(session&, const object_arguments& a) {
  CUSTOS_TRY(const auto opened, open_for_objects(a));
  if (a.object.empty())
    return bj::value(names_in_backup(opened.content));
  std::string document;
  if (const auto* const content = std::get_if<backup::cluster_content>(&opened.content)) {
    CUSTOS_TRY(const auto* const found, find_object(*content, a.object));
    document = found->document;
  } else {
    for (const auto& entry : std::get_if<backup::coordinator_content>(&opened.content)->entries)
      if (entry.key == a.object)
        document = as_text(entry.value);
    if (document.empty())
      return field_error(errc::not_found, a.object, "there is no such entry in the backup");
  }
  return json::parse_any(document);
}

result<std::string> cluster_id_of(session& s, const std::string& node) {
  CUSTOS_TRY(const auto status, s.ask_node(node, "GET", "/config/v1/status"));
  return needed_text(status, "cluster_id", "the node answered without the id of its cluster");
}

/// A cluster keeps its CA and its data keys when a restore or a recovery changes its id.
bool is_own_ca(const session& s, const crypto::certificate& signer) {
  const auto pem = runtime::read_certificate_file(s.options().ca);
  const auto own = pem ? crypto::certificate_from_pem(as_bytes(*pem)) : pem.failure();
  return own && own->spki_der() == signer.spki_der();
}

result<bj::value> restore_object(session& s, const object_arguments& a) {
  CUSTOS_TRY(const auto opened, open_for_objects(a));
  CUSTOS_TRY(const auto* const content, cluster_content_of(opened, a.file));
  CUSTOS_TRY(const auto address, address_of(a.object));
  CUSTOS_TRY(const auto* const found, find_object(*content, a.object));
  CUSTOS_TRY(const auto node, chosen_node(s, a.node));
  CUSTOS_TRY(const auto id, cluster_id_of(s, node));
  if (id != opened.head.about.cluster_id && !is_own_ca(s, opened.head.about.signer) &&
      backup::holds_sealed_values(found->value))
    return field_error(errc::forbidden, a.object,
                       "it holds secrets that are sealed for cluster " +
                           opened.head.about.cluster_id + ", but the node belongs to cluster " +
                           id + ": create the object again there, or restore the whole backup");
  CUSTOS_TRY(const auto document, json::parse_any(found->document));
  std::map<std::string, std::string> tpms;
  for (const auto& host : listed_host_names(address.kind, json::object_in(document)))
    if (const auto* const binding = content->state.find(object_kind::host, host))
      tpms[host] = crypto::hex(std::get<host_binding>(binding->value).ek_spki_sha256);
  CUSTOS_TRY(const auto answer,
             write_restored_object(s, node, address, json::object_in(document), tpms));
  return is_for_people(s) ? bj::value("Restored " + a.object + " from " + a.file + ".") : answer;
}

// ---- restore ------------------------------------------------------------------------------------

struct restore_arguments {
  std::string file;
  opener_arguments with;
  std::string data_dir;
  std::string node_name;
  std::vector<std::string> addresses;
  std::string cluster_address;
  node_key_arguments node_key;
  std::string admin_dir;
  std::string admin_name;
  restore_purpose purpose;
};

/// Returns the name for the new certificate. Without `wanted`, that is the first administrator or,
/// after its removal, the only person left. Fails if the backup has no such administrator.
result<std::string> choose_administrator(const backup::cluster_content& content,
                                         const std::string& wanted) {
  const auto name = wanted.empty() ? std::string(cluster::first_administrator) : wanted;
  std::vector<std::string> known;
  std::vector<std::string> people;
  for (const auto& object : content.state.all(object_kind::principal)) {
    if (std::get<principal>(object->value).may != role::administrator)
      continue;
    if (object->name == name)
      return name;
    known.push_back(object->name);
    if (object->name != protocol::coordinator_owner &&
        !object->name.starts_with(protocol::root_login_prefix))
      people.push_back(object->name);
  }
  if (wanted.empty() && people.size() == 1) {
    warn("The backup has no administrator " + name + ", so the new certificate is for " +
         people.front() + ".");
    return people.front();
  }
  return field_error(errc::invalid_argument, "--admin-name",
                     "the backup has no administrator " + text::printable(name) +
                         ". Repeat the command with --admin-name and one of these: " +
                         text::joined(people.empty() ? known : people));
}

result<bj::object> restore_whole_cluster(session& s, const restore_arguments& a,
                                         backup::cluster_content content,
                                         const backup::description& about) {
  if (a.node_name.empty() || a.addresses.empty())
    return field_error(errc::invalid_argument, a.node_name.empty() ? "--node-name" : "--addresses",
                       "expected a value: the backup is of a trust authority cluster");
  backup::restore_options options;
  options.data_dir = a.data_dir;
  if (a.purpose.is_trial)
    CUSTOS_CHECK(make_trial_cluster(content));
  else
    options.era = era_following(
        {{about.cluster_id, about.history ? about.history->era : protocol::era_facts()}});
  options.node.name = a.node_name;
  options.node.cluster_address = a.cluster_address;
  CUSTOS_TRY(options.node_key, new_node_key_request(a.node_key));
  runtime::sort_addresses(a.addresses, options.node.dns_names, options.node.ip_addresses);
  cluster::client_credentials issued;
  std::string administrator;
  if (!a.admin_dir.empty()) {
    CUSTOS_TRY(administrator, choose_administrator(content, a.admin_name));
  }
  CUSTOS_CHECK(
      a.purpose.require(s, "This restores " + about.name + " as of " + about.created +
                               ". Its earlier nodes stop for good when they learn of it."));
  if (!a.admin_dir.empty()) {
    CUSTOS_CHECK(prepare_folder(a.admin_dir, administrator));
    CUSTOS_TRY(issued, issue_for_restore(content, administrator));
  }
  if (!cluster::is_initialized(a.data_dir))
    CUSTOS_CHECK(allow_tpm_for_node(a.data_dir, options.node_key.choice));
  CUSTOS_TRY(const auto keys, backup::restore_cluster(options, content));
  note_key_file(s, a.data_dir, options.node_key.choice);
  if (a.purpose.is_trial)
    warn_of_trial();
  bj::object shown{{"cluster_id", keys.cluster_id},
                   {"earlier_cluster_id", content.keys.cluster_id},
                   {"node", a.node_name},
                   {"data_dir", a.data_dir},
                   {"revision", content.state.revision()},
                   {"fingerprint", content.state.fingerprint()}};
  if (!a.admin_dir.empty()) {
    CUSTOS_CHECK(write_credentials(a.admin_dir, administrator, issued.certificate_pem,
                                   issued.private_key_pem));
    CUSTOS_CHECK(write_authority(s, a.admin_dir, issued.ca_pem));
    shown["administrator"] = a.admin_dir + "/" + administrator + ".crt";
    shown["private_key"] = a.admin_dir + "/" + administrator + ".key";
    shown["ca"] = a.admin_dir + "/ca.crt";
  }
  return shown;
}

result<bj::object> restore_backup(session& s, const restore_arguments& a) {
  CUSTOS_TRY(const auto opened, open_backup(a.file, a.with));
  if (const auto* const content = std::get_if<backup::cluster_content>(&opened.content))
    return restore_whole_cluster(s, a, *content, opened.head.about);
  if (!a.node_name.empty() || !a.addresses.empty() || !a.cluster_address.empty() ||
      !a.admin_dir.empty() || a.purpose.takes_over || a.purpose.is_trial || a.node_key.is_chosen ||
      !a.node_key.pcrs.empty() || !a.node_key.passphrase_file.empty())
    return field_error(errc::invalid_argument, "--node-name",
                       "expected --data-dir only: the backup is of a coordinator");
  const auto& content = *std::get_if<backup::coordinator_content>(&opened.content);
  CUSTOS_CHECK(restore_coordinator(a.data_dir, content));
  return bj::object{{"data_dir", a.data_dir},
                    {"entries", content.entries.size()},
                    {"certificate", content.certificate_pem.empty()
                                        ? bj::value("not in the backup: it came from a file")
                                        : bj::value(a.data_dir + "/coordinator.crt")}};
}

// ---- the commands -------------------------------------------------------------------------------

std::string describe_site_backup(const bj::object& made) {
  const auto confirmed = text::joined(json::texts_of(made, "confirmed_providers"));
  const auto passphrase = json::text_of(made, "passphrase_file");
  return "The site is backed up." +
         (confirmed.empty() ? ""
                            : " The newest primary keys of " + confirmed + " are in use now.") +
         (passphrase.empty() ? "" : " The passphrase in " + passphrase + " opens the backup.");
}

result<bj::value> back_up(session& s, const backup_request& a) {
  const bool names_a_server = !a.node.empty() || a.from_coordinator || a.local;
  CUSTOS_TRY(auto made, names_a_server ? create_backup(s, a) : back_up_site(s, a));
  if (!is_for_people(s))
    return bj::value(std::move(made));
  if (!names_a_server)
    return bj::value(describe_site_backup(made));
  return bj::value(std::string("Backed up the ") +
                   (a.from_coordinator ? "coordinator" : "cluster") + " to " + a.out +
                   ". Keep a copy on another machine.");
}

void add_create(command_set& commands, CLI::App* group) {
  const auto [c, a] = commands.command(group, "create",
                                       "Back up the cluster and the coordinator and confirm the "
                                       "native keys, or back up only one of them",
                                       back_up);
  c->add_option("--node", a.node,
                "Back up only the cluster, through the node with this name or URL");
  c->add_flag("--from-coordinator", a.from_coordinator,
              "Back up the coordinator given with --coordinator");
  c->add_flag("--local", a.local,
              "Back up the configuration of that node even if it lacks the latest changes: for a "
              "cluster without a majority");
  add_file(c, "--out", a.out,
           "File for the backup, mode 0600; an existing file is not overwritten. Without --node "
           "and --from-coordinator: the folder for both files; default: ~/custos-backups");
  add_file(c, "--passphrase-file", a.passphrase_file,
           "File with a passphrase that opens the backup, as the recovery secret does");
  add_file(c, "--recipient", a.recipient,
           "PEM file: public key (P-256) of the recipient, whose private key opens the backup");
}

void add_readers(command_set& commands, CLI::App* group) {
  const auto [inspect, i] = commands.command(
      group, "inspect", "Show the header of a backup; needs no key", inspect_backup);
  add_file(inspect, "file", i, "Backup file")->required();

  const auto [verify, v] = commands.command(
      group, "verify", "Check that a backup is complete; with a key, check its content too",
      verify_backup);
  add_file(verify, "file", v.file, "Backup file")->required();
  v.with.add_to(verify);

  const auto [show, o] = commands.command(
      group, "show", "List the objects in a backup, or show one of them", show_object);
  add_file(show, "file", o.file, "Backup file")->required();
  show->add_option("object", o.object, "KIND/NAME, such as image/web; default: list all");
  o.with.add_to(show);
}

void add_restorers(command_set& commands, CLI::App* group) {
  const auto [restore, r] = commands.command(
      group, "restore",
      "Create the first node of a new cluster, or a coordinator, from a backup, offline",
      restore_backup);
  add_file(restore, "file", r.file, "Backup file")->required();
  r.with.add_to(restore);
  add_folder(restore, "--data-dir", r.data_dir, "Data directory to create")->required();
  restore->add_option("--node-name", r.node_name, "Name of the node");
  restore->add_option("--addresses", r.addresses, "DNS names and IP addresses of the node")
      ->delimiter(',');
  restore->add_option(
      "--cluster-address", r.cluster_address,
      "host:port at which other nodes reach this one; default: the first address, port 7443");
  add_node_key_choice(restore, r.node_key);
  r.purpose.add_to(restore);
  add_folder(restore, "--admin-dir", r.admin_dir,
             "Folder for a new administrator certificate; default: none is created");
  restore
      ->add_option("--admin-name", r.admin_name,
                   "Name of the administrator; default: admin, or else the only one of the backup")
      ->needs("--admin-dir");

  const auto [put, o] =
      commands.command(group, "restore-object",
                       "Restore one object of a backup to a running cluster", restore_object);
  add_file(put, "file", o.file, "Backup file")->required();
  put->add_option("object", o.object, "KIND/NAME, such as provider/disk or image/web")->required();
  o.with.add_to(put);
  put->add_option("--node", o.node, any_node_help);
}

} // namespace

void add_backup_commands(command_set& commands) {
  auto* const group = commands.group("backup", "Backups of the cluster and of the coordinator");
  add_create(commands, group);
  add_enable_backups_command(commands, group);
  add_daily_backup_command(commands, group);
  add_watch_command(commands, group);
  add_destination_commands(commands, group);
  add_rehearse_command(commands, group);
  add_readers(commands, group);
  add_open_key_command(commands, group);
  add_restorers(commands, group);
}

} // namespace custos::cli
