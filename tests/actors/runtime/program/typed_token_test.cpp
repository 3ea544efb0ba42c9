#include "runtime/program/typed_token.hpp"

#include "messages/protocol/join_token.hpp"

#include <gmock/gmock.h>

namespace custos::runtime {

namespace {

std::string issued_token() {
  return protocol::join_token_text("https://n1", {}, bytes(protocol::join_secret_bytes, 0xfb))
      .value();
}

} // namespace

TEST(typed_token, survives_any_separator_at_any_place) {
  const auto token = issued_token();
  for (const auto& form : {token, with_token_prefix(token_use::host, token)})
    for (const auto* const extra :
         {"\"", "'", "`", "\r\n> ", " ", "\\\n", ".", "\xc2\xa0", "\xef\xbb\xbf"})
      for (std::size_t at = 0; at <= form.size(); ++at) {
        const auto read = read_token_argument(std::string(form).insert(at, extra), token_use::host);
        ASSERT_TRUE(read) << extra << " at " << at;
        EXPECT_EQ(*read, token);
      }
}

TEST(typed_token, of_another_kind_names_both_commands) {
  const auto read =
      clean_token(with_token_prefix(token_use::server, issued_token()), token_use::host);
  ASSERT_FALSE(read);
  EXPECT_THAT(read.failure().message, testing::ContainsRegex("for `custos join`.*host join-token"));
}

TEST(typed_token, that_is_cut_short_is_refused) {
  for (auto token = issued_token(); !token.empty();) {
    token.pop_back();
    EXPECT_FALSE(clean_token(token, token_use::login)) << token.size();
  }
}

} // namespace custos::runtime
