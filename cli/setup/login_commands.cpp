// custos login and custos join-token: a new administrator gets a certificate for a token.

#include "adapters/crypto/secret_encoding.hpp"
#include "adapters/files/files.hpp"
#include "adapters/http/patient_client.hpp"
#include "adapters/json/json.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/strings.hpp"
#include "cli/commands.hpp"
#include "cli/confirm.hpp"
#include "cli/coordinator/named_role.hpp"
#include "cli/deletion.hpp"
#include "cli/impact/announcement.hpp"
#include "cli/readable.hpp"
#include "cli/setup/context.hpp"
#include "cli/setup/local_coordinator.hpp"
#include "cli/setup/setup_commands.hpp"
#include "cluster/store/bootstrap.hpp"
#include "messages/protocol/contract_error.hpp"
#include "messages/protocol/join_token.hpp"
#include "messages/protocol/key_list.hpp"
#include "messages/protocol/token_requests.hpp"
#include "runtime/usage/durations.hpp"

#include <boost/json.hpp>
#include <optional>

namespace custos::cli {

namespace bj = boost::json;

namespace {

/// Sends the secret only to the server whose certificate the token names.
result<bj::value> redeem_login_token(const session& s, const protocol::join_token& token,
                                     const std::string& csr) {
  http::client_options options;
  options.pinned = {token.ca_fingerprint};
  http::io_pool pool(1);
  CUSTOS_TRY(const auto client, http::create_patient_client(pool, std::move(options)));
  http::call call("POST", token.url + "/api/custos/v1/logins");
  call.timeout = std::chrono::seconds(s.options().timeout_s);
  // A JSON value would leave a copy of the secret in memory.
  const auto secret = crypto::base64url_of(token.secret);
  call.body.append(R"({"secret":")").append(as_text(secret.reveal_secret()));
  call.body.append(R"(","csr":)").append(bj::serialize(bj::string(csr))).append("}");
  auto answer = client->send_wait(std::move(call));
  pool.stop();
  if (!answer && answer.failure().code == errc::forbidden)
    answer.failure().message += ". Check that this is a token for `custos login`";
  if (!answer && passes(answer.failure()))
    answer.failure().message += ". To use another server, run `custos login https://SERVER TOKEN`";
  CUSTOS_CHECK(answer);
  if (answer->status >= 300)
    return protocol::error_of_contract(*answer);
  return json::parse_any(answer->body);
}

/// Reads `[URL] TOKEN`. The URL replaces the token's address, and its port only if it has one.
result<protocol::join_token> read_login_arguments(const std::vector<std::string>& arguments) {
  if (arguments.size() > 2)
    return make_error(errc::invalid_argument, "there are too many arguments. Use [URL] TOKEN");
  CUSTOS_TRY(const auto typed,
             runtime::read_token_argument(arguments.back(), runtime::token_use::login));
  CUSTOS_TRY(auto token, protocol::parse_join_token(typed));
  if (arguments.size() == 1)
    return token;
  CUSTOS_TRY(const auto issued, http::parse_url(token.url));
  CUSTOS_TRY(const auto given, http::parse_url(arguments.front()));
  const bool has_port =
      arguments.front().find(":" + std::to_string(given.port), arguments.front().find(']') + 1) !=
      std::string::npos;
  token.url = "https://" + text::host_and_port(given.host, has_port ? given.port : issued.port);
  return token;
}

struct login_arguments {
  std::vector<std::string> token;
  bool is_local = false;
  std::string passphrase_file;
  bool lists = false;
};

/// This file of a stored login has the id of the token that has made it.
constexpr const char* token_id_file = "token-id";
constexpr std::size_t token_id_digits = 16;

/// Returns the stored login if it works, and if the same command has made it.
std::optional<bj::object> repeated_login(session& s, const std::filesystem::path& folder,
                                         const login_arguments& a,
                                         const protocol::join_token& token) {
  const auto id = files::read_text_file(folder / token_id_file, token_id_digits);
  if (!a.is_local && (!id || *id != protocol::join_token_id(token.secret.reveal_secret())))
    return std::nullopt;
  global_options stored;
  stored.timeout_s = s.options().timeout_s;
  apply_context(folder, stored);
  const auto caller = session(stored).ask("GET", std::string("/api/custos/v1/caller"));
  const auto name = caller ? text_in(*caller, "name").value_or("") : "";
  if (!caller || (a.is_local && !name.starts_with(protocol::root_login_prefix)))
    return std::nullopt;
  return bj::object{{"administrator", name},
                    {"coordinator", stored.coordinator},
                    {"stored_in", folder.string()},
                    {"role", text_in(*caller, "role").value_or("")}};
}

result<bj::object> log_in_and_store(session& s, const login_arguments& a) {
  if (a.is_local != a.token.empty())
    return field_error(
        errc::invalid_argument, "--local",
        "to log in, add the token of your invitation. As root on a server, add --local instead");
  protocol::join_token token;
  if (!a.is_local) {
    CUSTOS_TRY(token, read_login_arguments(a.token));
  }
  CUSTOS_TRY(const auto folder, context_folder());
  std::error_code unreadable;
  if (std::filesystem::exists(folder, unreadable)) {
    if (auto same = repeated_login(s, folder, a, token))
      return *std::move(same);
    return field_error(
        errc::already_exists, folder,
        std::string(
            "a login is stored already, and its key is never overwritten. Move this folder away") +
            (a.is_local ? "" : ", or add --site NAME to keep both"));
  }
  // The folder is made first, so that a full disk does not waste the token.
  files::temporary_folder unfinished;
  if (files::make_folders(folder.parent_path()) || !unfinished.make(folder.string() + "."))
    return field_error(errc::storage_failure, folder, "the folder cannot be created");
  if (!a.is_local)
    CUSTOS_CHECK(files::write_file(unfinished.path() / token_id_file,
                                   as_bytes(protocol::join_token_id(token.secret.reveal_secret())),
                                   0600));
  CUSTOS_TRY(const auto key, crypto::generate_p256());
  CUSTOS_TRY(const auto csr, crypto::make_csr_pem({}, key));
  CUSTOS_TRY(const auto answer, a.is_local ? request_local_login(s, csr, a.passphrase_file)
                                           : redeem_login_token(s, token, csr));
  if (a.is_local) {
    CUSTOS_TRY(token.url,
               needed_text(answer, "coordinator", "the coordinator has not sent its URL"));
  }
  const auto* const incomplete = "the coordinator's answer lacks a certificate";
  CUSTOS_TRY(const auto certificate, needed_text(answer, "certificate", incomplete));
  CUSTOS_TRY(const auto trusted, needed_text(answer, "ca", incomplete));
  CUSTOS_CHECK(write_identity(unfinished.path(), certificate, cluster::private_key_pem(key)));
  CUSTOS_CHECK(write_servers(unfinished.path(), token.url, trusted));
  CUSTOS_CHECK(
      add_former_signers(unfinished.path(), text_in(answer, "former_signers").value_or("")));
  if (!unfinished.keep_as(folder))
    return field_error(errc::storage_failure, folder, "the folder cannot be created");
  CUSTOS_CHECK(files::sync_folder(folder.parent_path()));
  return bj::object{{"administrator", text_in(answer, "name").value_or("")},
                    {"coordinator", token.url},
                    {"stored_in", folder.string()},
                    {"role", text_in(answer, "role").value_or("")}};
}

result<bj::value> log_in_or_list(session& s, const login_arguments& a) {
  if (a.lists) {
    CUSTOS_TRY(const auto sites, stored_sites());
    bj::array rows;
    for (const auto& [site, url] : sites)
      rows.push_back(bj::object{{"site", site}, {"default", site.empty()}, {"url", url}});
    return bj::value(std::move(rows));
  }
  CUSTOS_TRY(const auto login, log_in_and_store(s, a));
  if (!is_for_people(s))
    return bj::value(login);
  return bj::value("You are logged in as " + text_in(login, "administrator").value_or("") +
                   ", with the role " + text_in(login, "role").value_or("") +
                   ". For the web console, run `" + command_for_site("password") + "`.");
}

struct login_token_arguments {
  std::string name;
  std::string role;
  std::uint32_t life_s = 3600;
  bool is_link = false;
};

result<bj::value> create_login_token(session& s, const login_token_arguments& a) {
  auto path = login_tokens_path;
  if (!s.options().cluster.empty())
    path += "?cluster=" + segment(s.options().cluster);
  CUSTOS_TRY(const auto url, s.coordinator());
  CUSTOS_TRY(const auto role, role_for_name(s, a.name, a.role));
  const protocol::login_token_request body{a.name, url, a.life_s, role};
  CUSTOS_TRY(const auto answer, s.ask("POST", path, protocol::encode(body)));
  for (const auto& warning : json::texts_of(json::object_in(answer), "warnings"))
    s.warn(warning);
  CUSTOS_TRY(const auto token, needed_text(answer, "token", "the coordinator sent no token"));
  if (a.is_link)
    return bj::value(runtime::invitation_link(url, token));
  if (is_for_people(s))
    s.say("Send " + a.name + " this link, which makes them an " + role + " in a browser:\n\n  " +
          runtime::invitation_link(url, token) +
          "\n\nFor the command line, they run `custos login` with this token instead. Only one of "
          "the two works, and only for " +
          runtime::usage::exact_duration(a.life_s) + ".");
  return bj::value(shown_token(s, runtime::token_use::login, token));
}

result<bj::value> revoke_join_token(session& s, const std::string& id) {
  const auto path = "/api/custos/v1/join-tokens/" + segment(id);
  // Without this privilege, the coordinator does not look among the tokens for nodes.
  if (!text::is_lower_hex(id, token_id_digits) ||
      lacks_privilege(s, "TrustedAdmin.ManageTrustedHosts"))
    return s.ask("DELETE", path);
  return delete_if_there(s, path, "valid token with the id " + id);
}

} // namespace

