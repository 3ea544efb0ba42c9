#include "runtime/node/node_era.hpp"

#include "adapters/http/undated_client.hpp"
#include "adapters/text/strings.hpp"
#include "cluster/store/era_file.hpp"
#include "messages/protocol/era/era_client.hpp"
#include "runtime/program/log.hpp"

namespace custos::runtime {

namespace {

constexpr std::chrono::seconds era_exchange_interval{5};

void log_era_problem(const error& e) {
  log_error("cluster.era", {{"field", e.field}, {"detail", e.message}});
}

} // namespace

node_era::node_era(const std::filesystem::path& data_dir, const cluster::cluster_keys& keys,
                   http::io_pool& pool, node_cluster& cluster)
    : id_(keys.cluster_id), ca_key_(keys.ca_key),
      signer_(protocol::era_signer_of(keys.ca_certificate)), pool_(pool), cluster_(cluster),
      memory_(cluster::era_file(data_dir, id_), log_era_problem) {}

result<std::unique_ptr<node_era>> node_era::open(const std::filesystem::path& data_dir,
                                                 const cluster::cluster_keys& keys,
                                                 http::io_pool& pool, node_cluster& cluster) {
  std::unique_ptr<node_era> out(new node_era(data_dir, keys, pool, cluster));
  http::client_options options;
  options.trusted_pem = keys.ca_certificate.pem();
  options.idle_timeout = era_exchange_interval / 2; // It would only hold up the peer's stop.
  CUSTOS_TRY(out->client_, http::create_undated_client(pool, std::move(options)));
  CUSTOS_CHECK(out->update());
  return out;
}

result<void> node_era::update(const protocol::era_facts& more) {
  const std::lock_guard guard(mutex_);
  const auto changes = memory_.changes();
  auto facts = memory_.facts_of(id_);
  facts.merge(more);
  CUSTOS_TRY(const auto own, protocol::sign_era(id_, facts, ca_key_));
  if (more.ended.empty())
    memory_.learn(own.proof); // A full disk must not stop the node here.
  else
    CUSTOS_CHECK(memory_.add(own));
  proofs_ = own.proof;
  if (const auto successor = memory_.successor_of(signer_, id_)) {
    proofs_.append(",").append(successor->proof);
    cluster_.end_service(protocol::ended_by(*successor));
  }
  updated_at_ = changes;
  has_news_ = true;
  return {};
}

void node_era::learn(std::string_view header) {
  memory_.learn(header, [this](const auto& era) { return era.signer == signer_; });
  if (memory_.changes() == updated_at_)
    return;
  if (const auto updated = update(); !updated)
    log_era_problem(updated.failure());
  else if (has_begun_)
    exchange();
}

std::string node_era::proofs(bool with_former_signers) const {
  std::string former;
  if (with_former_signers)
    for (const auto& one : memory_.all())
      if (former.empty() && one->id == id_ && one->signer != signer_ && !one->facts.ended.empty())
        former = "," + one->proof;
  const std::lock_guard guard(mutex_);
  return proofs_ + former;
}

http::handler node_era::around(http::handler rest) {
  return [this, rest = std::move(rest)](http::request&& request, http::responder respond) {
    if (const auto header = request.header_value(protocol::era_header); !header.empty())
      learn(header);
    const bool is_health_check = request.path == "/healthz";
    rest(std::move(request), [value = proofs(is_health_check),
                              respond = std::move(respond)](http::response answer) mutable {
      answer.headers.push_back({protocol::era_header, std::move(value)});
      respond(std::move(answer));
    });
  };
}

void node_era::exchange() {
  const auto others = cluster_.other_urls();
  has_news_ = others.empty(); // A node that has just joined knows no address yet.
  for (const auto& url : others) {
    http::call call("GET", url + "/healthz");
    call.timeout = era_exchange_interval;
    call.headers.push_back({protocol::era_header, proofs(false)});
    client_->send(std::move(call), [this](const result<http::response>& answer) {
      if (answer)
        learn(protocol::era_header_of(*answer));
      else
        has_news_ = true;
    });
  }
}

void node_era::keep_exchanging() {
  has_begun_ = true;
  if (has_news_ || !cluster_.has_all_links())
    exchange();
  auto next = pool_.after(era_exchange_interval, [this] { keep_exchanging(); });
  const std::lock_guard guard(mutex_);
  timer_ = std::move(next);
}

gateway::era_view node_era::view() const {
  gateway::era_view out{memory_.facts_of(id_), {}, memory_.successor_of(signer_, id_) != nullptr};
  for (const auto& one : memory_.all())
    if (one->signer == signer_ && one->id != id_ && !out.has_ended &&
        !memory_.successor_of(signer_, one->id))
      out.rivals.insert(one->id);
  return out;
}

result<void> node_era::end_other(const std::string& id) {
  if (id == id_ || !text::is_lower_hex(id, protocol::era_id_digits))
    return field_error(errc::invalid_argument, "id",
                       "expected the 32 hex digits of another cluster, as `custos status` shows");
  protocol::era_facts more;
  more.end(id, memory_.facts_of(id));
  CUSTOS_CHECK(update(more));
  exchange();
  return {};
}

} // namespace custos::runtime
