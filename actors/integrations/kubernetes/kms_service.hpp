#pragma once
// Kubernetes' KMS v2 service (kubernetes/kms, apis/v2/api.proto). It is thread-safe.

#include "actors/integrations/keyring.hpp"
#include "messages/secrets/wiped_bytes.hpp"

namespace custos::integrations {

/// An API server that starts opens many seeds at once, and these share a call to a node.
inline constexpr std::int64_t kms_cache_s = 2;
/// Opening the current key detects a revocation, but leaves an audit record, so it is rare.
inline constexpr std::int64_t kms_key_check_s = 300;

struct kms_dependencies {
  std::string provider;
  std::string host_group;
  agent_call agent;
  clock_source now;
  /// Logs an Encrypt or Decrypt call with the API server's untrusted `uid`, and its error if any.
  std::function<void(std::string_view method, std::string_view uid, const error* failure)> log_call;
  std::vector<std::string> also_open = {}; ///< As in keyring_settings.
};

class kms_service {
public:
  explicit kms_service(kms_dependencies given);

  /// Returns the response message of a gRPC call. Status is answered from memory, and fails if the
  /// last check failed: the API server would continue to write after a mere bad `healthz`.
  result<crypto::wiped_bytes> serve(std::string_view path, byte_view request);
  /// Asks a node whether the host still gets keys and whether the primary key has changed. Returns
  /// the key ID or the error that Status reports from now on. Only one thread may call it.
  result<std::string> check();
  /// Wipes the keys that have expired.
  void sweep() { keys_.sweep(); }

private:
  result<crypto::wiped_bytes> status();
  result<crypto::wiped_bytes> encrypt(byte_view seed);
  result<crypto::wiped_bytes> decrypt(byte_view sealed);
  [[nodiscard]] std::string key_id_for(const std::string& key_name) const;
  void set_status(result<std::string> key_id);

  const kms_dependencies given_;
  keyring keys_;
  std::int64_t next_key_check_ = 0;
  std::mutex mutex_;
  result<std::string> key_id_ = make_error(errc::unavailable, "the plug-in is still starting");
};

} // namespace custos::integrations
