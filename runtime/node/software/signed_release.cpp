#include "runtime/node/software/signed_release.hpp"

#include "adapters/debian/openpgp.hpp"
#include "adapters/files/files.hpp"
#include "messages/protocol/software/index_check.hpp"
#include "messages/protocol/software/upload.hpp"
#include "runtime/program/child_process.hpp"

namespace custos::runtime {

namespace {

/// The files are only for gpgv, so they need no sync.
result<void> write_for_gpgv(const std::filesystem::path& path, byte_view content) {
  const auto file = files::open_file(path, O_WRONLY | O_CREAT | O_APPEND, 0600);
  if (!file || !files::write_all(file.get(), content))
    return make_error(errc::storage_failure, path.string() + ": " + files::reason());
  return {};
}

} // namespace

result<signed_release> verify_release(std::string_view text, const config_snapshot& config) {
  if (const auto checked = debian::check_clearsigned(text); !checked)
    return protocol::package_refusal("the index is not signed: " + checked.failure().message);
  std::error_code unknown; // make() then fails.
  files::temporary_folder folder;
  if (!folder.make(std::filesystem::temp_directory_path(unknown) / "custos-gpgv-"))
    return make_error(errc::storage_failure, "no temporary folder for gpgv: " + files::reason());
  const auto& in = folder.path();
  CUSTOS_CHECK(write_for_gpgv(in / "InRelease", as_bytes(text)));
  CUSTOS_CHECK(write_for_gpgv(in / "keys.gpg", {}));
  for (const auto& [name, source] : config.software_sources)
    CUSTOS_CHECK(write_for_gpgv(in / "keys.gpg", source.keyring));
  // gpgv fails if any signer is unknown, and Debian's indexes have several. So its status decides.
  CUSTOS_TRY(const auto ran,
             run_for_output({"gpgv", "--homedir", in, "--keyring", in / "keys.gpg", "--status-fd",
                             "1", "--weak-digest", "SHA1", "--weak-digest", "RIPEMD160", "--output",
                             in / "Release", in / "InRelease"},
                            {"LC_ALL=C"}, protocol::signed_release_bytes_max));
  auto signers = debian::good_signers(ran.out);
  if (signers.empty())
    return protocol::package_refusal("the index has no valid signature from a trusted source. See "
                                     "`custos software rules`");
  CUSTOS_TRY(
      const auto verified,
      files::read_file(in / "Release", protocol::signed_release_bytes_max, "the output of gpgv"));
  auto facts = debian::read_release(as_text(verified));
  if (!facts)
    return protocol::package_refusal(facts.failure().message);
  return signed_release{*std::move(facts), std::move(signers)};
}

} // namespace custos::runtime
