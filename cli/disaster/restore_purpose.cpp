#include "cli/disaster/restore_purpose.hpp"

#include "cli/confirm.hpp"
#include "cli/disaster/later_changes.hpp"
#include "cli/warn.hpp"
#include "cluster/secrets/cluster_keys.hpp"

namespace custos::cli {

void restore_purpose::add_to(CLI::App* command) {
  command->add_flag("--take-over", takes_over,
                    "Replace the site: its earlier servers stop for good, even if they still run");
  command
      ->add_flag("--trial", is_trial, "Make a copy that can neither replace nor stop the real site")
      ->excludes("--take-over");
}

result<void> restore_purpose::require(const session& s, const std::string& effect) const {
  if (takes_over || is_trial)
    return {};
  const auto refusal = field_error(errc::invalid_argument, "--take-over",
                                   effect + " Nothing has changed. To replace the site, add "
                                            "--take-over. To test the backup, add --trial");
  return can_prompt(s) ? prompt(s, effect + " For a test, use --trial instead.", refusal) : refusal;
}

result<void> make_trial_cluster(backup::cluster_content& content) {
  constexpr std::size_t kept_name_chars_max = 58;
  auto& keys = content.keys;
  CUSTOS_TRY(auto fresh,
             cluster::generate_cluster_keys(
                 keys.cluster_name.substr(0, kept_name_chars_max) + "-trial", keys.issuer));
  fresh.cluster_id = keys.cluster_id;
  fresh.first_challenge_key =
      keys.first_challenge_key ? keys.first_challenge_key : keys.challenge_key;
  keys = std::move(fresh);
  auto& state = content.state;
  for (const auto& one : state.all(object_kind::rekey))
    CUSTOS_CHECK(apply_offline(
        state, {"", config_action::erase, object_kind::rekey, one->name, "", {}, "restore"}));
  return {};
}

void warn_of_trial() {
  warn("This is a trial with a CA of its own, which no host or login of the real site accepts. It "
       "has the real primary keys and key servers, so erase this machine afterwards.");
}

} // namespace custos::cli
