#include "actors/coordinator/hosts/host_tokens.hpp"

#include "actors/coordinator/api/documents.hpp"
#include "adapters/json/json.hpp"
#include "messages/causes.hpp"
#include "messages/protocol/attestation/or_default.hpp"
#include "messages/protocol/join_token.hpp"

#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

constexpr std::string_view prefix = "host-token/";
constexpr std::size_t cluster_bytes_max = 512;
constexpr std::size_t token_id_chars = 16;
constexpr std::size_t use_id_chars = 64;
/// Each use takes up to two digests.
constexpr std::size_t token_document_bytes_max = 2U << 20U;

/// The hash, not the secret, is looked up: how long that takes tells nothing of the secret.
std::string stored_key(byte_view secret) {
  return std::string(prefix) + crypto::hex(crypto::sha256(secret));
}

result<host_token> read_token(const bytes& document) {
  CUSTOS_TRY(auto o, json::parse_object(as_text(document), token_document_bytes_max));
  host_token out;
  CUSTOS_TRY(out.cluster, o.string("cluster", cluster_bytes_max));
  CUSTOS_TRY(out.expires, o.integer("expires", 0, INT64_MAX));
  CUSTOS_TRY(const auto uses, o.integer("uses", 1, host_token_uses_max));
  out.uses = static_cast<std::uint32_t>(uses);
  CUSTOS_TRY(const auto used_by, o.array("used_by", host_token_uses_max));
  for (const auto& one : used_by) {
    CUSTOS_TRY(auto fingerprint, one.as_string(64));
    out.used_by.insert(std::move(fingerprint));
  }
  CUSTOS_TRY(auto administrator, o.optional_string("administrator", cluster_bytes_max));
  out.administrator = std::move(administrator).value_or("");
  if (const auto colon = out.administrator.find(':'); colon != std::string::npos) {
    out.limits.role = out.administrator.substr(colon + 1);
    out.administrator.resize(colon);
  }
  if (o.has("completed")) {
    CUSTOS_TRY(const auto completed, read_texts(o, "completed", host_token_uses_max, use_id_chars));
    out.completed.insert(completed.begin(), completed.end());
  }
  CUSTOS_TRY(auto host_group, o.optional_string("host_group", cluster_bytes_max));
  out.host_group = std::move(host_group).value_or("");
  CUSTOS_TRY(auto creator, o.optional_string("creator", token_document_bytes_max));
  out.creator = std::move(creator).value_or("");
  CUSTOS_TRY(out.limits.hosts,
             attestation::or_default(o.optional_string("hosts", cluster_bytes_max)));
  out.limits.binds_no_tpm = o.has("binds_no_tpm");
  out.limits.grants_no_access = o.has("grants_no_access");
  out.limits.vouches_for_tpm = o.has("vouches_for_tpm");
  return out;
}

std::string token_document(const host_token& t) {
  bj::array used_by;
  for (const auto& fingerprint : t.used_by)
    used_by.emplace_back(fingerprint);
  bj::object document{{"cluster", t.cluster},
                      {"expires", t.expires},
                      {"uses", t.uses},
                      {"used_by", std::move(used_by)}};
  // An earlier release would ignore a new member and make an administrator. It refuses this name.
  if (!t.administrator.empty())
    document["administrator"] =
        t.administrator + (t.limits.role == token_limits().role ? "" : ":" + t.limits.role);
  if (!t.completed.empty())
    document["completed"] = bj::array(t.completed.begin(), t.completed.end());
  if (!t.host_group.empty())
    document["host_group"] = t.host_group;
  if (!t.creator.empty())
    document["creator"] = t.creator;
  if (!t.limits.hosts.empty())
    document["hosts"] = t.limits.hosts;
  if (t.limits.binds_no_tpm)
    document["binds_no_tpm"] = true;
  if (t.limits.grants_no_access)
    document["grants_no_access"] = true;
  if (t.limits.vouches_for_tpm)
    document["vouches_for_tpm"] = true;
  return json::canonical(document);
}

std::string id_in_key(const std::string& key) {
  return key.substr(prefix.size(), token_id_chars);
}

} // namespace

std::string token_id(byte_view secret) {
  return protocol::join_token_id(secret);
}

result<std::unique_ptr<host_tokens>> host_tokens::open(std::shared_ptr<rocksdb::kv_store> store) {
  std::unique_ptr<host_tokens> out(new host_tokens(std::move(store)));
  CUSTOS_TRY(const auto entries, out->store_->scan(prefix));
  for (const auto& entry : entries) {
    auto token = read_token(entry.value);
    if (!token)
      return make_error(errc::corrupted, "join token " + entry.key + ": " + token.failure().field +
                                             ": " + token.failure().message);
    out->tokens_[entry.key] = *std::move(token);
  }
  return out;
}

