#pragma once
// For the .cpp files of run_grub only.

#include "adapters/bootloader/grub_script.hpp"
#include "adapters/bootloader/grub_syntax.hpp"

#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string_view>

namespace custos::bootloader {

class grub_runner {
public:
  grub_runner(grub_files& files, const grub_facts& facts);
  result<std::vector<predicted_event>> run();

private:
  using words = std::vector<std::string>;
  using arguments = std::span<const std::string>;
  /// True: GRUB takes it for success.
  using outcome = result<bool>;
  using handler = outcome (grub_runner::*)(arguments, const grub_block*);

  struct variable {
    std::string value;
    bool exported = false; ///< also in menus and files that have variables of their own
  };
  struct function {
    std::string file;
    std::vector<grub_command> body;
  };
  struct menu_entry {
    bool submenu = false;
    std::string id;
    words args; ///< its title is the first
    grub_source source;
  };

  // grub_runner.cpp: scripts
  outcome run_file(const std::string& path);
  outcome run_source(const grub_source& source);
  outcome run_commands(const std::vector<grub_command>& list);
  outcome run_command(const grub_command& command);
  outcome run_condition(const grub_command& command);
  outcome call(const words& command, const grub_block* block);
  outcome call_function(const function& called, arguments args);
  outcome assign(std::string_view assignment);
  [[nodiscard]] error unknown(const std::string& what) const;
  /// Takes bytes from the budget for work. Fails with errc::too_large if it is used up.
  result<void> spend(std::size_t size);
  /// Measures a script or environment block and returns its text. New content raises the budget.
  result<std::string> read_text(const std::string& path);

  // grub_variables.cpp: variables, and words as they are after expansion
  result<words> expand(const std::vector<grub_word>& from);
  result<std::string> value_of(const std::string& name) const;
  [[nodiscard]] std::string get(std::string_view name) const;
  result<void> set(const std::string& name, std::string value);
  void set_exported(const std::string& name, std::string value);
  void keep_exported();
  result<void> read_lists();
  result<void> read_translations();

  // grub_measure.cpp
  /// Returns the path with its device. Fails with errc::too_large beyond grub_path_bytes_max.
  [[nodiscard]] result<std::string> located(std::string_view path) const;
  result<grub_files::kind> look(std::string_view path);
  result<void> measure_command(const words& command);
  result<void> measure_text(std::string_view prefix, const std::string& text);
  result<void> measure_file(const std::string& path);
  result<void> measure_kernel(const std::string& path);

  // grub_menu.cpp
  outcome add_entry(bool submenu, arguments args, const grub_block* block);
  result<void> start_default();
  result<void> start(const menu_entry& entry);
  [[nodiscard]] const menu_entry& default_entry() const;

  // grub_conditions.cpp
  outcome test(arguments args);

  // grub_commands.cpp
  static handler handler_of(std::string_view name);
  outcome do_nothing(arguments args, const grub_block* block);
  outcome do_false(arguments args, const grub_block* block);
  outcome do_test(arguments args, const grub_block* block);
  outcome do_set(arguments args, const grub_block* block);
  outcome do_unset(arguments args, const grub_block* block);
  outcome do_export(arguments args, const grub_block* block);
  outcome do_source(arguments args, const grub_block* block);
  outcome do_configfile(arguments args, const grub_block* block);
  outcome do_menuentry(arguments args, const grub_block* block);
  outcome do_submenu(arguments args, const grub_block* block);
  outcome do_load_env(arguments args, const grub_block* block);
  outcome do_save_env(arguments args, const grub_block* block);
  outcome do_search(arguments args, const grub_block* block);
  outcome do_search_uuid(arguments args, const grub_block* block);
  outcome do_linux(arguments args, const grub_block* block);
  outcome do_initrd(arguments args, const grub_block* block);
  outcome do_boot(arguments args, const grub_block* block);
  outcome do_insmod(arguments args, const grub_block* block);
  outcome do_loadfont(arguments args, const grub_block* block);
  outcome do_fwsetup(arguments args, const grub_block* block);
  outcome found(const std::string& uuid, const std::string& name);

  grub_files& files_;
  const grub_facts& facts_;
  std::vector<predicted_event> events_;
  std::map<std::string, variable, std::less<>> variables_;
  std::map<std::string, std::shared_ptr<const function>, std::less<>> functions_;
  std::vector<menu_entry> entries_;
  std::set<std::string> written_; ///< files that GRUB itself has changed
  std::set<std::string> loaded_;  ///< modules that are not in GRUB's image
  words parameters_;              ///< $1 and so on
  std::string file_;              ///< that is being run, with the line
  unsigned line_ = 0;
  unsigned commands_ = 0;
  unsigned depth_ = 0;
  std::size_t text_bytes_ = 0;
  std::size_t work_left_bytes_ = grub_work_base_bytes;
  std::set<crypto::sha256_digest> texts_read_;
  std::string status_ = "0"; ///< $?; empty if it is not known
  std::string failure_;      ///< what $? will be if the present command fails
  bool has_kernel_ = false;
  bool started_ = false; ///< the kernel runs: nothing else does
};

} // namespace custos::bootloader
