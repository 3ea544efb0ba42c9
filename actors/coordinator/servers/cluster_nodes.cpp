#include "actors/coordinator/servers/cluster_nodes.hpp"

#include "actors/coordinator/api/documents.hpp"
#include "actors/coordinator/changes/guard.hpp"
#include "adapters/http/encoding.hpp"
#include "adapters/json/json.hpp"
#include "adapters/json/member.hpp"
#include "messages/host_identity.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

constexpr unsigned edit_attempts_max = 5;
/// Documents of a list that is held and answered as one.
constexpr std::size_t whole_list_bytes_max = 64U << 20U;

std::string object_path(const std::string& kind, const std::string& name) {
  return "/config/v1/" + kind + "/" + http::percent_encoded(name);
}

protocol::config_writes one_write(const std::string& kind, const std::string& name,
                                  const std::string& document) {
  return {{object_kind_of(kind).value(), name, document}};
}

struct read_answer {
  bj::object document;
  std::int64_t revision = 0;
};

/// A node is asked, not trusted.
result<read_answer> read_answer_of(const result<std::string>& body) {
  if (!body)
    return body.failure();
  auto parsed = json::parse_any(*body, node_answer_bytes_max);
  auto* const answer = parsed ? parsed->if_object() : nullptr;
  auto* const object = answer == nullptr ? nullptr : answer->if_contains("object");
  const auto* const revision = answer == nullptr ? nullptr : answer->if_contains("revision");
  if (object == nullptr || !object->is_object() || revision == nullptr || !revision->is_int64())
    return make_error(errc::internal, "unexpected answer of a node: expected an object");
  return read_answer{std::move(object->get_object()), revision->get_int64()};
}

} // namespace

result<kept_object> seen_objects::named(std::string_view name, const char* field) const {
  const auto found = std::find_if(objects.begin(), objects.end(),
                                  [name](const auto& one) { return one.name == name; });
  if (found == objects.end())
    return no_such(field);
  return *found;
}

std::vector<cluster_nodes> cluster_nodes::each() const {
  std::vector<cluster_nodes> out;
  for (const auto& one : all_) {
    out.emplace_back(*calls_, std::vector<member>(1, one));
    out.back().run_ = run_;
    out.back().patience_ = patience_;
  }
  return out;
}

async<bj::object> cluster_nodes::ask_object(http::call call) const {
  CUSTOS_CO_TRY(const auto body, co_await ask_one(std::move(call)));
  CUSTOS_CO_TRY(auto answer, json::parse_any(body, node_answer_bytes_max));
  if (!answer.is_object())
    co_return make_error(errc::internal, "unexpected answer of a node: expected a JSON object");
  co_return std::move(answer.get_object());
}

async<> cluster_nodes::write(http::call call, protocol::config_writes writes) const {
  const guarded_action send = [this, &call] { return send_write(as_guarded(std::move(call))); };
  co_return co_await pass_guard(*this, std::move(writes), send);
}

async<> cluster_nodes::send_write(http::call call) const {
  name_operation(run_, call);
  const auto called = co_await calls_->in_turn(run_, all_, std::move(call));
  calls_->saw_revision(all_.front().cluster, called);
  if (auto failed = failure_of(target_outcomes(1, decisive(called))))
    co_return *std::move(failed);
  co_return result<void>();
}

async<> cluster_nodes::put(std::string kind, std::string name, std::string document) const {
  return write({"PUT", object_path(kind, name), document}, one_write(kind, name, document));
}

async<> cluster_nodes::erase(std::string kind, std::string name) const {
  return write({"DELETE", object_path(kind, name)}, one_write(kind, name, ""));
}

async<> cluster_nodes::create(std::string kind, std::string name, std::string document) const {
  http::call call("PUT", object_path(kind, name), document);
  call.headers.push_back({"If-None-Match", "*"});
  auto writes = one_write(kind, name, document);
  writes.front().expected = "";
  auto written = co_await write(std::move(call), std::move(writes));
  if (!written && written.failure().code == errc::already_exists)
    written = field_error(errc::already_exists, "name", "an object with that name already exists");
  co_return written;
}

