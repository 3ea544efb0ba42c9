#pragma once
// Sends changes of the register of keys to the other nodes, and asks them for theirs
// (docs/decisions/0049). Everything runs on the one thread of the worker that it is given.

#include "actors/keyprovider/register/entry_documents.hpp"
#include "actors/keyprovider/register/register_table.hpp"
#include "actors/keyprovider/register/relay_marks.hpp"
#include "adapters/http/http.hpp"
#include "adapters/worker/worker.hpp"

namespace custos::runtime {

struct register_peers {
  std::string ca_pem;
  std::function<http::tls_identity()> identity;   ///< Returns this node's current certificate.
  std::function<std::vector<std::string>()> urls; ///< Returns the URLs of the other nodes.
};

class register_sender {
public:
  /// `instance` names this run of the process. Stop the worker before destroying this object.
  register_sender(worker& thread, const keyprovider::register_table& table,
                  keyprovider::entry_documents& documents, register_peers peers,
                  std::string instance)
      : thread_(thread), table_(table), documents_(documents), given_(std::move(peers)),
        instance_(std::move(instance)) {}
  /// Ends the calls in flight. Their answers are queued at the worker, and never run.
  ~register_sender() { sockets_.stop(); }

  /// Starts a call to each node that lacks changes or has not been heard from for a while.
  void send_changes();
  /// Sends all changes now. Calls `done` when each node has them, has failed or has taken too long.
  void flush(std::function<void()> done);
  /// Asks the other nodes to flush, and calls `done` when each has done so, has failed or has taken
  /// too long. Calls that arrive together share one request to each node.
  void gather(std::function<void()> done);
  /// Makes the next gathering announce that a node is about to leave, or that it stays after all.
  void announce_leaving(const std::string& node, bool is_leaving) { leaving_[node] = is_leaving; }
  /// Makes the next gathering carry this node's uses of primary keys.
  void hand_over(boost::json::array uses) { uses_ = std::move(uses); }
  /// Records that this run of another node has called. If the run is unknown, a node may have lost
  /// entries in a restart, and the next flush finds out which.
  void note_caller(const std::string& instance);
  /// Records that the table has taken in a batch from another node, since the change `before`.
  void note_batch(const keyprovider::sender_progress& from, std::uint64_t before) {
    received_.note(from, before, table_.last_change());
  }

private:
  using clock = std::chrono::steady_clock;
  struct peer {
    std::string instance;   ///< It changes when that node restarts, perhaps with an empty register.
    std::uint64_t sent = 0; ///< The node has acknowledged the changes up to this one.
    bool needs_all = true;  ///< It also gets the entries that came from other nodes.
    /// The next call goes back to this change, and includes the entries from other nodes.
    std::optional<std::uint64_t> repeats_after;
    bool may_have_restarted = false;
    bool is_busy = false;
    bool is_sending_the_rest = false; ///< The call in flight had the last change when it began.
    std::uint32_t failures = 0;
    clock::time_point called_at;
    clock::time_point answered_at;
    bool is_asked_to_flush = false;
    /// The last request to flush timed out, so no query waits for the node.
    bool is_silent = false;

    [[nodiscard]] clock::time_point pause_ends_at() const;
    /// Returns the last change that will not be sent to the node again.
    [[nodiscard]] std::uint64_t settled() const {
      return std::min(sent, repeats_after.value_or(sent));
    }
  };
  struct waiting_flush {
    std::uint64_t change = 0; ///< The last change that the nodes must have.
    std::function<void()> done;
    std::shared_ptr<void> timer;
  };

  void follow_members();
  void relay_unconfirmed();
  void send(http::call call, std::function<void(const result<http::response>&)> done);
  [[nodiscard]] std::string
  batch_document(const keyprovider::register_table::changes& changes) const;
  result<void> renew_client();
  void send_to(const std::string& url, peer& to);
  void note_answer(const std::string& url, std::uint64_t last, const result<std::string>& instance);
  [[nodiscard]] bool is_awaited(const peer& to) const;
  void finish_flushes();
  void start_gathering();
  void ask_to_flush(const std::string& url, peer& to);
  void finish_gather_call();

  worker& thread_;
  http::io_pool sockets_{1};
  keyprovider::relay_marks received_;
  const keyprovider::register_table& table_;
  keyprovider::entry_documents& documents_;
  const register_peers given_;
  const std::string instance_;
  std::string certificate_pem_;
  std::shared_ptr<http::client> client_;
  std::map<std::string, peer> peers_;              ///< By URL.
  std::map<std::uint64_t, waiting_flush> flushes_; ///< By number, which is their order.
  std::uint64_t last_flush_ = 0;
  std::vector<std::function<void()>> gathering_;
  std::vector<std::function<void()>> gathering_next_;
  boost::json::object leaving_; ///< The announcements for the next gathering, by node name.
  boost::json::array uses_;
  std::size_t gather_calls_ = 0; ///< The calls that gathering_ still waits for.
};

} // namespace custos::runtime
