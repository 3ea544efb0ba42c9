#include "actors/keyprovider/gate/recipients.hpp"

#include <utility>

namespace custos::keyprovider {

bool recipients::may_serve(const agreement& a, std::int64_t now) const {
  const auto age = now - a.made;
  // A clock set back makes the age unknown.
  return age >= 0 && age <= std::int64_t{limits_.agreement_age_s_max} &&
         a.uses < limits_.agreement_uses_max;
}

/// Null: another agreement is needed. What is found is used once more.
recipients::recipient_ptr recipients::find(const std::string& kid, std::int64_t now) {
  const std::lock_guard guard(mutex_);
  const auto found = agreements_.find(kid);
  if (found == agreements_.end() || !may_serve(found->second, now))
    return nullptr;
  ++found->second.uses;
  return found->second.with;
}

void recipients::keep(const std::string& kid, recipient_ptr with, std::int64_t now) {
  const std::lock_guard guard(mutex_);
  if (agreements_.erase(kid) != 0)
    std::erase(order_, kid);
  while (!order_.empty() && agreements_.size() >= limits_.agreements_max) {
    agreements_.erase(order_.front());
    order_.pop_front();
  }
  agreements_.emplace(kid, agreement{std::move(with), now, 1});
  order_.push_back(kid);
}

result<std::string> recipients::encrypt(const crypto::key& transport_key, const std::string& kid,
                                        byte_view plaintext, std::int64_t now) {
  auto with = find(kid, now);
  if (!with) {
    CUSTOS_TRY(auto agreed, jose::recipient::agree(transport_key, kid));
    with = std::make_shared<const jose::recipient>(std::move(agreed));
    keep(kid, with, now);
  }
  return with->encrypt(plaintext);
}

void recipients::sweep(std::int64_t now) {
  const std::lock_guard guard(mutex_);
  std::erase_if(order_, [&](const auto& kid) {
    const auto found = agreements_.find(kid);
    if (may_serve(found->second, now))
      return false;
    agreements_.erase(found);
    return true;
  });
}

std::size_t recipients::size() const {
  const std::lock_guard guard(mutex_);
  return agreements_.size();
}

} // namespace custos::keyprovider
