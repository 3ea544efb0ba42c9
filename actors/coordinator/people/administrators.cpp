#include "actors/coordinator/people/administrators.hpp"

#include "actors/coordinator/api/documents.hpp"
#include "actors/coordinator/people/key_lists.hpp"
#include "actors/coordinator/people/privileges.hpp"
#include "adapters/json/json.hpp"
#include "messages/protocol/client_certificate.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

constexpr std::size_t access_document_bytes_max = 1024;
const std::string administrator_prefix = "administrator/";
const std::string withdrawal_prefix = "withdrawal/";

std::string access_document(const given_access& a) {
  const auto* const may = !a.may                          ? "none"
                          : *a.may == role::administrator ? "administrator"
                          : a.is_operator                 ? "operator"
                                                          : "auditor";
  return bj::serialize(bj::object{
      {"role", may}, {"since", a.since}, {"certificate_expires", a.certificate_expires}});
}

result<given_access> read_access(std::string_view text) {
  CUSTOS_TRY(auto o, json::parse_object(text, access_document_bytes_max));
  given_access out;
  CUSTOS_TRY(const auto may, o.string("role", 16));
  out.is_operator = may == "operator";
  if (may == "administrator")
    out.may = role::administrator;
  else if (may == "auditor" || out.is_operator)
    out.may = role::auditor;
  else if (may != "none")
    return field_error(errc::corrupted, "role",
                       "expected administrator, operator, auditor or none");
  CUSTOS_TRY(out.since, o.integer("since", 0, INT64_MAX));
  CUSTOS_TRY(out.certificate_expires, o.integer("certificate_expires", 0, INT64_MAX));
  CUSTOS_CHECK(o.finish());
  return out;
}

result<withdrawal> read_withdrawal(const rocksdb::kv_entry& entry) {
  constexpr std::size_t key_id_chars = 64;
  CUSTOS_TRY(auto o, json::parse_object(as_text(entry.value)));
  withdrawal out{entry.key.substr(withdrawal_prefix.size())};
  CUSTOS_TRY(out.generation, o.integer("generation", 0, INT64_MAX));
  CUSTOS_TRY(out.keys, read_texts(o, "keys", withdrawn_keys_max, key_id_chars));
  CUSTOS_TRY(out.dated_keys, read_texts(o, "dated_keys", withdrawn_keys_max, key_id_chars));
  return out;
}

} // namespace

bool is_administrator_key(std::string_view key) {
  return key.starts_with(administrator_prefix) || key.starts_with(withdrawal_prefix) ||
         key.starts_with(key_list_prefix);
}

result<std::shared_ptr<administrators>>
administrators::open(std::shared_ptr<rocksdb::kv_store> store, roles_by_name configured) {
  std::shared_ptr<administrators> out(new administrators(std::move(store), std::move(configured)));
  CUSTOS_CHECK(out->load());
  return out;
}

result<void> administrators::load() {
  state loaded;
  CUSTOS_TRY(const auto entries, store_->scan(administrator_prefix));
  for (const auto& entry : entries) {
    const auto one = read_access(as_text(entry.value));
    if (!one)
      return make_error(errc::corrupted,
                        entry.key + ": " + one.failure().field + ": " + one.failure().message);
    loaded.given.emplace(entry.key.substr(administrator_prefix.size()), *one);
  }
  CUSTOS_TRY(const auto withdrawals, store_->scan(withdrawal_prefix));
  for (const auto& entry : withdrawals) {
    const auto one = read_withdrawal(entry);
    if (!one)
      return make_error(errc::corrupted, entry.key + ": " + one.failure().message);
    loaded.withdrawn.emplace(one->name, *one);
  }
  publish([&](state& s) { s = std::move(loaded); });
  return {};
}

void administrators::publish(const std::function<void(state&)>& edit) {
  state_.change([&](state& s) {
    edit(s);
    auto now = std::make_shared<config_snapshot>();
    for (const auto& [name, may] : configured_)
      if (!s.given.contains(name))
        now->principals[name] = {name, may};
    for (const auto& [name, access] : s.given) {
      if (access.may)
        now->principals[name] = {name, *access.may};
      if (auto& seen = s.seen_expiry[name]; !seen)
        seen = std::make_shared<std::atomic<std::int64_t>>(0);
    }
    for (const auto& [name, ended] : s.withdrawn)
      now->withdrawals[name] = ended;
    s.principals = std::move(now);
  });
}

