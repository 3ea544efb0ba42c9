#include "actors/coordinator/people/administrators.hpp"

#include "actors/coordinator/api/documents.hpp"
#include "actors/coordinator/people/privileges.hpp"
#include "adapters/json/json.hpp"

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
  return key.starts_with(administrator_prefix) || key.starts_with(withdrawal_prefix);
}

result<std::shared_ptr<administrators>>
administrators::open(std::shared_ptr<rocksdb::kv_store> store, roles_by_name configured) {
  std::shared_ptr<administrators> out(new administrators(std::move(store), std::move(configured)));
  CUSTOS_CHECK(out->load());
  return out;
}

result<void> administrators::load() {
  CUSTOS_TRY(const auto entries, store_->scan(administrator_prefix));
  for (const auto& entry : entries) {
    const auto one = read_access(as_text(entry.value));
    if (!one)
      return make_error(errc::corrupted,
                        entry.key + ": " + one.failure().field + ": " + one.failure().message);
    given_.emplace(entry.key.substr(administrator_prefix.size()), *one);
  }
  CUSTOS_TRY(const auto withdrawals, store_->scan(withdrawal_prefix));
  for (const auto& entry : withdrawals) {
    const auto one = read_withdrawal(entry);
    if (!one)
      return make_error(errc::corrupted, entry.key + ": " + one.failure().message);
    withdrawn_.emplace(one->name, *one);
  }
  publish();
  return {};
}

void administrators::publish() {
  auto now = std::make_shared<config_snapshot>();
  for (const auto& [name, may] : configured_)
    if (!given_.contains(name))
      now->principals[name] = {name, may};
  for (const auto& [name, access] : given_)
    if (access.may)
      now->principals[name] = {name, *access.may};
  for (const auto& [name, ended] : withdrawn_)
    now->withdrawals[name] = ended;
  principals_ = std::move(now);
}

config_ptr administrators::principals() const {
  const std::lock_guard guard(mutex_);
  return principals_;
}

administrators::given_by_name administrators::given() const {
  const std::lock_guard guard(mutex_);
  return given_;
}

std::string_view administrators::role_of(std::string_view name) const {
  const std::lock_guard guard(mutex_);
  const auto found = principals_->principals.find(name);
  if (found == principals_->principals.end())
    return {};
  if (found->second.may == role::administrator)
    return trusted_admin_role;
  const auto given = given_.find(name);
  return given != given_.end() && given->second.is_operator ? operator_role : auditor_role;
}

result<void> administrators::give(const std::string& name, const given_access& access) {
  const std::lock_guard change(changing_);
  if (given_.size() >= given_access_max && !given_.contains(name))
    return make_error(errc::too_large,
                      "expected at most " + std::to_string(given_access_max) + " administrators");
  rocksdb::write_batch batch;
  batch.put(administrator_prefix + name, access_document(access));
  CUSTOS_CHECK(store_->write(batch));
  const std::lock_guard guard(mutex_);
  given_.insert_or_assign(name, access);
  publish();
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
  const std::lock_guard change(changing_);
  rocksdb::write_batch batch;
  batch.erase(administrator_prefix + name);
  CUSTOS_CHECK(store_->write(batch));
  const std::lock_guard guard(mutex_);
  given_.erase(name);
  publish();
  return true;
}

result<void> administrators::withdraw(const withdrawal& more) {
  const std::lock_guard change(changing_);
  const auto found = withdrawn_.find(more.name);
  auto next = found == withdrawn_.end() ? withdrawal{more.name} : found->second;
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
  const std::lock_guard guard(mutex_);
  withdrawn_.insert_or_assign(more.name, std::move(next));
  publish();
  return {};
}

void administrators::note_certificate(const std::string& name, std::int64_t expires) {
  const std::lock_guard guard(mutex_);
  if (given_.contains(name))
    seen_expiry_[name] = std::max(seen_expiry_[name], expires);
}

std::int64_t administrators::latest_expiry(const std::string& name) const {
  const std::lock_guard guard(mutex_);
  const auto issued = given_.find(name);
  const auto seen = seen_expiry_.find(name);
  return std::max(issued == given_.end() ? 0 : issued->second.certificate_expires,
                  seen == seen_expiry_.end() ? 0 : seen->second);
}

} // namespace custos::coordinator
