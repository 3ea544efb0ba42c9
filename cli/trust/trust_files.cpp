#include "cli/trust/trust_files.hpp"

#include "adapters/crypto/bundle.hpp"
#include "adapters/crypto/pkcs7.hpp"
#include "adapters/files/files.hpp"
#include "adapters/tpm/structures.hpp"
#include "messages/tpm_ca_limits.hpp"

#include <algorithm>
#include <array>
#include <boost/algorithm/string/case_conv.hpp>
#include <filesystem>
#include <set>

namespace custos::cli {

namespace fs = std::filesystem;

namespace {

constexpr std::size_t ca_files_max = 16384;
constexpr std::size_t ca_file_bytes_max = 4U << 20U;  // a maker's bundle in PEM
constexpr std::size_t crl_file_bytes_max = 2U << 20U; // PEM of the largest list
constexpr std::size_t fingerprint_hex = 64;
constexpr std::string_view pem_begin = "-----BEGIN ";

bool is_pem(const std::string& text) {
  return text.find(pem_begin) != std::string::npos;
}

/// The key of whatever form of an endorsement key this is.
result<crypto::key> key_in(const std::string& text) {
  if (is_pem(text)) {
    if (auto key = crypto::public_key_from_pem(as_bytes(text)); key)
      return key;
    CUSTOS_TRY(const auto all, crypto::certificates_from_pem(as_bytes(text)));
    return all.front().public_key();
  }
  if (auto area = tpm::parse_public(as_bytes(text)); area)
    return area->key;
  if (auto key = crypto::public_key_from_spki(as_bytes(text)); key)
    return key;
  CUSTOS_TRY(const auto one, crypto::certificate_from_nv(as_bytes(text)));
  return one.public_key();
}

result<std::vector<crypto::certificate>> certificates_in(const std::string& text) {
  if (auto padded = crypto::certificate_from_nv(as_bytes(text)); padded)
    return std::vector<crypto::certificate>{*std::move(padded)};
  auto all = crypto::certificates_from_bundle(as_bytes(text), tpm_ca_certificates_max);
  // Some makers publish PKCS#7 in BER, which does not state its length.
  if (!all && !is_pem(text))
    if (auto ber = crypto::certificates_from_pkcs7(as_bytes(text), tpm_ca_certificates_max); ber)
      return ber;
  return all;
}

bool is_certificate_file(const fs::path& file) {
  const auto kind = boost::to_lower_copy(file.extension().string(), std::locale::classic());
  constexpr std::array<std::string_view, 6> kinds{".pem", ".crt", ".cer", ".der", ".p7b", ".p7c"};
  return std::find(kinds.begin(), kinds.end(), kind) != kinds.end();
}

result<std::vector<fs::path>> certificate_files_below(const std::string& folder) {
  std::error_code failed;
  std::vector<fs::path> out;
  for (fs::recursive_directory_iterator i(folder, failed), end; !failed && i != end;
       i.increment(failed)) {
    std::error_code unknown;
    if (is_certificate_file(i->path()) && i->is_regular_file(unknown))
      out.push_back(i->path());
    if (out.size() > ca_files_max)
      return field_error(errc::too_large, folder,
                         "expected at most " + std::to_string(ca_files_max) + " certificate files");
  }
  if (failed)
    return field_error(errc::not_found, folder, "cannot be read: " + failed.message());
  std::sort(out.begin(), out.end());
  return out;
}

} // namespace

result<std::vector<crypto::certificate>> read_certificates(const std::string& file) {
  CUSTOS_TRY(const auto text, files::read_text_file(file, ca_file_bytes_max));
  auto all = certificates_in(text);
  if (!all)
    return in_file(file, all.failure());
  return all;
}

result<certificate_folder> read_certificate_folder(const std::string& folder) {
  CUSTOS_TRY(const auto files, certificate_files_below(folder));
  certificate_folder out;
  std::set<crypto::sha256_digest> seen;
  for (const auto& file : files) {
    auto all = read_certificates(file);
    const auto name = file.lexically_relative(folder).string();
    if (!all) {
      out.left_out.push_back({name, all.failure().message});
      continue;
    }
    for (auto& one : *all)
      if (seen.insert(one.fingerprint()).second)
        out.certificates.push_back({name, std::move(one)});
  }
  if (out.certificates.empty())
    return field_error(errc::not_found, folder,
                       "expected certificates in files *.pem, *.crt, *.cer, *.der or *.p7b" +
                           (out.left_out.empty() ? std::string()
                                                 : "; " + out.left_out.front().file + ": " +
                                                       out.left_out.front().reason));
  return out;
}

result<std::vector<crypto::certificate_revocation_list>>
read_crls(const std::vector<std::string>& files) {
  std::vector<crypto::certificate_revocation_list> out;
  for (const auto& file : files) {
    CUSTOS_TRY(const auto text, files::read_text_file(file, crl_file_bytes_max));
    auto one =
        is_pem(text) ? crypto::crl_from_pem(as_bytes(text)) : crypto::crl_from_der(as_bytes(text));
    if (!one)
      return in_file(file, one.failure());
    out.push_back(*std::move(one));
  }
  return out;
}

std::optional<std::string> fingerprint_in(std::string_view text) {
  std::string digits;
  for (const char c : text)
    if (c != ':' && c != ' ')
      digits += c >= 'A' && c <= 'Z' ? static_cast<char>(c + 32) : c;
  for (const std::string_view prefix : {"sha256=", "sha256"})
    if (digits.starts_with(prefix)) {
      digits.erase(0, prefix.size());
      break;
    }
  const bool is_one = digits.size() == fingerprint_hex &&
                      digits.find_first_not_of("0123456789abcdef") == std::string::npos;
  return is_one ? std::optional(std::move(digits)) : std::nullopt;
}

result<std::string> ek_fingerprint(const std::string& hex_or_file) {
  if (auto fingerprint = fingerprint_in(hex_or_file); fingerprint)
    return *std::move(fingerprint);
  CUSTOS_TRY(const auto text, files::read_text_file(hex_or_file, files::pem_file_bytes_max));
  const auto key = key_in(text);
  if (!key)
    return in_file(hex_or_file, key.failure());
  if (!*key)
    return in_file(hex_or_file, make_error(errc::malformed, "expected an RSA or ECC key"));
  return crypto::hex(crypto::sha256(key->spki_der()));
}

result<std::string> read_endorsement_key(const std::string& file) {
  CUSTOS_TRY(auto text, files::read_text_file(file, files::pem_file_bytes_max));
  if (is_pem(text))
    return text;
  if (const auto certificate = crypto::certificate_from_nv(as_bytes(text)))
    return certificate->pem();
  if (const auto key = key_in(text); key && *key)
    return key->public_pem();
  return field_error(errc::malformed, file,
                     "expected a certificate or public key in PEM or DER, or a TPM's public area");
}

} // namespace custos::cli
