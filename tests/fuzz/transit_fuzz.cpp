// Requests to custos-transit, which any local user can send, and the records of its programs.

#include "tests/conversations.hpp"

#include <cstdlib>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace custos;
  const auto input = as_text(byte_view(data, size));
  test::modelled_agent agent;
  integrations::transit_service service(test::transit_over(agent));
  test::converse(*service.accept(), input, 1 + size % 64);
  if (!agent.calls.empty() && input.find("app.secret") == std::string_view::npos)
    std::abort();
  if (const auto record = integrations::decode_client_record(input);
      record && !integrations::decode_client_record(integrations::encode_client_record(*record)))
    std::abort();
  return 0;
}
