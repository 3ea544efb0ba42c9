#pragma once
// One run of the command line: who calls, whom, and how answers are shown. One thread.

#include "adapters/http/http.hpp"
#include "cli/impact/command_remarks.hpp"
#include "messages/error.hpp"
#include "runtime/program/program.hpp"

#include <boost/json.hpp>
#include <CLI/CLI.hpp>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

namespace custos::cli {

using runtime::add_choice;
using runtime::add_file;
using runtime::add_folder;
using runtime::add_number;

/// The options every command has.
struct global_options {
  std::string coordinator; ///< https://host:port
  std::string ca;          ///< PEM file: issuer of the servers' certificates, or they themselves
  std::string certificate; ///< PEM file: the caller's client certificate
  std::string key;         ///< PEM file: its private key
  std::string user;        ///< of the coordinator, instead of a certificate
  std::string user_password_file;
  std::string cluster; ///< empty: the only one of the kind that is needed
  std::string output = "text";
  std::uint32_t timeout_s = 60;
  bool as_task = false; ///< changes answer with the id of a task
  std::string nodes;    ///< The URLs of nodes, separated by commas.
  std::string context;  ///< The folder of the stored login, if `coordinator` is that login's.
  /// If this is set, it takes the place of `ca`, `certificate` and `key`.
  std::optional<http::client_options> connection = {};
  bool yes = false; ///< --yes or CUSTOS_YES confirms every change.
};

struct known_servers;
class node_fallback;

enum class cluster_kind : std::uint8_t { trust_authority, trusted };

/// The names of files are given as they were typed; errors name the flag or file.
class session {
public:
  explicit session(const global_options& options);
  ~session();
  session(const session&) = delete;
  session& operator=(const session&) = delete;

  [[nodiscard]] const global_options& options() const { return options_; }

  /// Returns the URL of the coordinator that this session calls. If the stored login knows several,
  /// that is the first one that answers, and this fails if none does.
  result<std::string> coordinator();
  /// Lets ask() call the nodes if no coordinator answers and nodes are known. The emergency
  /// commands call this first. Fails if neither a coordinator nor a node accepts the caller.
  result<void> fall_back_to_nodes();
  [[nodiscard]] bool uses_nodes() const { return nodes_ != nullptr; }
  /// Returns whether a coordinator has accepted a call of ask().
  [[nodiscard]] bool has_used_coordinator() const { return has_used_coordinator_; }
  /// Updates the stored login's list of coordinators and nodes, and warns if that fails.
  void remember_servers();

  /// Makes a change like ask(), and prints the coordinator's warnings about it on standard error.
  /// Returns whether there were none.
  result<bool> ask_and_warn(const std::string& method, const result<std::string>& path,
                            const boost::json::value& body = {});
  /// A call to the coordinator; `path` from "/api" on, or why there is none. Null if the answer is
  /// empty. Changes become tasks with --task. Errors: the answer's, or errc::unavailable and
  /// errc::timeout.
  result<boost::json::value> ask(const std::string& method, const result<std::string>& path,
                                 const boost::json::value& body = {});
  /// The same, of a body that is JSON already and may hold a secret.
  result<boost::json::value> ask_with(const std::string& method, const std::string& path,
                                      crypto::wiped_text body);
  /// The same, answered octet for octet.
  result<std::string> ask_text(const std::string& method, const std::string& path,
                               crypto::wiped_text body = {});
  /// The same to a node, at its https://host:port.
  result<boost::json::value> ask_node(const std::string& node, const std::string& method,
                                      const std::string& path, const boost::json::value& body = {},
                                      const std::vector<http::header>& headers = {});
  /// The same for a text body and answer.
  result<std::string> exchange(const std::string& node, const std::string& method,
                               const std::string& path, crypto::wiped_text body,
                               const std::vector<http::header>& headers = {});

  /// A large answer of a node as it is, with `local` of what that node has without asking the
  /// others; of the coordinator if `node` is empty. The first call of a session.
  result<std::string> download(const std::string& node, const std::string& path,
                               const boost::json::value& body, std::size_t bytes_max, bool local);

  /// A call to the coordinator (its whole URL) whose answer comes in pieces.
  result<void> listen(http::call call, std::function<bool(std::string_view)> on_piece);

  /// Ids of the clusters of that kind in the inventory.
  result<std::vector<std::string>> clusters(cluster_kind kind);
  /// --cluster, or the only cluster of that kind, as a segment of a path.
  result<std::string> cluster(cluster_kind kind);

  /// Refuses --task, for commands of several changes of which later ones need what earlier ones
  /// gave.
  [[nodiscard]] result<void> without_task() const;

  /// Shows an answer on standard output in the form asked for. Nothing for null.
  void show(const boost::json::value& v) const;
  /// Prints progress, a result or advice on standard error, except with --output json. A warning
  /// must never go this way.
  void say(const std::string& text) const;
  /// Passes a warning to cli::warn() once, and adds it to the JSON answer of a change.
  void warn(const std::string& text) const { remarks_.warn(text); }
  [[nodiscard]] command_remarks& remarks() const { return remarks_; }

  /// While this is on, a change that may affect a host fails with protocol::unconfirmed_check.
  void allow_only_harmless(bool on) { is_harmless_only_ = on; }
  /// Makes a command that succeeds end with this code, for one that has shown its own verdict.
  void set_exit_code(int code) { exit_code_ = code; }
  [[nodiscard]] int exit_code() const { return exit_code_; }
  /// The error was what a server answered, not what was found here.
  [[nodiscard]] bool refused_by_server() const { return refused_; }

private:
  result<std::shared_ptr<http::client>> connect();
  /// Replaces a stored login's dated certificate with an undated one, in the file and in `with`.
  void replace_dated_login(http::client_options& with);
  result<void> choose_coordinator(const known_servers& known);
  result<http::response> send(http::call call);
  /// Sends a change, and again if the guard wants a confirmation and a person gives it.
  result<http::response> send_change(const http::call& call);
  /// Gives a call to the coordinator the user's session, which is made for the first.
  result<void> add_login(http::client& client, http::call& call);

