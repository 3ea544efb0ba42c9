#pragma once
// A client for a machine that cannot know the time.

#include "adapters/http/http.hpp"

namespace custos::http {

/// Works and fails like client::create(), but the client accepts certificates that have expired or
/// are not yet valid. It still verifies their chain and the server's name.
result<std::shared_ptr<client>> create_undated_client(io_pool& pool, client_options options);

} // namespace custos::http
