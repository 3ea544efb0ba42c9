#include "runtime/coordinator/coordinator_era.hpp"

#include "actors/coordinator/api/contract.hpp"
#include "messages/protocol/cluster_report.hpp"
#include "messages/protocol/era/era_client.hpp"
#include "messages/protocol/key_list.hpp"
#include "runtime/program/log.hpp"

namespace custos::runtime {

namespace {

constexpr std::chrono::seconds era_question_time{2};

/// Returns whether a node answers this URL only for a caller that it accepts.
bool needs_accepted_key(std::string_view url) {
  return url.ends_with(protocol::cluster_report_path) || url.ends_with(protocol::key_list_path) ||
         url.find("/config/v1/") != std::string_view::npos;
}

/// Returns whether the call may be needed to enter the nodes of the new era in the inventory.
bool may_change_nodes(const http::request& request) {
  constexpr std::string_view clusters = "/api/custos/v1/clusters";
  const std::string_view path = request.path;
  return path == "/api/session" || path == clusters ||
         (path.starts_with(clusters) && path.find("/members") != std::string_view::npos);
}

} // namespace

coordinator_era::coordinator_era(const std::filesystem::path& data_dir,
                                 const std::vector<crypto::certificate>& anchors,
                                 std::shared_ptr<const coordinator::inventory> known)
    : memory_(std::make_shared<protocol::era_memory>(
          data_dir / "eras",
          [](const error& e) {
            log_error("coordinator.era", {{"field", e.field}, {"detail", e.message}});
          })),
      known_(std::move(known)) {
  for (const auto& one : anchors)
    signers_.insert(protocol::era_signer_of(one));
}

coordinator::member_client coordinator_era::towards_node(std::shared_ptr<http::client> plain) {
  return [this, client = protocol::with_eras(std::move(plain), memory_)](
             http::call call, http::client::callback done) {
    const bool proves_access = needs_accepted_key(call.url);
    client->send(std::move(call),
                 [this, proves_access, done = std::move(done)](result<http::response> answer) {
                   if (proves_access && answer && answer->status < 300)
                     if (const auto era = memory_->learn(protocol::era_header_of(*answer));
                         era && signers_.contains(era->signer)) {
                       const std::lock_guard guard(mutex_);
                       accepted_by_ = era->id;
                     }
                   done(std::move(answer));
                 });
  };
}

std::string coordinator_era::own_id() const {
  if (const std::lock_guard guard(mutex_); !accepted_by_.empty())
    return accepted_by_;
  for (const auto& cluster : known_->clusters())
    if (!cluster.own_id.empty())
      return cluster.own_id;
  return "";
}

std::optional<error> coordinator_era::ended() const {
  const auto id = own_id();
  for (const auto& signer : signers_)
    if (const auto successor = memory_->successor_of(signer, id))
      return protocol::ended_by(*successor);
  return std::nullopt;
}

std::string coordinator_era::own_proof() const {
  const auto id = own_id();
  std::string own;
  std::string successor;
  for (const auto& one : memory_->all())
    if (signers_.contains(one->signer) && one->id == id)
      own = one->proof;
    else if (signers_.contains(one->signer) && one->facts.has_ended(id))
      successor = "," + one->proof;
  return own.empty() ? own : own + successor;
}

void coordinator_era::ask_nodes(const node_source& nodes, const std::function<void()>& done) {
  bool is_due = false;
  {
    const std::lock_guard guard(mutex_);
    is_due = std::chrono::steady_clock::now() >= ask_again_at_;
  }
  const auto targets = is_due ? nodes() : std::vector<coordinator::fan_out_call::target>();
  if (targets.empty())
    return done();
  const auto waiting = std::make_shared<std::atomic<std::int64_t>>(std::ssize(targets));
  for (const auto& one : targets) {
    http::call call("GET", protocol::cluster_report_path);
    call.timeout = era_question_time;
    one.client(std::move(call), [this, waiting, done](const result<http::response>&) {
      if (ended() ? waiting->fetch_sub(1) != 1 : waiting->exchange(0) <= 0)
        return;
      {
        const std::lock_guard guard(mutex_);
        ask_again_at_ = std::chrono::steady_clock::now() + era_question_time;
      }
      done();
    });
  }
}

http::handler coordinator_era::around(node_source nodes, http::handler rest) {
  const auto serve = [this, rest = std::move(rest)](http::request&& request,
                                                    const http::responder& respond) {
    const auto why = ended();
    if (why && may_change_nodes(request))
      return rest(std::move(request), respond);
    const auto with_proof = [proof = own_proof(), respond](http::response answer) {
      if (!proof.empty())
        answer.headers.push_back({protocol::era_header, proof});
      respond(std::move(answer));
    };
    if (why)
      return with_proof(coordinator::contract_error(*why));
    rest(std::move(request), with_proof);
  };
  return [this, serve, nodes = std::move(nodes)](http::request&& request,
                                                 const http::responder& respond) {
    memory_->learn(request.header_value(protocol::era_header),
                   [this](const auto& era) { return signers_.contains(era.signer); });
    if (!ended())
      return serve(std::move(request), respond);
    ask_nodes(nodes, [serve, respond, kept = std::make_shared<http::request>(std::move(request))] {
      serve(std::move(*kept), respond);
    });
  };
}

} // namespace custos::runtime
