#pragma once
// Requests to the coordinator for tokens and their keys. A missing member gets its default there.
// Earlier releases refuse the members that they do not know, so leave out those that are not
// needed.

#include "messages/protocol/document.hpp"

namespace custos::protocol {

struct host_token_request {
  std::string url; ///< The URL at which hosts reach the coordinator.
  std::optional<std::uint32_t> life_s = {}, uses = {};
  std::optional<std::string> host_group = {}, hosts = {};
  std::optional<bool> vouches_for_tpm = {};
};
BOOST_DESCRIBE_STRUCT(host_token_request, (),
                      (url, life_s, uses, host_group, hosts, vouches_for_tpm))

struct login_token_request {
  std::string name, url;
  std::optional<std::uint32_t> life_s = {};
  std::optional<std::string> role = {};
};
BOOST_DESCRIBE_STRUCT(login_token_request, (), (name, url, life_s, role))

struct token_key_request {
  std::string algorithm;
  std::optional<std::int64_t> signs_from = {}, signs_for_s = {}, verifies_for_s = {};
};
BOOST_DESCRIBE_STRUCT(token_key_request, (), (algorithm, signs_from, signs_for_s, verifies_for_s))

} // namespace custos::protocol
