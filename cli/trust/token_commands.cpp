// custos token: tokens looked at by hand, and the keys that a cluster signs them with.

#include "actors/attestation/token/token.hpp"
#include "adapters/files/files.hpp"
#include "adapters/json/json.hpp"
#include "adapters/text/strings.hpp"
#include "cli/commands.hpp"
#include "cli/deletion.hpp"
#include "cli/impact/announcement.hpp"
#include "cli/warn.hpp"
#include "messages/protocol/token_requests.hpp"

#include <boost/json.hpp>
#include <iostream>

namespace custos::cli {

namespace bj = boost::json;

namespace {

constexpr std::string_view scheme = "https://";

// ---- tokens -------------------------------------------------------------------------------------

struct token_arguments {
  std::string file;
  std::string jwks;
  std::string issuer;
  std::string audience;
};

/// The token in a file, or on standard input for "-", without white space around it.
result<std::string> read_jws(const std::string& file) {
  constexpr std::size_t bytes_max = jose::token_bytes_max + 64;
  std::string text;
  if (file == "-") {
    text.resize(bytes_max + 1);
    std::cin.read(text.data(), static_cast<std::streamsize>(text.size()));
    text.resize(static_cast<std::size_t>(std::cin.gcount()));
    if (text.size() > bytes_max)
      return field_error(errc::malformed, file, "expected a token of at most 16 KiB");
  } else {
    CUSTOS_TRY(text, files::read_text_file(file, bytes_max));
  }
  const auto token = text::trimmed(text, " \t\r\n");
  if (token.empty())
    return field_error(errc::malformed, file, "expected a token; it is empty");
  return std::string(token);
}

/// Header and claims as they stand in the token. What is no JWT is wrong data: exit code 65.
result<bj::object> shown(const std::string& file, const std::string& jws) {
  const auto wrong = [&](const error& e) { return field_error(errc::malformed, file, e.message); };
  const auto parts = jose::peek(jws);
  if (!parts)
    return wrong(parts.failure());
  auto header = json::parse_any(parts->header);
  auto claims = json::parse_any(parts->payload);
  if (!header || !claims)
    return wrong(header ? claims.failure() : header.failure());
  if (!claims->is_object())
    return field_error(errc::malformed, file, "expected claims: a JSON object");
  return bj::object{{"header", *std::move(header)}, {"claims", *std::move(claims)}};
}

result<void> inspect_token(session& s, const token_arguments& a) {
  CUSTOS_TRY(const auto jws, read_jws(a.file));
  CUSTOS_TRY(auto out, shown(a.file, jws));
  out["signature"] = "not judged";
  s.show(out);
  warn("The signature was not judged: anybody can write such a token. `custos token verify` does.");
  return {};
}

/// The JWK set that the issuer publishes (OpenID Connect Discovery 1.0, 4).
result<std::string> published_jwks(session& s, const std::string& issuer) {
  if (!issuer.starts_with(scheme))
    return field_error(errc::invalid_argument, "--issuer", "expected https://...");
  CUSTOS_TRY(const auto text, s.exchange(issuer, "GET", "/.well-known/openid-configuration", ""));
  const auto document = json::parse_any(text, jose::jwks_bytes_max);
  const auto named = document ? text_in(*document, "issuer") : std::nullopt;
  const auto uri = document ? text_in(*document, "jwks_uri") : std::nullopt;
  if (!named || !uri)
    return field_error(errc::malformed, issuer, "expected an OpenID configuration");
  // 4.3: otherwise one issuer could speak for another.
  if (*named != issuer)
    return field_error(errc::malformed, issuer,
                       "the configuration found there is of another issuer");
  if (!uri->starts_with(scheme))
    return field_error(errc::malformed, issuer, "expected a jwks_uri of https");
  return s.exchange(*uri, "GET", "", "");
}

result<std::vector<jose::trusted_key>> keys_for(session& s, const token_arguments& a) {
  if (a.jwks.empty() && a.issuer.empty())
    return field_error(errc::invalid_argument, "--jwks",
                       "expected --jwks FILE, or --issuer URL with --ca FILE");
  result<std::string> text = a.jwks.empty() ? published_jwks(s, a.issuer)
                                            : files::read_text_file(a.jwks, jose::jwks_bytes_max);
  if (!text)
    return text.failure();
  auto keys = jose::trusted_of_jwks(*text);
  if (!keys)
    return field_error(errc::malformed, a.jwks.empty() ? a.issuer : a.jwks,
                       keys.failure().field + ": " + keys.failure().message);
  return keys;
}

result<void> verify_token(session& s, const token_arguments& a) {
  CUSTOS_TRY(const auto jws, read_jws(a.file));
  CUSTOS_TRY(auto out, shown(a.file, jws));
  CUSTOS_TRY(const auto keys, keys_for(s, a));
  // What the token claims of itself, where nothing was demanded of it.
  const auto issuer = a.issuer.empty() ? text_in(out.at("claims"), "iss").value_or("") : a.issuer;
  const auto audience =
      a.audience.empty() ? text_in(out.at("claims"), "aud").value_or("") : a.audience;
  const bool is_login = text_in(out.at("header"), "typ") == attestation::login_token_type;
  const auto claims = (is_login ? attestation::read_login_token : attestation::read_token)(
      jws, {keys, issuer, audience}, runtime::system_clock_source()());
  out["verdict"] = claims ? "accepted" : "refused";
  if (!claims) {
    out["reason"] = claims.failure().message;
    if (!claims.failure().check.empty())
      out["check"] = claims.failure().check;
  }
  s.show(out);
  if (a.issuer.empty() && claims)
    warn("The issuer was not judged: no --issuer was given.");
  if (a.audience.empty() && claims)
    warn("The audience was not judged: no --audience was given.");
  if (claims)
    return {};
  auto e = claims.failure();
  e.code = errc::attestation_failed; // refused, which is not the caller's lack of rights
  return e;
}

void add_token_file_commands(command_set& commands, CLI::App* group) {
  const auto [inspect, i] =
      commands.command(group, "inspect",
                       "Show the header and claims of a token without verifying it", inspect_token);
  add_file(inspect, "file", i.file, "File with the token; -: standard input")->required();
  const auto [verify, v] =
      commands.command(group, "verify", "Verify the signature and claims of a token", verify_token);
  add_file(verify, "file", v.file, "File with the token; -: standard input")->required();
  add_file(verify, "--jwks", v.jwks,
           "File with the trusted JWK set; default: fetched from the issuer");
  verify->add_option("--issuer", v.issuer, "Expected issuer, https://...");
  verify->add_option("--audience", v.audience,
                     "Expected audience: custos-keys, custos-reporting, or another service");
}

// ---- keys ---------------------------------------------------------------------------------------

result<std::string> token_keys(session& s) {
  return below(own_authority(s), "/attestation/token-keys");
}

struct token_key_arguments {
  std::string algorithm = "ES256";
  std::optional<std::int64_t> signs_in_s;
  std::optional<std::int64_t> signs_for_s;
  std::optional<std::int64_t> verifies_for_s;
};

result<bj::value> rotate_token_key(session& s, const token_key_arguments& a) {
  protocol::token_key_request wanted{a.algorithm, {}, a.signs_for_s, a.verifies_for_s};
  if (a.signs_in_s)
    wanted.signs_from = runtime::system_clock_source()() + *a.signs_in_s;
  return s.ask("POST", token_keys(s), protocol::encode(wanted));
}

result<bj::value> forget_token_key(session& s, const std::string& kid) {
  return delete_if_there(s, below(token_keys(s), "/" + segment(kid)), "signing key " + kid);
}

void add_key_commands(command_set& commands, CLI::App* group) {
  const auto [rotate, a] =
      commands.command(group, "rotate", "Create a new signing key on every node", rotate_token_key);
  add_choice(rotate, "--algorithm", a.algorithm, {"ES256", "ES384", "PS256", "RS256"},
             "Signature algorithm");
  const auto seconds = CLI::Range(std::int64_t{0}, std::int64_t{4'000'000'000});
  rotate
      ->add_option("--signs-in-seconds", a.signs_in_s,
                   "Delay before it signs, so that verifiers can fetch it first; default: 300")
      ->check(seconds);
  rotate
      ->add_option("--signs-for-seconds", a.signs_for_s,
                   "How long it signs tokens; default: 90 days")
      ->check(seconds);
  rotate
      ->add_option(
          "--verifies-for-seconds", a.verifies_for_s,
          "How long it remains valid for verification afterwards; default: the lifetime of a token")
      ->check(seconds);
  add_shown(commands, group, "keys", "Show the signing keys and their state", token_keys);
  const auto [forget, kid] = commands.command(
      group, "forget", "Delete a signing key; its tokens become invalid at once", forget_token_key);
  forget->add_option("kid", kid, "Id of the key, as shown by `custos token keys`")->required();
  add_yes_flag(forget);
}

} // namespace

void add_token_commands(command_set& commands) {
  auto* const group = commands.group("token", "Tokens and their signing keys");
  add_token_file_commands(commands, group);
  add_key_commands(commands, group);
}

} // namespace custos::cli
