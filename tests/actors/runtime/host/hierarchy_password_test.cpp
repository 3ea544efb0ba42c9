#include "runtime/host/hierarchy_password.hpp"

#include "tests/unit/actors/host/temporary_folder.hpp"

#include <cstdlib>
#include <gtest/gtest.h>

namespace custos::runtime {

namespace {

class hierarchy_password : public ::testing::Test {
protected:
  ~hierarchy_password() override { ::unsetenv("CREDENTIALS_DIRECTORY"); }
  std::string file(std::string_view text, unsigned mode = 0600) const {
    const auto path = folder.write("password", text);
    std::filesystem::permissions(path, std::filesystem::perms(mode));
    return std::filesystem::path(path).string();
  }
  static std::string read(const std::string& from) {
    const auto password = read_hierarchy_password("--option", from);
    if (password)
      return *password ? std::string(as_text((*password)->reveal_secret())) : "none";
    EXPECT_EQ(password.failure().field, "--option");
    return "refused: " + std::string(to_string(password.failure().code));
  }

  host::test::temporary_folder folder;
};

} // namespace

TEST_F(hierarchy_password, is_the_first_line_of_a_file) {
  EXPECT_EQ(read(""), "none");
  EXPECT_EQ(read(file("secret")), "secret");
  EXPECT_EQ(read(file("two words \r\nno more")), "two words ");
  EXPECT_EQ(read(file(std::string(64, 'x'))), std::string(64, 'x'));
  EXPECT_EQ(read(file("hex:00ff4A")), std::string("\0\xff\x4A", 3));
}

TEST_F(hierarchy_password, comes_from_systemd) {
  EXPECT_EQ(read("credential:password"), "refused: not-found");
  static_cast<void>(file("secret", 0440));
  ::setenv("CREDENTIALS_DIRECTORY", (folder / "").c_str(), 1);
  EXPECT_EQ(read("credential:password"), "secret");
  EXPECT_EQ(read("credential:other"), "refused: not-found");
}

TEST_F(hierarchy_password, is_refused_when_it_cannot_be_one) {
  for (const auto* text : {"", "\nsecret", "hex:", "hex:1", "hex:0x", "hex:001"})
    EXPECT_EQ(read(file(text)), "refused: invalid-argument") << text;
  EXPECT_EQ(read(file(std::string(65, 'x'))), "refused: invalid-argument");
  EXPECT_EQ(read((folder / "none").string()), "refused: not-found");
  EXPECT_EQ(read(file("secret", 0644)), "refused: forbidden");
}

} // namespace custos::runtime
