// custos image import, delete: versions of an image come and go, and no host loses its keys unseen.

#include "adapters/json/json.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/shell_word.hpp"
#include "cli/commands.hpp"
#include "cli/earlier/missing_routes.hpp"
#include "cli/earlier/reduced_images.hpp"
#include "cli/images/image_commands.hpp"
#include "cli/warn.hpp"
#include "messages/configuration/config_codec.hpp"
#include "messages/protocol/impact/consent.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <utility>

namespace custos::cli {

namespace bj = boost::json;

namespace {

constexpr std::uint32_t kept_versions_max = 1000;

std::string title_of(const image_version& one) {
  return one.name + " " + one.version;
}

/// "12.9, 12.8".
std::string versions_in_words(const std::vector<image_version>& all) {
  std::string out;
  for (const auto& one : all)
    out += (out.empty() ? "" : ", ") + one.version;
  return out;
}

// ---- import

struct import_arguments {
  std::string file, name;
  std::vector<std::string> trusted_keys;
  std::uint32_t keep = 0; ///< 0: all
  bool no_inherit = false;
  bool unchecked_kernel = false;
};

/// "web 12.9 is accepted beside web 12.8."
std::string imported_in_words(const bj::object& answer, bool audit_only) {
  const auto name = json::text_of(answer, "name");
  auto out = name + " " + json::text_of(answer, "version");
  if (json::text_of(answer, "outcome") == "unchanged")
    return out + " is there already: nothing has changed.";
  out += audit_only ? " is reported and not enforced" : " is accepted";
  std::string others;
  for (const auto& one : json::texts_of(answer, "other_versions"))
    others += (others.empty() ? " beside " + name + " " : ", ") + one;
  return out + others + ".";
}

/// Returns the answer to a dry run of the image's deletion.
result<bj::object> users_of_image(session& s, const std::string& path) {
  CUSTOS_TRY(const auto can_tell, has_dry_runs(s));
  if (!can_tell)
    return bj::object{
        {"why", "The coordinator runs an earlier release and cannot list the affected hosts."}};
  CUSTOS_TRY(const auto answer, s.ask("DELETE", path + "?dry_run=true"));
  return json::object_in(answer);
}

/// Deletes the oldest versions beyond the newest, but for those that hosts run and the one that was
/// imported just now.
result<void> retire_versions(session& s, const std::string& name, const std::string& imported,
                             std::uint32_t keep) {
  CUSTOS_TRY(const auto present, present_images(s));
  const auto versions = coordinator::versions_called(present, name);
  if (versions.size() <= keep)
    return {};
  for (std::size_t i = keep; i < versions.size(); ++i) {
    const auto& one = versions[i];
    if (one.object == imported)
      continue;
    CUSTOS_TRY(const auto path, below(base_images_path(s), "/" + segment(one.object)));
    CUSTOS_TRY(const auto users, users_of_image(s, path));
    const auto why = json::text_of(users, "why");
    if (!json::is_true(users, "known"))
      return field_error(errc::unavailable, "--keep",
                         title_of(one) + " and older versions were not deleted. " + why);
    if (!why.empty()) {
      warn(title_of(one) + " stays. " + why);
      continue;
    }
    s.allow_only_harmless(true);
    const auto deleted = s.ask("DELETE", path);
    s.allow_only_harmless(false);
    if (!deleted && deleted.failure().check == protocol::unconfirmed_check) {
      warn(title_of(one) + " stays. " + deleted.failure().message);
      continue;
    }
    CUSTOS_CHECK(deleted);
    s.say(title_of(one) + " is deleted: no host runs it.");
  }
  return {};
}

/// Works like check_kernel_coverage(), but passes a version that the site has already.
result<void> check_coverage_of_new(session& s, const base_image& image, bool is_named) {
  auto checked = check_kernel_coverage(image, is_named);
  if (checked)
    return {};
  CUSTOS_TRY(const auto present, present_images(s));
  const auto versions = coordinator::versions_called(present, image_name(image));
  return std::ranges::contains(versions, image.version, &image_version::version) ? result<void>()
                                                                                 : checked;
}

result<bj::value> send_image(session& s, const base_image& image, const import_arguments& a) {
  CUSTOS_CHECK(check_coverage_of_new(s, image, a.unchecked_kernel));
  CUSTOS_TRY(const auto document, document_of(image));
  std::string query = a.no_inherit ? "?action=import&inherit=false" : "?action=import";
  if (a.unchecked_kernel)
    query.append("&").append(unchecked_kernel_parameter);
  const auto path = below(base_images_path(s), query);
  auto answer = s.ask("POST", path, document);
  if (answer)
    return answer;
  return retry_without_boot_rule(s, path, image, answer.failure());
}

/// Judged here, where the file is, rather than by a node far away.
result<void> import_image(session& s, const import_arguments& a) {
  if (a.keep != 0)
    CUSTOS_CHECK(s.without_task());
  CUSTOS_TRY(auto file, open_image_file(a.file, a.trusted_keys));
  if (!a.name.empty()) {
    CUSTOS_CHECK(cluster::check_object_name(object_kind::base_image, a.name));
    file.image.name = a.name;
    file.image.version_of.clear();
  }
  CUSTOS_TRY(const auto answer, send_image(s, file.image, a));
  const auto* const told = answer.if_object();
  if (told == nullptr) { // a task, or a coordinator of an earlier release
    s.show(answer);
    return {};
  }
  const auto object = json::text_of(*told, "object");
  const bool for_programs = s.options().output == "json";
  s.show(bj::value(for_programs ? object : imported_in_words(*told, file.image.audit_only)));
  return a.keep == 0 ? result<void>()
                     : retire_versions(s, json::text_of(*told, "name"), object, a.keep);
}

// ---- delete

struct delete_arguments {
  std::string name, version;
};

result<std::vector<image_version>> versions_meant(session& s, const std::string& name,
                                                  const std::string& version) {
  CUSTOS_TRY(const auto present, present_images(s));
  const auto all = coordinator::versions_called(present, name);
  if (version.empty())
    return all;
  const auto found = std::ranges::find(all, version, &image_version::version);
  if (found != all.end())
    return std::vector{*found};
  return field_error(errc::not_found, name,
                     all.empty() ? "there is no image of that name"
                                 : "expected one of its versions: " + versions_in_words(all));
}

result<bj::value> delete_image(session& s, const delete_arguments& a) {
  CUSTOS_TRY(const auto present, present_images(s));
  const auto all = coordinator::versions_called(present, a.name);
  auto meant = all;
  if (!a.version.empty())
    std::erase_if(meant, [&a](const image_version& one) { return one.version != a.version; });
  if (meant.empty()) {
    s.say("There is no image " + a.name + (a.version.empty() ? "" : " ") + a.version +
          ", so nothing has changed." +
          (all.empty() ? "" : " Its versions are " + versions_in_words(all) + "."));
    return bj::value();
  }
  CUSTOS_TRY(const auto object, single_object(meant, a.name, "delete"));
  return s.ask("DELETE", below(base_images_path(s), "/" + segment(object)));
}

} // namespace

result<std::vector<image_version>> present_images(session& s) {
  CUSTOS_TRY(const auto answer, s.ask("GET", base_images_path(s)));
  if (!answer.is_array())
    return make_error(errc::malformed, "the coordinator answered without a list of images");
  std::vector<image_version> out;
  for (const auto& item : answer.get_array())
    if (const auto* const o = item.if_object())
      out.push_back(coordinator::version_in(json::text_of(*o, "name"), *o));
  return out;
}

result<std::string> image_object(session& s, const std::string& name, const std::string& version) {
  CUSTOS_TRY(const auto meant, versions_meant(s, name, version));
  return meant.empty() ? name : meant.front().object;
}

std::vector<std::string> objects_called(const std::vector<image_version>& present,
                                        const std::string& name) {
  std::vector<std::string> out;
  for (const auto& one : coordinator::versions_called(present, name))
    out.push_back(one.object);
  if (out.empty())
    out.push_back(name);
  return out;
}

result<bj::value> change_images(session& s, const std::vector<std::string>& objects,
                                const bj::object& change) {
  // A coordinator of 0.3.0 ignores `with`, and then needs the further calls. They change nothing at
  // a later one.
  std::string others;
  for (std::size_t i = 1; i < objects.size(); ++i)
    others.append(others.empty() ? "?with=" : ",").append(segment(objects[i]));
  bj::value answer;
  for (const auto& object : objects) {
    const auto path = "/" + segment(object) + std::exchange(others, "");
    CUSTOS_TRY(answer, s.ask("PATCH", below(base_images_path(s), path), change));
  }
  return answer;
}

result<std::string> single_object(const std::vector<image_version>& meant, const std::string& name,
                                  const std::string& verb, const std::string& rest) {
  if (meant.size() < 2)
    return meant.empty() ? name : meant.front().object;
  const auto& oldest = meant.back();
  return field_error(
      errc::invalid_argument, name,
      "there are the versions " + versions_in_words(meant) + ": say which, as in \"custos image " +
          verb + " " +
          text::shell_operand(coordinator::object_name_of(oldest.name, oldest.version)) + rest +
          "\"");
}

void add_image_import(command_set& commands, CLI::App* group) {
  const auto [c, a] = commands.command(
      group, "import", "Approve a base image in addition to its earlier versions", import_image);
  add_file(c, "file", a.file, "File that `export` wrote")->required();
  c->add_option("--name", a.name, "Name for the image; default: the one in the file");
  c->add_option("--keep", a.keep,
                "Number of versions to keep; older ones are deleted, except those that hosts run")
      ->check(CLI::Range(1U, kept_versions_max));
  c->add_flag("--no-inherit", a.no_inherit,
              "Do not keep the IMA policy, Secure Boot rule and PCRs of the newest version");
  add_file(c, "--trusted-key", a.trusted_keys,
           "PEM file: public key or certificate. The file must be signed by one of the given keys")
      ->allow_extra_args(false);
  add_unchecked_kernel_flag(c, a.unchecked_kernel);
}

void add_image_delete(command_set& commands, CLI::App* group) {
  const auto [c, a] =
      commands.command(group, "delete", "Withdraw the approval of a base image", delete_image);
  c->add_option("name", a.name, "Its name")->required();
  c->add_option("version", a.version, "Its version; needed if there are several");
  c->add_flag("--yes,--force")
      ->description("Delete it even if hosts run it; they lose their keys immediately");
}

} // namespace custos::cli
