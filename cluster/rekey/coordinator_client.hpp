#pragma once
// The client identity of a coordinator. A coordinator cannot write the files that its settings
// name, so a rekey puts the new identity into its data directory.

#include "adapters/http/http.hpp"
#include "cluster/secrets/key_vault.hpp"

namespace custos::cluster {

inline constexpr const char* rekeyed_certificate_name = "rekeyed-client.crt";
inline constexpr const char* rekeyed_key_name = "rekeyed-client.key";

/// Returns the number of the rekey whose CA has issued the first certificate in a chain, or 0.
std::int64_t rekey_number_of_chain(const std::string& pem);

/// Returns the identity from the data directory if a later CA has issued it than the one in
/// `configured_pem`, and otherwise the configured identity. Errors name the file.
result<http::tls_identity> load_coordinator_client(const std::filesystem::path& data_dir,
                                                   std::string configured_pem,
                                                   const std::string& configured_key,
                                                   const key_vault& vault);

} // namespace custos::cluster
