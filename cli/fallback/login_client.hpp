#pragma once
// The HTTPS client of a stored login. All coordinators of a group have the first one's certificate,
// which lacks the names of the others.

#include "adapters/http/http.hpp"

namespace custos::cli {

/// Returns a client that also accepts, under any name, a server whose certificate is itself in
/// `trusted_pem` and is not a CA's.
result<std::shared_ptr<http::client>> create_login_client(http::io_pool& pool,
                                                          http::client_options options);

} // namespace custos::cli
