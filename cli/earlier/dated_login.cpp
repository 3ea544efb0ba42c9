// Replaces the certificate of a login that an earlier release has stored with an undated one.

#include "cli/earlier/dated_login.hpp"

#include "adapters/files/files.hpp"
#include "adapters/http/send_all.hpp"
#include "cli/cluster/keep_trying.hpp"
#include "cli/fallback/known_servers.hpp"
#include "cli/session.hpp"
#include "messages/protocol/client_certificate.hpp"
#include "messages/protocol/earlier/certificate_successor.hpp"

namespace custos::cli {

namespace {

/// Every command waits this long for a node that is away, until the login has been replaced.
constexpr std::chrono::seconds successor_timeout{2};

/// Asks all nodes at once, and returns the first successor. Fails if none of them issues one.
result<crypto::certificate> fetch_successor(http::io_pool& pool, const http::client_options& with,
                                            const std::vector<std::string>& nodes,
                                            const crypto::certificate& dated) {
  CUSTOS_TRY(const auto client, http::client::create(pool, with));
  auto call = protocol::successor_call(dated);
  call.timeout = successor_timeout;
  result<crypto::certificate> out = make_error(errc::unavailable, "the login knows no node");
  for (const auto& answer : http::send_to_all(*client, nodes, call)) {
    // A refusal explains more than a node that is away.
    if (out || (!answer && out.failure().code == errc::forbidden))
      continue;
    if (answer && answer->status < 300)
      out = protocol::read_successor(answer->body, dated, with.trusted_pem);
    else
      out = answer ? http::error_of(*answer) : answer.failure();
  }
  return out;
}

} // namespace

result<global_options> with_valid_certificate(const session& s, global_options local,
                                              const std::vector<std::string>& nodes) {
  auto& pem = local.connection->identity->certificate_chain_pem;
  CUSTOS_TRY(const auto chain, crypto::certificates_from_pem(as_bytes(pem)));
  const auto& own = chain.front();
  const auto now = runtime::system_clock_source()();
  if (!protocol::needs_successor(own) || (own.not_before() <= now && now < own.not_after()))
    return local;
  http::io_pool pool(1);
  const auto ask = [&] { return fetch_successor(pool, *local.connection, nodes, own); };
  CUSTOS_TRY(const auto next, keep_trying(s, ask, may_pass_at_restart));
  pem = next.pem();
  return local;
}

void session::replace_dated_login(http::client_options& with) {
  constexpr std::int64_t warning_s = std::int64_t{30} * 24 * 3600;
  if (options_.context.empty() || !with.identity ||
      options_.certificate != std::filesystem::path(options_.context) / "admin.crt")
    return;
  auto& pem = with.identity->certificate_chain_pem;
  const auto dated = crypto::certificate_from_pem(as_bytes(pem));
  if (!dated || !protocol::needs_successor(*dated))
    return;
  const auto known = read_known_servers(options_.context);
  const auto next =
      known ? fetch_successor(*pool_, with, known->node_urls(), *dated) : known.failure();
  if (next)
    pem = next->pem();
  const auto stored =
      next ? files::replace_file(options_.certificate, as_bytes(pem), 0644) : next.failure();
  // The next command tries again, and a failure is normal until the nodes have been upgraded.
  if (!stored && dated->not_after() < runtime::system_clock_source()() + warning_s)
    warn("the certificate of the stored login was not renewed: " + stored.failure().message);
}

} // namespace custos::cli
