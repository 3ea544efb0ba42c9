#include "cluster/secrets/key_vault.hpp"

#include "adapters/files/files.hpp"

#include <gtest/gtest.h>

namespace custos::cluster {
namespace {

TEST(key_vault, keys_open_at_every_step_of_a_change_of_source) {
  files::temporary_folder top;
  ASSERT_TRUE(top.make(std::filesystem::temp_directory_path() / "custos-vault-"));
  node_key_access access;
  access.credentials_dir = top.path();
  for (const auto* const name : {"one", "two"})
    ASSERT_TRUE(files::create_file(top.path() / name, crypto::random_bytes(32), 0600));
  const auto key = crypto::generate_p256().value();
  const auto opens = [&](const crypto::secret_bytes& stored) {
    const auto read = key_vault::open(top.path() / "vault", access)->decode(stored.reveal_secret());
    return read && read->same_public(key);
  };

  auto vault = key_vault::open(top.path() / "vault", access).value();
  ASSERT_TRUE(vault.change_source({{node_key_source::credential, "one"}, access}));
  const auto first = vault.encode(key).value();
  EXPECT_FALSE(key_vault().decode(first.reveal_secret()));
  ASSERT_TRUE(vault.change_source({{node_key_source::credential, "two"}, access}));
  const auto second = vault.encode(key).value();
  EXPECT_TRUE(opens(key.pkcs8_der()) && opens(first) && opens(second));
  ASSERT_TRUE(vault.drop_former_sources());
  EXPECT_FALSE(opens(first));
  EXPECT_TRUE(opens(second));
  for (std::size_t size = 0; size < second.size(); ++size)
    EXPECT_FALSE(vault.decode(second.reveal_secret().first(size))) << size;
  ASSERT_TRUE(files::replace_file(top.path() / "two", crypto::random_bytes(32), 0600));
  EXPECT_FALSE(opens(second));
}

} // namespace
} // namespace custos::cluster
