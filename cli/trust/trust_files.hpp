#pragma once
// Files that say whom to trust, as people have them: certificates, CRLs and endorsement keys, in
// PEM, DER, or as read from a TPM. Errors name the file.

#include "adapters/crypto/x509.hpp"
#include "cli/inputs.hpp"
#include "messages/error.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace custos::cli {

/// PEM (one or more), DER, DER with the padding of NV, or a PKCS#7 bundle.
result<std::vector<crypto::certificate>> read_certificates(const std::string& file);

/// What is in a folder and all below it: files .pem, .crt, .cer, .der, .p7b and .p7c, named as seen
/// from the folder.
struct certificate_folder {
  struct found {
    std::string file;
    crypto::certificate certificate;
  };
  struct ignored {
    std::string file, reason;
  };
  std::vector<found> certificates; ///< by file; each certificate once
  std::vector<ignored> left_out;   ///< files that do not parse
};
/// Collections of makers' certificates always have some that do not parse, so those are told, and
/// are no error; nothing that does is one.
result<certificate_folder> read_certificate_folder(const std::string& folder);
/// One CRL a file, PEM or DER.
result<std::vector<crypto::certificate_revocation_list>>
read_crls(const std::vector<std::string>& files);
/// A SHA-256 as people write it, with colons or spaces, in capitals or behind "sha256:": 64
/// lower-case hex digits. Nothing if it is none.
std::optional<std::string> fingerprint_in(std::string_view text);
/// SHA-256 of an endorsement key's SubjectPublicKeyInfo: one that fingerprint_in() reads, or a file
/// with its certificate, its PEM public key, or its TPMT_PUBLIC or TPM2B_PUBLIC.
result<std::string> ek_fingerprint(const std::string& hex_or_file);

/// Returns the certificate or public key in a file as PEM. The file may also be DER or a TPM
/// structure.
result<std::string> read_endorsement_key(const std::string& file);

} // namespace custos::cli
