#include "actors/disks/root/bind/given_up_keys.hpp"

#include "actors/disks/datasets/dataset_list.hpp"
#include "actors/host/keys/kept_key.hpp"
#include "adapters/crypto/crypto.hpp"
#include "adapters/files/files.hpp"
#include "adapters/json/member.hpp"
#include "messages/protocol/document.hpp"

#include <boost/json.hpp>
#include <ctime>

namespace custos::root {

namespace {

constexpr std::size_t given_up_keys_max = 256;
constexpr std::size_t given_up_bytes_max = 4U << 20U;
constexpr std::int64_t given_up_age_s_max = 60L * 24 * 3600;

struct given_up_key {
  std::string uuid, provider;
  std::string ciphertext, context; ///< In base64url.
  std::int64_t at = 0;
};
BOOST_DESCRIBE_STRUCT(given_up_key, (), (uuid, provider, ciphertext, context, at))

struct given_up_list {
  std::vector<given_up_key> keys;
};
BOOST_DESCRIBE_STRUCT(given_up_list, (), (keys))

std::string given_up_file(const folders& in) {
  return in.settings + "/given-up.json";
}

result<given_up_list> load_given_up(const folders& in) {
  const auto content = files::read_file(given_up_file(in), given_up_bytes_max, "a list of keys");
  if (!content && content.failure().code == errc::not_found)
    return given_up_list();
  CUSTOS_CHECK(content);
  const auto document = json::parsed_object(as_text(*content), given_up_bytes_max);
  if (!document)
    return field_error(errc::malformed, given_up_file(in), "it is damaged. Delete it");
  return protocol::decode<given_up_list>(*document);
}

result<void> save_given_up(const folders& in, const given_up_list& all) {
  std::error_code failed;
  if (all.keys.empty())
    std::filesystem::remove(given_up_file(in), failed);
  else
    failed = files::make_folders(in.settings);
  if (failed)
    return field_error(errc::storage_failure, given_up_file(in), failed.message());
  if (all.keys.empty())
    return {};
  return files::write_file(given_up_file(in),
                           as_bytes(boost::json::serialize(protocol::encode(all))), 0600);
}

result<void> remember_given_up(const folders& in, const given_up_key& key) {
  CUSTOS_TRY(auto all, load_given_up(in));
  if (all.keys.size() >= given_up_keys_max)
    all.keys.erase(all.keys.begin());
  all.keys.push_back(key);
  return save_given_up(in, all);
}

result<void> send_given_up(host::agent_address agent, const given_up_key& key) {
  agent.wait_s = 0;
  CUSTOS_CHECK(host::ask_agent(agent, boost::json::object{{"op", "give-up-key"},
                                                          {"provider", key.provider},
                                                          {"ciphertext", key.ciphertext},
                                                          {"context", key.context}}));
  return {};
}

/// Returns whether the header has the key, as it does after a copy of it was restored.
bool is_in_header_again(const folders& in, const given_up_key& key) {
  const auto bound = open_bound(in.volumes + "/" + key.uuid, in.kind);
  return bound && crypto::base64url(bound->token.key.context) == key.context;
}

} // namespace

void give_up_key(const host::agent_address& agent, const folders& in, const std::string& uuid,
                 const host::root_token& token) {
  const given_up_key key{uuid, token.provider, crypto::base64url(token.key.ciphertext),
                         crypto::base64url(token.key.context), std::time(nullptr)};
  const auto remembered = remember_given_up(in, key);
  if (const auto sent = send_given_up(agent, key); !sent)
    say("the register of keys still lists the unused key, which `custos key forget` removes: " +
        sent.failure().message);
  if (!remembered)
    say("a restore of the servers would list the unused key again: " +
        remembered.failure().message);
}

result<void> repeat_given_up_keys(const host::agent_address& agent, const folders& in) {
  if (std::error_code absent; !std::filesystem::exists(given_up_file(in), absent))
    return {};
  CUSTOS_TRY(const auto lock, lock_settings(in));
  CUSTOS_TRY(const auto settings, load_settings(in));
  CUSTOS_TRY(const auto on_zfs, datasets::load_datasets(in));
  const auto is_bound = [&](const std::string& id) {
    return settings.volumes.contains(id) ||
           std::ranges::any_of(on_zfs.datasets, [&id](const auto& known) {
             return datasets::volume_id_of(known.guid) == id;
           });
  };
  CUSTOS_TRY(auto all, load_given_up(in));
  const auto ended = std::erase_if(all.keys, [&](const given_up_key& key) {
    if (std::time(nullptr) - key.at > given_up_age_s_max || is_bound(key.uuid) ||
        is_in_header_again(in, key))
      return true;
    const auto sent = send_given_up(agent, key);
    return !sent && (host::is_refusal(sent.failure()) || sent.failure().code == errc::not_found);
  });
  return ended == 0 ? result<void>() : save_given_up(in, all);
}

} // namespace custos::root
