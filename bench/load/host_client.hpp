#pragma once
// A virtual host with its connection: the steps of a real host agent
// (actors/host/agent/agent_attempt.cpp) over HTTPS. On the thread of its connection.

#include "bench/load/connection.hpp"
#include "bench/load/virtual_host.hpp"

#include <string>

namespace custos::load {

/// Requests that are the same for all hosts, by node.
struct node_requests {
  explicit node_requests(const target& node);
  const target& to;
  std::string challenge;
};

class host_client {
public:
  /// All outlive it.
  host_client(client_thread& thread, const node_requests& node, virtual_host& host,
              std::string provider);

  // Each gives nothing, or why it failed as results count it.

  task<std::string> connect() { return connection_.open(); }
  /// A certificate for the attestation key, new even if there is one.
  task<std::string> enrol();
  /// Challenge, quote, token. Enrols first if the host is not enrolled, or no more.
  task<std::string> attest();
  /// The first half of an attestation: a small request that every host may make.
  task<std::string> ask_challenge();
  /// A new key of the provider; its ciphertext is kept for decrypt().
  task<std::string> generate();
  task<std::string> decrypt();
  /// Makes a key, has it decrypted, and finds the same in both answers.
  task<std::string> check_keys();

  /// Gets an initrd of its own, and announces it: the host boots with it from its next reboot on.
  task<std::string> update();
  /// Power is gone: no connection, no token.
  void reboot();
  void disconnect() { connection_.close(); }
  [[nodiscard]] bool ended_by_server() { return connection_.ended_by_server(); }
  /// There is a token for half a minute at least.
  [[nodiscard]] bool attested(std::int64_t now) const;
  [[nodiscard]] const virtual_host& host() const { return host_; }
  [[nodiscard]] const target& node() const { return node_.to; }

private:
  task<answer> post(std::string_view path, std::string_view body);
  /// In the shortest form that the node takes (actors/host/agent/evidence_form.hpp).
  task<answer> send_evidence(const std::string& quoted);
  void write_key_requests();
  /// Returns why a key request failed, or nothing. Like the agent, it drops a token that was
  /// refused, so that the next attempt attests again.
  std::string take_key_answer(const answer& a);

  const node_requests& node_;
  virtual_host& host_;
  std::string provider_;
  client_certificate identity_;
  connection connection_;
  std::string ciphertext_;         ///< base64url
  std::string generate_, decrypt_; ///< requests with the present token
  std::uint32_t updates_ = 0;
  bool renewable_ = false; ///< the last token of this boot was granted for a short form
};

} // namespace custos::load
