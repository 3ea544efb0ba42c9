// custos apply, export: the whole configuration as one file.

#include "cli/declarative/commands.hpp"

#include "actors/coordinator/images/unchecked_images.hpp"
#include "adapters/files/files.hpp"
#include "adapters/files/output_file.hpp"
#include "adapters/json/member.hpp"
#include "adapters/process/output.hpp"
#include "cli/confirm.hpp"
#include "cli/declarative/coordinator.hpp"
#include "cli/declarative/documents.hpp"
#include "cli/declarative/former_servers.hpp"
#include "cli/declarative/new_objects.hpp"
#include "cli/declarative/planned_impact.hpp"
#include "cli/declarative/read.hpp"
#include "cli/declarative/renamed_hosts.hpp"
#include "cli/declarative/review.hpp"
#include "cli/declarative/write.hpp"
#include "cli/images/image_commands.hpp"
#include "cli/impact/announcement.hpp"
#include "cli/inputs.hpp"
#include "cluster/config/image_file.hpp"
#include "messages/configuration/config_codec.hpp"
#include "messages/protocol/impact/consent.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <filesystem>

namespace custos::declarative {

namespace bj = boost::json;
namespace fs = std::filesystem;

namespace {

// ---- apply --------------------------------------------------------------------------------------

struct apply_arguments {
  std::string file;
  plan_options options;
  bool dry_run = false;
  bool unchecked_kernel = false;
};

std::string folder_of(const std::string& file) {
  return file == "-" ? "" : fs::path(file).parent_path().string();
}

result<configuration> read_file(const apply_arguments& a) {
  CUSTOS_TRY(const auto text, cli::read_text(a.file, file_bytes_max));
  const auto folder = folder_of(a.file);
  auto read = read_configuration(text, [&](const std::string& name, std::size_t max) {
    return files::read_text_file(path_in(folder, name), max);
  });
  if (read)
    return read;
  auto e = std::move(read).failure();
  e.field = a.file + (e.field.empty() ? "" : ", " + e.field);
  return e;
}

bj::array rows_of(const std::vector<step>& steps) {
  bj::array out;
  for (const auto& s : steps)
    out.push_back(row_of(s));
  return out;
}

/// Shows the steps. In JSON, which is a list, the last one has the warnings.
void show_steps(const cli::session& s, bj::array rows) {
  if (s.options().output == "json" && !s.remarks().warnings().empty())
    rows.back().as_object()["warnings"] = bj::value_from(s.remarks().warnings());
  s.show(rows);
}

/// Fails if a step would let hosts of an image boot any kernel, arguments or initrd.
result<void> check_planned_images(const plan& all, const configuration& present) {
  for (const auto& one : all.steps) {
    if (one.key.kind != part::base_image || one.what == action::remove)
      continue;
    const auto stored = present.objects.find(one.key);
    const auto gap = coordinator::new_coverage_gap(
        stored == present.objects.end() ? std::nullopt : std::optional(stored->second), one.wanted);
    if (!gap.empty())
      return field_error(errc::invalid_argument, "--unchecked-kernel",
                         "the image " + one.key.name + " " + gap +
                             ", so a host would get keys with any. Nothing has changed. To accept "
                             "that, add this option");
  }
  return {};
}

/// Asks once for the whole plan, whose effects have been printed.
result<void> confirm(const cli::session& s, const plan& all, const planned_impact& impact) {
  std::string names;
  for (const auto& one : all.steps)
    if (may_lose_keys(one))
      names.append(names.empty() ? "" : ", ").append(one.key.name);
  if (!names.empty())
    return cli::require_consent(s, "This deletes key providers: " + names +
                                       ". What hosts keep under their keys may be lost.");
  return impact.needs_consent ? cli::require_consent(s, "These steps have the effects above.")
                              : result<void>();
}

void warn_of_kept(const cli::session& s, const std::string& sentence) {
  s.warn(sentence + (sentence.ends_with('.') ? "" : ".") + " To remove that, use --prune --yes.");
}

void tell(const cli::session& s, const plan& all) {
  for (const auto& sentence : all.kept)
    warn_of_kept(s, sentence);
  for (const auto& key : all.unnamed)
    s.say("not in the file, left as it is: " + to_string(key));
}

/// Shows every step with what became of it, and gives the error that ended them.
result<void> take(cli::session& s, const plan& all, const apply_arguments& a,
                  const planned_impact& impact, const configuration& wanted,
                  configuration& present) {
  auto rows = rows_of(all.steps);
  std::size_t taken = 0;
  result<void> outcome;
  for (const auto& one : all.steps) {
    const auto secrets = wanted.secrets.find(one.key);
    s.remarks().has_consent = impact.judged.contains(one.key);
    outcome =
        perform(s, one, secrets == wanted.secrets.end() ? provider_secrets() : secrets->second,
                folder_of(a.file), present);
    rows[taken].as_object()["outcome"] = outcome ? "done" : "failed";
    if (!outcome && one.only_if_harmless &&
        outcome.failure().check == protocol::unconfirmed_check) {
      warn_of_kept(s, to_string(one.key) + " stays. " + outcome.failure().message);
      rows[taken].as_object()["outcome"] = "kept";
      outcome = {};
    }
    if (!outcome)
      break;
    ++taken;
  }
  for (std::size_t i = taken + 1; !outcome && i < rows.size(); ++i)
    rows[i].as_object()["outcome"] = "not done";
  show_steps(s, rows);
  if (outcome)
    return {};
  auto e = std::move(outcome).failure();
  const auto& failed = all.steps[taken];
  if (e.check == cli::cancelled_check)
    e.message = "cancelled";
  e.message = std::string(to_string(failed.what)) + " " + to_string(failed.key) + ": " + e.message +
              "; " + std::to_string(taken) + " of " + std::to_string(rows.size()) +
              " steps are done, and the same command takes the rest";
  return e;
}

/// Takes removed nodes and replaced CAs out of the file, with a warning. Fails if the coordinator
/// cannot be asked.
result<void> leave_out_former_servers(cli::session& s, configuration& wanted,
                                      configuration& current) {
  std::map<std::string, bool> has_answered;
  for (const auto& node : unlisted_nodes(wanted, current))
    has_answered[node.cluster] = false;
  for (auto& [cluster, answers] : has_answered) {
    // This call also adds all members of the cluster to the inventory.
    CUSTOS_TRY(const auto nodes,
               s.ask("GET", "/api/custos/v1/clusters/" + cli::segment(cluster) + "/status"));
    answers = std::ranges::any_of(json::object_in(nodes), [](const auto& one) {
      return json::object_in(one.value()).contains("common_version");
    });
  }
  if (!has_answered.empty()) {
    CUSTOS_TRY(current, read_present(s, wanted.sections));
  }
  for (const auto& node : unlisted_nodes(wanted, current))
    if (has_answered[node.cluster])
      s.warn(leave_out_node(wanted, node));
  for (const auto& [used, authority] : services_without_node(wanted, current)) {
    const auto following =
        s.ask("GET", "/api/custos/v1/clusters/" + cli::segment(used.cluster) + "/following");
    if (!following && following.failure().code != errc::not_found) // The cluster may be new.
      return following.failure();
    if (following &&
        json::text_of(json::object_in(*following), "trust_authority_cluster") == authority)
      s.warn(leave_out_service(wanted, current, used));
  }
  if (keep_newer_authority(wanted, current))
    s.warn("the file has the cluster's CA from before a rekey, so the current one stays. Export "
           "the file again");
  return {};
}

result<void> apply(cli::session& s, const apply_arguments& a) {
  CUSTOS_CHECK(s.without_task());
  CUSTOS_TRY(auto wanted, read_file(a));
  CUSTOS_TRY(auto present, read_present(s, wanted.sections));
  CUSTOS_CHECK(leave_out_former_servers(s, wanted, present));
  for (const auto& warning : follow_renames(wanted, present))
    s.warn(warning);
  auto options = a.options;
  options.is_confirmed = s.options().yes;
  CUSTOS_TRY(const auto all, plan_of(wanted, present, options));
  if (!a.dry_run)
    CUSTOS_CHECK(check_secrets(all, wanted, folder_of(a.file)));
  if (!a.unchecked_kernel)
    if (auto checked = check_planned_images(all, present); !checked) {
      if (!a.dry_run)
        return checked;
      s.warn(checked.failure().field + ": " + checked.failure().message);
    }
  tell(s, all);
  if (a.dry_run)
    for (const auto& line : describe_new_objects(all))
      s.say(line);
  CUSTOS_TRY(const auto impact, announce_plan(s, all, present, a.dry_run));
  if (a.dry_run && !all.steps.empty()) {
    show_steps(s, rows_of(all.steps));
    if (impact.needs_consent && std::ranges::any_of(all.steps, &step::only_if_harmless))
      s.say("Without --yes, --prune keeps what hosts use, and refuses to delete a provider.");
    auto e = make_error(errc::revision_conflict, std::to_string(all.steps.size()) +
                                                     (all.steps.size() == 1 ? " step" : " steps") +
                                                     " would be taken");
    e.check = cli::differs_check;
    return e;
  }
  if (all.steps.empty()) {
    s.say(all.kept.empty() ? "the coordinator has what the file wants" : "nothing else differs");
  } else {
    CUSTOS_CHECK(confirm(s, all, impact));
    CUSTOS_CHECK(take(s, all, a, impact, wanted, present));
  }
  for (const auto& note : all.notes)
    s.say("next: " + note);
  return {};
}

// ---- export -------------------------------------------------------------------------------------

result<void> write_image(const std::string& path, const std::string& name,
                         const bj::object& document) {
  std::error_code failed;
  fs::create_directories(fs::path(path).parent_path(), failed);
  if (failed)
    return field_error(errc::storage_failure, path, "its folder cannot be made");
  CUSTOS_TRY(auto object,
             cluster::read_object(object_kind::base_image, name, bj::serialize(document)));
  cluster::image_file content;
  content.image = std::get<base_image>(std::move(object));
  return files::write_output(path, as_bytes(cluster::write_image_json(content)), 0644);
}

result<void> export_all(cli::session& s, const std::string& file) {
  CUSTOS_TRY(const auto sections, sections_at(s, s.options().cluster));
  CUSTOS_TRY(auto present, read_present(s, sections));
  if (const auto& only = s.options().cluster; !only.empty())
    std::erase_if(present.objects, [&only](const auto& one) {
      return one.first.kind == part::cluster && one.first.name != only;
    });
  CUSTOS_TRY(const auto review, review_of(s, present));
  if (file == "-") {
    runtime::print_document(write_configuration(present, {}) + review);
    return {};
  }
  // A link or a device has no one folder for image files, so the images go into the file itself.
  CUSTOS_TRY(const auto target, files::find_output(file));
  const auto images =
      target.is_linked || target.is_stream ? "" : fs::path(file).stem().string() + ".images";
  for (const auto& [key, document] : present.objects)
    if (key.kind == part::base_image && !images.empty())
      CUSTOS_CHECK(
          write_image(path_in(folder_of(file), image_file_in(images, key)), key.name, document));
  CUSTOS_CHECK(
      files::write_output(file, as_bytes(write_configuration(present, images) + review), 0644));
  s.say("wrote " + file);
  return {};
}

} // namespace

void add_commands(cli::command_set& commands) {
  const auto [c, a] = commands.command(
      commands.root(), "apply", "Configure the coordinator and its clusters from a file", apply);
  cli::add_file(c, "-f,--file", a.file, "YAML or JSON file (changes.md); -: standard input")
      ->required();
  c->add_flag("--dry-run", a.dry_run, "Only show the steps; exit code 2 if there are any");
  c->add_flag("--prune", a.options.prune,
              "Delete objects that the file does not name, in the sections that it has");
  cli::add_yes_flag(c);
  cli::add_unchecked_kernel_flag(c, a.unchecked_kernel);
  c->add_flag("--set-passwords", a.options.set_passwords,
              "Set passwords of key providers even if they have one");

  const auto [out, file] =
      commands.command(commands.root(), "export",
                       "Write the current configuration as a file for `custos apply`", export_all);
  file = "-";
  cli::add_file(out, "-o,--out", file,
                "File; base images are written beside it. Default: standard output");
}

} // namespace custos::declarative
