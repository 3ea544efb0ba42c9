#include "runtime/coordinator/earlier/dated_certificate.hpp"

#include "actors/coordinator/earlier/dated_certificates.hpp"
#include "adapters/files/files.hpp"
#include "messages/protocol/earlier/certificate_successor.hpp"
#include "runtime/program/certificate_file.hpp"
#include "runtime/program/log.hpp"

namespace custos::runtime {

namespace {

/// The coordinator cannot write the file that --client-certificate names.
std::string successor_file(const coordinator_options& options) {
  return options.data_dir + "/undated-client.crt";
}

/// Returns the undated successor of the client certificate from the data directory, or no
/// certificate if there is none that fits.
crypto::certificate stored_successor(const coordinator_options& options,
                                     const crypto::certificate& dated) {
  // A file that is missing or damaged is requested from the nodes again.
  const auto pem = read_certificate_file(successor_file(options));
  const auto next = pem ? crypto::certificate_from_pem(as_bytes(*pem)) : pem.failure();
  const bool fits = next && protocol::needs_successor(dated) && crypto::is_undated(*next) &&
                    next->spki_der() == dated.spki_der() && next->subject() == dated.subject() &&
                    next->issuer() == dated.issuer();
  return fits ? *next : crypto::certificate();
}

/// Stores that successor. Fails if the data directory cannot be written.
result<void> store_successor(const coordinator_options& options, const crypto::certificate& next) {
  return files::replace_file(successor_file(options), as_bytes(next.pem()), 0644);
}

} // namespace

result<void> use_stored_successor(const coordinator_options& options,
                                  coordinator_identities& identities) {
  const auto next = stored_successor(options, identities.client_certificate);
  if (!next)
    return {};
  CUSTOS_TRY(auto principal, coordinator::principal_of(options.name, identities.signing, next));
  identities.principal = std::make_shared<const coordinator::own_principal>(std::move(principal));
  identities.client_certificate = next;
  identities.towards_members.certificate_chain_pem = next.pem();
  return {};
}

void dated_certificate::replace(const coordinator::rooms& in) {
  if (!protocol::needs_successor(own_))
    return;
  if (stored_successor(options_, own_))
    restart_if_due(in.now());
  else
    start(fetch_successor(in));
}

later<void> dated_certificate::fetch_successor(const coordinator::rooms& in) {
  const auto next = co_await coordinator::ask_for_successor(in, own_);
  const auto stored = next ? store_successor(options_, *next) : next.failure();
  if (stored)
    restart_if_due(in.now());
  else if (!std::exchange(has_logged_failure_, true))
    log_warning("coordinator.dated_certificate", {{"detail", stored.failure().message}});
}

void dated_certificate::restart_if_due(std::int64_t now) const {
  constexpr std::int64_t margin_s = std::int64_t{45} * 24 * 3600; // Warnings begin at 30 days.
  if (now < own_.not_before() || now + margin_s > own_.not_after())
    restart_();
}

} // namespace custos::runtime
