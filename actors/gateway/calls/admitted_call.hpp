#pragma once
// The calls that the gateway actor takes to other actors.

#include "actors/gateway/node_ports.hpp"

#include <type_traits>
#include <variant>
#include <vector>

namespace custos::gateway {

template <class Request, class Answer>
struct open_call {
  Request request;
  callback<Answer> done; ///< It holds the call's place under its limit.
};

/// A call that has a place under its limit, and that no fast path has served.
struct admitted_call {
  std::variant<
      // For a verifier:
      open_call<attestation_key_request, attestation_key_issued>,
      open_call<evidence, attestation_granted>,
      // For the host records:
      open_call<explain_host, json_document>, open_call<simulate_changes, json_document>,
      open_call<forget_host, json_document>, open_call<get_refused_boot, refused_boot>,
      open_call<list_past_boots, json_document>,
      // For the key provider:
      open_call<generate_key, key_released>, open_call<decrypt_key, key_released>,
      open_call<encrypt_key, key_encrypted>, open_call<rewrap_keys, keys_rewrapped>,
      open_call<list_providers, std::vector<provider_status>>,
      open_call<make_client_certificate, client_certificate_made>,
      open_call<create_primary_key, kmip::key_created>,
      open_call<get_peer_certificates, std::vector<peer_certificate>>,
      open_call<get_provider_status, provider_status_report>,
      // For the config store:
      open_call<config_command, config_applied>, open_call<get_config_object, config_document>,
      open_call<list_config_objects, config_documents>, open_call<get_config_status, config_status>,
      open_call<await_configuration, config_status>>
      what;
};

/// Matches a host's request to the key service.
template <class Request>
concept key_request = requires(const Request& request) {
  request.caller;
};

/// Matches the requests that only administrators and the coordinator make.
template <class Request>
concept admin_request = !key_request<Request> && !std::is_same_v<Request, evidence> &&
                        !std::is_same_v<Request, attestation_key_request>;

} // namespace custos::gateway
