// Documents of consumer principals, whose members are named as the contract names them.

#include "messages/configuration/config_rules.hpp"
#include "messages/configuration/tolerant_codec.hpp"

#include <algorithm>

namespace custos::cluster::codec {

namespace {

using crypto::certificate;

constexpr std::size_t issuer_bytes_max = 1024;
constexpr std::size_t issuer_chains_max = 8;
constexpr std::size_t issuer_chain_certificates_max = 8;
constexpr words<bool, 2> principal_types{{{"STS_USER", false}, {"STS_GROUP", true}}};

/// Chains are given in either order and kept from the signing certificate upwards. Dates are judged
/// when the chain is used.
result<std::vector<certificate>> signer_first(std::vector<certificate> chain,
                                              const std::string& path) {
  crypto::verify_options options;
  options.ignore_validity = true;
  const auto holds = [&] {
    return crypto::verify_chain(chain.front(), {chain.begin() + 1, chain.end() - 1}, {chain.back()},
                                options)
        .ok();
  };
  if (chain.size() == 1 || holds())
    return chain;
  std::reverse(chain.begin(), chain.end());
  if (holds())
    return chain;
  return bad(path, "certificates of one chain, each issued by its neighbour");
}

struct signer_chain {
  static constexpr texts<certificate_pem> all{issuer_chain_certificates_max,
                                              "at least one certificate"};

  static result<void> read(json::object& o, std::string_view name, std::vector<bytes>& out) {
    if (o.array(name, all.most)) // unknown members are found before certificates are parsed
      CUSTOS_CHECK(o.finish());
    CUSTOS_CHECK(all.read(o, name, out));
    std::vector<certificate> chain;
    for (const auto& der : out) {
      CUSTOS_TRY(auto one, crypto::certificate_from_der(der));
      chain.push_back(std::move(one));
    }
    const auto path = o.path() + "/" + std::string(name);
    CUSTOS_TRY(chain, signer_first(std::move(chain), path));
    if (chain.front().public_key().type() == crypto::key_type::other)
      return bad(path, "a signing key that is RSA, P-256 or P-384");
    std::transform(chain.begin(), chain.end(), out.begin(), [](const auto& x) { return x.der(); });
    return {};
  }
  static bj::value write(const std::vector<bytes>& x) { return all.write(x); }
};

struct chain_members {
  void operator()(auto& v, auto& chain) const { v.required("cert_chain", chain, signer_chain{}); }
};

/// The contract has these in an object of their own.
struct principal_members {
  void operator()(auto& v, auto& x) const {
    v.required("name", x.principal, text{object_name_bytes_max});
    v.required("domain", x.domain, text{object_name_bytes_max});
    v.required("type", x.group, principal_types);
  }
};

} // namespace

void members(auto& v, like<consumer_principal> auto& x) {
  v.required("issuer", x.issuer, text{issuer_bytes_max, is_not_empty, "1-1024 bytes"});
  v.required("issuer_alias", x.issuer_alias, text{issuer_bytes_max});
  v.required("principal", x, part<principal_members>{});
  v.required("certificates", x.chains,
             parts<chain_members>{issuer_chains_max, "at least one chain"});
}

template struct kind<consumer_principal>;
template struct tolerant<consumer_principal>;

} // namespace custos::cluster::codec
