#include "adapters/crypto/bundle.hpp"

#include "adapters/crypto/internal.hpp"
#include "adapters/crypto/pkcs7.hpp"
#include "adapters/crypto/spki.hpp"
#include "adapters/text/characters.hpp"

#include <algorithm>
#include <utility>

namespace custos::crypto {

using namespace internal;
using namespace std::string_view_literals;

namespace {

constexpr auto block_dashes = "-----"sv;
constexpr auto block_begin = "-----BEGIN "sv;
constexpr std::size_t block_label_bytes_max = 64;
constexpr std::size_t block_line_bytes = 64;

/// Returns the size of the white space that begins the text, including a no-break space, or 0.
std::size_t blank_bytes(std::string_view rest) {
  if (rest.starts_with("\xC2\xA0"))
    return 2;
  return " \t\r\n"sv.find(rest.front()) == std::string_view::npos ? 0 : 1;
}

/// Reads a certificate that OpenSSL's trust settings follow.
result<certificate> trusted_certificate_from(byte_view der) {
  const unsigned char* p = der.data();
  const std::unique_ptr<X509, deleter<X509_free>> parsed(
      d2i_X509_AUX(nullptr, &p, static_cast<long>(der.size())));
  ERR_clear_error();
  if (parsed && sk_ASN1_OBJECT_num(X509_get0_reject_objects(parsed.get())) > 0)
    return make_error(errc::malformed,
                      "this TRUSTED CERTIFICATE is marked as rejected for some uses; remove it, "
                      "or convert it with `openssl x509` to trust it");
  return certificate_from_der(der.first(std::min(sequence_bytes(der), der.size())));
}

class bundle_reader {
public:
  bundle_reader(std::string_view all, std::size_t certificates_max)
      : all_(all), certificates_max_(certificates_max) {}

  result<std::vector<certificate>> run() {
    while (at_ < all_.size())
      CUSTOS_CHECK(step());
    if (!out_.empty())
      return std::move(out_);
    const bool is_blank = all_.find_first_not_of(" \t\r\n") == std::string_view::npos;
    return make_error(errc::malformed,
                      "expected PEM certificates, but " +
                          (is_blank               ? "it is empty"
                           : other_label_.empty() ? "there is no line -----BEGIN CERTIFICATE-----"
                                                  : "found only a " + other_label_));
  }

private:
  result<void> step() {
    const auto rest = all_.substr(at_);
    const bool begins_line = std::exchange(begins_line_, false);
    if (const auto blank = blank_bytes(rest); blank > 0) {
      begins_line_ = begins_line || rest.front() == '\n' || rest.front() == '\r';
      at_ += blank;
      return {};
    }
    if (begins_line && rest.front() == '#') {
      at_ += std::min(rest.find_first_of("\r\n"), rest.size());
      return {};
    }
    if (rest.starts_with(block_begin))
      return read_block();
    // A SEQUENCE of 128 bytes or more begins with bytes that UTF-8 never has.
    if (rest.size() > 1 && rest[0] == '\x30' &&
        "\x81\x82\x83"sv.find(rest[1]) != std::string_view::npos)
      return read_der();
    if (rest.starts_with("BEGIN CERTIFICATE") || rest.starts_with("END CERTIFICATE"))
      return wrong(at_, "a certificate must begin with exactly -----BEGIN CERTIFICATE-----");
    if (rest.starts_with("B\0E\0G\0I\0N\0"sv))
      return wrong(at_, "this part is in UTF-16; save all parts as UTF-8");
    ++at_;
    return {};
  }

