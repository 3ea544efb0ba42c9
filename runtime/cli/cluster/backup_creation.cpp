#include "runtime/cli/cluster/backup_creation.hpp"

#include "adapters/files/output_file.hpp"
#include "adapters/jose/jose.hpp"
#include "runtime/cli/cluster/backup_files.hpp"
#include "runtime/cli/inputs.hpp"

#include <boost/json.hpp>

namespace custos::cli {

namespace bj = boost::json;

namespace {

/// What came must be what was asked for, before it is kept for the day it is needed.
result<void> check_answer(const backup::header& head, const crypto::key& recipient,
                          backup::content_kind kind) {
  CUSTOS_TRY(const auto thumbprint, jose::thumbprint(recipient));
  const bool ours = head.recipients.size() == 1 && head.recipients.front().thumbprint == thumbprint;
  if (!ours || head.about.kind != kind)
    return make_error(errc::malformed, "the server answered with another backup than asked for");
  return {};
}

/// The header line under which the file is kept: for a passphrase the content key changes hands
/// here, and the file is opened once to see that it can be.
result<std::string> kept_header(const backup::opened_file& file, const crypto::key& recipient,
                                const crypto::secret_ptr& passphrase) {
  if (!passphrase)
    return backup::write_header(file.head);
  CUSTOS_TRY(const auto key, backup::content_key_of(file.head, recipient));
  CUSTOS_TRY(const auto content, open_backup(file, key));
  static_cast<void>(content); // that it reads was the question
  return backup::readdressed(file.head, key, {passphrase});
}

} // namespace

result<bj::object> create_backup(session& s, const backup_request& a) {
  if (a.node.empty() != a.from_coordinator)
    return field_error(errc::invalid_argument, "--node",
                       "expected either --node or --from-coordinator");
  if (a.out.empty())
    return field_error(errc::invalid_argument, "--out", "expected the file for the backup");
  if (a.local && a.from_coordinator)
    return field_error(errc::invalid_argument, "--local", "expected only with --node");
  if (a.passphrase_file.empty() == a.recipient.empty())
    return field_error(errc::invalid_argument, "--passphrase-file",
                       "expected either --passphrase-file or --recipient");
  CUSTOS_CHECK(files::check_new_output(a.out));
  crypto::key recipient;
  crypto::secret_ptr passphrase;
  if (!a.recipient.empty()) {
    CUSTOS_TRY(recipient, read_public_key(a.recipient));
  } else {
    CUSTOS_TRY(passphrase, read_passphrase(a.passphrase_file));
    CUSTOS_CHECK(backup::check_passphrase(*passphrase));
    CUSTOS_TRY(recipient, crypto::generate_p256());
  }
  CUSTOS_TRY(const auto octets,
             s.download(a.node, a.from_coordinator ? "/api/custos/v1/backup" : "/cluster/v1/backup",
                        bj::object{{"recipient", recipient.public_pem()}}, backup::file_bytes_max,
                        a.local));
  CUSTOS_TRY(const auto file, backup::read_file(as_bytes(octets)));
  CUSTOS_CHECK(check_answer(file.head, recipient,
                            a.from_coordinator ? backup::content_kind::coordinator
                                               : backup::content_kind::cluster));
  CUSTOS_TRY(const auto line, kept_header(file, recipient, passphrase));
  const std::array parts{as_bytes(line), file.sealed};
  CUSTOS_CHECK(files::write_new_output(a.out, parts, 0600));
  CUSTOS_TRY(const auto head,
             backup::parse_header(std::string_view(line).substr(0, line.size() - 1)));
  auto shown = summary_of(head);
  shown["file"] = a.out;
  return shown;
}

} // namespace custos::cli
