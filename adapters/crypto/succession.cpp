#include "adapters/crypto/succession.hpp"

#include "adapters/crypto/internal.hpp"

#include <algorithm>
#include <array>
#include <charconv>

namespace custos::crypto {

namespace {

constexpr std::string_view rekey_prefix = "Custos rekey ";

bool is_link_from(const certificate& ca, const certificate& link) {
  return rekey_number(link) - 1 == rekey_number(ca) &&
         verify_chain(link, {}, {ca}, {.ignore_validity = true});
}

} // namespace

std::string rekey_organization(std::int64_t number) {
  return number == 0 ? "Custos" : std::string(rekey_prefix) + std::to_string(number);
}

std::int64_t rekey_number(x509_st* ca) {
  std::array<char, 32> text{};
  if (ca == nullptr || X509_NAME_get_text_by_NID(X509_get_subject_name(ca), NID_organizationName,
                                                 text.data(), text.size()) <= 0)
    return 0;
  const std::string_view name(text.data());
  std::uint32_t out = 0;
  if (name.starts_with(rekey_prefix) && X509_check_ca(ca) == 1)
    std::from_chars(name.data() + rekey_prefix.size(), name.data() + name.size(), out);
  return out;
}

std::vector<certificate> follow_links(std::vector<certificate> anchors,
                                      const std::vector<certificate>& links) {
  for (auto& anchor : anchors) {
    const auto leads_on = [&anchor](const certificate& link) { return is_link_from(anchor, link); };
    for (auto next = std::ranges::find_if(links, leads_on); next != links.end();
         next = std::ranges::find_if(links, leads_on))
      anchor = *next;
  }
  return anchors;
}

std::string pem_of_all(const std::vector<certificate>& all) {
  std::string out;
  for (const auto& one : all)
    out += one.pem();
  return out;
}

} // namespace custos::crypto
