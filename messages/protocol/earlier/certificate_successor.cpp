#include "messages/protocol/earlier/certificate_successor.hpp"

#include "adapters/files/files.hpp"
#include "adapters/json/json.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::protocol {

bool needs_successor(const crypto::certificate& one) {
  return one && !crypto::is_undated(one) &&
         one.issuer().find("Custos cluster ") != std::string::npos;
}

http::call successor_call(const crypto::certificate& dated) {
  return {"POST", successor_path,
          boost::json::serialize(boost::json::object{{"certificate", dated.pem()}})};
}

result<crypto::certificate> read_successor(std::string_view answer,
                                           const crypto::certificate& dated,
                                           const std::string& trusted_pem) {
  CUSTOS_TRY(auto o, json::parse_object(answer));
  CUSTOS_TRY(const auto pem, o.string("certificate", files::pem_file_bytes_max));
  CUSTOS_TRY(auto next, crypto::certificate_from_pem(as_bytes(pem)));
  CUSTOS_TRY(const auto anchors, crypto::certificates_from_pem(as_bytes(trusted_pem)));
  const auto has_issued_both = [&](const crypto::certificate& ca) {
    const crypto::verify_options options{.use = crypto::purpose::tls_client,
                                         .ignore_validity = true};
    return crypto::verify_chain(dated, {}, {ca}, options) &&
           crypto::verify_chain(next, {}, {ca}, options);
  };
  if (crypto::is_undated(next) && next.subject() == dated.subject() &&
      next.spki_der() == dated.spki_der() && std::ranges::any_of(anchors, has_issued_both))
    return next;
  return make_error(errc::malformed,
                    "the node has sent a certificate that cannot replace that of " +
                        dated.common_name());
}

} // namespace custos::protocol
