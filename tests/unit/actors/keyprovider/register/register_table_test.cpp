#include "actors/keyprovider/gate/access.hpp"
#include "actors/keyprovider/register/lockout.hpp"
#include "actors/keyprovider/register/open_keys.hpp"
#include "actors/keyprovider/register/register_listing.hpp"
#include "actors/keyprovider/release/sealing.hpp"
#include "messages/protocol/keyprovider/register/key_label.hpp"

#include <algorithm>
#include <gtest/gtest.h>

namespace custos::keyprovider {

namespace {

class register_table_test : public testing::Test {
protected:
  static std::string id_of(int number) {
    const auto digits = std::to_string(number);
    return std::string(key_id_digits - digits.size(), '0') + digits;
  }

  /// Each note is a second later than the one before.
  register_note note(key_sighting what, const std::string& host, int key,
                     const std::string& primary_key = "pk-1", const key_label& label = {}) {
    auto& ciphertext = ciphertexts[primary_key];
    if (ciphertext.empty())
      ciphertext = seal_here({"vault", primary_key, primary_key_mode::local, {}, secret}, *secret)
                       ->ciphertext;
    now_ms += 1000;
    return {what, host, id_of(key), ciphertext, {}, encode_key_label(label), true, now_ms};
  }

  void add_root(key_sighting what, const std::string& host, int key, bool in_initramfs = false) {
    auto one = note(what, host, key);
    one.context = to_bytes(std::string("root:0b8f2f0e-5c1d-4a57-9a53-3d2b1c6e7f80"));
    one.in_initramfs = in_initramfs;
    table.add(one);
  }
  /// Returns the entry as an earlier release stores and sends it.
  [[nodiscard]] register_entry earlier_form(const std::string& host, int key) const {
    auto out = entry(host, key);
    out.root_phase = root_phases::unproven;
    return out;
  }
  [[nodiscard]] bool is_exempt(const std::string& host) const {
    return table.roots().check_exempt("vault", host).ok();
  }

  [[nodiscard]] register_page list(const register_query& query = {}) const {
    return list_register(table, config, query);
  }
  [[nodiscard]] const register_entry& entry(const std::string& host, int key) const {
    return table.rows().at(host + "/" + id_of(key)).entry;
  }

