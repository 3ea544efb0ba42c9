#include "messages/protocol/key_list.hpp"

#include "adapters/json/json.hpp"
#include "adapters/text/printable.hpp"
#include "messages/causes.hpp"

#include <algorithm>

namespace custos::protocol {

namespace {

constexpr std::int64_t use_precision_s = 3600;
constexpr std::int64_t lapse_day_s = 24 * 3600;
constexpr std::size_t named_key_digits = 32;

error not_listed(std::string message) {
  return caused_by(cause::key_not_listed,
                   field_error(errc::forbidden, "client certificate", std::move(message)));
}

const accepted_key* stored_key(const std::string& name, const config_snapshot& config) {
  const auto found = config.accepted_keys.find(name);
  return found == config.accepted_keys.end() ? nullptr : found.shared().get();
}

} // namespace

key_policy key_policy_change::applied_to(key_policy before) const {
  before.closed = closed.value_or(before.closed);
  before.lapse_days = lapse_days.value_or(before.lapse_days);
  before.requires_code = requires_code.value_or(before.requires_code);
  return before;
}

result<key_policy_change> read_key_policy_change(std::string_view body) {
  constexpr std::size_t change_bytes_max = 1024;
  CUSTOS_TRY(auto o, json::parse_object(body, change_bytes_max));
  key_policy_change out;
  CUSTOS_TRY(out.closed, o.optional_boolean("closed"));
  if (o.has("lapse_days")) {
    CUSTOS_TRY(out.lapse_days, o.integer("lapse_days", 0, lapse_days_max));
  }
  CUSTOS_TRY(out.requires_code, o.optional_boolean("requires_code"));
  CUSTOS_CHECK(o.finish());
  return out;
}

std::string accepted_key_name(std::string_view owner, std::string_view key_id) {
  return std::string(owner).append(".").append(key_id.substr(0, named_key_digits));
}

accepted_key entry_for(const crypto::certificate& one) {
  accepted_key out{"", one.common_name(), key_id_of(one), generation_of(one)};
  out.name = accepted_key_name(out.owner, out.key_id);
  return out;
}

accepted_key entry_for_new(const crypto::certificate& one, std::string_view by, std::int64_t now) {
  constexpr std::size_t maker_bytes_max = 200;
  auto out = entry_for(one);
  out.by = text::printable(by, maker_bytes_max);
  out.since = std::max<std::int64_t>(now, 0);
  out.unlocked_until = out.since + unlocked_s;
  return out;
}

key_policy key_policy_of(const config_snapshot& config) {
  const key_policy usual;
  const auto found = config.key_policies.find(usual.name);
  return found == config.key_policies.end() ? usual : found->second;
}

const accepted_key* listed_key(const crypto::certificate& one, const config_snapshot& config) {
  const auto key_id = key_id_of(one);
  const auto* const found = stored_key(accepted_key_name(one.common_name(), key_id), config);
  return found != nullptr && found->key_id == key_id ? found : nullptr;
}

bool is_ended_by(const withdrawal& ended, const accepted_key& key) {
  return key.generation < ended.generation || std::ranges::count(ended.keys, key.key_id) != 0;
}

bool is_withdrawn(const accepted_key& key, const config_snapshot& config) {
  const auto found = config.withdrawals.find(key.owner);
  return found != config.withdrawals.end() && is_ended_by(found->second, key);
}

bool is_coordinator_key(const accepted_key& key) {
  return key.owner == coordinator_owner;
}

bool has_lapsed(const accepted_key& key, const key_policy& policy, std::int64_t now) {
  return policy.lapse_days != 0 && !is_coordinator_key(key) &&
         now - std::max(key.since, key.used) > policy.lapse_days * lapse_day_s + use_precision_s;
}

bool is_unlocked_until(std::int64_t until, std::int64_t now) {
  // A clock that was far ahead must not have unlocked a key for years.
  return now < until && until - now <= 2 * unlocked_s;
}

bool is_new_use(const accepted_key& key, std::int64_t now) {
  return std::abs(now - key.used) >= use_precision_s;
}

std::optional<accepted_key> after_use(const accepted_key& use, const config_snapshot& config) {
  const auto* const before = stored_key(use.name, config);
  if (before == nullptr ? key_policy_of(config).closed : before->key_id != use.key_id)
    return std::nullopt;
  auto out = before != nullptr ? *before : accepted_key{use.name, use.owner, use.key_id};
  if (before == nullptr) {
    out.generation = use.generation < 0 ? current_generation(config, use.owner) : use.generation;
    out.since = use.used;
  }
  if (use.used != 0 && is_new_use(out, use.used))
    out.used = use.used;
  if (!use.server.empty())
    out.server = use.server;
  if (use.unlocked_until != 0)
    out.unlocked_until = use.unlocked_until;
  if (is_withdrawn(out, config) || (before != nullptr && out == *before))
    return std::nullopt;
  return out;
}

result<void> check_accepted(const crypto::certificate& one, const config_snapshot& config,
                            std::int64_t now) {
  CUSTOS_CHECK(check_not_withdrawn(one, config));
  const auto policy = key_policy_of(config);
  if (!policy.closed && policy.lapse_days == 0)
    return {};
  const auto* const key = listed_key(one, config);
  if (key == nullptr && policy.closed)
    return not_listed("this key is not on the site's list of accepted keys. It may be newer than a "
                      "restored backup, or was not used before the list was closed. Ask an "
                      "administrator for a new login");
  if (key != nullptr && has_lapsed(*key, policy, now))
    return not_listed("this key has lapsed, because it was not used for " +
                      std::to_string(policy.lapse_days) +
                      " days. Ask an administrator for a new login, or run `custos login --local` "
                      "as root on a server");
  return {};
}

error needs_code() {
  return make_error(errc::forbidden,
                    "this site requires a second factor for backups and changes of access. Run "
                    "`custos admin unlock CODE`, and then repeat the command");
}

} // namespace custos::protocol
