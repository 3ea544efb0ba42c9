#pragma once
// Where the coordinator has key providers, for the commands about them.

#include "adapters/kmip/protocol.hpp"
#include "cli/session.hpp"

namespace custos::cli {

/// Where key servers listen if nothing else is said (IANA).
inline constexpr std::uint16_t kmip_port = 5696;
/// The `connection_timeout` of a new provider, unless another is given.
inline constexpr std::uint32_t key_server_timeout_s = 10;

/// Converts "host", "host:port" and "[v6]:port" to the contract's list of key servers.
result<boost::json::array> server_list(const std::vector<std::string>& servers);

/// Returns the certificates that the key servers of the provider at this path show now, each with
/// its subject and its SHA-256.
result<boost::json::array> presented(session& s, const std::string& path);

/// ".../kms/providers" of the cluster, in the contract and of our own.
result<std::string> contract_providers(session& s);
result<std::string> own_providers(session& s);

/// What a device is known by at key servers, from texts NAME=VALUE with the names of
/// kmip::device_fields. errc::invalid_argument names --device.
result<kmip::device_identity> device_identity_of(const std::vector<std::string>& texts);
/// "serial_number, identifier, ..."
std::string device_field_names();

/// What nodes seal before it is stored; `provider` is the provider's path. The secret goes to the
/// coordinator over HTTPS, and `text` and `private_key` (may be empty) are wiped. A password ends
/// before its last line end.
result<boost::json::value> set_provider_password(session& s, const std::string& provider,
                                                 std::string& text);
result<boost::json::value> set_client_certificate(session& s, const std::string& provider,
                                                  const std::string& pem, std::string& private_key);

/// Returns the ids of a native provider's primary keys. Fails with errc::invalid_argument if the
/// provider's keys are on key servers.
result<std::vector<std::string>> current_keys(session& s, const std::string& name);

/// rotate, retire, confirm-backup.
void add_primary_key_commands(command_set& commands, CLI::App* group);
/// client-certificate, csr, trust-server, password.
void add_provider_trust_commands(command_set& commands, CLI::App* group);

} // namespace custos::cli
