#include "adapters/bootloader/grub_environment.hpp"
#include "adapters/bootloader/grub_runner.hpp"

#include <algorithm>

namespace custos::bootloader {

/// A command that is none of these may be a function or an assignment.
grub_runner::handler grub_runner::handler_of(std::string_view name) {
  using me = grub_runner;
  static const std::map<std::string_view, handler> all{
      {"[", &me::do_test},
      {"test", &me::do_test},
      {"true", &me::do_nothing},
      {"false", &me::do_false},
      {"echo", &me::do_nothing},
      {"clear", &me::do_nothing},
      {"serial", &me::do_nothing},
      {"terminal_input", &me::do_nothing},
      {"terminal_output", &me::do_nothing},
      {"password", &me::do_nothing},
      {"password_pbkdf2", &me::do_nothing},
      {"set", &me::do_set},
      {"unset", &me::do_unset},
      {"export", &me::do_export},
      {"source", &me::do_source},
      {".", &me::do_source},
      {"configfile", &me::do_configfile},
      {"menuentry", &me::do_menuentry},
      {"submenu", &me::do_submenu},
      {"load_env", &me::do_load_env},
      {"save_env", &me::do_save_env},
      {"search", &me::do_search},
      {"search.fs_uuid", &me::do_search_uuid},
      {"linux", &me::do_linux},
      {"initrd", &me::do_initrd},
      {"boot", &me::do_boot},
      {"insmod", &me::do_insmod},
      {"loadfont", &me::do_loadfont},
      {"fwsetup", &me::do_fwsetup},
  };
  const auto found = all.find(name);
  return found == all.end() ? nullptr : found->second;
}

grub_runner::outcome grub_runner::do_nothing(arguments /*args*/, const grub_block* /*block*/) {
  return true;
}

grub_runner::outcome grub_runner::do_false(arguments /*args*/, const grub_block* /*block*/) {
  return false;
}

grub_runner::outcome grub_runner::do_test(arguments args, const grub_block* /*block*/) {
  return test(!args.empty() && args.back() == "]" ? args.first(args.size() - 1) : args);
}

grub_runner::outcome grub_runner::do_set(arguments args, const grub_block* /*block*/) {
  if (args.size() != 1 || args[0].find('=') == std::string::npos)
    return unknown("set without one assignment");
  return assign(args[0]);
}

grub_runner::outcome grub_runner::do_unset(arguments args, const grub_block* /*block*/) {
  for (const auto& name : args)
    variables_.erase(name);
  return true;
}

grub_runner::outcome grub_runner::do_export(arguments args, const grub_block* /*block*/) {
  for (const auto& name : args)
    variables_[name].exported = true;
  return true;
}

grub_runner::outcome grub_runner::do_source(arguments args, const grub_block* /*block*/) {
  if (args.size() != 1)
    return unknown("source without one file");
  return run_file(args[0]);
}

/// Its menu is shown when the file ends, so that what comes behind the command never runs.
grub_runner::outcome grub_runner::do_configfile(arguments args, const grub_block* /*block*/) {
  if (args.size() != 1)
    return unknown("configfile without one file");
  keep_exported();
  entries_.clear();
  CUSTOS_CHECK(run_file(args[0]));
  if (!started_)
    CUSTOS_CHECK(start_default());
  return true;
}

grub_runner::outcome grub_runner::do_menuentry(arguments args, const grub_block* block) {
  return add_entry(false, args, block);
}

grub_runner::outcome grub_runner::do_submenu(arguments args, const grub_block* block) {
  return add_entry(true, args, block);
}

grub_runner::outcome grub_runner::do_load_env(arguments args, const grub_block* /*block*/) {
  if (std::ranges::any_of(args, [](const std::string& a) { return a.starts_with('-'); }))
    return unknown("load_env with options");
  const auto path = get("prefix") + "/grubenv";
  CUSTOS_TRY(const auto content, read_text(path));
  const auto saved = read_grub_environment(content);
  if (!saved)
    return unknown(path + ", which is no environment block,");
  const std::set<std::string_view> wanted(args.begin(), args.end());
  for (const auto& [name, value] : *saved)
    if (wanted.empty() || wanted.contains(name))
      CUSTOS_CHECK(set(name, value));
  return true;
}

/// GRUB opens the file without measuring it.
grub_runner::outcome grub_runner::do_save_env(arguments args, const grub_block* /*block*/) {
  if (std::ranges::any_of(args, [](const std::string& a) { return a.starts_with('-'); }))
    return unknown("save_env with options");
  CUSTOS_TRY(auto name, located(get("prefix") + "/grubenv"));
  written_.insert(std::move(name));
  return true;
}

grub_runner::outcome grub_runner::do_search(arguments args, const grub_block* /*block*/) {
  std::string name = "root";
  std::string uuid;
  bool by_uuid = false;
  for (const auto& word : args) {
    if (word == "--fs-uuid" || word == "-u")
      by_uuid = true;
    else if (word.starts_with("--set="))
      name = word.substr(word.find('=') + 1);
    else if (!word.starts_with('-') && uuid.empty())
      uuid = word;
    else if (word != "--set" && word != "--no-floppy" && !word.starts_with("--hint"))
      return unknown("search with " + word);
  }
  return by_uuid ? found(uuid, name) : unknown("search for other things than a UUID");
}

/// UUID, variable, and hints where to look first.
grub_runner::outcome grub_runner::do_search_uuid(arguments args, const grub_block* /*block*/) {
  return args.size() < 2 ? unknown("search.fs_uuid without a variable") : found(args[0], args[1]);
}

grub_runner::outcome grub_runner::found(const std::string& uuid, const std::string& name) {
  const auto device = facts_.devices.find(uuid);
  if (device == facts_.devices.end())
    return unknown("the file system " + uuid + ", which the last boot did not use,");
  CUSTOS_CHECK(set(name, device->second));
  return true;
}

grub_runner::outcome grub_runner::do_linux(arguments args, const grub_block* /*block*/) {
  if (args.empty())
    return unknown("linux without a file");
  CUSTOS_CHECK(measure_kernel(args[0]));
  // As grub-core/lib/cmdline.c quotes the words for the kernel.
  std::string line;
  for (const auto& word : args) {
    if (word.find('\\') != std::string::npos)
      return unknown("a backslash in the kernel's command line");
    const bool spaces = word.find(' ') != std::string::npos;
    line.append(line.empty() ? "" : " ").append(spaces ? "\"" : "");
    for (const char c : word)
      line.append(c == '"' || c == '\'' ? "\\" : "").append(1, c);
    line.append(spaces ? "\"" : "");
  }
  CUSTOS_CHECK(measure_text("kernel_cmdline: ", line));
  has_kernel_ = true;
  return true;
}

grub_runner::outcome grub_runner::do_initrd(arguments args, const grub_block* /*block*/) {
  for (const auto& file : args) {
    if (file.starts_with("newc:"))
      return unknown("a file that GRUB packs into the initrd");
    CUSTOS_CHECK(measure_file(file));
  }
  return true;
}

grub_runner::outcome grub_runner::do_boot(arguments /*args*/, const grub_block* /*block*/) {
  if (!has_kernel_)
    return unknown("boot without a kernel");
  started_ = true;
  return true;
}

/// What is in GRUB's own image is measured with it.
grub_runner::outcome grub_runner::do_insmod(arguments args, const grub_block* /*block*/) {
  const auto& name = args.empty() ? std::string() : args[0];
  const auto module = facts_.modules.find(name);
  if (module == facts_.modules.end())
    return unknown("the module " + name);
  // Secure Boot refuses it after it has been measured, and else it stays: twice is not the same.
  if (!module->second.empty() && !loaded_.insert(name).second)
    return unknown("loading the module " + name + " twice");
  for (const auto& file : module->second)
    CUSTOS_CHECK(measure_file(get("prefix") + file));
  return true;
}

grub_runner::outcome grub_runner::do_loadfont(arguments args, const grub_block* /*block*/) {
  if (args.size() != 1 || args[0] != "unicode")
    return unknown("another font than unicode");
  if (!facts_.font_in_image)
    CUSTOS_CHECK(measure_file(get("prefix") + "/fonts/unicode.pf2"));
  return true;
}

grub_runner::outcome grub_runner::do_fwsetup(arguments args, const grub_block* /*block*/) {
  if (args.size() != 1 || args[0] != "--is-supported" || facts_.firmware_setup.empty())
    return unknown("fwsetup");
  failure_ = facts_.firmware_setup;
  return failure_ == "0";
}

} // namespace custos::bootloader
