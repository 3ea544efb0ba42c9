#include "cli/disaster/logged_tpms.hpp"

#include "adapters/crypto/crypto.hpp"
#include "adapters/text/strings.hpp"
#include "messages/host_identity.hpp"

#include <algorithm>

namespace custos::cli {

namespace {

constexpr std::size_t whole_digest_digits = 64;

/// Adds the texts of a logged list. The count that stands for a long list is ignored.
void add_logged_digests(const boost::json::value& list, std::set<std::string>& to) {
  if (const auto* const items = list.if_array())
    for (const auto& one : *items)
      if (one.is_string())
        to.emplace(one.get_string());
}

} // namespace

void logged_tpms::follow(const audit::logged_change& change) {
  const bool is_binding = change.object.starts_with("hosts/");
  if (change.action == "config.erase") {
    if (is_binding)
      bound_.clear();
    else
      is_quarantined_ = false;
    return;
  }
  if (const auto* const key = change.member("ek_spki_sha256").to.if_string())
    bound_ = {std::string(*key)};
  add_logged_digests(change.member("other_keys").to, bound_);
  const auto& flag = change.member("quarantined");
  if (flag.from == true && flag.to == false)
    is_quarantined_ = false;
  else if ((flag.to == true || !is_binding) && !std::exchange(is_quarantined_, true))
    covered_.clear();
  if (!is_quarantined_)
    return;
  covered_.insert(bound_.begin(), bound_.end());
  for (const char* const member : {"keys", "keys.added"})
    add_logged_digests(change.member(member).to, covered_);
}

std::vector<bytes> logged_tpms::keys() const {
  std::vector<bytes> out;
  for (const auto& one : covered_)
    if (text::is_lower_hex(one, whole_digest_digits))
      out.push_back(*crypto::from_hex(one));
  return out;
}

const host_binding* logged_tpms::host_in(const config_snapshot& config) const {
  for (const auto& key : is_quarantined_ ? keys() : std::vector<bytes>())
    if (const auto* const host = host_with_key(config, key))
      return host;
  return nullptr;
}

bool logged_tpms::are_all_in(const std::vector<bytes>& keys) const {
  return std::ranges::all_of(covered_, [&keys](const std::string& logged) {
    const auto digits = logged.substr(0, logged.find('.'));
    return std::ranges::any_of(
        keys, [&digits](const bytes& key) { return crypto::hex(key).starts_with(digits); });
  });
}

} // namespace custos::cli
