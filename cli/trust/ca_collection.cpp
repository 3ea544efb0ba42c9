#include "cli/trust/ca_collection.hpp"

#include "adapters/crypto/spki.hpp"
#include "adapters/text/characters.hpp"
#include "messages/config.hpp"
#include "messages/configuration/editable.hpp"
#include "messages/protocol/stored_objects.hpp"
#include "messages/tpm_ca_limits.hpp"

#include <algorithm>
#include <functional>
#include <map>
#include <set>

namespace custos::cli {

namespace bj = boost::json;

namespace {

/// As names of objects are written; people call folders as they like.
std::string object_name(std::string text) {
  std::replace_if(text.begin(), text.end(), std::not_fn(text::is_name_character), '-');
  text.erase(0, text.find_first_not_of("._-"));
  constexpr std::size_t number_bytes = 8;
  return text.empty() ? "makers" : text.substr(0, object_name_bytes_max - number_bytes);
}

std::string maker_of(const std::string& file, const std::string& otherwise) {
  const auto slash = file.find('/');
  return object_name(slash == std::string::npos ? otherwise : file.substr(0, slash));
}

class trusted_cas {
public:
  explicit trusted_cas(const bj::array& present) {
    for (const auto& item : present) {
      auto one = protocol::decode<protocol::stored_document>(json::object_in(item));
      auto& ca = all_[one.name].edited;
      ca = cluster::editable<tpm_ca>(std::move(one.object));
      known_.insert(ca->certificates.begin(), ca->certificates.end());
    }
  }

  /// False if some TPM CA has it.
  bool add(const std::string& maker, const crypto::certificate& certificate) {
    if (!known_.insert(certificate.der()).second)
      return false;
    auto& ca = with_room(maker);
    ca.edited->certificates.push_back(certificate.der());
    ++ca.added;
    return true;
  }

  std::vector<ca_change> changes() {
    std::vector<ca_change> out;
    for (auto& [name, ca] : all_)
      if (ca.added > 0)
        out.push_back({name, ca.edited.document(), ca.added, ca.edited->certificates.size()});
    return out;
  }

private:
  struct entry {
    cluster::editable<tpm_ca> edited;
    std::size_t added = 0;
  };

  entry& with_room(const std::string& maker) {
    for (std::size_t n = 1;; ++n) {
      auto& ca = all_[n == 1 ? maker : maker + "-" + std::to_string(n)];
      // Only the default profile is left out. The struct would not show one of a later release.
      if (ca.edited.verbatim(&tpm_ca::profile).is_null() &&
          ca.edited->certificates.size() < tpm_ca_certificates_max)
        return ca;
    }
  }

  std::map<std::string, entry> all_;
  std::set<bytes> known_;
};

} // namespace

ca_plan plan_ca_import(const bj::array& present, const certificate_folder& given,
                       const std::string& otherwise) {
  ca_plan out;
  out.left_out = given.left_out;
  trusted_cas cas(present);
  for (const auto& [file, certificate] : given.certificates)
    if (!certificate.is_ca())
      out.left_out.push_back(
          {file, "not of a CA by its basic constraints: " + certificate.subject()});
    else if (!cas.add(maker_of(file, otherwise), certificate))
      ++out.trusted_already;
  out.changes = cas.changes();
  std::sort(out.left_out.begin(), out.left_out.end(),
            [](const auto& a, const auto& b) { return a.file < b.file; });
  return out;
}

} // namespace custos::cli
