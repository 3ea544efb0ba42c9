#include "actors/keyprovider/gate/ownership.hpp"

#include "actors/keyprovider/release/sealing.hpp"

#include <gmock/gmock.h>

namespace custos::keyprovider {

namespace {

class ownership_test : public testing::Test {
protected:
  ownership_test() {
    config.version.number = cluster_version_owners;
    provider.name = "disk";
    provider.owners.new_keys = "host";
  }
  key_user first() const { return {config, provider, names[0], tpm_id(bytes(32, 1))}; }
  key_user second() const { return {config, provider, names[1], tpm_id(bytes(32, 2))}; }
  void set_group(const std::string& name, std::vector<std::string> hosts) {
    config.host_groups.set(
        name, std::make_shared<const host_group>(host_group{name, "", std::move(hosts), {}}));
  }
  bytes sealed_for(const std::optional<key_owner>& owner) const {
    const auto key = std::make_shared<const crypto::secret_bytes>(crypto::random_secret(32));
    return seal_here({"disk", "pk", primary_key_mode::local, {}, key, owner}, primary)->ciphertext;
  }
  bool opens(const key_user& user, byte_view ciphertext) const {
    const auto parsed = read_for(user, ciphertext, {});
    return parsed && open_here({*parsed, {}}, primary).ok();
  }

  config_snapshot config;
  key_provider provider;
  const std::vector<std::string> names{"web-1", "web-2"};
  const crypto::secret_bytes primary = crypto::random_secret(32);
};

} // namespace

TEST_F(ownership_test, no_changed_bit_opens_a_key_for_any_host) {
  auto ciphertext = sealed_for(*owner_for_new_key(first(), {}));
  EXPECT_TRUE(opens(first(), ciphertext));
  EXPECT_FALSE(opens(second(), ciphertext));
  for (std::size_t bit = 0; bit < 8 * ciphertext.size(); ++bit) {
    auto changed = ciphertext;
    changed[bit / 8] ^= static_cast<std::uint8_t>(1U << (bit % 8));
    EXPECT_FALSE(opens(first(), changed) || opens(second(), changed)) << bit;
  }
}

TEST_F(ownership_test, version_2_is_stored_as_documented) {
  const auto ciphertext = sealed_for(key_owner{owner_kind::host, first().tpm, 0x0102});
  EXPECT_EQ(crypto::hex(byte_view(ciphertext).first(31)), "434b454b0101046469736b0002706b"
                                                          "02010102"
                                                          "010101010101010101010101");
  set_group("web", {"web-1"});
  EXPECT_EQ(to_string(**owner_for_new_key(first(), {}, "group:web")),
            "group-f523bf23f26e0e7ac8ca5baf");
}

TEST_F(ownership_test, an_unknown_kind_of_owner_is_not_taken_for_no_owner) {
  const auto parsed = parse_ciphertext(sealed_for(key_owner{static_cast<owner_kind>(4)}));
  ASSERT_FALSE(parsed.ok());
  EXPECT_EQ(parsed.failure().code, errc::unsupported);
}

TEST_F(ownership_test, the_name_of_a_host_does_not_count) {
  const auto ciphertext = sealed_for(*owner_for_new_key(first(), {}));
  EXPECT_TRUE(opens({config, provider, names[1], first().tpm}, ciphertext));
  EXPECT_FALSE(opens({config, provider, names[0], second().tpm}, ciphertext));
}

TEST_F(ownership_test, a_key_without_an_owner_opens_until_the_last_step) {
  provider.owners = {};
  const auto owner = *owner_for_new_key(first(), {});
  EXPECT_FALSE(owner.has_value());
  provider.owners.new_keys = "host";
  EXPECT_TRUE(opens(second(), sealed_for(owner)));
  provider.owners.refuse_unowned = true;
  EXPECT_FALSE(opens(first(), sealed_for(owner)));
}

TEST_F(ownership_test, a_group_key_opens_for_members_of_that_group_only) {
  set_group("a", {"web-1"});
  set_group("b", {"web-2"});
  provider.owners.new_keys = "group:a";
  EXPECT_EQ(owner_for_new_key(second(), {}).failure().check, "key-owner");
  const auto ciphertext = sealed_for(*owner_for_new_key(first(), {}));
  EXPECT_FALSE(opens(second(), ciphertext));
  set_group("a", {"web-2"});
  EXPECT_TRUE(opens(second(), ciphertext));
  EXPECT_FALSE(opens(first(), ciphertext));
}

TEST_F(ownership_test, no_owner_is_named_while_a_node_would_ignore_it) {
  config.version.number = cluster_version_owners - 1;
  EXPECT_EQ(owner_for_new_key(first(), {}, "host").failure().code, errc::unsupported);
}

TEST(key_owner_text, has_one_spelling) {
  const std::string id(24, 'a');
  EXPECT_EQ(to_string(parse_host_owner(id + "-65535").value()), id + "-65535");
  for (const auto& text : {id, id + "-", id + "-01", id + "-65536", id + "--1", id + "-1x",
                           std::string(24, 'A') + "-1", id + "a-1", std::string("web-1")})
    EXPECT_FALSE(parse_host_owner(text).has_value()) << text;
  for (const auto* const text : {"", "Host", "group:", "group:a b", "group"})
    EXPECT_FALSE(parse_owner_choice(text).has_value()) << text;
}

} // namespace custos::keyprovider
