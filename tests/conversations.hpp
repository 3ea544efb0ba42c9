#pragma once
// The conversations of custos-transit and custos-kubernetes, over a modelled agent.

#include "actors/integrations/kubernetes/grpc_connection.hpp"
#include "actors/integrations/kubernetes/kms_service.hpp"
#include "actors/integrations/transit/transit_service.hpp"
#include "tests/modelled_agent.hpp"

namespace custos::test {

/// The only program has the token "app.secret".
inline integrations::transit_dependencies transit_over(modelled_agent& agent) {
  const auto find = [](std::string_view name) -> result<integrations::client_record> {
    if (name != "app")
      return make_error(errc::not_found, "no such program");
    return integrations::client_record{
        "p", "g", crypto::digest(crypto::hash_alg::sha256, {as_bytes("app.secret")})};
  };
  return {find, [](std::string_view, const error&) {}, agent.call(), agent.clock(), 10};
}

inline integrations::kms_dependencies kms_over(modelled_agent& agent) {
  return {"p", "g", agent.call(), agent.clock(),
          [](std::string_view, std::string_view, const error*) {}};
}

/// Sends the input in pieces of this size until the connection closes, and returns all output.
inline std::string converse(integrations::conversation& with, std::string_view input,
                            std::size_t piece_bytes = 16384) {
  using integrations::next_step;
  crypto::wiped_bytes output;
  for (auto next = next_step::proceed; next != next_step::close;) {
    if (next == next_step::wait_for_input && input.empty())
      break;
    const auto piece = input.substr(0, next == next_step::proceed ? 0 : piece_bytes);
    input.remove_prefix(piece.size());
    next = with.step(as_bytes(piece), output);
  }
  return std::string(as_text(output));
}

} // namespace custos::test
