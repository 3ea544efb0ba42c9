#include "cli/session.hpp"

#include "cli/fallback/login_client.hpp"
#include "cli/status_check.hpp"

#include "actors/coordinator/people/callers.hpp"
#include "adapters/crypto/providers.hpp"
#include "adapters/http/encoding.hpp"
#include "adapters/json/json.hpp"
#include "adapters/json/member.hpp"
#include "adapters/process/output.hpp"
#include "adapters/process/password_input.hpp"
#include "adapters/rocksdb/data_format.hpp"
#include "adapters/text/invisible.hpp"
#include "adapters/text/printable.hpp"
#include "cli/cluster/node_names.hpp"
#include "cli/commands.hpp"
#include "cli/confirm.hpp"
#include "cli/coordinator/sign_in_commands.hpp"
#include "cli/declarative/commands.hpp"
#include "cli/disaster/disaster_commands.hpp"
#include "cli/fallback/node_fallback.hpp"
#include "cli/impact/announcement.hpp"
#include "cli/known_names.hpp"
#include "cli/next_step.hpp"
#include "cli/providers/key_owner_commands.hpp"
#include "cli/readable.hpp"
#include "cli/render.hpp"
#include "cli/setup/context.hpp"
#include "cli/setup/local_server.hpp"
#include "cli/setup/server_login.hpp"
#include "cli/setup/setup_commands.hpp"
#include "cli/times.hpp"
#include "cli/vcenter/commands.hpp"
#include "cli/warn.hpp"
#include "cluster/config/config_store_actor.hpp"
#include "messages/causes.hpp"
#include "messages/protocol/contract_error.hpp"
#include "messages/protocol/era/era_client.hpp"
#include "messages/protocol/keyprovider/retirement.hpp"
#include "messages/secrets/secret_bytes.hpp"
#include "runtime/program/certificate_file.hpp"
#include "runtime/program/program.hpp"
#include "runtime/program/tls_groups_option.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <cassert>
#include <iostream>

