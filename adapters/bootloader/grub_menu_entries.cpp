#include "adapters/bootloader/grub_menu_entries.hpp"

#include "adapters/bootloader/boot_entries.hpp"
#include "adapters/bootloader/grub_tokens.hpp"
#include "messages/boot_rule.hpp"

#include <algorithm>
#include <span>

namespace custos::bootloader {

namespace {

using menu_words = std::vector<std::string>;

/// A script cannot make a variable or a command grow beyond this.
constexpr std::size_t listed_bytes_max = 2 * rule_text_bytes_max;
constexpr std::size_t listed_variables_max = 1024;
constexpr std::size_t listed_kernels_max = 1024;

/// Appends the words that GRUB makes of one word of the script.
void append_expanded(menu_words& out, const grub_word& word, const grub_variables& variables) {
  using kind = grub_piece::kind;
  bool is_open = false;
  const auto append = [&](std::string_view text) {
    if (!std::exchange(is_open, true))
      out.emplace_back();
    out.back().append(text.substr(0, listed_bytes_max - out.back().size()));
  };
  for (const auto& piece : word) {
    if (piece.is == kind::text || piece.is == kind::quoted) {
      append(piece.text);
      continue;
    }
    const auto found = variables.find(piece.text);
    if (found == variables.end() || out.size() > listed_bytes_max)
      continue;
    if (piece.is == kind::quoted_variable) {
      append(found->second);
      continue;
    }
    for (const char c : found->second)
      if (c == ' ' || c == '\t')
        is_open = false;
      else
        append({&c, 1});
  }
}

/// Returns the commands of one line, or none if the line cannot be read by itself.
std::vector<std::vector<grub_word>> commands_in_line(std::string_view line) {
  std::vector<std::vector<grub_word>> out(1);
  auto tokens = grub_tokens({{}, 1, std::string(line)});
  if (!tokens)
    return {};
  for (auto& token : *tokens) {
    const bool is_keyword =
        out.back().empty() && (token.is_plain("then") || token.is_plain("else"));
    if (token.is != grub_token::kind::word)
      out.emplace_back();
    else if (!is_keyword)
      out.back().push_back(std::move(token.word));
  }
  std::erase_if(out, [](const auto& command) { return command.empty(); });
  return out;
}

menu_words expanded_words(std::span<const grub_word> words, const grub_variables& variables) {
  menu_words out;
  for (const auto& word : words.first(std::min(words.size(), listed_bytes_max)))
    append_expanded(out, word, variables);
  return out;
}

/// Quotes the words as grub-core/lib/cmdline.c does for the kernel.
std::string kernel_arguments_of(std::span<const std::string> words) {
  std::string out;
  for (const auto& word : words) {
    const std::string_view quote = word.find(' ') == std::string::npos ? "" : "\"";
    out.append(out.empty() ? "" : " ").append(quote);
    for (const char c : word)
      out.append(c == '"' || c == '\'' || c == '\\' ? "\\" : "").append(1, c);
    out.append(quote);
    if (out.size() > listed_bytes_max)
      break;
  }
  return out;
}

void take_listed_command(listed_script& out, std::span<const grub_word> command,
                         const grub_variables& saved) {
  const auto& name = command.front().front().text;
  const bool is_kernel = name == "linux" || name == "linuxefi";
  const bool is_initrd = name == "initrd" || name == "initrdefi";
  out.reads_entry_files = out.reads_entry_files || name == "blscfg";
  if (!is_kernel && !is_initrd && name != "set")
    return;
  const auto words = expanded_words(command.subspan(1), out.variables);
  if (words.empty())
    return;
  if (is_kernel) {
    out.kernels.push_back({words.front(), kernel_arguments_of(std::span(words).subspan(1)), {}});
  } else if (is_initrd) {
    if (!out.kernels.empty() && words.size() <= entry_initrds_max)
      out.kernels.back().initrds = words;
  } else if (const auto equals = words.front().find('='); equals != std::string::npos) {
    const auto variable = words.front().substr(0, equals);
    if (!saved.contains(variable) && out.variables.size() < listed_variables_max)
      out.variables[variable] = words.front().substr(equals + 1);
  }
}

} // namespace

listed_script list_grub_script(std::string_view script, const grub_variables& saved) {
  listed_script out;
  out.variables = saved;
  while (!script.empty() && out.kernels.size() < listed_kernels_max) {
    const auto line = script.substr(0, script.find('\n'));
    script.remove_prefix(std::min(line.size() + 1, script.size()));
    if (line.size() > listed_bytes_max)
      continue;
    for (const auto& command : commands_in_line(line))
      take_listed_command(out, command, saved);
  }
  return out;
}

std::optional<offered_kernel> read_entry_file(std::string_view text,
                                              const grub_variables& variables) {
  offered_kernel out;
  menu_words options;
  bool has_options = false;
  for (const auto& [key, value] : settings_in(text, " \t")) {
    const auto commands = commands_in_line(value.substr(0, listed_bytes_max));
    if (commands.empty() || options.size() > listed_bytes_max)
      continue;
    const auto words = expanded_words(commands.front(), variables);
    has_options = has_options || key == "options";
    if (key == "linux" && !words.empty())
      out.path = words.front();
    else if (key == "options")
      options.insert(options.end(), words.begin(), words.end());
    else if (key == "initrd" && out.initrds.size() <= entry_initrds_max)
      out.initrds.insert(out.initrds.end(), words.begin(), words.end());
  }
  // Red Hat's blscfg takes these two from GRUB's variables.
  const auto words_in = [&variables](const char* name) {
    return expanded_words(commands_in_line(name).front(), variables);
  };
  if (!has_options)
    options = words_in("$default_kernelopts");
  const auto beside = out.initrds.empty() ? out.path : out.initrds.front();
  auto early = words_in("$early_initrd");
  for (auto& name : early)
    name.insert(0, beside.substr(0, beside.rfind('/') + 1));
  out.initrds.insert(out.initrds.begin(), early.begin(), early.end());
  out.arguments = kernel_arguments_of(options);
  return out.path.empty() ? std::nullopt : std::optional(std::move(out));
}

} // namespace custos::bootloader
