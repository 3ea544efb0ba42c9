#pragma once
// Operations of the socket for local consumers (keys-for-programs.md): what is in a line, and what
// is answered. Thread rule: `answer` may be called from any thread; answers come from the bridge's.

#include "actors/host/agent/attested_clock.hpp"
#include "adapters/json/json.hpp"
#include "messages/interfaces.hpp"
#include "runtime/host/held_keys.hpp"
#include "runtime/host/local_socket.hpp"
#include "runtime/server/bridge.hpp"

#include <boost/json/object.hpp>
#include <functional>
#include <memory>
#include <string_view>

namespace custos::runtime {

/// Longest the agent takes for a key, and for an attestation.
inline constexpr std::chrono::milliseconds agent_budget{30000};
inline constexpr std::chrono::milliseconds attest_budget{90000};

class boot_records;

class local_api {
public:
  local_api(bridge& calls, host_agent_api agent, host_keys_api keys, kept_keys_api kept_keys,
            std::shared_ptr<const host::attested_clock> clock)
      : calls_(calls), agent_(std::move(agent)), keys_(std::move(keys)),
        kept_keys_(std::move(kept_keys)), clock_(std::move(clock)) {}

  void answer(std::string_view line, unsigned uid, const local_responder& respond);
  /// What answers to "join", which only owners may ask for. Before the first answer().
  using joiner = std::function<void(json::object& asked, const local_responder& respond)>;
  void on_join(joiner j) { join_ = std::move(j); }
  /// The same for "identity".
  using identity_source = std::function<result<boost::json::object>()>;
  void on_identity(identity_source s) { identity_ = std::move(s); }
  /// Sets the source for "standing", which returns what the last verdict means for root disks.
  void on_standing(std::function<boost::json::object()> s) { standing_ = std::move(s); }
  /// Sets the records for "report-boot" and "last-announcement", which only owners may ask for.
  /// Call it before the first answer().
  void keep_boots_in(std::shared_ptr<boot_records> records) { boots_ = std::move(records); }
  /// Sets the places of the ciphertext files that the status covers, under the same conditions.
  void find_keys_in(std::vector<std::string> places) { held_.emplace(std::move(places)); }
  /// Sets the TPM for "rehearse-boot", under the same conditions.
  void rehearse_with(managed_tpm_api tpm) { tpm_ = std::move(tpm); }
  /// Status of the agent with that of the rewrap, as managers get it, too.
  void status(bool attest_first, std::function<void(result<boost::json::object>)> finish);

private:
  void release(json::object& o, const std::string& op, unsigned uid,
               const local_responder& respond);
  void encrypt(json::object& o, unsigned uid, const local_responder& respond);
  /// Serves "providers", "own-keys" and "login-token", which pass on a node's response.
  result<void> forward(json::object& o, const std::string& op, unsigned uid,
                       const local_responder& respond);
  void rewrap(const local_responder& respond);
  void rehearse(const local_responder& respond);
  /// Serves "give-up-key", which has the members of "rewrap-key" and is only for owners.
  result<void> give_up_key(json::object& o, const local_responder& respond);
  /// Passes a call of messages/protocol/software/upload.hpp on to a node.
  result<void> upload(json::object& o, const local_responder& respond);
  /// {"op":"rewrap-key","provider":P,...}: the other members as in gateway/key_wire.hpp.
  result<void> rewrap_key(json::object& o, unsigned uid, const local_responder& respond);
  /// {"op":"announce","events":[...],"signatures":[...]}: members as in gateway/next_boot_wire.hpp.
  void announce(json::object o, const local_responder& respond);

  bridge& calls_;
  host_agent_api agent_;
  host_keys_api keys_;
  kept_keys_api kept_keys_;
  std::shared_ptr<const host::attested_clock> clock_;
  managed_tpm_api tpm_;
  joiner join_;
  identity_source identity_;
  std::function<boost::json::object()> standing_;
  std::shared_ptr<boot_records> boots_;
  std::optional<held_file_keys> held_;
};

} // namespace custos::runtime
