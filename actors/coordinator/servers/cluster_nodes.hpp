#pragma once
// The nodes of a trust authority cluster as one call sees them, and the configuration that they
// hold: written through one of them, which brings it to all; read from all, and compared.
//
// Thread rule: as a value, which outlives what it began.

#include "actors/coordinator/configuration/object_list.hpp"
#include "actors/coordinator/fan_out/member_calls.hpp"
#include "messages/protocol/config_batch.hpp"

#include <boost/json/fwd.hpp>
#include <functional>
#include <string>
#include <vector>

namespace custos::coordinator {

/// Every object of a kind.
struct seen_objects {
  std::vector<kept_object> objects; ///< by name
  findings details;                 ///< nodes that gave no answer, and why

  /// errc::not_found names `field`.
  [[nodiscard]] result<kept_object> named(std::string_view name, const char* field) const;
};

class cluster_nodes {
public:
  cluster_nodes() = default;
  cluster_nodes(const member_calls& calls, std::vector<member> all)
      : calls_(&calls), all_(std::move(all)) {}

  /// What is called from now on is part of this task.
  void work_for(task_ptr run) { run_ = std::move(run); }
  /// So long each node may take when all are asked; 0: as configured.
  void wait_at_most(std::chrono::milliseconds patience) { patience_ = patience; }
  [[nodiscard]] const std::vector<member>& all() const { return all_; }
  [[nodiscard]] const member_calls& calls() const { return *calls_; }
  [[nodiscard]] const task_ptr& task() const { return run_; }
  /// Each of them alone, in the order of all(): for questions that take several calls.
  [[nodiscard]] std::vector<cluster_nodes> each() const;
  /// Returns some of the nodes, with the same task and patience.
  [[nodiscard]] cluster_nodes only(std::vector<member> some) const {
    auto out = *this;
    out.all_ = std::move(some);
    return out;
  }

  later<target_outcomes> ask_all(http::call call) const {
    return calls_->all(run_, all_, call, patience_);
  }
  /// The answer of one: the next is asked only if it gives none.
  async<std::string> ask_one(http::call call) const { return calls_->any(run_, all_, call); }
  /// Like ask_one(), but gives each node more than the configured time.
  async<std::string> ask_one(http::call call, std::chrono::milliseconds extra_time) const {
    return calls_->any(run_, all_, call, extra_time);
  }
  /// The same, as an object: what a node answers has to be one.
  async<boost::json::object> ask_object(http::call call) const;

  /// errc::already_exists names "name".
  async<> create(std::string kind, std::string name, std::string document) const;
  async<> put(std::string kind, std::string name, std::string document) const;
  async<> erase(std::string kind, std::string name) const;
  /// Reads a document, lets `change` edit it, and writes it unless the configuration has changed
  /// meanwhile: then it begins anew, five times at most.
  async<> edit(std::string kind, std::string name,
               std::function<result<void>(boost::json::object&)> change) const;
  /// Makes all writes or none. Until all nodes are upgraded, it makes them one after another.
  async<> write_all(protocol::config_writes writes) const;
  /// Returns whether all nodes have what this version of the cluster has introduced.
  async<bool> has_version(std::uint32_t number) const;

  /// One document, of the first node that answers.
  async<boost::json::object> read(std::string kind, std::string name) const;
  /// Like read(), but returns an empty object if the document does not exist. The node first
  /// catches up with the cluster, because callers base changes on the answer.
  async<boost::json::object> read_if_there(std::string kind, std::string name) const;
  /// Like read_if_there(), for kinds whose documents can be empty.
  async<std::optional<boost::json::object>> read_document(std::string kind, std::string name) const;
  /// Fails only when no node answers, or the list is larger than can be answered as one.
  async<seen_objects> read_all(std::string kind) const;
  /// The same page by page, however long it is: list_objects().
  async<list_end> list(list_order order) const;

private:
  async<> write(http::call call, protocol::config_writes writes) const;
  async<> send_write(http::call call) const;
  async<> write_alone(const protocol::config_write& one) const;

  const member_calls* calls_ = nullptr;
  std::vector<member> all_;
  task_ptr run_; ///< null: none
  std::chrono::milliseconds patience_{0};
};

} // namespace custos::coordinator
