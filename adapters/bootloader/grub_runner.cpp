#include "adapters/bootloader/grub_runner.hpp"

#include <algorithm>
#include <utility>

namespace custos::bootloader {

grub_runner::grub_runner(grub_files& files, const grub_facts& facts)
    : files_(files), facts_(facts) {
  // GRUB sets these before its first script (grub-core/normal/main.c).
  for (const auto* const feature :
       {"chainloader_bpb", "ntldr", "platform_search_hint", "default_font_path", "all_video_module",
        "menuentry_id", "menuentry_options", "200_final", "nativedisk_cmd", "timeout_style"})
    set_exported("feature_" + std::string(feature), "y");
  for (const auto* const empty : {"lang", "locale_dir", "secondary_locale_dir", "pager"})
    set_exported(empty, "");
  set_exported("color_normal", "light-gray/black");
  set_exported("color_highlight", "black/light-gray");
  set_exported("grub_cpu", "x86_64");
  set_exported("grub_platform", "efi");
  const auto folder = facts.config.substr(0, facts.config.rfind('/'));
  set_exported("prefix", folder);
  set_exported("root", folder.substr(1, std::max<std::size_t>(folder.find(')'), 1) - 1));
}

result<std::vector<predicted_event>> grub_runner::run() {
  CUSTOS_CHECK(run_file(facts_.config));
  if (!started_)
    CUSTOS_CHECK(start_default());
  return std::move(events_);
}

error grub_runner::unknown(const std::string& what) const {
  return unknown_in_grub(file_.empty() ? facts_.config : file_, line_, what);
}

result<void> grub_runner::spend(std::size_t size) {
  if (size > work_left_bytes_)
    return make_error(
        errc::too_large,
        file_ + ", line " + std::to_string(line_) + ": the scripts read and expand more than " +
            std::to_string(grub_work_base_bytes) + " bytes plus " +
            std::to_string(grub_work_per_file_byte) +
            " times their own size; look for a file or function that runs very often");
  work_left_bytes_ -= size;
  return {};
}

result<std::string> grub_runner::read_text(const std::string& path) {
  CUSTOS_CHECK(measure_file(path));
  CUSTOS_TRY(const auto name, located(path));
  CUSTOS_TRY(auto text, files_.text(name));
  if (texts_read_.insert(crypto::sha256(as_bytes(text))).second)
    work_left_bytes_ += grub_work_per_file_byte * text.size();
  CUSTOS_CHECK(spend(text.size()));
  return text;
}

grub_runner::outcome grub_runner::run_file(const std::string& path) {
  CUSTOS_TRY(const auto name, located(path));
  CUSTOS_TRY(auto text, read_text(path));
  const auto old_file = get("config_file");
  const auto old_folder = get("config_directory");
  CUSTOS_CHECK(spend(old_file.size() + old_folder.size()));
  set_exported("config_file", name);
  set_exported("config_directory", name.substr(0, name.rfind('/')));
  CUSTOS_TRY(const bool ok, run_source({name, 1, std::move(text)}));
  set_exported("config_file", old_file);
  set_exported("config_directory", old_folder);
  return ok;
}

grub_runner::outcome grub_runner::run_source(const grub_source& source) {
  if (++depth_ > grub_depth_max)
    return make_error(errc::too_large, source.name + ": expected at most " +
                                           std::to_string(grub_depth_max) +
                                           " scripts and functions in one another");
  CUSTOS_CHECK(spend(source.text.size()));
  CUSTOS_TRY(const auto parsed, parse_grub(source));
  const auto caller = std::exchange(file_, source.name);
  CUSTOS_TRY(const bool ok, run_commands(parsed));
  file_ = caller;
  --depth_;
  return ok;
}

grub_runner::outcome grub_runner::run_commands(const std::vector<grub_command>& list) {
  bool ok = true;
  for (const auto& command : list) {
    if (started_)
      break;
    CUSTOS_TRY(ok, run_command(command));
    status_ = ok ? "0" : failure_;
  }
  return ok;
}

grub_runner::outcome grub_runner::run_command(const grub_command& command) {
  line_ = command.line;
  if (++commands_ > grub_commands_max)
    return make_error(errc::too_large, file_ + ": expected at most " +
                                           std::to_string(grub_commands_max) +
                                           " commands before a kernel starts");
  if (!command.function.empty()) {
    functions_[command.function] = std::make_shared<const function>(function{file_, command.body});
    return true;
  }
  if (!command.branches.empty())
    return run_condition(command);
  CUSTOS_TRY(auto expanded, expand(command.words));
  if (command.block)
    expanded.push_back(command.block->text);
  if (expanded.empty())
    return unknown("a command of empty variables");
  CUSTOS_CHECK(measure_command(expanded));
  failure_.clear();
  return call(expanded, command.block ? &*command.block : nullptr);
}

grub_runner::outcome grub_runner::run_condition(const grub_command& command) {
  for (const auto& branch : command.branches) {
    CUSTOS_TRY(const bool holds, run_commands(branch.condition));
    if (holds)
      return run_commands(branch.body);
  }
  return true;
}

grub_runner::outcome grub_runner::call(const words& command, const grub_block* block) {
  auto args = arguments(command);
  const bool inverted = args.front() == "!" && args.size() > 1;
  if (inverted)
    args = args.subspan(1);
  const auto& name = args.front();
  if (const auto known = handler_of(name)) {
    CUSTOS_TRY(const bool ok, (this->*known)(args.subspan(1), block));
    return ok != inverted;
  }
  if (const auto own = functions_.find(name); own != functions_.end()) {
    const auto called = own->second; // it may define itself anew
    CUSTOS_TRY(const bool ok, call_function(*called, args.subspan(1)));
    return ok != inverted;
  }
  if (name.find('=') == std::string::npos || inverted)
    return unknown("the command " + name);
  return assign(name);
}

grub_runner::outcome grub_runner::call_function(const function& called, arguments args) {
  if (++depth_ > grub_depth_max)
    return make_error(errc::too_large, file_ + ": expected at most " +
                                           std::to_string(grub_depth_max) +
                                           " scripts and functions in one another");
  auto parameters = std::exchange(parameters_, words(args.begin(), args.end()));
  const auto caller = std::exchange(file_, called.file);
  CUSTOS_TRY(const bool ok, run_commands(called.body));
  file_ = caller;
  parameters_ = std::move(parameters);
  --depth_;
  return ok;
}

grub_runner::outcome grub_runner::assign(std::string_view assignment) {
  const auto equals = assignment.find('=');
  CUSTOS_CHECK(
      set(std::string(assignment.substr(0, equals)), std::string(assignment.substr(equals + 1))));
  return true;
}

result<std::vector<predicted_event>> run_grub(grub_files& files, const grub_facts& facts) {
  return grub_runner(files, facts).run();
}

} // namespace custos::bootloader
