#include "adapters/bootloader/grub_runner.hpp"
#include "adapters/text/characters.hpp"

#include <algorithm>
#include <array>

namespace custos::bootloader {

namespace {

/// Set by GRUB from what neither files nor logs tell for certain.
constexpr std::array<std::string_view, 5> untold{"cmdpath", "fw_path", "lockdown", "shim_lock",
                                                 "check_signatures"};

bool is_space(char c) {
  return c == ' ' || (c >= '\t' && c <= '\r');
}

void append(std::optional<std::string>& word, const std::string& text) {
  if (!word)
    word.emplace();
  *word += text;
}

/// The words of a value. GRUB drops spaces at its ends.
std::vector<std::string> split(std::string_view value) {
  std::vector<std::string> out;
  bool in_word = false;
  for (const char c : value) {
    if (!is_space(c)) {
      if (!in_word)
        out.emplace_back();
      out.back() += c;
    }
    in_word = !is_space(c);
  }
  return out;
}

} // namespace

result<std::vector<std::string>> grub_runner::expand(const std::vector<grub_word>& from) {
  words out;
  std::size_t size = 0;
  for (const auto& word : from) {
    std::optional<std::string> open; // without quotes, what is empty is no word
    for (const auto& piece : word) {
      const bool quoted =
          piece.is == grub_piece::kind::quoted || piece.is == grub_piece::kind::quoted_variable;
      const bool is_text =
          piece.is == grub_piece::kind::quoted || piece.is == grub_piece::kind::text;
      auto value = piece.text;
      if (!is_text) {
        CUSTOS_TRY(value, value_of(piece.text));
      }
      // An empty variable takes time, too.
      CUSTOS_CHECK(spend(1 + (is_text ? 0 : piece.text.size()) + value.size()));
      size += value.size();
      if (size > grub_text_bytes_max)
        return make_error(errc::too_large, file_ + ", line " + std::to_string(line_) +
                                               ": a command of more than " +
                                               std::to_string(grub_text_bytes_max) + " bytes");
      if (is_text || quoted) {
        append(open, value);
        continue;
      }
      const auto parts = split(value);
      for (std::size_t i = 0; i < parts.size(); ++i) {
        if (i != 0)
          out.push_back(std::exchange(open, std::nullopt).value_or(""));
        append(open, parts[i]);
      }
    }
    if (open)
      out.push_back(std::move(*open));
  }
  return out;
}

result<std::string> grub_runner::value_of(const std::string& name) const {
  if (const auto number = text::number_of<std::size_t>(name))
    return *number > 0 && *number <= parameters_.size() ? parameters_[*number - 1] : std::string();
  if (name == "?" && status_.empty())
    return unknown("$? of a command that failed");
  if (name == "?")
    return status_;
  if (std::ranges::find(untold, name) != untold.end() && !variables_.contains(name))
    return unknown("$" + name);
  return get(name);
}

std::string grub_runner::get(std::string_view name) const {
  const auto found = variables_.find(name);
  return found == variables_.end() ? std::string() : found->second.value;
}

/// Some variables make GRUB read files as soon as they change.
result<void> grub_runner::set(const std::string& name, std::string value) {
  if (name == "root" && value.starts_with('(') && value.ends_with(')'))
    value = value.substr(1, value.size() - 2);
  variables_[name].value = std::move(value);
  if (name == "prefix")
    return read_lists();
  if (name == "lang" || name == "locale_dir")
    return read_translations();
  return {};
}

void grub_runner::set_exported(const std::string& name, std::string value) {
  variables_[name] = {std::move(value), true};
}

void grub_runner::keep_exported() {
  std::erase_if(variables_, [](const auto& one) { return !one.second.exported; });
}

result<void> grub_runner::read_lists() {
  for (const auto& list : facts_.lists) {
    const auto path = get("prefix") + list;
    CUSTOS_TRY(const auto kind, look(path));
    if (kind != grub_files::kind::none)
      CUSTOS_CHECK(measure_file(path));
  }
  return read_translations();
}

/// The first of de_DE.mo, de_DE.mo.gz, de_DE.gmo, de.mo ... that there is (grub-core/gettext).
result<void> grub_runner::read_translations() {
  const auto language = facts_.modules.contains("gettext") ? get("lang") : std::string();
  if (language.empty())
    return {};
  const auto folder = get("locale_dir").empty() ? get("prefix") + "/locale" : get("locale_dir");
  for (const auto& name : {language, language.substr(0, language.find('_'))})
    for (const auto* const suffix : {".mo", ".mo.gz", ".gmo"}) {
      const auto path = folder + "/" + name + suffix;
      CUSTOS_TRY(const auto kind, look(path));
      if (kind != grub_files::kind::none)
        return measure_file(path);
    }
  return {};
}

} // namespace custos::bootloader
