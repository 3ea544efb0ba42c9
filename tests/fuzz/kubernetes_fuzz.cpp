// Calls to custos-kubernetes, and envelopes, which anyone who can write to etcd can change.

#include "tests/conversations.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace custos;
  const byte_view input(data, size);
  test::modelled_agent agent;
  integrations::kms_service service(test::kms_over(agent));
  const auto handler = std::bind_front(&integrations::kms_service::serve, &service);
  test::converse(*integrations::accept_grpc(handler), as_text(input), 1 + size % 64);
  static_cast<void>(handler("/v2.KeyManagementService/Decrypt", input));
  return 0;
}
