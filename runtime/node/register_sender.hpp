#pragma once
// Sends changes of the register of keys to the other nodes (docs/decisions/0049). Everything runs
// on the one thread of the pool that it is given.

#include "actors/keyprovider/register/register_table.hpp"
#include "adapters/http/http.hpp"

namespace custos::runtime {

struct register_peers {
  std::string ca_pem;
  std::function<http::tls_identity()> identity;   ///< Returns this node's current certificate.
  std::function<std::vector<std::string>()> urls; ///< Returns the URLs of the other nodes.
};

class register_sender {
public:
  /// Stop the pool before destroying this object.
  register_sender(http::io_pool& pool, const keyprovider::register_table& table,
                  register_peers peers)
      : pool_(pool), table_(table), given_(std::move(peers)) {}

  /// Starts a call to each node that lacks changes or has not been heard from for a while.
  void send_changes();

private:
  using clock = std::chrono::steady_clock;
  struct peer {
    std::string instance;   ///< It changes when that node restarts, perhaps with an empty register.
    std::uint64_t sent = 0; ///< The node has acknowledged the changes up to this one.
    bool needs_all = true;  ///< It also gets the entries that came from other nodes.
    bool starts_over = false;
    bool is_busy = false;
    bool is_sending_the_rest = false; ///< The call in flight had the last change when it began.
    std::uint32_t failures = 0;
    clock::time_point answered_at;
  };

  void follow_members();
  void start_over_except(const std::string& url);
  result<void> renew_client();
  void send_to(const std::string& url, peer& to);
  void note_answer(const std::string& url, std::uint64_t last, const result<std::string>& instance);

  http::io_pool& pool_;
  const keyprovider::register_table& table_;
  const register_peers given_;
  std::string certificate_pem_;
  std::shared_ptr<http::client> client_;
  std::map<std::string, peer> peers_; ///< By URL.
};

} // namespace custos::runtime
