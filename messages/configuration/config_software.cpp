// Documents of the catalogue of trusted software.

#include "messages/configuration/config_rules.hpp"
#include "messages/configuration/tolerant_codec.hpp"
#include "messages/protocol/software/catalogue.hpp"

#include <algorithm>

namespace custos::cluster::codec {

namespace {

constexpr text software_word{protocol::software_word_bytes_max, protocol::is_software_word,
                             "1-128 visible ASCII characters"};
constexpr text software_origin{protocol::software_word_bytes_max};

texts<text> software_signers(std::string_view least) {
  constexpr auto is_fingerprint = [](std::string_view given) {
    return given.size() >= 40 && given.find_first_not_of("0123456789abcdef") == given.npos;
  };
  return {protocol::source_signers_max,
          least,
          "each key once",
          {64, is_fingerprint, "a fingerprint in lower-case hex"}};
}

struct keyring_text {
  static constexpr std::size_t bytes_max = 2 * protocol::keyring_bytes_max;

  static result<bytes> parse(const std::string& given) { return crypto::from_base64url(given); }
  static std::string print(const bytes& x) { return crypto::base64url(x); }
};

/// Sorted digests without separators, in base64url. An array would take twice the memory.
template <class Digest>
struct packed_digests {
  static constexpr std::size_t bytes_max = package_files_max * sizeof(Digest) / 3 * 4 + 4;

  static result<std::vector<Digest>> parse(const std::string& given) {
    CUSTOS_TRY(const auto packed, crypto::from_base64url(given));
    std::vector<Digest> out(packed.size() / sizeof(Digest));
    octet_reader in(packed);
    for (auto& one : out)
      in(one);
    if (!in.finish() || std::ranges::adjacent_find(out, std::greater_equal()) != out.end())
      return bad("", "whole digests in ascending order");
    return out;
  }
  static std::string print(const std::vector<Digest>& all) {
    octet_writer out(all.size() * sizeof(Digest));
    for (const auto& one : all)
      out(one);
    return crypto::base64url(out.view());
  }
};

} // namespace

void members(auto& v, like<software_source> auto& x) {
  v.required("keyring", x.keyring, keyring_text{});
  v.required("signers", x.signers, software_signers("at least one key"));
  v.required("codenames", x.codenames,
             texts<text>{64, "at least one codename", "each codename once", software_word});
  v("origin", x.origin, software_origin);
}

void members(auto& v, like<software_ban> auto& x) {
  v.required("package", x.package, software_word);
  v("version", x.version, software_word);
  v("reason", x.reason, text{reason_bytes_max});
}

void members(auto& v, like<software_allowance> auto& x) {
  v("path", x.path, text{4096});
  v("reason", x.reason, text{reason_bytes_max});
}

void members(auto& v, like<software_package> auto& x) {
  v.required("package", x.package, software_word);
  v.required("version", x.version, software_word);
  v.required("architecture", x.architecture, software_word);
  v("family", x.family, software_word);
  v("family_version", x.family_version, software_word);
  v("signers", x.signers, software_signers({}));
  v("codename", x.codename, software_word);
  v("origin", x.origin, software_origin);
  v("indexed", x.indexed, range{0, INT64_MAX / 2});
  v("files", x.files, packed_digests<code_digest>{});
  v("paths", x.paths, packed_digests<digest_prefix>{});
}

template struct kind<software_source>;
template struct kind<software_ban>;
template struct kind<software_allowance>;
template struct kind<software_package>;

template struct tolerant<software_source>;
template struct tolerant<software_ban>;
template struct tolerant<software_allowance>;
template struct tolerant<software_package>;

} // namespace custos::cluster::codec
