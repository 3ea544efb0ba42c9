#include "cli/known_names.hpp"

#include "cli/commands.hpp"
#include "cli/images/image_commands.hpp"
#include "runtime/usage/nearest.hpp"

#include <algorithm>
#include <array>
#include <string_view>

namespace custos::cli {

namespace bj = boost::json;

namespace {

using name_list = std::vector<std::string>;

/// A member of each object in the list that is there.
result<name_list> names_at(session& s, const result<std::string>& path, std::string_view member) {
  CUSTOS_TRY(const auto list, s.ask("GET", path));
  name_list out;
  for (const auto& one : list.is_array() ? list.get_array() : bj::array())
    if (auto name = text_in(one, member))
      out.push_back(*std::move(name));
  return out;
}

result<name_list> cluster_names(session& s) {
  return names_at(s, clusters_path, "id");
}

result<name_list> host_names(session& s) {
  return names_at(s, below(cluster_path(s, cluster_kind::trusted), "/members"), "id");
}

result<name_list> image_names(session& s) {
  CUSTOS_TRY(const auto present, present_images(s));
  name_list out;
  for (const auto& one : present)
    if (std::find(out.begin(), out.end(), one.name) == out.end())
      out.push_back(one.name);
  return out;
}

/// As they are stored: nobody is asked how they do.
result<name_list> provider_names(session& s) {
  return names_at(s, below(own_authority(s), "/configuration/key-providers"), "name");
}

result<name_list> host_group_names(session& s) {
  return names_at(s, below(own_authority(s), "/configuration/host-groups"), "name");
}

result<name_list> user_names(session& s) {
  return names_at(s, std::string("/api/custos/v1/users"), "name");
}

result<name_list> role_names(session& s) {
  return names_at(s, std::string("/api/custos/v1/roles"), "name");
}

struct named_argument {
  std::string_view argument;
  std::string_view group; ///< of commands; empty: everywhere
  std::string_view maker; ///< the command that is given a new name
  result<name_list> (*ask)(session&);
  std::string_view kind; ///< The group of commands that lists these names.
};

constexpr std::array named_arguments{
    named_argument{"host", "", "", host_names, "host"},
    named_argument{"--host", "", "", host_names, "host"},
    named_argument{"target", "image", "", host_names, "host"},
    named_argument{"cluster", "", "", cluster_names, "inventory"},
    named_argument{"--cluster", "", "", cluster_names, "inventory"},
    named_argument{"provider", "", "", provider_names, "provider"},
    named_argument{"name", "provider", "create", provider_names, "provider"},
    named_argument{"name", "image", "", image_names, "image"},
    named_argument{"name", "host-group", "create", host_group_names, "host-group"},
    named_argument{"name", "user", "add", user_names, "user"},
    named_argument{"name", "role", "", role_names, "role"},
};

/// Returns null if the argument is not the name of something that exists already.
const named_argument* named_argument_of(const std::string& command, const std::string& argument) {
  const auto blank = command.find(' ');
  const auto group = command.substr(0, blank);
  const auto verb = blank == std::string::npos ? std::string() : command.substr(blank + 1);
  for (const auto& one : named_arguments)
    if (one.argument == argument && (one.group.empty() || one.group == group))
      return !one.maker.empty() && verb == one.maker ? nullptr : &one;
  return nullptr;
}

} // namespace

name_list known_names(session& s, const std::string& command, const std::string& argument) {
  const auto* const named = named_argument_of(command, argument);
  if (named == nullptr)
    return {};
  auto known = named->ask(s);
  return known ? *std::move(known) : name_list();
}

std::optional<unknown_name> find_unknown_name(session& s, const CLI::App& command) {
  const auto path = command.get_parent()->get_name() + " " + command.get_name();
  for (const auto* const o : command.get_options()) {
    const auto* const named = named_argument_of(path, o->get_name(o->get_positional()));
    if (o->count() != 1 || o->get_type_name() != "TEXT" || named == nullptr)
      continue;
    const auto typed = o->as<std::string>();
    const auto known = named->ask(s);
    if (known && std::ranges::find(*known, typed) == known->end())
      return unknown_name{std::string(named->kind), typed, runtime::usage::nearest(typed, *known)};
  }
  return std::nullopt;
}

} // namespace custos::cli