config_ptr administrators::principals() const {
  return state_.load()->principals;
}

administrators::given_by_name administrators::given() const {
  return state_.load()->given;
}

std::string_view administrators::role_of(std::string_view name) const {
  const auto now = state_.load();
  const auto found = now->principals->principals.find(name);
  if (found == now->principals->principals.end())
    return {};
  if (found->second.may == role::administrator)
    return trusted_admin_role;
  const auto given = now->given.find(name);
  return given != now->given.end() && given->second.is_operator ? operator_role : auditor_role;
}

result<void> administrators::check_not_ended(const crypto::certificate& one) const {
  const auto now = state_.load();
  if (const auto found = now->given.find(one.common_name());
      found != now->given.end() && !found->second.may)
    return field_error(errc::forbidden, "client certificate",
                       found->first + " was removed. Ask an administrator for a new login");
  return protocol::check_not_withdrawn(one, *now->principals);
}

result<void> administrators::give(const std::string& name, const given_access& access) {
  if (const auto now = state_.load();
      now->given.size() >= given_access_max && !now->given.contains(name))
    return make_error(errc::too_large,
                      "expected at most " + std::to_string(given_access_max) + " administrators");
  rocksdb::write_batch batch;
  batch.put(administrator_prefix + name, access_document(access));
  CUSTOS_CHECK(store_->write(batch));
  publish([&](state& s) { s.given.insert_or_assign(name, access); });
  return {};
}

result<bool> administrators::take(const std::string& name, std::int64_t now) {
  if (!principals()->principals.contains(name))
    return false;
  if (configured_.contains(name)) {
    CUSTOS_CHECK(give(name, {{}, now, 0}));
    return true;
  }
  // The record of the removal keeps a login token from reviving a certificate that is still valid.
  // It must not use up the room for administrators.
  const auto all = given();
  if (const auto found = all.find(name); found != all.end() &&
                                         found->second.certificate_expires > now &&
                                         all.size() < given_access_max / 2) {
    CUSTOS_CHECK(give(name, {{}, now, 0}));
    return true;
  }
  rocksdb::write_batch batch;
  batch.erase(administrator_prefix + name);
  CUSTOS_CHECK(store_->write(batch));
  publish([&](state& s) { s.given.erase(name); });
  return true;
}

result<void> administrators::withdraw(const withdrawal& more) {
  const auto now = state_.load();
  const auto found = now->withdrawn.find(more.name);
  auto next = found == now->withdrawn.end() ? withdrawal{more.name} : found->second;
  next.generation = std::max(next.generation, more.generation);
  if (!more.dated_keys.empty())
    next.dated_keys = more.dated_keys;
  for (const auto& key : more.keys)
    if (std::ranges::count(next.keys, key) == 0)
      next.keys.push_back(key);
  if (next.keys.size() > withdrawn_keys_max)
    return make_error(errc::too_large, more.name + " has " + std::to_string(withdrawn_keys_max) +
                                           " withdrawn keys, which is the limit");
  rocksdb::write_batch batch;
  batch.put(withdrawal_prefix + more.name,
            bj::serialize(bj::object{{"generation", next.generation},
                                     {"keys", bj::value_from(next.keys)},
                                     {"dated_keys", bj::value_from(next.dated_keys)}}));
  CUSTOS_CHECK(store_->write(batch));
  publish([&](state& s) { s.withdrawn.insert_or_assign(more.name, std::move(next)); });
  return {};
}

void administrators::note_certificate(const std::string& name, std::int64_t expires) {
  const auto now = state_.load();
  if (!now->given.contains(name))
    return;
  auto& seen = *now->seen_expiry.at(name);
  for (auto before = seen.load(); before < expires;)
    if (seen.compare_exchange_weak(before, expires))
      return;
}

std::int64_t administrators::latest_expiry(const std::string& name) const {
  const auto now = state_.load();
  const auto issued = now->given.find(name);
  const auto seen = now->seen_expiry.find(name);
  return std::max(issued == now->given.end() ? 0 : issued->second.certificate_expires,
                  seen == now->seen_expiry.end() ? 0 : seen->second->load());
}

} // namespace custos::coordinator