  const crypto::secret_ptr secret =
      std::make_shared<const crypto::secret_bytes>(crypto::random_secret(32));
  std::map<std::string, bytes> ciphertexts;
  std::int64_t now_ms = 1'800'000'000'000;
  config_snapshot config;
  register_table table;
};

} // namespace

TEST_F(register_table_test, a_host_cannot_exempt_its_own_root_key) {
  table.add(note(key_sighting::made, "db", 1, "pk-1", {"root", "labelled by the host", ""}));
  add_root(key_sighting::made, "db", 2);
  add_root(key_sighting::verified, "db", 3);
  table.forget(id_of(2), "", now_ms);
  add_root(key_sighting::verified, "db", 2);
  EXPECT_FALSE(is_exempt("db"));
  register_table other;
  for (const auto& [position, row] : table.rows())
    other.receive(row.entry);
  EXPECT_TRUE(other.roots().all().empty());
}

TEST_F(register_table_test, an_old_root_key_is_exempt_until_its_initramfs_has_proven_itself) {
  auto provider = std::make_shared<key_provider>();
  config.key_providers.set("vault", provider);
  add_root(key_sighting::made, "db", 1);
  add_root(key_sighting::made, "web", 2);
  const auto earlier = earlier_form("db", 1);
  table.receive(earlier);
  EXPECT_TRUE(is_exempt("db"));
  EXPECT_FALSE(is_exempt("web"));
  EXPECT_EQ(keys_left_open(table, config).at(0).kind, "root_keys");
  provider->access.claims["phase"] = {"initramfs"};
  EXPECT_TRUE(keys_left_open(table, config).empty());

  add_root(key_sighting::opened, "db", 1);
  add_root(key_sighting::made, "db", 3);
  table.forget(id_of(1), "", now_ms);
  EXPECT_TRUE(is_exempt("db")) << "the same initramfs opens the key that replaced the old one";
  add_root(key_sighting::made, "db", 4);
  add_root(key_sighting::opened, "db", 4, true);
  EXPECT_FALSE(is_exempt("db"));
  table.receive(earlier);
  table.receive(earlier_form("db", 3));
  table.forget(id_of(4), "", now_ms);
  EXPECT_FALSE(is_exempt("db"));
}

TEST_F(register_table_test, a_host_changes_only_its_own_entry) {
  table.add(note(key_sighting::made, "db", 1, "pk-1", {"disk", "/dev/vdb", "/keys/a"}));
  const auto before = entry("db", 1);
  table.add(note(key_sighting::opened, "web", 1, "pk-2", {"unit", "\x1b[2J\n", "/other"}));
  EXPECT_EQ(entry("db", 1), before);
  EXPECT_EQ(entry("web", 1).name, "\\x1b[2J\\x0a");
  const auto history = list().entries.at(0).history;
  EXPECT_EQ(history.made_by, "db");
  EXPECT_EQ(history.opened_by, "web");
}

TEST_F(register_table_test, a_key_that_is_given_up_keeps_its_copy_and_counts_again_when_used) {
  table.add(note(key_sighting::made, "db", 1));
  table.add(note(key_sighting::verified, "db", 1, "pk-1", {"", "", "", false, true}));
  EXPECT_TRUE(entry("db", 1).is_given_up());
  EXPECT_FALSE(entry("db", 1).ciphertext.empty());
  EXPECT_TRUE(table.counts().at("vault").by_primary_key.empty());
  register_table other;
  other.receive(*table.changes_after(0, true).entries.at(0));
  EXPECT_TRUE(other.rows().begin()->second.entry.is_given_up());
  table.add(note(key_sighting::opened, "db", 1));
  EXPECT_EQ(table.counts().at("vault").by_primary_key.at("pk-1"), 1);
}

TEST_F(register_table_test, a_machines_key_is_given_up_only_while_another_host_has_it) {
  const auto add = [this](key_sighting what, const char* host) {
    auto one = note(what, host, 1, "pk-1", {"", "", "", false, what == key_sighting::verified});
    one.context = to_bytes(as_bytes(std::string(machine_context_prefix) + "a"));
    table.add(one);
  };
  add(key_sighting::made, "old");
  add(key_sighting::verified, "old");
  EXPECT_FALSE(entry("old", 1).is_given_up());
  add(key_sighting::opened, "new");
  add(key_sighting::verified, "old");
  add(key_sighting::verified, "new");
  EXPECT_TRUE(entry("old", 1).is_given_up());
  EXPECT_FALSE(entry("new", 1).is_given_up());
}

TEST_F(register_table_test, giving_up_a_key_again_does_not_bring_a_forgotten_entry_back) {
  table.add(note(key_sighting::made, "db", 1));
  table.forget(id_of(1), "db", now_ms);
  table.add(note(key_sighting::verified, "db", 1, "pk-1", {"", "", "", false, true}));
  EXPECT_TRUE(entry("db", 1).is_forgotten());
}

TEST_F(register_table_test, the_key_in_a_volumes_header_replaces_the_others_of_that_volume) {
  const auto add = [this](key_sighting what, const char* host, int key, std::string_view context) {
    auto one = note(what, host, key);
    one.context = to_bytes(as_bytes(context));
    table.add(one);
  };
  add(key_sighting::made, "db", 1, "volume:a");
  add(key_sighting::made, "db", 2, "volume:b");
  add(key_sighting::opened, "web", 1, "volume:a");
  add(key_sighting::made, "db", 3, "volume:a");
  add(key_sighting::opened, "db", 3, "volume:a");
  EXPECT_FALSE(entry("db", 1).is_given_up()) << "the new binding may still fail";
  add(key_sighting::verified, "db", 3, "volume:a");
  EXPECT_TRUE(entry("db", 1).is_given_up());
  for (const auto* const kept : {&entry("db", 2), &entry("db", 3), &entry("web", 1)})
    EXPECT_FALSE(kept->is_given_up());
}

TEST_F(register_table_test, a_refusal_lasts_until_that_key_is_used_or_for_a_week) {
  key_provider vault;
  vault.name = "vault";
  config.key_providers["vault"] = vault;
  const auto open = [this](std::int64_t later_s = 0) {
    return open_refusals(table, config, now_ms / 1000 + later_s).size();
  };
  table.add(note(key_sighting::refused, "db", 0, "pk-2", {"", "", "/keys/a"}));
  EXPECT_TRUE(table.rows().empty());
  EXPECT_EQ(open(), 1U);
  EXPECT_EQ(open(refusal_life_ms / 1000 + 1), 0U);
  table.add(note(key_sighting::opened, "db", 1, "pk-1", {"", "", "/keys/b"}));
  table.add(note(key_sighting::opened, "web", 2, "pk-1", {"", "", "/keys/a"}));
  table.add(note(key_sighting::opened, "db", 2, "pk-1", {"", "", "/keys/a", true}));
  EXPECT_EQ(open(), 1U) << "these are another key, another host, and a kept key";
  table.add(note(key_sighting::opened, "db", 2, "pk-1", {"", "", "/keys/a"}));
  EXPECT_EQ(open(), 0U);
}

TEST_F(register_table_test, one_host_cannot_push_out_the_refusals_of_another) {
  table.add(note(key_sighting::refused, "db", 0));
  for (std::size_t i = 0; i < refused_keys_max; ++i)
    table.add(note(key_sighting::refused, "web", 0, "pk-1", {"", "", std::to_string(i)}));
  EXPECT_EQ(table.refusals().all().size(), 1 + refused_keys_per_host_max);
}

TEST_F(register_table_test, writes_an_entry_as_the_general_codec_does) {
  table.add(note(key_sighting::made, "db", 1, "pk-1", {"disk", "/dev/vdb", "/keys/a"}));
  auto odd = entry("db", 1);
  odd.name = "\"\\\n\x7f \u00e9\u2028";
  odd.named_files = {"a", "\""};
  for (const auto& one : {odd, register_entry()})
    EXPECT_EQ(boost::json::parse(document_of(one)), protocol::encode(one));
}

TEST_F(register_table_test, recognises_embedded_keys_by_their_context_and_not_their_label) {
  table.add(note(key_sighting::made, "db", 1, "pk-1", {"transit", "", ""}));
  auto embedded = note(key_sighting::made, "db", 2);
  const auto context = as_bytes("custos-transit:sops");
  embedded.context.assign(context.begin(), context.end());
  table.add(embedded);
  EXPECT_EQ(entry("db", 2).name, "sops");
  EXPECT_EQ(table.counts().at("vault").embedded, 1);
  table.forget(id_of(2), "", now_ms);
  EXPECT_EQ(table.counts().at("vault").embedded, 0);
}

TEST_F(register_table_test, a_moved_disk_keeps_its_label_until_the_new_host_gives_one) {
  table.add(note(key_sighting::made, "db", 1, "pk-1", {"disk", "/dev/vdb", "/keys/a"}));
  table.add(note(key_sighting::opened, "web", 1));
  EXPECT_EQ(entry("web", 1).kind, "disk");
  table.add(note(key_sighting::opened, "web", 1, "pk-1", {"disk", "/dev/sdc", ""}));
  EXPECT_EQ(entry("web", 1).name, "/dev/sdc");
}

TEST_F(register_table_test, a_moved_disk_gets_a_label_that_arrives_late_from_another_node) {
  register_table other_node;
  other_node.add(note(key_sighting::made, "db", 1, "pk-1", {"disk", "/dev/vdb", "/keys/a"}));
  for (const auto* const host : {"web", "mail", "renamed", "forgotten"})
    table.add(note(key_sighting::opened, host, 1));
  table.add(note(key_sighting::opened, "renamed", 1, "pk-1", {"disk", "/dev/sdc", ""}));
  table.forget(id_of(1), "forgotten", now_ms);
  const auto sent = table.last_change();
  table.receive(other_node.rows().begin()->second.entry);
  EXPECT_EQ(entry("web", 1).kind, "disk");
  EXPECT_EQ(entry("mail", 1).name, "/dev/vdb");
  EXPECT_EQ(entry("renamed", 1).name, "/dev/sdc");
  EXPECT_EQ(entry("forgotten", 1).name, "");
  EXPECT_EQ(table.changes_after(sent, true).entries.size(), 2U);
}

TEST_F(register_table_test, a_moved_disk_gets_its_label_after_a_restart_and_with_any_clocks) {
  register_table before_restart;
  before_restart.add(note(key_sighting::opened, "web", 1));
  register_table other_node;
  other_node.add(note(key_sighting::made, "db", 1, "pk-1", {"disk", "/dev/vdb", ""}));
  for (const auto& order :
       {std::array{&before_restart, &other_node}, {&other_node, &before_restart}}) {
    register_table node;
    for (const auto* const from : order)
      node.receive(from->rows().begin()->second.entry);
    EXPECT_EQ(node.rows().at("web/" + id_of(1)).entry.name, "/dev/vdb");
  }
}

TEST_F(register_table_test, a_label_does_not_spread_to_a_host_that_had_the_key_before) {
  table.add(note(key_sighting::opened, "web", 1));
  register_table other_node;
  other_node.add(note(key_sighting::opened, "db", 1, "pk-1", {"disk", "/dev/vdb", ""}));
  table.add(note(key_sighting::opened, "web", 1));
  table.receive(other_node.rows().begin()->second.entry);
  EXPECT_EQ(entry("web", 1).kind, "");
}

TEST_F(register_table_test, an_outdated_ciphertext_does_not_displace_the_copy) {
  table.add(note(key_sighting::verified, "db", 1, "pk-2", {"disk", "/dev/vdb", ""}));
  auto old = note(key_sighting::opened, "db", 1, "pk-1");
  old.is_up_to_date = false;
  table.add(old);
  EXPECT_EQ(entry("db", 1).ciphertext, crypto::base64url(ciphertexts["pk-2"]));
  EXPECT_EQ(entry("db", 1).kind, "disk");
  EXPECT_EQ(table.counts().at("vault").by_primary_key,
            (std::map<std::string, std::int64_t>{{"pk-1", 1}}));
}

TEST_F(register_table_test, the_renewal_of_a_kept_key_does_not_hide_an_old_file) {
  table.add(note(key_sighting::opened, "db", 1, "pk-1"));
  table.add(note(key_sighting::verified, "db", 1, "pk-2", {"", "", "", true}));
  EXPECT_EQ(entry("db", 1).primary_key, "pk-1");
  EXPECT_EQ(entry("db", 1).ciphertext_primary_key, "pk-2");
}

TEST_F(register_table_test, repeated_openings_are_listed_at_once_and_written_once_a_minute) {
  table.add(note(key_sighting::opened, "db", 1));
  table.add(note(key_sighting::opened, "db", 1));
  EXPECT_EQ(table.last_change(), 1U);
  EXPECT_EQ(list().entries.at(0).history.opened_ms, now_ms);
  now_ms += repeated_sighting_ms;
  table.add(note(key_sighting::opened, "db", 1));
  EXPECT_EQ(table.last_change(), 2U);
}

TEST_F(register_table_test, nodes_agree_in_whichever_order_they_hear_of_changes) {
  std::vector<register_entry> versions;
  for (const auto& one : {note(key_sighting::made, "db", 1, "pk-1", {"disk", "a", ""}),
                          note(key_sighting::opened, "db", 1, "pk-1", {"", "", "/f"}),
                          note(key_sighting::verified, "db", 1, "pk-2")}) {
    register_table node;
    node.add(one);
    versions.push_back(node.rows().begin()->second.entry);
    table.add(one);
  }
  std::vector<std::size_t> order{0, 1, 2};
  do {
    register_table other;
    for (const auto i : order)
      other.receive(protocol::decode<register_entry>(protocol::encode(versions[i])));
    EXPECT_EQ(other.rows().begin()->second.entry, entry("db", 1));
    EXPECT_TRUE(other.changes_after(0, true).entries.empty()) << "they are not sent back";
  } while (std::next_permutation(order.begin(), order.end()));
}

TEST_F(register_table_test, a_forgotten_key_returns_only_with_a_new_sighting) {
  table.add(note(key_sighting::made, "db", 1));
  const auto stale = entry("db", 1);
  EXPECT_EQ(table.forget(id_of(1), "web", now_ms), 0U);
  EXPECT_EQ(table.forget(id_of(1), "", now_ms), 1U);
  table.receive(stale);
  EXPECT_EQ(list().total, 0);
  EXPECT_TRUE(entry("db", 1).ciphertext.empty());
  EXPECT_TRUE(table.counts().at("vault").by_primary_key.empty());
  table.add(note(key_sighting::opened, "db", 1));
  EXPECT_EQ(list().total, 1);
}

TEST_F(register_table_test, a_host_at_its_limit_displaces_nothing) {
  table = register_table({4, 2});
  for (int key = 0; key < 5; ++key)
    table.add(note(key_sighting::made, "greedy", key));
  table.add(note(key_sighting::made, "db", 9));
  EXPECT_EQ(list().total, 3);
  EXPECT_EQ(list().warnings.size(), 1U);
  table.add(note(key_sighting::opened, "greedy", 0));
  EXPECT_EQ(entry("greedy", 0).opened_ms, now_ms);
  table.add(note(key_sighting::made, "a", 10));
  table.add(note(key_sighting::made, "b", 11));
  EXPECT_EQ(list().total, 4);
  EXPECT_EQ(list().warnings.size(), 2U);
}

TEST_F(register_table_test, pages_cover_every_match_once) {
  for (int key = 0; key < 3000; ++key)
    table.add(note(key_sighting::made, "h" + std::to_string(key % 1000), key, "pk-1",
                   {key % 2 == 0 ? "disk" : "transit", "", ""}));
  config.key_revocations.set(id_of(2), std::make_shared<const key_revocation>());
  register_query query;
  query.kind = "root,disk";
  query.limit = 400;
  std::set<std::string> seen;
  for (bool more = true; more;) {
    const auto page = list(query);
    EXPECT_EQ(page.total, 1500);
    EXPECT_EQ(page.revoked, 1);
    for (const auto& listed : page.entries)
      EXPECT_TRUE(seen.insert(listed.entry.id).second && listed.entry.ciphertext.empty());
    query.after = page.entries.back().entry.position();
    more = page.more;
  }
  EXPECT_EQ(seen.size(), 1500U);
  EXPECT_EQ(list(*register_query_of({{"host", "h1"}})).total, 3);
  EXPECT_EQ(list(*register_query_of({{"revoked", "true"}})).total, 1);
  EXPECT_EQ(register_query_of({{"hosts", "h1"}}).failure().field, "hosts");
}

} // namespace custos::keyprovider
