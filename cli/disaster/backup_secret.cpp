#include "cli/disaster/backup_secret.hpp"

#include "adapters/files/files.hpp"
#include "adapters/files/output_file.hpp"
#include "adapters/files/read_back.hpp"
#include "cli/cluster/backup_files.hpp"
#include "cli/confirm.hpp"
#include "cli/inputs.hpp"
#include "cli/render.hpp"
#include "cli/setup/local_server.hpp"
#include "cluster/backup/recovery_secret.hpp"

#include <algorithm>
#include <array>
#include <iostream>
#include <unistd.h>

namespace custos::cli {

namespace {

constexpr std::string_view secret_to_output = "-";

bool person_sees_output(const session& s) {
  return can_prompt(s) && ::isatty(STDOUT_FILENO) == 1 && ::isatty(STDERR_FILENO) == 1;
}

/// A file that was named by mistake must not become a secret that anyone can guess.
result<void> check_has_made_secret(const std::string& file) {
  if (const auto text = read_passphrase(file);
      text && backup::has_form_of_recovery_secret(*without_blanks(**text)))
    return {};
  return field_error(errc::already_exists, file,
                     "the file exists, and has no recovery secret. Name a new file");
}

result<void> check_folder_takes(const std::string& file, const files::output_target& target) {
  if (target.is_stream || ::access(target.path.parent_path().c_str(), W_OK | X_OK) == 0)
    return {};
  return field_error(errc::storage_failure, file, "the file cannot be written: " + files::reason());
}

result<void> print_secret(int to, std::string_view before, const crypto::secret_bytes& secret,
                          std::string_view after) {
  std::cout.flush();
  for (const auto part : {as_bytes(before), secret.reveal_secret(), as_bytes(after)})
    if (!files::write_all(to, part))
      return make_error(errc::storage_failure,
                        "the recovery secret cannot be printed: " + files::reason());
  return {};
}

/// The secret needs no escapes, and stays out of the JSON library, which wipes nothing.
result<void> print_secret_in_json(const session& s, const crypto::secret_bytes& secret,
                                  boost::json::object answer) {
  answer["recovery_secret"] = "";
  const auto text = as_indented_json(s.remarks().with_warnings(std::move(answer)));
  constexpr std::string_view member = R"("recovery_secret": ")";
  const auto at = text.find(member) + member.size();
  return print_secret(STDOUT_FILENO, std::string_view(text).substr(0, at), secret,
                      std::string_view(text).substr(at));
}

result<void> write_secret_file(const session& s, const std::string& file,
                               const crypto::secret_bytes& secret) {
  CUSTOS_TRY(const auto target, files::find_output(file));
  const std::array parts{secret.reveal_secret(), as_bytes("\n")};
  CUSTOS_CHECK(files::write_new_output(file, parts, 0600));
  if (target.is_stream)
    return {};
  CUSTOS_CHECK(files::check_stored(file, parts));
  s.say("The recovery secret is in " + file + ". It opens every backup, so move it " +
        (is_root_on_server() ? "off this server" : "to a safe place, apart from the backups") +
        ".");
  return {};
}

} // namespace

std::vector<CLI::Option*> secret_arguments::add_to(CLI::App* command) {
  auto* const to_file = add_file(command, "--secret-file", file,
                                 "New file for the recovery secret, mode 0600; -: standard output. "
                                 "Default: show it at the terminal");
  auto* const to_key = add_file(command, "--recovery-recipient", recipient,
                                "PEM file: public key (P-256) whose private key opens all backups, "
                                "in place of a recovery secret");
  to_key->excludes(to_file);
  return {to_file, to_key};
}

result<crypto::key> secret_arguments::existing_key() const {
  if (!recipient.empty()) {
    auto key = read_public_key(recipient);
    if (key && key->type() != crypto::key_type::p256)
      return field_error(errc::invalid_argument, recipient, "expected a P-256 public key");
    return key;
  }
  if (file.empty() || file == secret_to_output)
    return crypto::key();
  CUSTOS_TRY(const auto target, files::find_output(file));
  return target.exists && !target.is_stream ? key_of_secret_file(file) : crypto::key();
}

result<crypto::key> key_of_secret_file(const std::string& file) {
  CUSTOS_TRY(const auto passphrase, read_passphrase(file));
  if (!backup::check_passphrase(*passphrase))
    return field_error(errc::already_exists, file, "the file has no recovery secret");
  return backup::recovery_key_of(*without_blanks(*passphrase));
}

result<new_secret> new_secret::prepare(const session& s, const secret_arguments& a) {
  if (!a.given() && !person_sees_output(s))
    return field_error(errc::invalid_argument, "--secret-file",
                       "say where the site's new recovery secret goes. Name a new file, or - for "
                       "standard output, or give a public key with --recovery-recipient. Nothing "
                       "has changed");
  if (!a.file.empty() && a.file != secret_to_output) {
    CUSTOS_TRY(const auto target, files::find_output(a.file));
    CUSTOS_CHECK(target.exists && !target.is_stream ? check_has_made_secret(a.file)
                                                    : check_folder_takes(a.file, target));
  }
  new_secret out;
  out.file_ = a.file;
  CUSTOS_TRY(out.key_, a.existing_key());
  if (!out.key_) {
    out.secret_ = std::make_shared<const crypto::secret_bytes>(backup::make_recovery_secret());
    CUSTOS_TRY(out.key_, backup::recovery_key_of(*out.secret_));
  }
  return out;
}

bool new_secret::is_in_answer(const session& s) const {
  return file_ == secret_to_output && s.options().output == "json";
}

result<void> new_secret::hand_over(const session& s, boost::json::object answer) const {
  if (!secret_)
    return {};
  if (is_in_answer(s))
    return print_secret_in_json(s, *secret_, std::move(answer));
  if (file_.empty())
    return print_secret(STDERR_FILENO,
                        "\nThis is the site's recovery secret. It opens every backup, and is shown "
                        "only now.\nStore it in a safe place, apart from the backups:\n\n    ",
                        *secret_, "\n\n");
  if (file_ != secret_to_output)
    return write_secret_file(s, file_, *secret_);
  CUSTOS_CHECK(print_secret(STDOUT_FILENO, "", *secret_, "\n"));
  if (::dup2(STDERR_FILENO, STDOUT_FILENO) < 0)
    return make_error(errc::io_failure, "standard output cannot be closed: " + files::reason());
  return {};
}

} // namespace custos::cli
