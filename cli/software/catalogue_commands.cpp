// `custos software trust`, `distrust`, `add` and `remove`.

#include "adapters/crypto/file_digest.hpp"
#include "adapters/debian/openpgp.hpp"
#include "adapters/files/files.hpp"
#include "adapters/text/strings.hpp"
#include "cli/commands.hpp"
#include "cli/software/software_calls.hpp"
#include "cluster/config/deb_record.hpp"
#include "messages/configuration/config_codec.hpp"
#include "messages/configuration/editable.hpp"
#include "messages/protocol/software/catalogue.hpp"

namespace custos::cli {

namespace {

struct source_arguments {
  std::string name, keyring, origin;
  std::vector<std::string> codenames;
};

struct package_files {
  std::vector<std::string> files;
};

result<void> trust_source(session& s, const source_arguments& a) {
  CUSTOS_CHECK(cluster::check_object_name(object_kind::software_source, a.name));
  CUSTOS_TRY(const auto file, files::read_text_file(a.keyring, protocol::keyring_bytes_max));
  auto keys = debian::read_keyring(as_bytes(file));
  if (!keys)
    return field_error(errc::invalid_argument, a.keyring,
                       keys.failure().message + ". Use the file that apt has under Signed-By");
  software_source source{
      a.name, keys->packets, keys->fingerprints, {}, a.origin == cleared ? "" : a.origin};
  if (a.origin.empty()) {
    CUSTOS_TRY(const auto stored, read_software_objects(s, object_kind::software_source));
    source.origin = json::text_of(json::object_of(stored, a.name), "origin");
  }
  for (const auto& codename : a.codenames)
    if (std::ranges::count(source.codenames, codename) == 0)
      source.codenames.push_back(codename);
  CUSTOS_CHECK(change_software_object(s, object_kind::software_source, a.name,
                                      cluster::encode_object(source)));
  s.say(a.name + " now covers " + text::joined(source.codenames) + ", signed by " +
        std::to_string(source.signers.size()) + (source.signers.size() == 1 ? " key" : " keys") +
        ". Next, run `custos-host software on` on each host.");
  return {};
}

result<void> distrust_source(session& s, const source_arguments& a) {
  CUSTOS_TRY(const auto sources, read_software_objects(s, object_kind::software_source));
  if (!sources.contains(a.name))
    return report_absence(s, "there is no source " + a.name, "rules");
  CUSTOS_CHECK(change_software_object(s, object_kind::software_source, a.name, nullptr));
  s.say("Packages that only " + a.name + " has covered now count as foreign.");
  return {};
}

result<software_package> read_own_package(const std::string& path) {
  CUSTOS_TRY(const auto digest, crypto::sha256_of_file(path));
  auto package = cluster::record_of_deb(files::open_file(path).get());
  if (!package)
    return field_error(errc::invalid_argument, path,
                       package.failure().message +
                           ". For a single file, use `custos software allow`");
  package->name = crypto::hex(digest);
  return package;
}

result<void> add_packages(session& s, const package_files& a) {
  std::vector<software_package> packages;
  for (const auto& path : a.files) {
    CUSTOS_TRY(packages.emplace_back(), read_own_package(path));
  }
  for (const auto& one : packages) {
    CUSTOS_CHECK(change_software_object(s, object_kind::software_package, one.name,
                                        cluster::encode_object(one)));
    s.say("Added " + one.package + " " + one.version + ", with " +
          std::to_string(one.files.size()) + (one.files.size() == 1 ? " file" : " files") +
          " of code.");
    if (const auto stored = try_packages(s, {one.package, one.version});
        stored && std::ranges::count(*stored, "banned", &protocol::listed_package::state) != 0)
      s.warn(one.package + " " + one.version + " stays banned. See `custos software rules`.");
  }
  return {};
}

result<void> remove_packages(session& s, const package_choice& a) {
  CUSTOS_TRY(auto packages, read_packages(s, a));
  std::erase_if(packages, [&a](const auto& one) { return one.package != a.package; });
  if (packages.empty())
    return report_absence(s, "the catalogue has no " + a.text(), "packages");
  std::vector<std::string> names;
  for (const auto& one : packages)
    names.push_back(one.sha256);
  CUSTOS_CHECK(confirm_deletions(s, object_kind::software_package, names));
  for (const auto& one : packages) {
    CUSTOS_CHECK(change_software_object(s, object_kind::software_package, one.sha256, nullptr));
    s.say("Removed " + one.package + " " + one.version + " " + one.architecture + ".");
    if (!one.codename.empty() && one.state == "trusted")
      s.warn("Hosts can upload " + one.package + " " + one.version +
             " again. To stop trusting it, run `custos software ban`.");
  }
  return {};
}

} // namespace

void add_catalogue_commands(command_set& commands, CLI::App* group) {
  const auto trust = commands.command(
      group, "trust", "Trust the packages of an apt repository, or replace its keys and codenames",
      trust_source);
  trust.command->add_option("name", trust.arguments.name, "Your name for this source")->required();
  add_file(trust.command, "--keyring", trust.arguments.keyring,
           "The repository's public keys, binary or armoured")
      ->required();
  trust.command
      ->add_option("--codenames", trust.arguments.codenames,
                   "The releases to trust, as in the field Codename of InRelease, with commas")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->take_all()
      ->required();
  trust.command->add_option(
      "--origin", trust.arguments.origin,
      "The value that the field Origin must have; none: any; default: as before, or any");
  const auto distrust = commands.command(
      group, "distrust", "Stop trusting a source and its packages", distrust_source);
  distrust.command->add_option("name", distrust.arguments.name, "The source")->required();
  const auto add = commands.command(
      group, "add", "Trust .deb files that are in no trusted repository", add_packages);
  add.command->add_option("files", add.arguments.files, "The packages")
      ->type_name("FILE")
      ->take_all()
      ->required();
  const auto remove =
      commands.command(group, "remove", "Remove a package from the catalogue", remove_packages);
  remove.command->add_option("package", remove.arguments.package, "Its name")->required();
  remove.command->add_option("version", remove.arguments.version, "Its version")->required();
}

} // namespace custos::cli
