#include "runtime/program/typed_token.hpp"

#include "adapters/files/files.hpp"
#include "messages/protocol/join_token.hpp"

#include <algorithm>
#include <array>
#include <filesystem>
#include <iostream>

namespace custos::runtime {

namespace {

constexpr std::size_t typed_token_bytes_max = 8192;
/// Every token is longer than this, and few file names are.
constexpr std::size_t token_chars_min = 90;
/// The token is in the fragment, which a browser sends to no server and no proxy.
constexpr std::string_view invitation_page = "/#/invitation?token=";

struct token_form {
  std::string_view prefix, taken_by, created_by;
};
constexpr std::array token_forms{
    token_form{"custos_server_", "`custos join`", "`custos server token`"},
    token_form{"custos_host_", "`custos-host join`", "`custos host join-token`"},
    token_form{"custos_login_", "`custos login`", "`custos admin token`"}};

const token_form& form_of(token_use use) {
  return token_forms.at(static_cast<std::size_t>(use));
}

bool is_token_character(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
         c == '_';
}

std::string token_characters(std::string_view typed) {
  std::string out;
  out.reserve(typed.size());
  std::ranges::copy_if(typed, std::back_inserter(out), is_token_character);
  return out;
}

/// Reads only up to the line that completes the token, or up to an empty line after its start.
result<std::string> read_token_lines(token_use use) {
  std::string typed;
  std::size_t judged = 0;
  char c = 0;
  for (std::size_t count = 0; count < typed_token_bytes_max && std::cin.get(c); ++count) {
    if (is_token_character(c))
      typed += c;
    if (c == '=' && typed.ends_with("invitationtoken")) // This was the start of a link.
      typed.clear();
    if (c != '\n' || typed.empty())
      continue;
    auto token = clean_token(typed, use);
    if (token || token.failure().code != errc::malformed || judged == typed.size())
      return token;
    judged = typed.size();
  }
  if (typed.empty())
    return field_error(errc::not_found, "token", "standard input is empty. Pass the token there");
  return clean_token(typed, use);
}

} // namespace

std::string with_token_prefix(token_use use, std::string_view token) {
  return std::string(form_of(use).prefix).append(token);
}

std::string invitation_link(std::string_view console_url, std::string_view token) {
  return std::string(console_url).append(invitation_page) +
         with_token_prefix(token_use::login, token);
}

result<std::string> clean_token(std::string_view typed, token_use use) {
  if (const auto page = typed.find(invitation_page); page != std::string_view::npos)
    typed.remove_prefix(page + invitation_page.size());
  auto token = token_characters(typed);
  const auto& wanted = form_of(use);
  const auto advice = "get one from " + std::string(wanted.created_by);
  for (const auto& other : token_forms)
    if (&other != &wanted && token.starts_with(other.prefix))
      return field_error(errc::forbidden, "token",
                         "this token is for " + std::string(other.taken_by) +
                             ". For this command, " + advice);
  if (token.starts_with(wanted.prefix))
    token.erase(0, wanted.prefix.size());
  if (const auto parsed = protocol::parse_join_token(token); !parsed)
    return field_error(parsed.failure().code, "token",
                       parsed.failure().message + ", or a file that holds one, but found " +
                           std::to_string(token.size()) +
                           " other characters. Copy the whole token, or " + advice);
  return token;
}

result<std::string> read_token_file(const std::string& file, token_use use) {
  CUSTOS_TRY(auto text, files::read_text_file(file, typed_token_bytes_max));
  auto token = clean_token(text, use);
  crypto::wipe(text.data(), text.size());
  return token;
}

result<std::string> read_token_argument(const std::string& argument, token_use use) {
  if (argument == "-")
    return read_token_lines(use);
  // The error for a missing file repeats its name, so a damaged token must not be taken for one.
  const bool is_file_name = argument.find_first_of("./") != std::string::npos &&
                            (argument.size() < token_chars_min || argument.starts_with('/'));
  if (std::error_code absent; is_file_name || std::filesystem::is_regular_file(argument, absent))
    return read_token_file(argument, use);
  return clean_token(argument, use);
}

} // namespace custos::runtime