namespace custos::cli {

namespace bj = boost::json;

namespace {

constexpr std::string_view login_path = "/api/session";

} // namespace

session::session(const global_options& options) : options_(options) {}

session::~session() {
  if (client_ && !login_.empty()) {
    http::call end("DELETE", coordinator_ + std::string(login_path));
    end.headers.push_back({std::string(coordinator::session_header), login_});
    // If it does not get there, the session ends by itself.
    static_cast<void>(client_->send_wait(std::move(end)));
  }
  nodes_.reset();
  client_.reset();
  if (pool_)
    pool_->stop();
}

result<std::shared_ptr<http::client>> session::connect() {
  if (client_)
    return client_;
  if (auto given = options_.connection) {
    given->body_bytes_max = answer_bytes_max_.value_or(given->body_bytes_max);
    pool_ = std::make_unique<http::io_pool>(1);
    CUSTOS_TRY(client_, create_login_client(*pool_, *std::move(given)));
    return client_;
  }
  if (options_.ca.empty())
    return field_error(errc::invalid_argument, "--ca",
                       "expected the PEM file of the servers' certificate authority, here or in "
                       "CUSTOS_CA; `custos cluster init` wrote it as ca.crt");
  if (options_.certificate.empty() != options_.key.empty())
    return field_error(errc::invalid_argument, options_.key.empty() ? "--key" : "--cert",
                       "expected --cert and --key together");
  http::client_options o;
  CUSTOS_TRY(o.trusted_pem, runtime::read_certificate_file(options_.ca));
  if (auto anchors = crypto::certificates_from_pem(as_bytes(o.trusted_pem)); !anchors)
    return field_error(errc::invalid_argument, options_.ca, anchors.failure().message);
  if (!options_.certificate.empty()) {
    CUSTOS_TRY(o.identity, load_login(options_));
  }
  if (answer_bytes_max_)
    o.body_bytes_max = *answer_bytes_max_;
  pool_ = std::make_unique<http::io_pool>(1);
  replace_dated_login(o);
  const auto login = context_folder();
  const bool is_stored = login && options_.ca == *login / "ca.crt";
  CUSTOS_TRY(client_,
             (is_stored ? create_login_client : http::client::create)(*pool_, std::move(o)));
  if (is_stored)
    client_ = protocol::with_eras(client_, eras_of_login(*login));
  return client_;
}

result<void> session::add_login(http::client& client, http::call& call) {
  if (options_.user.empty() || coordinator_.empty() || !call.url.starts_with(coordinator_))
    return {};
  if (login_.empty()) {
    CUSTOS_TRY(const auto password,
               runtime::read_password(options_.user_password_file, options_.user, false));
    crypto::wiped_text both(options_.user);
    both.append(":").append(as_text(password.reveal_secret()));
    http::call begin("POST", coordinator_ + std::string(login_path));
    begin.headers.push_back({"Authorization", "Basic " + crypto::base64(as_bytes(both))});
    begin.timeout = std::chrono::seconds(options_.timeout_s);
    CUSTOS_TRY(const auto made, client.send_wait(std::move(begin)));
    refused_ = made.status >= 300;
    if (refused_)
      return protocol::error_of_contract(made);
    const auto id = json::parse_any(made.body);
    if (!id || !id->is_string())
      return make_error(errc::malformed, "expected the id of a session");
    login_ = std::string(id->get_string());
  }
  call.headers.push_back({std::string(coordinator::session_header), login_});
  return {};
}

result<http::response> session::send(http::call call) {
  refused_ = false;
  CUSTOS_TRY(const auto client, connect());
  CUSTOS_CHECK(add_login(*client, call));
  call.timeout = std::chrono::seconds(options_.timeout_s);
  const auto url = call.url;
  auto answer = client->send_wait(std::move(call));
  if (!answer) {
    auto why = field_error(answer.failure().code, url, answer.failure().message);
    if (answer.failure().check == custos::cluster::out_of_service_check)
      why.check = custos::cluster::out_of_service_check;
    return caused_by(answer.failure().reason, std::move(why));
  }
  refused_ = answer->status >= 300;
  return answer;
}

namespace {

/// As the inventory has it.
std::string_view kind_name(cluster_kind kind) {
  return kind == cluster_kind::trusted ? "trusted" : "trust-authority";
}

result<bj::value> value_of(const std::string& body) {
  if (body.empty())
    return bj::value();
  auto parsed = json::parse_any(body);
  if (!parsed)
    return make_error(errc::malformed, "the answer is no JSON: " + parsed.failure().message);
  return parsed;
}

} // namespace

result<bj::value> session::ask(const std::string& method, const result<std::string>& path,
                               const bj::value& body) {
  if (!path)
    return path.failure();
  return ask_with(method, *path, body.is_null() ? crypto::wiped_text() : bj::serialize(body));
}

result<bool> session::ask_and_warn(const std::string& method, const result<std::string>& path,
                                   const bj::value& body) {
  CUSTOS_CHECK(path);
  const auto* const query = path->find('?') == std::string::npos ? "?report=true" : "&report=true";
  CUSTOS_TRY(const auto answer, ask(method, *path + query, body));
  const auto warnings = json::texts_of(json::object_in(answer), "warnings");
  for (const auto& warning : warnings)
    warn(warning);
  return warnings.empty();
}

result<bj::value> session::ask_with(const std::string& method, const std::string& path,
                                    crypto::wiped_text body) {
  CUSTOS_TRY(const auto answer, ask_text(method, path, std::move(body)));
  return value_of(answer);
}

result<std::string> session::ask_text(const std::string& method, const std::string& path,
                                      crypto::wiped_text body) {
  if (nodes_) {
    CUSTOS_TRY(auto served, send_change({method, path, std::move(body)}));
    return std::move(served.body);
  }
  CUSTOS_TRY(const auto url, coordinator());
  http::call call(method, url + path, std::move(body));
  if (options_.as_task && method != "GET" && !path.ends_with("action=query"))
    call.url += path.find('?') == std::string::npos ? "?vmw-task=true" : "&vmw-task=true";
  CUSTOS_TRY(auto answer, method == "GET" ? send(std::move(call)) : send_change(call));
  // Only nodes answer with problem documents of this type.
  if (answer.status == 404 && path.starts_with("/api/") &&
      answer.body.starts_with(R"({"type":"urn:custos:error:)")) {
    refused_ = false;
    return field_error(errc::invalid_argument, "--coordinator",
                       url + " is a node, not a coordinator. Use the address of the web console");
  }
  if (refused_)
    return protocol::error_of_contract(answer);
  has_used_coordinator_ = true;
  return std::move(answer.body);
}

result<std::string> session::exchange(const std::string& node, const std::string& method,
                                      const std::string& path, crypto::wiped_text body,
                                      const std::vector<http::header>& headers) {
  CUSTOS_TRY(const auto url, url_of_node(*this, node));
  http::call call(method, url + path, std::move(body));
  call.headers.insert(call.headers.end(), headers.begin(), headers.end());
  CUSTOS_TRY(auto answer, send(std::move(call)));
  if (refused_)
    return http::error_of(answer);
  return std::move(answer.body);
}

result<std::string> session::download(const std::string& node, const std::string& path,
                                      const bj::value& body, std::size_t bytes_max, bool local) {
  assert(!client_);
  answer_bytes_max_ = bytes_max;
  CUSTOS_TRY(const auto url, node.empty() ? coordinator() : url_of_node(*this, node));
  http::call call("POST", url + path, bj::serialize(body));
  if (local)
    call.headers.push_back({"Custos-Consistency", "local"});
  if (body.is_null())
    call = http::call("GET", call.url);
  CUSTOS_TRY(auto answer, send(std::move(call)));
  if (refused_)
    return node.empty() ? protocol::error_of_contract(answer) : http::error_of(answer);
  return std::move(answer.body);
}

result<bj::value> session::ask_node(const std::string& node, const std::string& method,
                                    const std::string& path, const bj::value& body,
                                    const std::vector<http::header>& headers) {
  CUSTOS_TRY(
      const auto answer,
      exchange(node, method, path, body.is_null() ? std::string() : bj::serialize(body), headers));
  return value_of(answer);
}

result<void> session::listen(http::call call, std::function<bool(std::string_view)> on_piece) {
  CUSTOS_TRY(const auto url, coordinator());
  if (call.url.starts_with(options_.coordinator))
    call.url.replace(0, options_.coordinator.size(), url);
  call.on_piece = std::move(on_piece);
  CUSTOS_TRY(const auto answer, send(std::move(call)));
  if (refused_)
    return protocol::error_of_contract(answer);
  return {};
}

result<std::vector<std::string>> session::clusters(cluster_kind kind) {
  const std::string_view wanted = kind_name(kind);
  CUSTOS_TRY(const auto known, ask("GET", clusters_path));
  std::vector<std::string> found;
  if (known.is_array())
    for (const auto& one : known.get_array()) {
      if (const auto id = text_in(one, "id"); id && text_in(one, "type") == wanted)
        found.push_back(*id);
    }
  return found;
}

result<std::string> session::cluster(cluster_kind kind) {
  if (!options_.cluster.empty()) {
    // Commands about hosts need both kinds, and --cluster can name only one. A caller who may not
    // read the inventory gets the answer for the name as it was given.
    const auto has = [this](const result<std::vector<std::string>>& ids) {
      return ids && std::ranges::find(*ids, options_.cluster) != ids->end();
    };
    if (kind == cluster_kind::trust_authority && has(clusters(cluster_kind::trusted)))
      if (const auto authorities = clusters(kind); authorities && authorities->size() == 1)
        return segment(authorities->front());
    return segment(options_.cluster);
  }
  CUSTOS_TRY(const auto found, clusters(kind));
  if (found.size() == 1)
    return segment(found.front());
  const std::string wanted(kind_name(kind));
  return field_error(errc::invalid_argument, "--cluster",
                     found.empty()
                         ? "the coordinator knows no " + wanted +
                               " cluster: add one with `custos inventory add-cluster NAME --type " +
                               wanted + "`"
                         : "expected a value: there is more than one " + wanted + " cluster");
}

result<void> session::without_task() const {
  if (options_.as_task)
    return field_error(errc::invalid_argument, "--task", "expected none: this is several changes");
  return {};
}

void session::show(const bj::value& v) const {
  if (v.is_null())
    return;
  if (options_.output == "json") {
    runtime::print_document(as_indented_json(remarks_.with_warnings(v)));
    return;
  }
  const auto now = runtime::system_clock_source()();
  auto shown = is_for_people(*this) ? readable_answer(v, now) : v;
  make_times_readable(shown, now);
  std::cout << as_text_block(shown);
}

void session::say(const std::string& text) const {
  if (options_.output != "json")
    std::cerr << text << "\n";
}

CLI::App* command_set::group(const std::string& name, const std::string& description) {
  const auto known =
      root_.get_subcommands([&name](const CLI::App* g) { return g->get_name() == name; });
  if (!known.empty())
    return known.front();
  auto* const g = root_.add_subcommand(name, description);
  g->fallthrough()->configurable(false)->require_subcommand(1);
  return g;
}

CLI::App* command_set::add(CLI::App* group, const std::string& name, const std::string& description,
                           action what) {
  auto* const c = group->add_subcommand(name, description);
  c->fallthrough()->configurable(false);
  actions_.emplace_back(c, std::move(what));
  return c;
}

const command_set::command_action* command_set::given() const {
  const auto found = std::find_if(actions_.begin(), actions_.end(),
                                  [](const auto& one) { return one.first->parsed(); });
  return found == actions_.end() ? nullptr : &*found;
}

const bj::value* member_of(const bj::value& answer, std::string_view name) {
  const auto* const o = answer.if_object();
  return o == nullptr ? nullptr : o->if_contains(name);
}

std::optional<std::string> text_in(const bj::value& answer, std::string_view member) {
  const auto* const text = member_of(answer, member);
  return text == nullptr || !text->is_string() ? std::nullopt
                                               : std::optional(std::string(text->get_string()));
}

result<std::string> needed_text(const bj::value& answer, std::string_view member,
                                const char* otherwise) {
  auto text = text_in(answer, member);
  return text ? result(*std::move(text)) : make_error(errc::malformed, otherwise);
}

std::string segment(const std::string& text) {
  return http::percent_encoded(text);
}

int exit_code_of(const error& e, bool refused_by_server) {
  if (e.check == keyprovider::not_yet_check)
    return runtime::exit_not_yet;
  if (e.check == differs_check)
    return runtime::exit_differs;
  if (e.check == rocksdb::data_format_check)
    return runtime::exit_configuration;
  switch (e.code) {
  case errc::unauthenticated:
  case errc::forbidden:
  case errc::token_invalid:
    return runtime::exit_denied;
  case errc::unavailable:
  case errc::timeout:
  case errc::overloaded:
  case errc::rate_limited:
    return runtime::exit_unavailable;
  case errc::internal:
    return runtime::exit_internal;
  default:
    break;
  }
  if (refused_by_server)
    return runtime::exit_failure;
  switch (e.code) {
  case errc::not_found:
    return runtime::exit_no_input;
  case errc::attestation_failed:
  case errc::kmip_failure:
    return runtime::exit_failure;
  case errc::storage_failure:
  case errc::already_exists:
    return runtime::exit_cannot_create;
  case errc::io_failure:
    return runtime::exit_unavailable;
  case errc::invalid_argument:
    return e.field.rfind("--", 0) == 0 ? runtime::exit_usage : runtime::exit_bad_data;
  default:
    return runtime::exit_bad_data;
  }
}

std::string complaint_of(const error& e) {
  std::string out = "custos: ";
  if (!e.field.empty())
    out += e.field + ": ";
  out += e.message;
  std::string details;
  const auto add = [&details](const std::string& text) {
    details += (details.empty() ? "" : ", ") + text;
  };
  if (!e.check.empty())
    add("check " + e.check);
  if (e.pcr)
    add("PCR " + std::to_string(*e.pcr));
  if (e.event)
    add("event " + std::to_string(*e.event));
  if (e.retry_after_s)
    add("try again in " + std::to_string(*e.retry_after_s) + " s");
  return text::with_invisible_shown(
      text::printable(details.empty() ? out : out + " (" + details + ")"));
}

namespace {

void add_global_options(runtime::program& app, global_options& o) {
  app.app()
      .add_option_function<std::string>(
          "--site", [](const std::string& site) { ::setenv("CUSTOS_SITE", site.c_str(), 1); },
          "Name under which the login for a further site is stored; default: $CUSTOS_SITE")
      ->configurable(false);
  app.option("--coordinator", o.coordinator, "URL of the coordinator, https://host:port");
  app.option("--nodes", o.nodes,
             "URLs of nodes, separated by commas, which `status` and `host list`, `quarantine` and "
             "`approve` call if no coordinator answers; default: those that the login remembers");
  app.file("--ca", o.ca,
           "PEM file: issuer of the servers' certificates, or a server's own certificate");
  app.file("--cert", o.certificate, "PEM file: your client certificate");
  app.file("--key", o.key, "PEM file: its private key");
  app.option("--user", o.user, "User of the coordinator, instead of a certificate");
  app.file(
      "--user-password-file", o.user_password_file,
      "File with the user's password on its first line; -: standard input. Default: prompt for it");
  app.option("--cluster", o.cluster,
             "Id of the cluster; needed only if there are several of its type");
  app.option("--output", o.output, "Output format")->check(CLI::IsMember({"text", "json"}));
  app.option("--timeout-seconds", o.timeout_s, "Timeout for a response")->check(CLI::Range(1, 600));
  runtime::add_tls_groups(app.app(), "CUSTOS_TLS_GROUPS");
  app.app().add_flag_callback(
      "--json", [&o] { o.output = "json"; }, "The same as --output json");
  app.app().add_flag("--task", o.as_task,
                     "Run a change in the background and print the id of its task");
  app.app()
      .add_flag("--yes", o.yes, "Confirm a change that needs consent; a terminal asks instead")
      ->configurable(false);
  app.add_completion([&o](const std::string& command, const std::string& argument) {
    // Whoever completes a word cannot be asked for a password.
    if (!o.user.empty() && (o.user_password_file.empty() || o.user_password_file == "-"))
      return std::vector<std::string>();
    apply_stored_context(o);
    session s(o);
    return known_names(s, command, argument);
  });
}

/// Gives a login that the command has just stored its first list of servers.
void remember_for_new_login(global_options typed) {
  apply_stored_context(typed);
  session(typed).remember_servers();
}

} // namespace

int run(int argc, const char* const* argv) {
  constexpr std::size_t secure_heap_bytes = 1U << 20U;
  const bool is_locked = crypto::start_secure_heap(secure_heap_bytes);
  global_options o;
  runtime::program app(
      "custos",
      "The command line of Custos: sets up a site, and decides which hosts get which keys.",
      "  custos init prod\n"
      "  custos host join-token --life-seconds 12h\n"
      "  custos host approve web-1 --as-image web\n"
      "  custos status\n"
      "  custos host list\n"
      "  custos backup create\n");
  add_global_options(app, o);
  command_set commands(app.app());
  for (auto* const add :
       {add_status_command,     add_cluster_commands,      add_inventory_commands,
        add_applied_commands,   add_host_commands,         add_trust_commands,
        add_image_commands,     add_provider_commands,     add_host_group_commands,
        add_evidence_commands,  add_kmip_decode_command,   add_token_commands,
        add_backup_commands,    add_kmip_ping_command,     add_exchange_commands,
        add_address_command,    declarative::add_commands, add_user_commands,
        add_admin_commands,     add_audit_commands,        add_audit_changes_command,
        add_host_life_commands, add_key_owner_commands,    add_provider_why_command,
        add_event_commands,     vcenter::add_commands,     add_demo_command,
        add_init_command,       add_restore_command,       add_recover_command,
        add_node_join_command,  add_login_commands,        add_undo_command,
        add_password_commands,  add_software_commands,     add_sign_in_commands})
    add(commands);
  app.app().require_subcommand(0, 1);
  if (const auto code = app.parse(argc, argv))
    return *code == runtime::exit_usage && is_status_check(std::span(argv, argv + argc))
               ? check_unknown_exit
               : *code;
  const auto* const given = commands.given();
  if (given == nullptr) {
    std::cerr << app.app().help();
    return runtime::exit_usage;
  }
  const auto* const own_yes = given->first->get_option_no_throw("--yes");
  o.yes = o.yes || environment_says_yes() ||
          (own_yes != nullptr && own_yes->count() > 0 && own_yes->as<bool>());
  // This command only reads, but some of its questions are POST requests.
  o.as_task = o.as_task && given->first->get_name() != "export";
  const auto typed = o;
  apply_stored_context(o);
  session s(o);
  if (!selected_site().empty() && !typed.coordinator.empty() && o.context.empty() &&
      given->first->get_name() != "login")
    s.warn(typed.coordinator + " is not the address stored for the site " + selected_site() +
           ". To use that site's login, leave out --coordinator and unset CUSTOS_COORDINATOR");
  if (!is_locked && given->first->get_option_no_throw("--passphrase-file") != nullptr)
    warn("Memory for secrets could not be locked, so they may reach the swap space. Raise `ulimit "
         "-l`.");
  const auto outcome = given->second(s);
  if (const auto* const folder = given->first->get_option_no_throw("--data-dir"))
    if (const auto kept = keep_service_owner(folder->as<std::string>()); !kept)
      s.warn(kept.failure().field + ": " + kept.failure().message);
  // After a further call, the session would not know any more who has refused the command.
  const int code = outcome ? s.exit_code() : exit_code_of(outcome.failure(), s.refused_by_server());
  if (!outcome) {
    std::cout.flush();
    // Without a working provider, OpenSSL makes good keys and certificates look damaged.
    if (const auto usable = crypto::check_providers(); !usable)
      s.warn(usable.failure().message);
    explain_failure(outcome.failure(), s, *given->first);
  }
  conclude_change(s, outcome.ok());
  std::cout.flush();
  if (outcome && o.context.empty())
    remember_for_new_login(typed);
  else if (s.has_used_coordinator())
    s.remember_servers();
  return outcome && !std::cout ? runtime::exit_cannot_create : code;
}

} // namespace custos::cli
