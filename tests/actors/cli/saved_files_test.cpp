// Files as people save them: the same text with a byte order mark, in UTF-16, with line ends of
// Windows.

#include "adapters/crypto/x509.hpp"
#include "adapters/files/files.hpp"
#include "adapters/process/password_input.hpp"
#include "adapters/process/private_key_file.hpp"
#include "cli/inputs.hpp"
#include "runtime/program/identity.hpp"

#include <boost/json.hpp>
#include <filesystem>
#include <fstream>
#include <gmock/gmock.h>
#include <unistd.h>

namespace custos::runtime {

namespace {

using namespace std::string_literals;
using ::testing::HasSubstr;

/// ASCII as UTF-16, little-endian.
std::string utf16(std::string_view ascii) {
  std::string out = "\xFF\xFE";
  for (const char c : ascii)
    out.append({c, '\0'});
  return out;
}

std::string with_line_ends_of_windows(const std::string& text) {
  std::string out;
  for (const char c : text)
    out += c == '\n' ? "\r\n" : std::string(1, c);
  return out;
}

class saved_files : public ::testing::Test {
protected:
  saved_files()
      : folder_(std::filesystem::temp_directory_path() /
                ("custos-saved-files-" + std::to_string(::getpid()))) {
    std::filesystem::create_directories(folder_);
  }
  ~saved_files() override {
    std::error_code ignored;
    std::filesystem::remove_all(folder_, ignored);
  }
  std::string file(const std::string& content) {
    auto name = folder_ / std::to_string(++files_);
    std::ofstream(name, std::ios::binary) << content;
    return name;
  }
  /// The same text in every way it may be saved.
  std::vector<std::string> files_of(const std::string& text) {
    const auto crlf = with_line_ends_of_windows(text);
    return {file(text), file("\xEF\xBB\xBF" + text), file("\xEF\xBB\xBF" + crlf), file(crlf),
            file(utf16(crlf))};
  }

private:
  std::filesystem::path folder_;
  int files_ = 0;
};

std::string password_in(const std::string& file) {
  const auto password = read_password(file, "ann", false);
  return password ? std::string(as_text(password->reveal_secret())) : password.failure().message;
}

} // namespace

TEST_F(saved_files, is_left_alone_when_read_as_bytes) {
  EXPECT_EQ(cli::read_octets(file(utf16("abc")), 8).value(), to_bytes(utf16("abc")));
}

TEST_F(saved_files, holds_keys_and_certificates) {
  const auto made = crypto::generate_p256().value();
  const auto der = made.pkcs8_der();
  const auto pem = "-----BEGIN PRIVATE KEY-----\n" + crypto::base64(der.reveal_secret()) +
                   "\n-----END PRIVATE KEY-----\n";
  for (const auto& saved : files_of(pem))
    EXPECT_TRUE(runtime::read_private_key(saved).ok()) << saved;
  for (const auto& saved : files_of(made.public_pem()))
    EXPECT_TRUE(cli::read_public_key(saved)->same_public(made)) << saved;
}

TEST_F(saved_files, holds_every_certificate_of_files_put_together) {
  const auto key = crypto::generate_p256().value();
  crypto::certificate_request r;
  r.common_name = "a";
  r.not_after = 4102444800; // 2100
  const auto pem = crypto::issue_certificate(r, key, key, nullptr)->pem();
  const auto all =
      files::read_text_file(file(pem + "\xEF\xBB\xBF" + pem), files::pem_file_bytes_max).value();
  EXPECT_EQ(crypto::certificates_from_pem(as_bytes(all))->size(), 2U);
}

TEST_F(saved_files, holds_pcr_values) {
  const auto digest = std::string(64, 'a');
  for (const auto& saved : files_of("{\"sha256\":\n {\"7\": \"" + digest + "\"}}\n")) {
    const auto values = cli::read_pcr_values(saved);
    ASSERT_TRUE(values.ok()) << saved << values.failure().message;
    ASSERT_EQ(values->size(), 1U);
    EXPECT_EQ(values->front().pcr, 7U);
    EXPECT_EQ(crypto::hex(values->front().value), digest);
  }
}

TEST_F(saved_files, names_the_line_where_pcr_values_are_no_json) {
  const auto wrong = cli::read_pcr_values(file("{\"sha256\": {\n  \"7\": \"00\",\n}}")).failure();
  EXPECT_THAT(wrong.message, HasSubstr("line 3, column 1: expected JSON"));
}

TEST_F(saved_files, holds_a_password_without_mark_and_line_end) {
  for (const auto& saved : files_of("correct horse\nbattery\n"))
    EXPECT_EQ(password_in(saved), "correct horse") << saved;
  for (const auto& saved : files_of("correct horse"))
    EXPECT_EQ(password_in(saved), "correct horse") << saved;
  EXPECT_EQ(password_in(file("\xFE\xFF\0a\0\n\0b"s)), "a");
  EXPECT_EQ(password_in(file("caf\xE9\n")), "caf\xE9") << "nothing says what that is";
  EXPECT_THAT(password_in(file("\xFF\xFE"s + "a\0b"s)), HasSubstr("it was cut"));
}

} // namespace custos::runtime
