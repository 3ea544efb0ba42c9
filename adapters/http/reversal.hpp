#pragma once
// For the .cpp files of this room only: the TLS and socket settings of reversed connections.

#include "adapters/http/context.hpp"
#include "adapters/http/reversed.hpp"

namespace custos::http::internal {

/// Makes a listener switch from `ordinary` to `reversed` for a peer that offers only the reversed
/// protocol. `reversed` must outlive the handshakes of `ordinary`.
void offer_reversal(SSL_CTX* ordinary, SSL_CTX* reversed);

/// Returns true if the completed handshake has selected the reversed protocol.
bool is_reversed(const transport& stream);

/// Has the kernel probe the idle connection. This keeps it open in NAT tables, and ends it within a
/// minute if the other machine has gone. Returns false if the kernel refuses.
bool probe_when_idle(transport& stream);

/// Adds a connection to a client from `create_reversed_client`.
void add_reversed_connection(client& to, std::shared_ptr<transport> stream);

} // namespace custos::http::internal