  result<void> read_block() {
    const auto label_at = at_ + block_begin.size();
    const auto label_bytes = all_.substr(label_at, block_label_bytes_max).find(block_dashes);
    if (label_bytes == std::string_view::npos)
      return wrong(at_, "the BEGIN line must end with five hyphens");
    const std::string label(all_.substr(label_at, label_bytes));
    const auto body_at = label_at + label_bytes + block_dashes.size();
    const auto end_line = "-----END " + label + "-----";
    const auto end_at = all_.find("-----END ", body_at);
    const bool is_whole = end_at != std::string_view::npos &&
                          all_.substr(end_at).starts_with(end_line) &&
                          all_.find(block_begin, body_at) > end_at;
    if (!is_whole)
      return wrong(at_, "the block that begins here has no matching END line; was it cut off?");
    if (label.ends_with("CERTIFICATE") || label == "PKCS7" || label == "CMS") {
      CUSTOS_TRY(const auto der, decode(body_at, end_at));
      if (label == "PKCS7" || label == "CMS")
        CUSTOS_CHECK(add_all(certificates_from_pkcs7(der, certificates_max_)));
      else
        CUSTOS_CHECK(add(label == "TRUSTED CERTIFICATE" ? trusted_certificate_from(der)
                                                        : certificate_from_der(der)));
    } else if (std::ranges::all_of(label, [](char c) { return c >= ' ' && c <= '~'; })) {
      other_label_ = label;
    }
    at_ = end_at + end_line.size();
    return {};
  }

  /// Gives OpenSSL the block without its white space.
  [[nodiscard]] result<bytes> decode(std::size_t from, std::size_t to) const {
    std::string block = "-----BEGIN CERTIFICATE-----";
    for (std::size_t digits = 0; from < to;) {
      const auto blank = blank_bytes(all_.substr(from));
      const char c = all_[from];
      if (blank == 0 && !text::is_letter_or_digit(c) && c != '+' && c != '/' && c != '=')
        return wrong(from, "the certificate contains a character that is not Base64");
      if (blank == 0)
        block.append(digits++ % block_line_bytes == 0 ? "\n" : "").push_back(c);
      from += std::max<std::size_t>(blank, 1);
    }
    block += "\n-----END CERTIFICATE-----\n";
    const auto bio = bio_over(as_bytes(block));
    auto der = bio ? next_pem_block(bio.get(), PEM_STRING_X509) : std::nullopt;
    ERR_clear_error();
    if (!der)
      return wrong(at_, "the Base64 text of the certificate that begins here is incomplete");
    return *std::move(der);
  }

  result<void> read_der() {
    const auto rest = as_bytes(all_.substr(at_));
    const auto size = sequence_bytes(rest);
    if (size == 0 || size > rest.size())
      return wrong(at_, "the DER data that begins here is cut off");
    auto one = certificate_from_der(rest.first(size));
    auto several = one ? result<std::vector<certificate>>(std::vector<certificate>{*one})
                       : certificates_from_pkcs7(rest.first(size), certificates_max_);
    if (!several && several.failure().code != errc::too_large)
      return add(std::move(one));
    CUSTOS_CHECK(add_all(std::move(several)));
    at_ += size;
    return {};
  }

  result<void> add(result<certificate> one) {
    if (!one)
      return located(std::move(one).failure());
    if (out_.size() == certificates_max_)
      return make_error(errc::too_large,
                        "expected at most " + std::to_string(certificates_max_) + " certificates");
    out_.push_back(*std::move(one));
    return {};
  }

  result<void> add_all(result<std::vector<certificate>> several) {
    if (!several)
      return located(std::move(several).failure());
    for (auto& one : *several)
      CUSTOS_CHECK(add(std::move(one)));
    return {};
  }

  /// Adds the line, and drops OpenSSL's error code, which does not help a user.
  [[nodiscard]] error located(error e) const {
    if (e.code == errc::too_large)
      return e;
    return wrong(at_, e.message.substr(0, e.message.find(": error:")));
  }

  [[nodiscard]] error wrong(std::size_t where, const std::string& what) const {
    const auto before = all_.substr(0, where);
    const auto ends = std::max(std::ranges::count(before, '\n'), std::ranges::count(before, '\r'));
    return make_error(errc::malformed,
                      "expected PEM certificates: line " + std::to_string(ends + 1) + ": " + what);
  }

  const std::string_view all_;
  const std::size_t certificates_max_;
  std::size_t at_ = 0;
  bool begins_line_ = true;
  std::string other_label_;
  std::vector<certificate> out_;
};

} // namespace

result<std::vector<certificate>> certificates_from_bundle(byte_view bundle,
                                                          std::size_t certificates_max) {
  return bundle_reader(as_text(bundle), certificates_max).run();
}

std::string bundle_pem(const std::vector<certificate>& certificates) {
  std::string out;
  for (const auto& one : certificates)
    out += one.pem();
  return out;
}

} // namespace custos::crypto