async<> cluster_nodes::edit(std::string kind, std::string name,
                            std::function<result<void>(bj::object&)> change) const {
  const auto path = object_path(kind, name);
  for (unsigned attempt = 1;; ++attempt) {
    CUSTOS_CO_TRY(auto present, read_answer_of(co_await ask_one({"GET", path})));
    CUSTOS_CO_CHECK(change(present.document));
    http::call call("PUT", path, bj::serialize(present.document));
    call.headers.push_back({"If-Match", '"' + std::to_string(present.revision) + '"'});
    auto written =
        co_await write(std::move(call), one_write(kind, name, bj::serialize(present.document)));
    if (written || written.failure().code != errc::revision_conflict ||
        attempt == edit_attempts_max)
      co_return written;
  }
}

async<> cluster_nodes::write_alone(const protocol::config_write& one) const {
  const std::string kind(to_string(one.kind));
  if (one.document.empty())
    return erase(kind, one.name);
  if (!one.expected)
    return put(kind, one.name, one.document);
  if (one.expected->empty())
    return create(kind, one.name, one.document);
  return edit(kind, one.name, [&one](bj::object& stored) -> result<void> {
    if (protocol::digest_of_document(json::canonical(stored)) != one.expected)
      return make_error(errc::revision_conflict,
                        one.name + " has changed meanwhile. Repeat the command");
    stored = json::parsed_object(one.document).value_or(bj::object());
    return {};
  });
}

async<> cluster_nodes::write_all(protocol::config_writes writes) const {
  if (writes.empty())
    co_return result<void>();
  CUSTOS_CO_TRY(const bool takes_batches, co_await has_version(cluster_version_identities));
  if (takes_batches) {
    http::call post("POST", protocol::config_batch_path, protocol::encode_batch(writes));
    co_return co_await write(std::move(post), std::move(writes));
  }
  for (const auto& one : writes)
    CUSTOS_CO_CHECK(co_await write_alone(one));
  co_return result<void>();
}

async<bool> cluster_nodes::has_version(std::uint32_t number) const {
  CUSTOS_CO_TRY(const auto version, co_await read_if_there("cluster-version", "cluster"));
  co_return json::number_of(version, "number") >= number;
}

async<bj::object> cluster_nodes::read(std::string kind, std::string name) const {
  CUSTOS_CO_TRY(auto answer, read_answer_of(co_await ask_one({"GET", object_path(kind, name)})));
  co_return std::move(answer.document);
}

async<bj::object> cluster_nodes::read_if_there(std::string kind, std::string name) const {
  CUSTOS_CO_TRY(auto found, co_await read_document(std::move(kind), std::move(name)));
  co_return std::move(found).value_or(bj::object());
}

async<std::optional<bj::object>> cluster_nodes::read_document(std::string kind,
                                                              std::string name) const {
  http::call get("GET", object_path(kind, name));
  get.headers.push_back({"Custos-Consistency", "linearizable"});
  auto answer = read_answer_of(co_await ask_one(std::move(get)));
  if (answer)
    co_return std::optional(std::move(answer->document));
  if (answer.failure().code == errc::not_found)
    co_return std::optional<bj::object>();
  co_return answer.failure();
}

async<list_end> cluster_nodes::list(list_order order) const {
  order.nodes = all_;
  return list_objects([this](auto to, auto call) { return calls_->all(run_, to, call, patience_); },
                      std::move(order));
}

async<seen_objects> cluster_nodes::read_all(std::string kind) const {
  seen_objects seen;
  std::size_t size = 0;
  list_order order{{}, kind};
  order.each = [&](kept_object one) {
    size += one.document.size();
    seen.objects.push_back(std::move(one));
    return size <= whole_list_bytes_max;
  };
  CUSTOS_CO_TRY(auto end, co_await list(std::move(order)));
  if (!end.next.empty())
    co_return make_error(errc::too_large,
                         "expected less than " + std::to_string(whole_list_bytes_max >> 20U) +
                             " MiB of " + kind + " in one answer: the cluster's configuration/" +
                             kind + "?limit=N gives them page by page");
  seen.details = std::move(end.details);
  co_return seen;
}

} // namespace custos::coordinator
