#include "actors/coordinator/people/accounts.hpp"

#include "actors/coordinator/api/documents.hpp"
#include "actors/coordinator/people/administrators.hpp"
#include "adapters/json/json.hpp"
#include "messages/config_commands.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

constexpr std::size_t account_bytes_max = 65536;
const std::string user_prefix = "user/";
const std::string role_prefix = "role/";
const std::string second_factor_key = "require-second-factor";

std::string account_document(const local_user& u) {
  bj::object out{{"roles", bj::array(u.roles.begin(), u.roles.end())},
                 {"password", json_of(u.password)},
                 {"created", u.created},
                 {"changed", u.changed}};
  if (u.has_login)
    out["has_login"] = true;
  if (u.factor) {
    const bool is_plain = u.factor->sealed.empty();
    out["second_factor"] = bj::object{{is_plain ? "secret" : "sealed_secret",
                                       is_plain ? as_text(u.factor->secret->reveal_secret())
                                                : std::string_view(u.factor->sealed)},
                                      {"used_step", u.factor->used_step},
                                      {"wrong_codes", u.factor->wrong_codes}};
  }
  return bj::serialize(out);
}

std::string account_document(privilege_set may) {
  bj::array names;
  for (const auto p : may.list())
    names.emplace_back(to_string(p));
  return bj::serialize(bj::object{{"privileges", std::move(names)}});
}

result<second_factor> read_factor_secret(json::object& o, const std::string& user,
                                         const factor_seals& seals) {
  if (o.has("secret")) {
    CUSTOS_TRY(auto secret, o.secret_string("secret", factor_secret_chars));
    return second_factor_of(std::move(secret));
  }
  CUSTOS_TRY(auto sealed, o.string("sealed_secret", 4 * factor_secret_chars));
  auto secret = seals.open(user, sealed);
  const bool is_open = secret.ok();
  // One lost secret must not keep everybody else from logging in.
  CUSTOS_TRY(auto out, is_open ? second_factor_of(*std::move(secret))
                               : result<second_factor>(new_second_factor()));
  out.sealed = std::move(sealed);
  out.is_unreadable = !is_open;
  return out;
}

result<second_factor> read_stored_factor(json::object o, const std::string& user,
                                         const factor_seals& seals) {
  CUSTOS_TRY(auto out, read_factor_secret(o, user, seals));
  CUSTOS_TRY(out.used_step, o.integer("used_step", 0, INT64_MAX));
  CUSTOS_TRY(out.wrong_codes, o.integer("wrong_codes", 0, wrong_codes_max));
  CUSTOS_CHECK(o.finish());
  return out;
}

result<local_user> read_user(std::string name, std::string_view text, const factor_seals& seals) {
  CUSTOS_TRY(auto o, json::parse_secret_object(text, account_bytes_max));
  local_user out;
  out.name = std::move(name);
  CUSTOS_TRY(out.roles, read_texts(o, "roles", roles_of_one_max, name_bytes_max));
  CUSTOS_TRY(auto password, o.child("password"));
  CUSTOS_TRY(out.password, read_password_record(std::move(password)));
  CUSTOS_TRY(out.created, o.integer("created", 0, INT64_MAX));
  CUSTOS_TRY(out.changed, o.integer("changed", 0, INT64_MAX));
  CUSTOS_TRY(const auto has_login, o.optional_boolean("has_login"));
  out.has_login = has_login.value_or(false);
  if (o.has("second_factor")) {
    CUSTOS_TRY(auto factor, o.child("second_factor"));
    CUSTOS_TRY(out.factor, read_stored_factor(std::move(factor), out.name, seals));
  }
  CUSTOS_CHECK(o.finish());
  return out;
}

result<privilege_set> read_role(std::string_view text) {
  CUSTOS_TRY(auto o, json::parse_object(text, account_bytes_max));
  privilege_set out;
  CUSTOS_TRY(const auto names, o.array("privileges", privileges));
  for (const auto& name : names) {
    CUSTOS_TRY(const auto one, name.as_string(name_bytes_max));
    const auto known = privilege_of(one);
    if (!known)
      return field_error(errc::corrupted, "privileges", one + " is no privilege");
    out.add(*known);
  }
  CUSTOS_CHECK(o.finish());
  return out;
}

} // namespace

bool is_user_name(std::string_view text) {
  // An object's name in which, behind the first character, a domain may be set off: by an @, or by
  // a backslash as vCenter and Windows do.
  std::string plain(text);
  if (!plain.empty())
    std::replace_if(
        plain.begin() + 1, plain.end(), [](char c) { return c == '@' || c == '\\'; }, '-');
  return is_object_name(plain);
}