result<crypto::secret_bytes> host_tokens::issue(std::string cluster, std::int64_t life_s,
                                                std::int64_t uses, std::int64_t now,
                                                std::string administrator, std::string host_group,
                                                std::string creator, token_limits limits) {
  if (life_s < host_token_life_s_min || life_s > host_token_life_s_max)
    return field_error(errc::invalid_argument, "/life_s", "expected one minute to seven days");
  if (uses < 1 || uses > host_token_uses_max)
    return field_error(errc::invalid_argument, "/uses",
                       "expected 1 to " + std::to_string(host_token_uses_max));
  CUSTOS_CHECK(erase_where([now](const host_token& t) { return t.expires <= now; }));
  if (tokens_.size() >= host_tokens_max)
    return make_error(errc::too_large, "expected at most " + std::to_string(host_tokens_max) +
                                           " join tokens at a time");
  auto secret = crypto::random_secret(host_token_secret_bytes);
  const auto key = stored_key(secret.reveal_secret());
  const host_token token{std::move(cluster),
                         now + life_s,
                         static_cast<std::uint32_t>(uses),
                         {},
                         std::move(administrator),
                         std::move(host_group),
                         {},
                         std::move(creator),
                         std::move(limits)};
  rocksdb::write_batch batch;
  batch.put(key, token_document(token));
  CUSTOS_CHECK(store_->write(batch));
  tokens_[key] = token;
  return secret;
}

result<host_tokens::redeemed> host_tokens::redeem(byte_view secret,
                                                  const crypto::sha256_digest& certificate,
                                                  std::int64_t now, token_kind kind) {
  const auto found = tokens_.find(stored_key(secret));
  const auto fingerprint = crypto::hex(certificate);
  const bool again = found != tokens_.end() && found->second.used_by.count(fingerprint) != 0;
  if (found == tokens_.end() || found->second.expires <= now ||
      (!again && found->second.used_by.size() >= found->second.uses))
    return field_error(errc::unauthenticated, "/secret",
                       "the token is used up, has expired or was revoked. Ask for a new one");
  if (found->second.administrator.empty() != (kind == token_kind::host))
    return field_error(errc::unauthenticated, "/secret",
                       kind == token_kind::host ? "this token is for `custos login`"
                                                : "this token is for `custos-host join`");
  if (!again) {
    found->second.used_by.insert(fingerprint);
    unsaved_.insert(found->first);
  }
  return redeemed{found->second.cluster,
                  !again,
                  found->second.administrator,
                  found->second.host_group,
                  found->second.completed.contains(fingerprint),
                  found->second.creator,
                  found->second.limits};
}

std::optional<host_token> host_tokens::find_invitation(byte_view secret, std::int64_t now) const {
  const auto found = tokens_.find(stored_key(secret));
  if (found == tokens_.end() || found->second.expires <= now || !found->second.used_by.empty() ||
      found->second.administrator.empty())
    return std::nullopt;
  return found->second;
}

std::map<std::string, host_token> host_tokens::list(std::int64_t now) {
  std::map<std::string, host_token> out;
  for (const auto& [key, token] : tokens_)
    if (token.expires > now)
      out[id_in_key(key)] = token;
  return out;
}

result<void> host_tokens::revoke(std::string_view id) {
  const auto found = tokens_.lower_bound(std::string(prefix).append(id));
  if (found == tokens_.end() || id_in_key(found->first) != id)
    return no_such_object("token",
                          "there is no token with this id. `custos join-token list` shows the ids");
  rocksdb::write_batch batch;
  batch.erase(found->first);
  CUSTOS_CHECK(store_->write(batch));
  tokens_.erase(found);
  return {};
}

result<void> host_tokens::revoke_all_of(const std::string& name) {
  return erase_where(
      [&name](const host_token& t) { return t.creator == name || t.administrator == name; });
}

result<void> host_tokens::erase_where(const std::function<bool(const host_token&)>& has_ended) {
  rocksdb::write_batch ended;
  for (const auto& [key, token] : tokens_)
    if (has_ended(token))
      ended.erase(key);
  if (!ended.empty())
    CUSTOS_CHECK(store_->write(ended));
  for (const auto& change : ended.changes())
    tokens_.erase(change.key);
  return {};
}

bool host_tokens::has_use(byte_view secret, const crypto::sha256_digest& use) {
  const auto found = tokens_.find(stored_key(secret));
  return found != tokens_.end() && found->second.used_by.contains(crypto::hex(use));
}

void host_tokens::complete(byte_view secret, const crypto::sha256_digest& use) {
  const auto found = tokens_.find(stored_key(secret));
  if (found != tokens_.end() && found->second.completed.insert(crypto::hex(use)).second)
    unsaved_.insert(found->first);
}

result<void> host_tokens::save_uses() {
  rocksdb::write_batch batch;
  for (const auto& key : unsaved_)
    if (const auto found = tokens_.find(key); found != tokens_.end())
      batch.put(key, token_document(found->second));
  if (!batch.empty())
    CUSTOS_CHECK(store_->write(batch));
  unsaved_.clear();
  return {};
}

result<void> host_tokens::give_back(byte_view secret, const crypto::sha256_digest& certificate) {
  const auto found = tokens_.find(stored_key(secret));
  if (found == tokens_.end())
    return {};
  found->second.used_by.erase(crypto::hex(certificate));
  unsaved_.insert(found->first);
  return save_uses();
}

void host_tokens::await_tpm(const std::string& host, std::int64_t now) {
  constexpr std::int64_t wait_s = 300;
  std::erase_if(awaited_until_, [now](const auto& one) { return one.second <= now; });
  awaited_until_[host] = now + wait_s;
}

bool host_tokens::take_awaited_tpm(const std::string& host, std::int64_t now) {
  const auto found = awaited_until_.extract(host);
  return !found.empty() && now < found.mapped();
}

} // namespace custos::coordinator
