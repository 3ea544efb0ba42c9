#pragma once
// A node as one of its cluster: the link to the others, the replica of the ConfigStore, and what
// the node does by itself there: it says where it is and what certificate it has, renews that, and
// carries out what was left for it offline. node_cluster.cpp starts and stops it,
// node_membership.cpp changes members and certificates, node_data_key.cpp rotates the data key,
// and node_rekey.cpp replaces all the others.

#include "actors/gateway/node_ports.hpp"
#include "cluster/config/config_store_actor.hpp"
#include "cluster/link/link.hpp"
#include "cluster/secrets/data_key_rotation.hpp"
#include "cluster/store/bootstrap.hpp"
#include "cluster/store/node_store.hpp"
#include "messages/config_cell.hpp"
#include "messages/gateway.hpp"
#include "runtime/replication/options.hpp"
#include "runtime/server/bridge.hpp"
#include "runtime/server/metrics.hpp"

#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

namespace custos::runtime {

struct node_cluster_options {
  std::string listen;  ///< address:port of the link
  std::string address; ///< host:port at which others reach it; empty: as it was when it joined
  std::string name; ///< If set, hosts and other nodes reach the node under this name from now on.
  etcd_options etcd;
};

/// Thread rule: all functions may be called from any thread; coroutines resume on the bridge's.
class node_cluster : public gateway::cluster_member {
public:
  /// Longer than a replica waits for a majority.
  static constexpr std::chrono::milliseconds answer_budget{8000};

  struct dependencies {
    caf::actor_system* system = nullptr;
    http::io_pool* pool = nullptr;
    std::shared_ptr<cluster::node_store> store;
    std::shared_ptr<config_cell> config;
    clock_source now;
    /// Gives the listeners the node's new certificate. It fails if one of them cannot use it.
    std::function<async<certificate_replaced>(const cluster::node_identity&)> identity_changed;
    /// A rekey has been committed. The node must stop, store these keys and start again.
    std::function<void(cluster::cluster_keys)> keys_changed;
    /// The process should end: its disk failed, or another process has its identity.
    std::function<void(const error&)> give_up;
    /// See register_keeper::set_leaving().
    std::function<void(std::string node, bool is_leaving, std::function<void()>)> set_leaving;
  };

  /// Listens and loads; begin() lets it take part. Errors name the option, or what is damaged.
  static result<std::unique_ptr<node_cluster>> open(const node_cluster_options& options,
                                                    dependencies given);
  ~node_cluster() override;
  node_cluster(const node_cluster&) = delete;
  node_cluster& operator=(const node_cluster&) = delete;

  /// The other nodes, and whoever asks them, learn that the API listens on that port.
  void begin(bridge& calls, std::uint16_t api_port);
  /// Blocks until this node has every acknowledged change, or for two seconds if it cannot reach a
  /// majority. Call it after begin().
  void catch_up();
  /// Replaces the node's certificate if it has an expiry date or lacks the configured name, and
  /// continues a rotation of the data key that was interrupted. Call it periodically after begin().
  void resume_upkeep();
  /// Calls back with the ids of the members, at once and whenever they change. The callback runs
  /// under a lock, so it must not use this object.
  void watch_members(std::function<void(std::vector<std::uint64_t>)> changed);
  /// Calls back with whether a majority has just confirmed that this node is a member.
  void confirm_membership(std::function<void(bool)> done);
  /// Hands over leadership, if it leads; then takes part no more. Blocks.
  void stop();

  [[nodiscard]] const config_store_api& config_store() const { return config_store_; }
  [[nodiscard]] std::shared_ptr<cluster::recent_writes> written() const { return written_; }
  /// Sends a request to the ConfigStore when the result is awaited. Call it only after begin().
  template <class Answer, class Request>
  async<Answer> call(Request request, std::chrono::milliseconds budget = answer_budget) {
    return called_back<result<Answer>>(
        [this, budget, request = std::move(request)](auto done) mutable {
          calls_->ask<Answer>(config_store_, budget, std::move(request), std::move(done));
        });
  }
  void add_metrics(std::vector<metric_sample>& out) const;
  /// Whether this node leads, also to be asked when this object is gone.
  [[nodiscard]] std::function<bool()> leadership() const {
    return [gauges = gauges_] { return gauges->leads != 0; };
  }
  [[nodiscard]] bool leader_known() const { return gauges_->leader_known != 0; }
  [[nodiscard]] bool is_behind() const { return gauges_->behind != 0; }
  [[nodiscard]] std::uint16_t port() const { return link_->port(); }
  /// Returns whether the link to every other member is up.
  [[nodiscard]] bool has_all_links() const;
  /// Refuses all callers with this error from now on, and logs that once.
  void end_service(const error& why);
  /// Returns the URLs of the other nodes, starting with the one whose name follows this node's.
  [[nodiscard]] std::vector<std::string> other_urls() const;
  /// Returns the name of the member that has this certificate, or an empty text.
  [[nodiscard]] std::string member_with(const crypto::certificate& certificate) const;