result<void> check_not_reserved(std::string_view name) {
  constexpr std::array reserved{"anonymous", "cluster", "coordinator", "new-server", "restore"};
  if (std::ranges::find(reserved, name) == reserved.end())
    return {};
  return field_error(errc::invalid_argument, "/name",
                     "the name " + std::string(name) +
                         " is reserved for Custos itself. Choose another one");
}

bool is_account_key(std::string_view key) {
  return key.starts_with(user_prefix) || key.starts_with(role_prefix) || key == second_factor_key ||
         is_administrator_key(key);
}

result<std::shared_ptr<accounts>> accounts::open(std::shared_ptr<rocksdb::kv_store> store,
                                                 factor_seals seals) {
  std::shared_ptr<accounts> out(new accounts(std::move(store), std::move(seals)));
  CUSTOS_CHECK(out->load());
  return out;
}

result<void> accounts::load() {
  const auto in = [](const rocksdb::kv_entry& entry, const error& e) {
    return make_error(errc::corrupted, entry.key + ": " + e.field + ": " + e.message);
  };
  state loaded;
  CUSTOS_TRY(const auto users, store_->scan(user_prefix));
  for (const auto& entry : users) {
    auto one = read_user(entry.key.substr(user_prefix.size()), as_text(entry.value), seals_);
    if (!one)
      return in(entry, one.failure());
    loaded.users[one->name] = *one;
  }
  CUSTOS_TRY(const auto required, store_->get(second_factor_key));
  loaded.requires_second_factor = required.has_value();
  CUSTOS_TRY(const auto roles, store_->scan(role_prefix));
  for (const auto& entry : roles) {
    auto one = read_role(as_text(entry.value));
    if (!one)
      return in(entry, one.failure());
    loaded.roles.emplace(entry.key.substr(role_prefix.size()), *one);
  }
  state_.change([&](state& s) { s = std::move(loaded); });
  return {};
}

result<void> accounts::save(local_user& user) {
  if (auto& factor = user.factor; factor && may_seal_ && !factor->is_unreadable) {
    CUSTOS_TRY(factor->sealed, seals_.seal(user.name, factor->secret->reveal_secret()));
  }
  rocksdb::write_batch batch;
  batch.put(user_prefix + user.name, account_document(user));
  return store_->write(batch);
}

result<void> accounts::check_roles(const std::vector<std::string>& roles) const {
  if (roles.size() > roles_of_one_max)
    return field_error(errc::invalid_argument, "/roles",
                       "expected at most " + std::to_string(roles_of_one_max));
  for (std::size_t i = 0; i < roles.size(); ++i)
    if (!built_in_privileges(roles[i]) && !state_.load()->roles.contains(roles[i]))
      return field_error(errc::invalid_argument, "/roles/" + std::to_string(i),
                         "there is no role " + roles[i] + ". `custos role list` shows the roles");
  return {};
}

result<void> accounts::add(local_user user) {
  if (!is_user_name(user.name))
    return field_error(errc::invalid_argument, "/name",
                       "expected 1-128 characters of A-Z a-z 0-9 . _ - @ \\, the first a letter or "
                       "digit");
  if (!user.has_login)
    CUSTOS_CHECK(check_not_reserved(user.name));
  CUSTOS_CHECK(check_roles(user.roles));
  const auto now = state_.load();
  if (now->users.contains(user.name))
    return field_error(errc::already_exists, "name", "there is a user of that name");
  if (now->users.size() >= users_max)
    return make_error(errc::too_large, "expected at most " + std::to_string(users_max) + " users");
  CUSTOS_CHECK(save(user));
  state_.change([&](state& s) { s.users[user.name] = user; });
  return {};
}

result<void> accounts::update(std::string_view name,
                              const std::function<result<void>(local_user&)>& edit) {
  CUSTOS_TRY(auto next, user(name));
  CUSTOS_CHECK(edit(next));
  CUSTOS_CHECK(save(next));
  state_.change([&](state& s) { s.users[next.name] = next; });
  return {};
}

result<void> accounts::set_password(std::string_view name, password_record password,
                                    std::int64_t now, std::optional<second_factor> factor) {
  return update(name, [&](local_user& user) -> result<void> {
    user.password = std::move(password);
    user.changed = now;
    if (factor)
      user.factor = std::move(factor);
    if (user.factor)
      user.factor->wrong_codes = 0;
    return {};
  });
}

result<void> accounts::set_roles(std::string_view name, std::vector<std::string> roles,
                                 std::int64_t now) {
  return update(name, [&](local_user& user) {
    user.roles = std::move(roles);
    user.changed = now;
    return check_roles(user.roles);
  });
}

