#include "runtime/program/option_values.hpp"
#include "adapters/text/strings.hpp"

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <grp.h>
#include <pwd.h>

namespace custos::runtime {

namespace {

/// A group's entry lists all of its members.
constexpr std::size_t account_entry_bytes_max = std::size_t{1} << 20;

std::string with_home_folder(const std::string& path) {
  const char* const home = std::getenv("HOME");
  // A server that has its data in a folder that is really called "~" must keep finding it.
  std::error_code unknown;
  if (!path.starts_with("~/") || home == nullptr || *home == '\0' ||
      std::filesystem::exists("~", unknown))
    return path;
  return home + path.substr(1);
}

template <class Entry, class Id>
CLI::Validator names_as_ids(const std::string& kind,
                            int (*find)(const char*, Entry*, char*, std::size_t, Entry**),
                            Id Entry::*id) {
  const auto replace = [kind, find, id](std::string& value) -> std::string {
    if (unsigned number = 0; value.empty() || CLI::detail::lexical_cast(value, number))
      return {};
    Entry entry{};
    Entry* found = nullptr;
    std::vector<char> room(account_entry_bytes_max);
    if (find(value.c_str(), &entry, room.data(), room.size(), &found) != 0 || found == nullptr)
      return "this machine has no " + kind + " " + value + "; create it, or give its numeric id";
    value = std::to_string(entry.*id);
    return {};
  };
  return {replace, ""};
}

} // namespace

bool takes_numbers(const CLI::Option& option) {
  const auto type = option.get_type_name();
  return type.starts_with("UINT") || type.starts_with("INT");
}

std::string plain_decimal(const std::string& typed) {
  const std::size_t sign = typed.starts_with('-') || typed.starts_with('+') ? 1 : 0;
  auto digits = typed.substr(sign);
  if (digits.empty() || digits.find_first_not_of("0123456789_") != std::string::npos ||
      digits.starts_with('_') || digits.ends_with('_') || digits.find("__") != std::string::npos)
    return typed;
  std::erase(digits, '_');
  digits.erase(0, std::min(digits.find_first_not_of('0'), digits.size() - 1));
  return typed.substr(0, sign) + digits;
}

void accept_typed_values(CLI::App& app) {
  for (auto* const option : app.get_options()) {
    const auto type = option->get_type_name();
    if (takes_numbers(*option))
      option->transform(plain_decimal);
    else if (type.starts_with("FILE") || type.starts_with("FOLDER"))
      option->transform(with_home_folder);
    else if (option->get_name() == "host") // It may come from a list with CRLF.
      option->transform(
          [](const std::string& name) { return std::string(text::trimmed(name, " \t\r")); });
  }
  for (auto* const command : app.get_subcommands([](CLI::App*) { return true; }))
    accept_typed_values(*command);
}

CLI::Validator user_names_as_ids() {
  return names_as_ids("user", ::getpwnam_r, &passwd::pw_uid);
}

CLI::Validator group_names_as_ids() {
  return names_as_ids("group", ::getgrnam_r, &group::gr_gid);
}

} // namespace custos::runtime