  /// Commits new keys for the cluster, after deleting its rotated signing keys.
  async<> begin_rekey(const protocol::rekey_order& order);
  async<> finish_rekey();

  // ---- gateway::cluster_member
  [[nodiscard]] std::optional<error> out_of_service() const override;
  async<std::string> join(std::string_view request, bool checks_address) override;
  async<cluster_status> status() override { return call<cluster_status>(get_cluster_status{}); }
  async<cluster_status> remove(std::string node) override;
  async<cluster_status> transfer(std::string to) override;
  async<cluster_status> move_log(log_move wanted, bool only_checks) override;
  async<cluster_status> renew_certificate() override;
  async<std::string> rotate_data_key() override;

private:
  explicit node_cluster(dependencies given) : deps_(std::move(given)) {}
  result<void> listen(const node_cluster_options& options);
  cluster::link::link_events events();
  void on_failure(const cluster::replica_failure& failure);
  void on_clash(const cluster::link::identity_clash& clash);
  /// Returns true if repeating the request that failed may get another answer.
  static bool may_succeed_later(const error& e);
  async<membership_changed> change(membership_action action,
                                   const cluster::replica::member_info& info);
  /// Removes or replaces a node, after it has stopped making keys and handed over its records.
  async<membership_changed> change_after_handover(membership_action action,
                                                  cluster::replica::member_info info);
  [[nodiscard]] bool is_stopped() const;
  later<void> introduce();
  later<void> carry_out_left_commands();
  later<void> keep_certificate_fresh();
  /// Puts the configured name first in the node's certificate, unless it is there already.
  later<void> follow_wanted_name();
  void on_change(const config_ptr& state,
                 const std::vector<cluster::replica::known_member>& members, bool leads);
  void follow_rekey(const config_snapshot& state);
  void go_on_rotating();
  later<void> rotate();
  using identity_maker = std::function<result<cluster::node_identity>(const cluster::node_store&)>;
  async<cluster_status> change_identity(identity_maker make);
  async<cluster_status> announce_and_switch(identity_maker make);
  [[nodiscard]] result<cluster::replica::link_address> own_address() const;
  [[nodiscard]] cluster::replica::member_info
  info_of(const cluster::node_identity& identity,
          const cluster::replica::link_address& address) const;

  dependencies deps_;
  std::shared_ptr<cluster::replica_gauges> gauges_ = std::make_shared<cluster::replica_gauges>();
  std::shared_ptr<cluster::link::node_link> link_;
  std::unique_ptr<cluster::store_runner> etcd_; ///< This is null if etcd is not configured.
  config_store_api config_store_;
  std::shared_ptr<cluster::recent_writes> written_;
  bridge* calls_ = nullptr;
  std::string wanted_address_;
  std::string wanted_name_;
  std::uint16_t api_port_ = 0; ///< set once, by begin()

  mutable std::mutex mutex_; ///< guards what follows
  std::optional<error> failure_;
  std::optional<error> ending_; ///< The end of the era, which explains any later failure.
  std::optional<cluster::replica::link_address> address_; ///< as the membership has it
  std::vector<cluster::key_recipient> recipients_;        ///< the members, by their keys
  std::vector<cluster::replica::known_member> members_;
  std::function<void(std::vector<std::uint64_t>)> members_watcher_;
  bool renewing_ = false;
  bool introducing_ = false;
  bool introduction_due_ = false; ///< another, after the one that is on its way
  bool leads_ = false;            ///< as of the newest change; the gauge follows later
  config_ptr rotation_due_;       ///< a state that the rotation has not looked at
  bool rotating_ = false;         ///< a step of it is on its way
  bool stopped_ = false;
};

} // namespace custos::runtime
