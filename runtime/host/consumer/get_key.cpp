#include "actors/host/client/agent_client.hpp"
#include "actors/host/keys/ciphertext_file.hpp"
#include "adapters/crypto/crypto.hpp"
#include "adapters/files/files.hpp"
#include "adapters/process/exit_codes.hpp"
#include "messages/config_commands.hpp"
#include "messages/key_owner.hpp"
#include "messages/keys.hpp"
#include "messages/protocol/keyprovider/ciphertext.hpp"
#include "runtime/host/consumer/commands.hpp"
#include "runtime/host/consumer/labelled_question.hpp"

#include <boost/json.hpp>
#include <iostream>
#include <unistd.h>

namespace custos::runtime {

namespace bj = boost::json;

namespace {

/// A new key; its ciphertext is written before the key is used for anything. Empty where somebody
/// else was faster: then theirs is to be opened.
result<crypto::secret_bytes> create_key(const host::agent_address& agent, const get_key_options& o,
                                        const std::string& file, bool or_open) {
  if (o.from.provider.empty())
    return field_error(errc::invalid_argument, "--provider",
                       "expected the trusted key provider of the new key");
  const auto context = o.from.context.value_or("");
  bj::object question{{"op", "generate"}, {"provider", o.from.provider}, {"bytes", o.key_bytes}};
  if (!context.empty())
    question["context"] = crypto::base64url(as_bytes(context));
  if (!o.from.owner.empty())
    question["owner"] = o.from.owner;
  CUSTOS_TRY(auto answer, ask_with_label(agent, question, file, o.from.disk));
  CUSTOS_TRY(const auto ciphertext, answer.base64url("ciphertext", kek_ciphertext_bytes_max));
  CUSTOS_TRY(auto key, host::key_of(answer));
  const auto written =
      host::create_ciphertext(file, ciphertext, as_bytes(context), o.from.is_private);
  std::error_code failed;
  if (!written && written.failure().code == errc::already_exists && or_open &&
      std::filesystem::exists(file, failed))
    return crypto::secret_bytes();
  CUSTOS_CHECK(written);
  if (or_open && !o.was_looked_up && ::isatty(STDERR_FILENO) != 0)
    std::cerr << "custos-host: " << file
              << " did not exist, so this is a new key. If you expected an existing one, see "
                 "`custos key recover`\n";
  return key;
}

} // namespace

result<crypto::secret_bytes> open_key(const host::agent_address& agent, const key_source& from) {
  CUSTOS_TRY(const auto file, host::read_ciphertext_file(from.ciphertext));
  if (!from.provider.empty() && from.provider != file.provider)
    return field_error(errc::invalid_argument, "--provider",
                       "the ciphertext is of provider " + file.provider);
  const auto context = from.context ? to_bytes(*from.context) : file.context;
  bj::object question{{"op", "decrypt"},
                      {"provider", file.provider},
                      {"ciphertext", crypto::base64url(file.ciphertext)}};
  if (!context.empty())
    question["context"] = crypto::base64url(context);
  CUSTOS_TRY(auto answer, ask_with_label(agent, question, from.ciphertext, from.disk));
  return host::key_of(answer);
}

result<void> check_existing_ciphertext(const key_source& of) {
  namespace fs = std::filesystem;
  if (std::error_code failed; of.is_private && (fs::status(of.ciphertext, failed).permissions() &
                                                fs::perms::others_read) != fs::perms::none)
    return field_error(errc::already_exists, "--private",
                       of.ciphertext + " exists, and all users can read it. Run `chmod 600` on it, "
                                       "or leave the option out");
  if (of.owner.empty())
    return {};
  const auto wanted = parse_owner_choice(of.owner);
  if (!wanted)
    return field_error(errc::invalid_argument, "--owner", "expected " + std::string(owner_choices));
  CUSTOS_TRY(const auto file, host::read_ciphertext_file(of.ciphertext));
  CUSTOS_TRY(const auto parsed, keyprovider::parse_ciphertext(file.ciphertext));
  if (keyprovider::owner_of(parsed.identity).value_or(key_owner()).kind != wanted->kind)
    return field_error(errc::already_exists, "--owner",
                       of.ciphertext + " exists, and its key has another owner, which `custos key "
                                       "list` shows. To open it, leave the option out");
  return {};
}

result<int> get_key(const host::agent_address& agent, const get_key_options& o) {
  CUSTOS_CHECK(check_output(o.to));
  if (!o.name.empty())
    return get_named_key(agent, o);
  const bool open = !o.from.ciphertext.empty();
  if (!open && o.ciphertext_out.empty())
    return field_error(errc::invalid_argument, "--ciphertext",
                       "expected a file: without its ciphertext a new key is lost");
  std::error_code failed;
  const bool missing = open && !std::filesystem::exists(o.from.ciphertext, failed);
  crypto::secret_bytes key;
  const bool creates = !open || (missing && o.create);
  if (creates) {
    CUSTOS_CHECK(agree_to_overwrite(o.to, key));
    CUSTOS_TRY(key, create_key(agent, o, open ? o.from.ciphertext : o.ciphertext_out, open));
  }
  if (key.empty()) {
    auto opened = open_key(agent, o.from);
    if (!opened && missing && opened.failure().code == errc::not_found)
      opened.failure().message +=
          ". If the file was lost, do not create a new key: an administrator can find it with "
          "`custos key list` and restore it with `custos key recover`";
    CUSTOS_TRY(key, std::move(opened));
    CUSTOS_CHECK(check_existing_ciphertext(o.from));
    if (o.has_key_bytes && key.size() != o.key_bytes)
      return field_error(errc::already_exists, "--bytes",
                         o.from.ciphertext + " exists, and its key has " +
                             std::to_string(key.size()) +
                             " bytes. To open it, leave the option out");
    if (!creates)
      CUSTOS_CHECK(agree_to_overwrite(o.to, key));
  }
  CUSTOS_CHECK(write_key(o.to, key));
  return exit_ok;
}

} // namespace custos::runtime
