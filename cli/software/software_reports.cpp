// `custos software list`, `rules` and `packages`.

#include "cli/software/software_calls.hpp"
#include "messages/clock.hpp"
#include "messages/protocol/software/catalogue.hpp"

#include <iostream>

namespace custos::cli {

namespace bj = boost::json;

namespace {

constexpr std::size_t shown_digest_digits = 12;

struct software_list_arguments {
  std::string host;
  package_choice asked;
};

bool wants_software_json(const session& s) {
  return s.options().output == "json";
}

void add_software_rows(const protocol::software_host& one, bool with_all, std::int64_t now,
                       bj::array& to) {
  const auto add = [&](const std::string& file, const std::string& digest, const std::string& why) {
    to.push_back(
        bj::object{{"host", one.host},
                   {"file", file.empty() ? "-" : file},
                   {"sha256", digest.empty() ? "-" : digest.substr(0, shown_digest_digits)},
                   {"why", why}});
  };
  const auto& standing = one.software;
  for (const auto& file : standing.files)
    add(file.path, file.sha256, protocol::why_foreign(file));
  if (standing.more_files != 0)
    add("", "", "has loaded foreign files " + std::to_string(standing.more_files) + " more times");
  const bool is_quiet = standing.state == software_states::packaged ||
                        (standing.state == software_states::off &&
                         now - one.measured_at >= protocol::software_notice_s);
  if (standing.state != software_states::foreign && (with_all || !is_quiet))
    add("", "", protocol::software_in_words(standing) + ", as of " + timestamp(one.at));
  for (const auto& file : one.earlier_files)
    if (with_all || now - file.since < protocol::software_notice_s)
      add(file.path, file.sha256, "in an earlier boot: " + protocol::why_foreign(file));
}

std::string software_summary(const protocol::software_page& all) {
  std::string out;
  for (const auto& [state, words] : {std::pair{software_states::packaged, "only trusted software"},
                                     {software_states::foreign, "foreign files"},
                                     {software_states::unproven, "unproven"},
                                     {software_states::unknown, "unknown"},
                                     {software_states::off, "not measuring"}})
    if (const auto count =
            std::ranges::count(all.hosts, state, [](const auto& one) -> std::string_view {
              return one.software.state;
            }))
      out.append(out.empty() ? "" : "; ").append(words).append(": ").append(std::to_string(count));
  return out.empty() ? all.missing.empty() ? "No host has attested yet."
                                           : "No node that answers knows a host."
                     : "Hosts, as of their last attestation: " + out + ".";
}

result<void> list_software(session& s, const software_list_arguments& a) {
  if (!a.asked.package.empty())
    return show_who_has_run(s, a.asked);
  CUSTOS_TRY(const auto all, read_software_hosts(s, a.host));
  if (all.is_used && all.hosts.empty() && !a.host.empty())
    return field_error(errc::not_found, "host",
                       "no node has accepted " + a.host + ". See `custos host list`");
  if (wants_software_json(s)) {
    s.show(protocol::encode(all));
    return {};
  }
  if (!all.is_used) {
    s.say(
        "The site trusts no software yet, so it judges none. Begin with `custos software trust`.");
    return {};
  }
  bj::array rows;
  for (const auto& one : all.hosts)
    add_software_rows(one, !a.host.empty(), runtime::system_clock_source()(), rows);
  if (!rows.empty())
    s.show(rows);
  if (a.host.empty())
    std::cout << software_summary(all) << "\n";
  if (std::ranges::any_of(all.hosts, [](const auto& one) {
        return std::ranges::any_of(one.software.files, [](const foreign_file& file) {
          return file.why == "unpackaged" || file.why == "differs";
        });
      }))
    s.say("If a file is yours, run `custos software allow HOST:FILE`. If it is from a package, run "
          "`custos-host software upload` on its host.");
  return {};
}

result<bj::value> list_software_rules(session& s) {
  bj::array sources, bans, allowed;
  CUSTOS_TRY(const auto stored_sources, read_software_objects(s, object_kind::software_source));
  for (const auto& [name, stored] : stored_sources) {
    const auto& one = json::object_in(stored);
    sources.push_back(bj::object{{"name", name},
                                 {"codenames", json::array_of(one, "codenames")},
                                 {"origin", json::text_of(one, "origin")},
                                 {"signers", json::array_of(one, "signers")}});
  }
  CUSTOS_TRY(const auto stored_bans, read_software_objects(s, object_kind::software_ban));
  for (const auto& [name, stored] : stored_bans) {
    const auto& one = json::object_in(stored);
    bans.push_back(bj::object{{"package", json::text_of(one, "package")},
                              {"version", json::text_of(one, "version")},
                              {"reason", json::text_of(one, "reason")}});
  }
  CUSTOS_TRY(const auto stored_files, read_software_objects(s, object_kind::software_allowance));
  for (const auto& [name, stored] : stored_files) {
    const auto& one = json::object_in(stored);
    const auto scope = protocol::read_allowance_name(name).value_or(protocol::allowance_scope());
    allowed.push_back(bj::object{{"sha256", crypto::hex(scope.digest)},
                                 {"group", scope.group},
                                 {"path", json::text_of(one, "path")},
                                 {"reason", json::text_of(one, "reason")}});
  }
  return bj::value(bj::object{{"sources", sources}, {"bans", bans}, {"allowed", allowed}});
}

result<void> list_catalogue(session& s, const package_choice& asked) {
  CUSTOS_TRY(const auto packages, read_packages(s, asked));
  bj::array rows;
  for (auto one : packages) {
    if (!wants_software_json(s)) {
      one.sha256.resize(shown_digest_digits);
      one.codename = one.codename.empty() ? "(added)" : one.codename;
    }
    rows.push_back(protocol::encode(one));
  }
  if (rows.empty() && !wants_software_json(s))
    s.say(asked.package.empty() ? "The catalogue is empty."
                                : "The catalogue has no " + asked.text() + ".");
  else
    s.show(rows);
  return {};
}

} // namespace

result<void> show_who_has_run(session& s, const package_choice& asked) {
  CUSTOS_TRY(const auto all, read_software_hosts(s, "", asked));
  bj::array rows;
  for (const auto& one : all.hosts)
    for (const auto& use : one.has_run)
      rows.push_back(bj::object{{"host", one.host},
                                {"package", use.package},
                                {"version", use.version},
                                {"when", use.when}});
  const auto silent = std::ranges::count_if(
      all.hosts, [](const auto& one) { return one.entries == 0 || one.omits_files; });
  const auto packages = try_packages(s, asked);
  const bool is_unknown = packages && packages->empty();
  if (is_unknown)
    s.warn(
        "The catalogue has no " + asked.text() +
        ", so it is unknown who has run it. Check the spelling with `custos software packages`.");
  if (!rows.empty() || wants_software_json(s))
    s.show(rows);
  else if (!is_unknown)
    s.say("No host is known to have run " + asked.text() + ".");
  if (silent != 0)
    s.warn("This may miss the current boot of " + std::to_string(silent) +
           (silent == 1 ? " host" : " hosts") +
           ", for which the nodes have no log, or only a part.");
  return {};
}

void add_software_reports(command_set& commands, CLI::App* group) {
  const auto list = commands.command(
      group, "list", "List the foreign files that hosts have loaded, and why they are foreign",
      list_software);
  auto* const host = list.command->add_option("host", list.arguments.host, "Show only this host");
  auto* const package =
      list.command
          ->add_option("--package", list.arguments.asked.package,
                       "Show instead which hosts have run this package or source package")
          ->excludes(host);
  list.command
      ->add_option("--package-version", list.arguments.asked.version, "Only this version of it")
      ->needs(package);
  commands.command(group, "rules", "List the trusted sources, the bans and the allowed files",
                   [](session& s) { return list_software_rules(s); });
  const auto packages =
      commands.command(group, "packages", "List the packages in the catalogue", list_catalogue);
  packages.command->add_option("package", packages.arguments.package,
                               "Only this package or source package");
}

} // namespace custos::cli