  const global_options& options_;
  std::string login_; ///< id of the user's session; empty: none yet
  std::unique_ptr<http::io_pool> pool_;
  std::shared_ptr<http::client> client_;
  std::optional<std::size_t> answer_bytes_max_; ///< empty: what the HTTP client has
  bool refused_ = false;
  int exit_code_ = 0;
  bool is_harmless_only_ = false;
  mutable command_remarks remarks_;
  std::string coordinator_; ///< This is empty until one has been chosen.
  bool has_used_coordinator_ = false;
  std::unique_ptr<node_fallback> nodes_;
};

using action = std::function<result<void>(session&)>;

/// A command, and what its options set.
template <class Arguments>
struct command_with {
  CLI::App* command;
  Arguments& arguments;
};

/// The commands, each with what it does. Filled by the add_*_commands functions.
class command_set {
public:
  explicit command_set(CLI::App& root) : root_(root) {}
  /// A group of commands ("cluster"); the same one for the same name.
  CLI::App* group(const std::string& name, const std::string& description);
  /// A command. What it gives is shown; one that gives nothing has shown all that there is.
  template <class What>
  CLI::App* command(CLI::App* group, const std::string& name, const std::string& description,
                    What what) {
    return add(group, name, description, [what = std::move(what)](session& s) -> result<void> {
      if constexpr (std::is_same_v<decltype(what(s)), result<void>>) {
        return what(s);
      } else {
        CUSTOS_TRY(const auto answer, what(s));
        s.show(answer);
        return {};
      }
    });
  }
  /// One that does `what` with arguments of its own.
  template <class Arguments, class Given>
  command_with<Arguments> command(CLI::App* group, const std::string& name,
                                  const std::string& description,
                                  result<Given> (*what)(session&, const Arguments&)) {
    auto a = std::make_shared<Arguments>();
    return {command(group, name, description, [a, what](session& s) { return what(s, *a); }), *a};
  }
  /// For commands without a group.
  [[nodiscard]] CLI::App* root() { return &root_; }
  using command_action = std::pair<CLI::App*, action>;
  /// The command that was given, and what it does; null if none was.
  [[nodiscard]] const command_action* given() const;

private:
  CLI::App* add(CLI::App* group, const std::string& name, const std::string& description,
                action what);

  CLI::App& root_;
  std::vector<command_action> actions_;
};

void add_cluster_commands(command_set& commands);
void add_server_token_command(command_set& commands, CLI::App* group);
void add_trust_commands(command_set& commands);
void add_ca_commands(command_set& commands, CLI::App* group);
void add_denial_commands(command_set& commands, CLI::App* group);
void add_settings_command(command_set& commands, CLI::App* group);
void add_image_commands(command_set& commands);
void add_provider_commands(command_set& commands);
void add_host_group_commands(command_set& commands);
void add_provider_retire_command(command_set& commands, CLI::App* group);
void add_inventory_commands(command_set& commands);
void add_applied_commands(command_set& commands);
void add_host_commands(command_set& commands);
void add_host_bind_command(command_set& commands, CLI::App* group);
void add_host_list_command(command_set& commands, CLI::App* group);
void add_host_show_command(command_set& commands, CLI::App* group);
void add_host_approve_command(command_set& commands, CLI::App* group);
void add_evidence_commands(command_set& commands);
void add_kmip_decode_command(command_set& commands);
void add_token_commands(command_set& commands);
void add_backup_commands(command_set& commands);
void add_kmip_ping_command(command_set& commands);
/// What one side's coordinator tells the other's: services export, import; principal export,
/// import.
void add_exchange_commands(command_set& commands);
/// apply, export.
void add_user_commands(command_set& commands);
void add_audit_commands(command_set& commands);
void add_event_commands(command_set& commands);
void add_demo_command(command_set& commands);
void add_status_command(command_set& commands);
void add_admin_commands(command_set& commands);
void add_undo_command(command_set& commands);
void add_audit_changes_command(command_set& commands);
void add_host_life_commands(command_set& commands);
void add_provider_why_command(command_set& commands);
void add_software_commands(command_set& commands);

/// A member of an answer; null if it is no object or has none of that name.
const boost::json::value* member_of(const boost::json::value& answer, std::string_view name);
/// The same of a text.
std::optional<std::string> text_in(const boost::json::value& answer, std::string_view member);
/// ... of which the answer must have one; errc::malformed says `otherwise`.
result<std::string> needed_text(const boost::json::value& answer, std::string_view member,
                                const char* otherwise);

/// One segment of a path: what is not unreserved is percent-encoded (RFC 3986, 2.1).
std::string segment(const std::string& text);

/// The check of an error that says: this is not as it should be, and nothing was done about it.
inline constexpr const char* differs_check = "differs";

/// The check of the error for a question that a person has not answered with yes.
inline constexpr const char* cancelled_check = "cancelled";

/// Exit code of a failed command (adapters/process/exit_codes.hpp).
int exit_code_of(const error& e, bool refused_by_server);

/// "custos: field: message (check pcr-digest, PCR 9, event 31)".
std::string complaint_of(const error& e);

/// Runs the program; returns its exit code.
int run(int argc, const char* const* argv);

} // namespace custos::cli
