#pragma once
// A client for a caller that knows only one address of a group of coordinators.

#include "adapters/http/http.hpp"

namespace custos::http {

/// Works and fails like client::create(). If the server closes a connection before the TLS
/// handshake is complete, as a coordinator does during a takeover, the client keeps connecting for
/// ten seconds or until the call's timeout. No request has been sent by then, so none is repeated.
result<std::shared_ptr<client>> create_patient_client(io_pool& pool, client_options options);

} // namespace custos::http
