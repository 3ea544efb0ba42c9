#include "cli/trust/fetch_ca_command.hpp"

#include "actors/attestation/tpms/trust_index.hpp"
#include "adapters/crypto/x509_path.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/tpm/ek_certificate.hpp"
#include "cli/commands.hpp"
#include "cli/confirm.hpp"
#include "cli/trust/trust_files.hpp"
#include "messages/configuration/config_codec.hpp"
#include "runtime/program/child_process.hpp"

#include <sys/mman.h>
#include <unistd.h>

namespace custos::cli {
namespace bj = boost::json;
namespace {

constexpr std::size_t fetched_cas_max = 5;

using certificate_chain = std::vector<crypto::certificate>;

result<crypto::certificate> download_ca(const session& s, const std::string& address) {
  if (!address.starts_with("http://") && !address.starts_with("https://"))
    return make_error(errc::invalid_argument, "expected an http or https address, not " + address);
  s.say("Downloading " + address);
  const int memory = ::memfd_create("certificate", 0);
  const auto file = "/dev/fd/" + std::to_string(memory);
  // curl knows the size only if the server states it, so the rate and the time also bound it.
  const auto fetched = runtime::run_program(
      {"curl", "--disable", "--silent", "--show-error", "--fail", "--globoff", "--max-filesize",
       "65536", "--limit-rate", "64k", "--max-time", "30", "--output", file, "--url", address});
  const auto all = read_certificates(file);
  ::close(memory);
  if (!fetched)
    return make_error(errc::unavailable, fetched.failure().message + ". Install curl");
  if (!*fetched || !all || all->empty() || !all->front().is_ca())
    return make_error(
        errc::unavailable,
        address +
            " has no CA certificate. If it redirects, repeat the command with the new address");
  return all->front();
}

/// Returns whether the chain leads to a certificate of this entry, whose CRLs do not revoke it.
bool leads_to_entry(const certificate_chain& chain, const tpm_ca& entry) {
  config_snapshot config;
  config.tpm_cas.set(entry.name, std::make_shared<const tpm_ca>(entry));
  const attestation::trust_index trust(config);
  const auto now = runtime::system_clock_source()();
  const auto path = trust.anchors().path(chain.front(), chain, {.now = now});
  return path &&
         crypto::check_revocation(
             *path, trust.crls(),
             {.now = now, .anchors = trust.anchors().certificates(), .intermediates = chain});
}

/// Adds the chain to the entry that it leads to. Returns that entry's name, or nothing if there is
/// none.
result<std::string> add_to_its_entry(session& s, const certificate_chain& chain) {
  CUSTOS_TRY(const auto path, below(own_authority(s), "/configuration/tpm-cas"));
  CUSTOS_TRY(const auto all, s.ask("GET", path));
  for (const auto& item : all.is_array() ? all.get_array() : bj::array()) {
    const auto name = json::text_of(json::object_in(item), "name");
    CUSTOS_TRY(auto object, cluster::read_object(
                                object_kind::tpm_ca, name,
                                bj::serialize(json::object_of(json::object_in(item), "object"))));
    auto& entry = std::get<tpm_ca>(object);
    if (!leads_to_entry(chain, entry))
      continue;
    // Only the first is needed as an anchor, and the others may not be on its path.
    if (std::ranges::count(entry.certificates, chain.front().der()) == 0)
      entry.certificates.push_back(chain.front().der());
    CUSTOS_TRY(const auto document, json::parse_any(cluster::write_object(entry), SIZE_MAX));
    CUSTOS_CHECK(s.ask("PUT", path + "/" + segment(name), document));
    return name;
  }
  return std::string();
}

result<bj::value> fetch_ca(session& s, const std::string& first) {
  CUSTOS_CHECK(s.without_task());
  certificate_chain chain;
  auto address = first;
  do {
    // Each further address comes from a certificate that nobody has verified yet.
    if (!chain.empty())
      CUSTOS_CHECK(require_consent(s, "This also downloads " + text::printable(address) +
                                          ", which the last certificate names, to your machine."));
    CUSTOS_TRY(chain.emplace_back(), download_ca(s, address));
    CUSTOS_TRY(const auto entry, add_to_its_entry(s, chain));
    if (!entry.empty())
      return bj::value(bj::object{{"trusted", chain.front().subject()}, {"entry", entry}});
    address = tpm::issuer_uri_of(chain.back());
  } while (!address.empty() && chain.size() < fetched_cas_max &&
           chain.back().issuer() != chain.back().subject());
  return make_error(
      errc::attestation_failed,
      "nothing was added, because no valid path leads to a trusted CA. The highest issuer is " +
          chain.back().issuer() + ". Get that from the TPM's maker, and run `custos trust add-ca`");
}

} // namespace

void add_fetch_ca_command(command_set& commands, CLI::App* group) {
  const auto [c, address] = commands.command(
      group, "fetch-ca",
      "Download a missing intermediate CA, and trust it if it leads to a trusted root", fetch_ca);
  c->add_option("address", address, "The address that the refusal of a TPM names")->required();
}

} // namespace custos::cli