result<void> ensure_local_login(session& s, const std::string& passphrase_file) {
  CUSTOS_TRY(const auto folder, context_folder());
  if (!has_identity(folder))
    CUSTOS_CHECK(log_in_and_store(s, {{}, true, passphrase_file}));
  return {};
}

std::string shown_token(const session& s, runtime::token_use use, const std::string& token) {
  return is_for_people(s) ? runtime::with_token_prefix(use, token) : token;
}

void add_login_commands(command_set& commands) {
  const auto [login, given] = commands.command(
      commands.root(), "login", "Log in with a token, and store the login for all later commands",
      log_in_or_list);
  login->add_option("token", given.token,
                    "Token from `custos admin token`, or a file with it; -: standard input. A URL "
                    "before it replaces "
                    "the address in the token");
  login->add_flag("--list", given.lists, "List the sites for which a login is stored")
      ->excludes("token");
  login
      ->add_flag("--local", given.is_local,
                 "Log in without a token, as root on a server that runs a coordinator")
      ->excludes("--list");
  add_file(login, "--node-key-passphrase-file", given.passphrase_file,
           "With --local: file with the passphrase that protects the coordinator's keys")
      ->needs("--local");

  auto* const admin = commands.group(
      "admin",
      "Administrators and auditors, who call the coordinator and the nodes with a certificate");
  const auto [create, a] = commands.command(
      admin, "token", "Invite a colleague, with a link for a browser or a token for `custos login`",
      create_login_token);
  create->add_option("NAME", a.name, "Name of the colleague")->required();
  add_role_option(create, a.role);
  add_number(create, "--life-seconds", a.life_s, 60, 7 * 24 * 3600, "Lifetime of the token");
  create->add_flag("--link", a.is_link, "Print only the link, also in a script");

  const auto path = fixed("/api/custos/v1/join-tokens");
  auto* const group = commands.group(
      "join-token", "Tokens for `custos join`, `custos-host join` and `custos login`");
  add_shown(commands, group, "list", "List the tokens that have not expired", path);
  const auto [revoke, id] = commands.command(
      group, "revoke",
      "Revoke a token; hosts and administrators that have used it keep their access",
      revoke_join_token);
  revoke->add_option("id", id, "Its id, as `custos join-token list` shows it")->required();
  add_yes_flag(revoke);
}

} // namespace custos::cli
