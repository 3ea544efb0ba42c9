// `custos software allow`, `disallow`, `ban` and `unban`.

#include "adapters/crypto/file_digest.hpp"
#include "adapters/text/characters.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/text/strings.hpp"
#include "cli/impact/announcement.hpp"
#include "cli/software/software_calls.hpp"
#include "messages/protocol/software/catalogue.hpp"

#include <filesystem>
#include <map>
#include <ranges>

namespace custos::cli {

namespace bj = boost::json;

namespace {

constexpr std::size_t typed_digest_digits_min = 12;

struct allow_arguments {
  std::vector<std::string> files;
  std::string group, reason;
};

struct ban_arguments {
  package_choice asked;
  std::string reason;
};

struct chosen_file {
  code_digest digest{};
  std::string path;
};

bool is_digest_prefix(std::string_view text) {
  return text.size() >= typed_digest_digits_min && text::is_lower_hex(text, text.size());
}

/// Finds the foreign file of a host by its path or by the beginning of its digest.
result<chosen_file> reported_file(session& s, const std::string& host, const std::string& file) {
  CUSTOS_TRY(const auto report, read_software_hosts(s, host));
  std::map<std::string, std::string> found;
  bool is_banned = false;
  for (const auto& one : report.hosts)
    for (const auto* const list : {&one.software.files, &one.earlier_files})
      for (const auto& other : *list)
        if (other.path == file || (is_digest_prefix(file) && other.sha256.starts_with(file))) {
          found[other.sha256] = other.path;
          is_banned = is_banned || other.why == "banned";
        }
  const auto typed = host + ":" + file;
  if (found.erase("") != 0 && found.empty())
    return field_error(errc::invalid_argument, typed,
                       "the kernel could not measure this file, so only a reboot clears it");
  if (found.empty())
    return field_error(errc::not_found, typed,
                       "no such foreign file is reported. See `custos software list " + host + "`");
  const auto digest = protocol::read_file_digest(found.begin()->first);
  if (is_banned)
    return field_error(errc::invalid_argument, typed,
                       "the file is from a banned package, and a ban outweighs an allowance. See "
                       "`custos software rules`");
  if (found.size() > 1 || !digest)
    return field_error(errc::invalid_argument, typed,
                       "the host has loaded " + std::to_string(found.size()) +
                           " different files of that name. Choose one as " + host +
                           ":SHA256, from `custos software list " + host + "`");
  return chosen_file{*digest, found.begin()->second};
}

result<chosen_file> file_to_allow(session& s, const std::string& typed) {
  if (const auto digest = protocol::read_file_digest(text::lower_case(typed))) {
    if (*digest == code_digest{})
      return field_error(errc::invalid_argument, typed, "no file has this digest");
    return chosen_file{*digest, ""};
  }
  if (const auto colon = typed.find(':');
      colon != typed.npos && is_host_name(typed.substr(0, colon)))
    return reported_file(s, typed.substr(0, colon), typed.substr(colon + 1));
  CUSTOS_TRY(const auto digest, crypto::sha256_of_file(typed));
  return chosen_file{digest, text::printable(typed)};
}

/// Writes a ban or an allowance. Where it has an empty note, the stored one stays if it can be
/// read.
result<void> put_exception(session& s, object_kind kind, const std::string& name,
                           bj::object document) {
  if (const auto stored = read_software_objects(s, kind))
    for (const auto& [member, value] : json::object_of(*stored, name))
      if (json::text_of(document, member).empty())
        document[member] = value;
  return change_software_object(s, kind, name, document);
}

result<void> allow_files(session& s, const allow_arguments& a) {
  if (!a.group.empty()) {
    CUSTOS_TRY(const auto groups, read_software_objects(s, object_kind::host_group));
    if (!groups.contains(a.group))
      return field_error(errc::not_found, "--group",
                         "there is no host group " + a.group + ". See `custos host-group list`");
  }
  std::vector<chosen_file> chosen;
  for (const auto& typed : a.files) {
    CUSTOS_TRY(chosen.emplace_back(), file_to_allow(s, typed));
  }
  for (const auto& one : chosen) {
    CUSTOS_CHECK(put_exception(s, object_kind::software_allowance,
                               protocol::allowance_name({one.digest, a.group}),
                               bj::object{{"path", one.path}, {"reason", a.reason}}));
    s.say("Allowed " + (one.path.empty() ? "the file" : one.path) + " with the SHA-256 " +
          crypto::hex(one.digest) + (a.group.empty() ? " on all hosts." : " in " + a.group + "."));
  }
  return {};
}

result<void> disallow_files(session& s, const allow_arguments& a) {
  CUSTOS_TRY(const auto allowed, read_software_objects(s, object_kind::software_allowance));
  std::map<std::string, std::string> chosen;
  for (const auto& typed : a.files) {
    bool is_found = false;
    for (const auto& [name, stored] : allowed) {
      const std::string path(json::text_of(json::object_in(stored), "path"));
      const auto scope = protocol::read_allowance_name(name);
      if (scope && (a.group.empty() || scope->group == a.group) && !typed.empty() &&
          (path == typed || (is_digest_prefix(typed) && name.starts_with(typed)))) {
        chosen[name] = path;
        is_found = true;
      }
    }
    if (!is_found)
      CUSTOS_CHECK(report_absence(s, "no file " + typed + " is allowed", "rules"));
  }
  const auto names = std::views::keys(chosen);
  CUSTOS_CHECK(confirm_deletions(s, object_kind::software_allowance, {names.begin(), names.end()}));
  for (const auto& [name, path] : chosen) {
    CUSTOS_CHECK(change_software_object(s, object_kind::software_allowance, name, nullptr));
    s.say("Removed the allowance " + name + (path.empty() ? "." : " of " + path + "."));
  }
  return {};
}

/// Returns a readable name, which ends with a digest because it loses characters.
std::string ban_name(const package_choice& asked) {
  auto out = "ban-" + asked.text().substr(0, 100);
  std::ranges::replace_if(
      out, [](char c) { return !text::is_name_character(c); }, '_');
  return out + "-" + crypto::hex(crypto::sha256(as_bytes(asked.text()))).substr(0, 8);
}

result<void> ban_package(session& s, const ban_arguments& a) {
  if (const auto at = a.asked.text().find_first_of("*?=/,"); at != std::string::npos)
    return field_error(errc::invalid_argument, a.asked.text(),
                       "expected a name and then a version, without patterns or '" +
                           a.asked.text().substr(at, 1) + "'. See `custos software packages`");
  if (a.asked.package.find(':') != std::string::npos || a.asked.version.starts_with("0:"))
    return field_error(errc::invalid_argument, a.asked.text(),
                       "expected no architecture and no epoch 0. See `custos software packages`");
  bj::object ban{{"package", a.asked.package}, {"reason", a.reason}};
  if (!a.asked.version.empty())
    ban["version"] = a.asked.version;
  CUSTOS_CHECK(put_exception(s, object_kind::software_ban, ban_name(a.asked), ban));
  s.say("Banned " + a.asked.text() + ".");
  if (const auto shown = show_who_has_run(s, a.asked); !shown)
    s.warn("The hosts that have run it cannot be listed: " + shown.failure().message);
  return {};
}

result<void> unban_package(session& s, const ban_arguments& a) {
  CUSTOS_TRY(const auto bans, read_software_objects(s, object_kind::software_ban));
  bool is_found = false;
  for (const auto& [name, stored] : bans) {
    const auto& one = json::object_in(stored);
    if (json::text_of(one, "package") != a.asked.package ||
        json::text_of(one, "version") != a.asked.version)
      continue;
    CUSTOS_CHECK(change_software_object(s, object_kind::software_ban, name, nullptr));
    is_found = true;
  }
  if (!is_found)
    return report_absence(s, "there is no ban of " + a.asked.text(), "rules");
  s.say("Removed the ban of " + a.asked.text() + ".");
  if (const auto packages = try_packages(s, a.asked);
      packages && std::ranges::count(*packages, "banned", &protocol::listed_package::state) != 0)
    s.warn("Another ban still covers it. See `custos software rules`.");
  return {};
}

} // namespace

void add_exception_commands(command_set& commands, CLI::App* group) {
  // An unset variable of a script must not widen a change.
  const auto is_given = [](const std::string& value) -> std::string {
    return value.empty() ? "expected a value, and found an empty text" : "";
  };
  const auto allow =
      commands.command(group, "allow", "Trust single files, by their digests", allow_files);
  allow.command
      ->add_option(
          "files", allow.arguments.files,
          "HOST:FILE or HOST:SHA256 from `custos software list`, a file on this machine, or "
          "a whole SHA-256 digest")
      ->take_all()
      ->required();
  allow.command
      ->add_option("--group", allow.arguments.group, "Only on the hosts of this host group")
      ->check(is_given);
  allow.command->add_option("--reason", allow.arguments.reason, "A note for later readers");
  const auto disallow =
      commands.command(group, "disallow", "Stop trusting files that were allowed", disallow_files);
  disallow.command
      ->add_option("files", disallow.arguments.files,
                   "Paths or digests from `custos software rules`")
      ->take_all()
      ->required();
  disallow.command
      ->add_option("--group", disallow.arguments.group,
                   "Only the allowance of this host group; default: all of them")
      ->check(is_given);
  const auto ban = commands.command(
      group, "ban", "Stop trusting a package, and list the hosts that have run it", ban_package);
  const auto unban = commands.command(group, "unban", "Remove a ban", unban_package);
  add_yes_flag(disallow.command);
  for (const auto& one : {ban, unban}) {
    add_yes_flag(one.command);
    one.command->add_option("package", one.arguments.asked.package, "A package or source package")
        ->required()
        ->check(is_given);
    one.command
        ->add_option("version", one.arguments.asked.version, "Its version; default: all versions")
        ->check(is_given);
  }
  ban.command->add_option("--reason", ban.arguments.reason, "A note for later readers");
}

} // namespace custos::cli
