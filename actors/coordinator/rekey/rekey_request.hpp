#pragma once
// The entry in the store of the tasks that asks every coordinator to prepare for a rekey.

#include "messages/protocol/document.hpp"

namespace custos::coordinator {

inline constexpr const char* rekey_request_key = "rekey/request";

struct rekey_request {
  std::int64_t number = 0;
  std::string attempt;
  std::vector<std::string> node_urls; ///< A standby has no inventory in which to find them.
  std::string trusted_pem;
};
BOOST_DESCRIBE_STRUCT(rekey_request, (), (number, attempt, node_urls, trusted_pem))

/// Returns a request with the number 0 if the entry is damaged.
inline rekey_request read_rekey_request(byte_view stored) {
  const auto document = json::parsed_object(as_text(stored));
  return document ? protocol::decode<rekey_request>(*document) : rekey_request();
}

} // namespace custos::coordinator
