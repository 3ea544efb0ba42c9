// custos backup watch: what custos-backup-watch.service runs on every server. The server of the
// active coordinator backs the site up after each change.

#include "cli/disaster/disaster_commands.hpp"
#include "cli/disaster/server_backup.hpp"
#include "cli/setup/local_coordinator.hpp"
#include "cli/warn.hpp"
#include "messages/protocol/backup_night.hpp"

#include <thread>

namespace custos::cli {

namespace {

using namespace std::chrono_literals;

constexpr auto watch_interval = 3s;
/// A long series of changes gets one backup in this time.
constexpr auto pause_after_backup = 12s;
constexpr std::chrono::seconds watch_retry_max = 15min;
constexpr std::uint32_t watch_call_timeout_s = 5;
/// A takeover is shorter. After this time without a coordinator, every server backs up by itself.
constexpr auto coordinator_patience = 15s;

struct watch_arguments {
  backup_series series{server_backup_folder, true, 10};
  std::string passphrase_file;
};

class change_watch {
public:
  change_watch(session& s, const watch_arguments& a) : session_(s), arguments_(a) {}

  /// Makes a backup if one is due, and returns whether it did. Fails if it cannot find that out.
  result<bool> look() {
    CUSTOS_TRY(const auto plan, current_plan());
    if (plan.recipient.empty() || !(plan.is_active || plan.lacks_coordinator))
      return false;
    CUSTOS_TRY(auto mark, mark_of_nodes(plan));
    mark += "/" + plan.mark;
    const auto now = std::chrono::steady_clock::now();
    if (std::exchange(mark_, mark) != mark)
      retry_pause_ = pause_after_backup;
    else if (!retry_at_ || now < *retry_at_)
      return false;
    retry_at_.reset();
    if (const auto made = back_up_server(session_, options_, plan, arguments_.series)) {
      session_.say("Backed up to " + text_in(*made, "cluster").value_or(""));
    } else {
      warn(complaint_of(made.failure()));
      retry_at_ = now + std::exchange(retry_pause_, std::min(2 * retry_pause_, watch_retry_max));
    }
    return true;
  }

private:
  /// The key is read again after each failure, because a rekey replaces it.
  result<backup_plan> current_plan() {
    if (!local_ || has_failed_) {
      local_.reset();
      CUSTOS_TRY(options_, as_local_coordinator(session_, arguments_.passphrase_file));
      quick_options_ = options_;
      quick_options_.timeout_s = watch_call_timeout_s;
      local_ = std::make_unique<session>(quick_options_);
    }
    auto plan = ask_for_plan(*local_);
    has_failed_ = !plan;
    const auto now = std::chrono::steady_clock::now();
    if (plan)
      answered_at_ = now;
    return plan || now - answered_at_ < coordinator_patience ? plan : stored_plan(plan.failure());
  }

  result<std::string> mark_of_nodes(const backup_plan& plan) {
    auto failure = make_error(errc::not_found, "the inventory has no node");
    for (const auto& node : plan.nodes) {
      const auto answer = local_->ask_node(node, "GET", protocol::backup_mark_path, {},
                                           {{"Custos-Consistency", "linearizable"}});
      if (answer)
        return needed_text(*answer, "mark", "the node sent no mark");
      failure = answer.failure();
    }
    has_failed_ = true;
    return failure;
  }

  session& session_;
  const watch_arguments& arguments_;
  global_options options_;
  global_options quick_options_;
  std::unique_ptr<session> local_;
  bool has_failed_ = false;
  std::chrono::steady_clock::time_point answered_at_ = std::chrono::steady_clock::now();
  std::string mark_;                                              ///< That of the last attempt.
  std::optional<std::chrono::steady_clock::time_point> retry_at_; ///< Set if that has failed.
  std::chrono::seconds retry_pause_ = pause_after_backup;
};

result<void> watch_for_changes(session& s, const watch_arguments& a) {
  CUSTOS_CHECK(check_installed("coordinator"));
  change_watch watch(s, a);
  for (std::string last_problem;;) {
    const auto has_backed_up = watch.look();
    const auto problem = has_backed_up ? "" : complaint_of(has_backed_up.failure());
    if (std::exchange(last_problem, problem) != problem && !problem.empty())
      warn("changes are not backed up for now: " + problem);
    std::this_thread::sleep_for(has_backed_up && *has_backed_up ? pause_after_backup
                                                                : watch_interval);
  }
}

} // namespace

void add_watch_command(command_set& commands, CLI::App* group) {
  const auto [c, a] = commands.command(
      group, "watch", "Back up the site after each change until stopped, as a service does",
      watch_for_changes);
  add_folder(c, "--out", a.series.folder, "Folder whose subfolder changes gets the backups")
      ->capture_default_str();
  add_number(c, "--keep", a.series.keep, 1U, 100000U, "Number of these backups to keep");
  add_file(c, "--node-key-passphrase-file", a.passphrase_file,
           "File with the passphrase that protects the coordinator's keys");
}

} // namespace custos::cli
