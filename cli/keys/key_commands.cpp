#include "cli/keys/key_commands.hpp"

#include "adapters/files/files.hpp"
#include "adapters/files/output_file.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/text/shell_word.hpp"
#include "cli/commands.hpp"
#include "cli/impact/announcement.hpp"
#include "cli/keys/key_views.hpp"
#include "cli/providers/provider_paths.hpp"
#include "cli/warn.hpp"
#include "messages/clock.hpp"
#include "messages/keys.hpp"
#include "messages/protocol/decoded.hpp"
#include "messages/protocol/key_listing.hpp"
#include "messages/protocol/keyprovider/register/register_entry.hpp"

#include <algorithm>
#include <array>
#include <filesystem>
#include <iostream>
#include <map>
#include <set>
#include <tuple>
#include <utility>

namespace custos::cli {

namespace bj = boost::json;
using protocol::key_details;
using protocol::key_row;

namespace {

constexpr std::size_t typed_key_id_digits_min = 8;

struct key_list_arguments {
  keyprovider::register_query query;
  bool revoked = false;
};

struct one_key_arguments {
  std::string id;
  std::string host;
  std::string reason;
  std::string out;
};

bool wants_key_json(const session& s) {
  return s.options().output == "json";
}

result<std::string> registered_keys_path(session& s, const std::string& rest) {
  return below(own_authority(s), "/kms/keys" + rest);
}

void print_register_warnings(const std::set<std::string>& warnings) {
  for (const auto& warning : warnings)
    warn(warning);
}

/// Returns the entries of all pages, and adds their warnings to `warnings`.
result<bj::array> read_key_entries(session& s, keyprovider::register_query query,
                                   std::set<std::string>& warnings) {
  query.limit = keyprovider::register_page_entries_max;
  CUSTOS_TRY(const auto path, registered_keys_path(s, ""));
  bj::array entries;
  do {
    CUSTOS_TRY(const auto page,
               protocol::decoded<protocol::key_page>(s.ask("GET", path + text_of(query))));
    entries.insert(entries.end(), page.entries.begin(), page.entries.end());
    warnings.insert(page.warnings.begin(), page.warnings.end());
    query.after = page.next.value_or("");
  } while (!query.after.empty());
  return entries;
}

key_rows key_rows_of(const bj::array& entries) {
  key_rows out;
  for (const auto& item : entries)
    out.push_back(protocol::decode<key_row>(json::object_in(item)));
  return out;
}

/// Only a native provider lists its primary keys. Those on key servers are assumed to exist.
bool lacks_primary_key(const bj::value& provider, const std::string& id) {
  const auto& keys =
      json::array_of(json::object_of(json::object_in(provider), "custos"), "primary_keys");
  const auto has_id = [&id](const bj::value& key) { return text_in(key, "id") == id; };
  return !keys.empty() && std::ranges::none_of(keys, has_id);
}

/// Adds the member "unusable" to each entry whose provider or primary key no longer exists.
void mark_unusable_keys(session& s, bj::array& entries) {
  std::map<std::string, result<bj::value>> providers;
  std::set<std::string> warnings;
  constexpr auto unusable = protocol::name_of<&key_row::unusable>;
  for (auto& item : entries) {
    const auto entry = protocol::decode<key_row>(json::object_in(item));
    if (!item.is_object() || entry.current)
      continue;
    const auto& name = entry.provider;
    if (!providers.contains(name))
      providers.emplace(name, s.ask("GET", below(contract_providers(s), "/" + segment(name))));
    const auto& provider = providers.at(name);
    if (provider) {
      if (lacks_primary_key(*provider, entry.primary_key))
        item.get_object()[unusable] = "its primary key is gone";
    } else if (provider.failure().code == errc::not_found) {
      item.get_object()[unusable] = "its provider is gone";
    } else {
      warnings.insert("cannot tell whether provider " + name +
                      " still has its old primary keys: " + provider.failure().message);
    }
  }
  print_register_warnings(warnings);
}

bool are_known_key_kinds(std::string_view kinds) {
  const std::set<std::string_view> known{"root",       "disk",    "vm",   "unit",
                                         "kubernetes", "transit", "file", "other"};
  for (auto comma = kinds.find(','); comma != std::string_view::npos; comma = kinds.find(',')) {
    if (!known.contains(kinds.substr(0, comma)))
      return false;
    kinds.remove_prefix(comma + 1);
  }
  return known.contains(kinds);
}

/// Explains an empty list, which may come from a typing mistake.
void explain_no_keys(const session& s, const keyprovider::register_query& query) {
  const bool is_filtered = text_of(query) != text_of(keyprovider::register_query());
  s.say(is_filtered ? "No key in the register matches." : "The register has no keys yet.");
  if (!query.host.empty())
    s.say("--host takes a whole name from `custos host list`. For a part of a name, use --search.");
  if (!query.primary_key.empty())
    s.say("--primary-key takes a whole id, or at least its first 8 characters. To find out whether "
          "a primary key may be retired, run `custos provider retire-check`.");
}

result<void> list_keys(session& s, const key_list_arguments& a) {
  auto query = a.query;
  query.revoked = a.revoked ? "true" : "";
  std::set<std::string> warnings;
  CUSTOS_TRY(auto entries, read_key_entries(s, query, warnings));
  mark_unusable_keys(s, entries);
  if (wants_key_json(s))
    s.show(entries);
  else if (entries.empty())
    explain_no_keys(s, query);
  else
    std::cout << key_table(key_rows_of(entries), runtime::system_clock_source()());
  // Hosts choose the kinds, so an unknown one is not an error.
  if (!query.kind.empty() && !are_known_key_kinds(query.kind))
    warn("--kind " + query.kind +
         ": the known kinds are root, disk, vm, unit, kubernetes, transit, file and other.");
  print_register_warnings(warnings);
  return {};
}

/// Returns what is wrong with an id on the command line, or nothing.
std::string mistake_in_key_id(const std::string& id) {
  if (id.size() >= typed_key_id_digits_min && id.size() <= keyprovider::key_id_digits &&
      id.find_first_not_of("0123456789abcdef") == std::string::npos)
    return {};
  return "expected 8 to 32 digits of a key's id; to find it, run `custos key list --search " +
         text::printable(text::shell_word(id)) + "`";
}

/// Returns the coordinator's answer about a key, which is a key_details with at least one entry.
result<bj::object> ask_about_key(session& s, const std::string& id) {
  CUSTOS_TRY(auto answer, s.ask("GET", registered_keys_path(s, "/" + segment(id))));
  const auto key = protocol::decode<key_details>(json::object_in(answer));
  if (key.entries.empty())
    return make_error(errc::malformed, "the coordinator's answer has no entries");
  print_register_warnings({key.warnings.begin(), key.warnings.end()});
  return std::move(answer.get_object());
}

result<key_details> read_registered_key(session& s, const std::string& id) {
  CUSTOS_TRY(const auto answer, ask_about_key(s, id));
  return protocol::decode<key_details>(answer);
}

result<void> show_key(session& s, const one_key_arguments& a) {
  CUSTOS_TRY(auto answer, ask_about_key(s, a.id));
  mark_unusable_keys(s, answer.at(protocol::name_of<&key_details::entries>).as_array());
  const auto key = protocol::decode<key_details>(answer);
  if (wants_key_json(s))
    s.show(answer);
  else
    std::cout << key_description(key.entries, runtime::system_clock_source()());
  if (std::cmp_greater(key.total, key.entries.size()))
    s.say("More hosts have this key: `custos key list --search " + key.id + "`");
  return {};
}

/// Prefers a copy under the provider's current primary key, and then the one that was seen last.
const key_row* best_key_copy(const key_rows& entries, const std::string& host) {
  const auto rank = [](const key_row& entry) { return std::tie(entry.current, entry.last_seen); };
  const key_row* best = nullptr;
  for (const auto& entry : entries)
    if ((host.empty() || entry.host == host) && (best == nullptr || rank(entry) > rank(*best)))
      best = &entry;
  return best;
}

bool has_ciphertext(const std::string& path, byte_view ciphertext) {
  if (std::error_code unreadable; !std::filesystem::is_regular_file(path, unreadable))
    return false;
  const auto stored = files::read_file(path, kek_ciphertext_bytes_max, "the ciphertext");
  return stored && *stored == to_bytes(ciphertext);
}

/// Keeps a ciphertext or context file that exists, if it has the same content.
result<void> write_recovered_key(const std::string& path, byte_view ciphertext, byte_view context) {
  constexpr unsigned mode = 0640;
  const bool is_recovered = has_ciphertext(path, ciphertext);
  if (!is_recovered)
    CUSTOS_CHECK(files::check_new_output(path));
  CUSTOS_TRY(const auto target, files::find_output(path));
  if (target.is_stream && !context.empty())
    return field_error(errc::invalid_argument, "--out",
                       "expected a file, because this key has a context that goes next to it");
  const auto context_path = path + ".context";
  const auto existing = files::read_file(context_path, context_bytes_max, "the context");
  if (existing && *existing != to_bytes(context))
    return field_error(errc::already_exists, context_path, "the file holds a different context");
  if (!existing && !context.empty())
    CUSTOS_CHECK(files::write_new_output(context_path, std::array{context}, mode));
  if (is_recovered)
    return {};
  return files::write_new_output(path, std::array{ciphertext}, mode);
}

std::string recovery_advice(const key_row& entry, const std::string& out, bool has_context) {
  const auto& kind = entry.kind;
  const auto& file = entry.file;
  std::string advice = "Wrote ";
  advice.append(out).append(has_context ? " and " + out + ".context. Copy both" : ". Copy it");
  advice.append(" to ").append(entry.host);
  if (kind == "vm")
    return "Wrote " + out +
           ". The machine's definition takes it in base64url, in a custos:key element.";
  if (kind == "root")
    return advice + ", and run `custos-host restore-root DEVICE --ciphertext FILE` there.";
  if (kind == "disk" && file.empty() && entry.name.starts_with("UUID="))
    return advice + ", and run `custos-host restore-volume DEVICE --ciphertext FILE` there.";
  return advice +
         (file.empty() ? "." : ", which last had the key in " + text::shell_word(file) + ".");
}

result<void> recover_key(session& s, const one_key_arguments& a) {
  CUSTOS_TRY(const auto key, read_registered_key(s, a.id));
  // A host that once had the key can encrypt it for itself, and no other host could open that copy.
  if (a.host.empty() && owners_of_key(key.entries).size() > 1)
    return field_error(errc::invalid_argument, "--host",
                       "the copies of this key have different owners: name the host whose copy you "
                       "want, from `custos key show`");
  const auto* const entry = best_key_copy(key.entries, a.host);
  if (entry == nullptr)
    return field_error(errc::not_found, "--host",
                       a.host +
                           " has not had this key: `custos key show` lists the hosts that have");
  if (!entry->ciphertext)
    return make_error(errc::forbidden,
                      "only those who may manage key providers can read ciphertexts");
  CUSTOS_TRY(const auto ciphertext, crypto::from_base64url(*entry->ciphertext));
  CUSTOS_TRY(const auto context, crypto::from_base64url(entry->context.value_or("")));
  CUSTOS_CHECK(write_recovered_key(a.out, ciphertext, context));
  s.say(recovery_advice(*entry, a.out, !context.empty()));
  if (key.revoked)
    warn("The key is revoked, so no node opens it.");
  return {};
}

/// Returns "disk /dev/vdb on db-2", and the number of further hosts.
std::string users_of_key(const key_details& key) {
  const auto& first = key.entries.front();
  const auto others = key.total - 1;
  auto out = opened_by_key(first) + " on " + first.host;
  if (others > 0)
    out += " and " + std::to_string(others) + (others == 1 ? " other host" : " other hosts");
  return out;
}

/// Posts a change, and shows its answer as JSON or as the sentence that `describe` makes of it.
template <class Describe>
result<bj::value> change_key(session& s, const std::string& id, const std::string& verb,
                             const bj::value& body, Describe describe) {
  CUSTOS_TRY(auto answer, s.ask("POST", registered_keys_path(s, "/" + id + "/" + verb), body));
  if (wants_key_json(s) || !answer.is_object())
    return answer;
  return bj::value(describe(answer.get_object()));
}

result<bj::value> revoke_key(session& s, const one_key_arguments& a) {
  const auto key = read_registered_key(s, a.id);
  // A whole id from the audit log works even if the register does not have it.
  if (!key && !(keyprovider::is_key_id(a.id) && key.failure().code == errc::not_found))
    return key.failure();
  const auto id = key ? key->id : a.id;
  const auto what = key ? users_of_key(*key) : "not in the register";
  return change_key(s, id, "revoke", bj::object{{"reason", a.reason}}, [&](const bj::object& done) {
    std::string out = "Key ";
    out.append(id).append(" (").append(what);
    out += json::is_true(done, "changed") ? ") is revoked.\n" : ") was already revoked.\n";
    out += "What is unlocked now stays unlocked. To reverse this: custos key unrevoke ";
    return out + id;
  });
}

/// A whole id needs no entry in the register.
result<std::string> whole_key_id(session& s, const std::string& id) {
  if (keyprovider::is_key_id(id))
    return id;
  CUSTOS_TRY(const auto key, read_registered_key(s, id));
  return key.id;
}

result<bj::value> unrevoke_key(session& s, const one_key_arguments& a) {
  CUSTOS_TRY(const auto id, whole_key_id(s, a.id));
  return change_key(s, id, "unrevoke", {}, [&id](const bj::object& done) {
    return "Key " + id + (json::is_true(done, "changed") ? " opens again." : " was not revoked.");
  });
}

result<bj::value> forget_key(session& s, const one_key_arguments& a) {
  const auto found = read_registered_key(s, a.id);
  // The same error comes for a cluster that does not exist, and then there is no list either.
  if (!found && found.failure().code == errc::not_found &&
      s.ask("GET", registered_keys_path(s, "?limit=1")))
    return wants_key_json(s) ? bj::value(bj::object{{"id", a.id}, {"forgotten", 0}})
                             : bj::value("The register has no key " + a.id + ".");
  CUSTOS_CHECK(found);
  const auto& key = *found;
  const auto& id = key.id;
  return change_key(s, id, "forget", bj::object{{"host", a.host}}, [&](const bj::object& done) {
    if (json::number_of(done, "forgotten") == 0)
      return "The register has no entry of this key for " + a.host + ".";
    return "Key " + id + " is forgotten" + (a.host.empty() ? "" : " at " + a.host) +
           ". It is listed again if a host opens or reports it." +
           (key.revoked ? "\nThe key stays revoked. Keep this command, because it "
                          "needs the whole id: custos key unrevoke " +
                              id
                        : "");
  });
}

template <class Given>
command_with<one_key_arguments>
add_one_key_command(command_set& commands, CLI::App* group, const char* name,
                    const char* description,
                    result<Given> (*what)(session&, const one_key_arguments&)) {
  const auto added = commands.command(group, name, description, what);
  added.command
      ->add_option("id", added.arguments.id, "Id of the key, or at least its first 8 digits")
      ->check(mistake_in_key_id)
      ->required();
  return added;
}

void add_key_list_command(command_set& commands, CLI::App* group) {
  const auto [c, a] = commands.command(
      group, "list", "List the keys, with one line for each host that has made or opened one",
      list_keys);
  c->add_option("--host", a.query.host, "Only the keys of this host");
  c->add_option("--provider", a.query.provider, "Only the keys of this provider");
  c->add_option("--primary-key", a.query.primary_key,
                "Only the keys under this primary key; its first 8 characters are enough");
  c->add_option("--kind", a.query.kind,
                "Only these kinds, separated by commas: root, disk, vm, unit, kubernetes, transit, "
                "file or other");
  c->add_option("--search", a.query.search, "Only keys with this text in id, host, name or file");
  c->add_flag("--revoked", a.revoked, "Only revoked keys");
  c->add_flag("--ciphertexts", a.query.ciphertexts,
              "With --output json: add each ciphertext and its context, as for a backup");
}

} // namespace

void add_key_commands(command_set& commands) {
  auto* const group = commands.group("key", "The keys of hosts: list, recover and revoke them");
  add_key_list_command(commands, group);
  add_one_key_command(commands, group, "show", "Show a key, and every host that has opened it",
                      show_key);
  const auto [recover, r] = add_one_key_command(
      commands, group, "recover", "Write the register's copy of a lost ciphertext", recover_key);
  add_file(recover, "--out", r.out, "File for the ciphertext, which must not have other content")
      ->required();
  recover->add_option("--host", r.host, "Take this host's copy; default: the newest");
  const auto [revoke, v] = add_one_key_command(
      commands, group, "revoke", "Make the nodes refuse one key, whichever host asks", revoke_key);
  revoke->add_option("--reason", v.reason,
                     "Reason, which is shown in refusals and in the audit log");
  add_yes_flag(revoke);
  add_yes_flag(add_one_key_command(commands, group, "unrevoke",
                                   "Let the nodes release a revoked key again", unrevoke_key)
                   .command);
  const auto [forget, f] =
      add_one_key_command(commands, group, "forget",
                          "Remove a key that is no longer used from the register", forget_key);
  forget->add_option("--host", f.host, "Remove only this host's entry");
  add_yes_flag(forget);
}

std::vector<std::string> volumes_to_bind_again(session& s, const std::string& host) {
  keyprovider::register_query query;
  query.host = host;
  query.kind = "disk";
  std::set<std::string> out;
  const auto entries = read_key_entries(s, query, out);
  if (!entries)
    return {"If a data volume moves, run `custos-host bind --moved DEVICE` on its new host."};
  constexpr std::string_view tag = "UUID=";
  for (const auto& entry : key_rows_of(*entries))
    if (const auto& name = entry.name; name.starts_with(tag) && entry.file.empty())
      out.insert(text::printable(
          "The data volume " + name +
          " opens only where it is bound. If it moves, run `custos-host bind --moved " +
          text::shell_word("/dev/disk/by-uuid/" + name.substr(tag.size())) + "` on its new host."));
  return {out.begin(), out.end()};
}

} // namespace custos::cli
