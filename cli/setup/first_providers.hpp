#pragma once
// Creates the key providers `disk` and `root` for `custos init`. Every step can be repeated.

#include "cli/session.hpp"

#include <filesystem>

namespace custos::cli {

/// The options of `custos init --kmip`. Without servers, the providers are native.
struct key_server_arguments {
  std::vector<std::string> servers;
  std::string ca;
  std::string certificate;
  std::string private_key;
  std::string username;
  std::string password_file;

  void add_to(CLI::App* command);
};

/// Succeeds if no key server is wanted, or if there is a client certificate for it. Otherwise it
/// creates a key in `folder`, writes a signing request, and fails with the next step.
result<void> check_client_certificate(const key_server_arguments& a, const std::string& cluster,
                                      const std::filesystem::path& folder);

/// Creates both providers with their primary keys. `folder` is as for check_client_certificate.
result<void> create_first_providers(session& s, const key_server_arguments& a,
                                    const std::filesystem::path& folder);

/// Deletes the key that check_client_certificate may have created, once the nodes have it.
result<void> forget_client_key(const std::filesystem::path& folder);

/// Creates an object unless an interrupted run has created it.
result<void> ensure_created(session& s, const result<std::string>& path,
                            const boost::json::object& body);

} // namespace custos::cli
