#pragma once
// A new recovery secret, and the place to which the user wants it to go.

#include "adapters/crypto/crypto.hpp"
#include "cli/session.hpp"

#include <string>

namespace custos::cli {

/// The options of every command that gives a site a recovery secret.
struct secret_arguments {
  std::string file; ///< "-" is standard output.
  std::string recipient;

  /// Adds both options, and returns them.
  std::vector<CLI::Option*> add_to(CLI::App* command);
  [[nodiscard]] bool given() const { return !file.empty() || !recipient.empty(); }
  /// Returns the key of the recipient, or of the secret that the file has already. Otherwise it
  /// returns no key. Fails if a file cannot be read, or has something else.
  [[nodiscard]] result<crypto::key> existing_key() const;
};

/// Returns the recovery key that the secret in this file gives. Fails if the file cannot be read,
/// or has no valid passphrase.
result<crypto::key> key_of_secret_file(const std::string& file);

/// The site must get key() only once the user is sure to get the secret.
class new_secret {
public:
  /// Makes a secret in memory, unless the arguments have an existing key. Writes nothing. Fails if
  /// the secret has nowhere to go, or if the file exists and has no recovery secret.
  static result<new_secret> prepare(const session& s, const secret_arguments& a);

  [[nodiscard]] const crypto::key& key() const { return key_; }
  /// Returns whether the secret comes from a file that was there before.
  [[nodiscard]] bool is_reused() const { return !secret_ && !file_.empty(); }
  /// Returns whether hand_over() prints the command's only JSON document.
  [[nodiscard]] bool is_in_answer(const session& s) const;

  /// Writes the secret to its file, to standard output or to the terminal. A JSON document also
  /// gets the members of `answer`. After plain text, all later output goes to standard error.
  [[nodiscard]] result<void> hand_over(const session& s, boost::json::object answer = {}) const;

private:
  crypto::key key_;
  crypto::secret_ptr secret_; ///< This is null if the user has the secret or the private key.
  std::string file_;
};

} // namespace custos::cli