result<void> accounts::set_second_factor(std::string_view name, std::optional<second_factor> factor,
                                         std::int64_t now) {
  return update(name, [&](local_user& user) -> result<void> {
    user.factor = std::move(factor);
    user.changed = now;
    return {};
  });
}

result<bool> accounts::use_code(std::string_view name, std::string_view code, std::int64_t now) {
  bool is_right = false;
  CUSTOS_CHECK(update(name, [&](local_user& user) -> result<void> {
    is_right = user.factor && try_code(*user.factor, code, now);
    return {};
  }));
  return is_right;
}

result<void> accounts::seal_factors() {
  if (may_seal_ || !seals_.can_seal())
    return {};
  may_seal_ = true;
  for (const auto& one : users()) {
    if (!one.factor || one.factor->is_unreadable)
      continue;
    auto sealed = seals_.seal(one.name, one.factor->secret->reveal_secret());
    if (sealed && *sealed == one.factor->sealed)
      continue;
    if (auto saved = update(one.name, [](local_user&) { return result<void>(); }); !saved) {
      may_seal_ = false; // The next call tries again.
      return saved;
    }
  }
  return {};
}

void accounts::unseal(std::vector<rocksdb::kv_entry>& entries) const {
  for (auto& entry : entries) {
    if (!entry.key.starts_with(user_prefix))
      continue;
    auto one = read_user(entry.key.substr(user_prefix.size()), as_text(entry.value), seals_);
    if (!one || !one->factor || one->factor->is_unreadable)
      continue;
    one->factor->sealed.clear();
    const auto document = account_document(*one);
    entry.value.assign(document.begin(), document.end());
  }
}

result<void> accounts::require_second_factor(bool is_required) {
  rocksdb::write_batch batch;
  if (is_required)
    batch.put(second_factor_key, "{}");
  else
    batch.erase(second_factor_key);
  CUSTOS_CHECK(store_->write(batch));
  state_.change([&](state& s) { s.requires_second_factor = is_required; });
  return {};
}

result<void> accounts::remove(std::string_view name) {
  CUSTOS_TRY(const auto found, user(name));
  rocksdb::write_batch batch;
  batch.erase(user_prefix + found.name);
  CUSTOS_CHECK(store_->write(batch));
  state_.change([&](state& s) { s.users.erase(name); });
  return {};
}

result<local_user> accounts::user(std::string_view name) const {
  const auto now = state_.load();
  const auto found = now->users.find(name);
  if (found == now->users.end())
    return no_such("user");
  return found->second;
}

std::vector<local_user> accounts::users() const {
  const auto now = state_.load();
  std::vector<local_user> out;
  for (const auto& [name, user] : now->users)
    out.push_back(user);
  return out;
}

result<void> accounts::put_role(const std::string& name, privilege_set may) {
  if (!is_object_name(name))
    return field_error(errc::invalid_argument, "role",
                       "expected 1-128 characters of A-Z a-z 0-9 . _ -, the first a letter or "
                       "digit");
  if (built_in_privileges(name))
    return field_error(errc::forbidden, "role", "what is built in cannot be changed");
  if (const auto roles = own_roles(); !roles.contains(name) && roles.size() >= own_roles_max)
    return make_error(errc::too_large,
                      "expected at most " + std::to_string(own_roles_max) + " roles");
  rocksdb::write_batch batch;
  batch.put(role_prefix + name, account_document(may));
  CUSTOS_CHECK(store_->write(batch));
  state_.change([&](state& s) { s.roles[name] = may; });
  return {};
}

result<void> accounts::remove_role(std::string_view name) {
  if (built_in_privileges(name))
    return field_error(errc::forbidden, "role", "what is built in cannot be removed");
  const auto now = state_.load();
  const auto found = now->roles.find(name);
  if (found == now->roles.end())
    return no_such("role");
  for (const auto& [user_name, user] : now->users)
    if (std::find(user.roles.begin(), user.roles.end(), name) != user.roles.end())
      return field_error(errc::forbidden, "role", "the user " + user_name + " has it");
  rocksdb::write_batch batch;
  batch.erase(role_prefix + found->first);
  CUSTOS_CHECK(store_->write(batch));
  state_.change([&](state& s) { s.roles.erase(found->first); });
  return {};
}

std::map<std::string, privilege_set, std::less<>> accounts::own_roles() const {
  return state_.load()->roles;
}

privilege_set accounts::may(const std::vector<std::string>& roles) const {
  const auto now = state_.load();
  privilege_set out;
  for (const auto& name : roles) {
    if (const auto built_in = built_in_privileges(name))
      out.add(*built_in);
    else if (const auto own = now->roles.find(name); own != now->roles.end())
      out.add(own->second);
  }
  return out;
}

} // namespace custos::coordinator
