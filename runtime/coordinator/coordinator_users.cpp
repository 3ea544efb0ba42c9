#include "runtime/coordinator/coordinator_users.hpp"

#include "actors/audit/audit_log.hpp"
#include "actors/audit/config_change.hpp"
#include "actors/coordinator/people/accounts.hpp"
#include "adapters/process/consent.hpp"
#include "adapters/process/password_input.hpp"
#include "runtime/coordinator/group/data_folder.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <filesystem>
#include <iostream>

namespace custos::runtime {

offline_user_commands::offline_user_commands(program& app) {
  auto* const group = app.app().add_subcommand(
      "user", "Users of this coordinator while it is stopped; use `custos user` while it runs");
  group->fallthrough()->configurable(false)->require_subcommand(1);
  const auto command = [&](const char* name, const char* description) {
    auto* const c = group->add_subcommand(name, description);
    c->fallthrough()->configurable(false);
    c->add_option("name", name_, "Name of the user")->required();
    c->add_option(
         "--password-file", password_file_,
         "File with the password on its first line; -: standard input. Default: prompt for it")
        ->type_name("FILE");
    return c;
  };
  add_ = command("add", "Add a user, such as the first one");
  add_->add_option("--roles", roles_,
                   "TrustedAdmin, NoTrustedAdmin, Custos:Operator, Auditor, or roles of your own")
      ->delimiter(',')
      ->required();
  set_password_ = command("set-password", "Set the password of a user");
  set_password_->add_flag("--yes", yes_, "Confirm the change; a terminal asks instead");
}

result<void> offline_user_commands::change(const std::string& data_dir) const {
  const std::filesystem::path directory(data_dir);
  CUSTOS_CHECK(prepare_data_folder(directory));
  if (belongs_to_group(directory))
    return make_error(errc::invalid_argument,
                      "this coordinator belongs to a group. Use `custos user`, or, if nobody can "
                      "log in, stop all coordinators and run `custos-coordinator separate` first");
  auto store = open_single_store(directory, "db");
  if (!store && store.failure().code == errc::unavailable)
    return make_error(errc::unavailable, "the coordinator runs: use `custos user`");
  if (!store)
    return store.failure();
  CUSTOS_TRY(const auto users, coordinator::accounts::open(*std::move(store)));
  CUSTOS_TRY(const auto password, read_password(password_file_, name_, true));
  CUSTOS_CHECK(coordinator::check_new_password(password.reveal_secret()));
  CUSTOS_TRY(auto record, coordinator::record_of(password.reveal_secret()));
  const auto now = system_clock_source()();
  const bool adds = add_->parsed();
  // This command is the last way in, so it also replaces a second factor, which may be lost.
  std::optional<coordinator::second_factor> factor;
  const auto known = users->user(name_);
  if (users->requires_second_factor() || (known && known->factor))
    factor = coordinator::new_second_factor();
  if (known) {
    CUSTOS_TRY(const bool is_same,
               coordinator::is_password(known->password, password.reveal_secret()));
    if (is_same && (adds ? std::ranges::is_permutation(known->roles, roles_) : !factor))
      return {};
    if (!adds)
      CUSTOS_CHECK(require_consent(yes_, "This ends the current password " +
                                             std::string(factor ? "and second factor " : "") +
                                             "of " + name_));
  }
  CUSTOS_TRY(auto log, audit::audit_log::open(directory / "audit", now));
  auto done = adds ? users->add({name_, roles_, std::move(record), now, now, false, factor})
                   : users->set_password(name_, std::move(record), now, factor);
  if (done && factor)
    std::cout << "Enter this new secret in your authenticator app: "
              << as_text(factor->secret->reveal_secret()) << "\n";
  audit_record about{"local", "", adds ? "user.add" : "user.set_password", name_, "", ""};
  if (adds)
    about.detail =
        audit::record_details().add("roles", nullptr, boost::json::value_from(roles_)).text();
  log.append(about.ended(done), now);
  CUSTOS_CHECK(log.sync());
  return done;
}

std::optional<int> offline_user_commands::run(const std::string& data_dir) {
  if (!add_->parsed() && !set_password_->parsed())
    return std::nullopt;
  const auto done = change(data_dir);
  return done ? exit_ok : complain("custos-coordinator", done.failure());
}

} // namespace custos::runtime
