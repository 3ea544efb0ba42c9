#pragma once
// The demo's build compiles these headers and templates once, instead of in every batch. Nothing
// here is ever called, and a type that is missing from the lists only costs time.

#include "actors/audit/reading.hpp"
#include "actors/gateway/serving/router.hpp"
#include "adapters/async/async.hpp"
#include "adapters/crypto/x509.hpp"
#include "adapters/eventlog/eventlog.hpp"
#include "adapters/files/files.hpp"
#include "adapters/http/http.hpp"
#include "adapters/jose/jose.hpp"
#include "adapters/json/member.hpp"
#include "adapters/rocksdb/kv_store.hpp"
#include "adapters/tpm/structures.hpp"
#include "messages/interfaces.hpp"
#include "messages/protocol/host_report.hpp"
#include "messages/protocol/impact/impact.hpp"

#include <boost/asio.hpp>
#include <boost/json.hpp>
#include <CLI/CLI.hpp>
#include <future>

namespace custos::shared_code {

template <class T>
void use_value(T* one = nullptr) {
  T moved(std::move(*one));
  *one = std::move(moved);
  if constexpr (std::is_copy_constructible_v<T>) {
    const T copy(*one);
    *one = copy;
  }
}

template <class T>
void use_result(T* one = nullptr) {
  use_value(one);
  result<T> made(std::move(*one));
  result<T> failed{error()};
  const result<T> moved(std::move(failed));
  (void)(made && &*made == &*moved && &made.failure() == &moved.failure());
  *one = *std::move(made);
  (void)std::move(made).failure();
}

template <class T>
void use_optional(T* one = nullptr) {
  std::optional<T> made(std::move(*one));
  std::optional<T> copy(std::as_const(*one));
  copy = std::optional<T>(std::nullopt);
  copy = std::optional<T>();
  copy = std::move(*one);
  (void)(made && &*made == &*std::as_const(copy));
  use_result(&made);
}

template <class T>
void use_vector(T* one = nullptr) {
  std::vector<T> all{*one};
  all.reserve(1);
  all.push_back(*one);
  all.push_back(std::move(*one));
  all.insert(all.end(), all.cbegin(), all.cend());
  all.erase(all.begin(), all.end());
  use_result(&all);
}

template <class T>
void use_map(std::map<std::string, T>* all = nullptr) {
  const std::string key;
  (*all)[key] = (*all)[std::string()];
  (void)(all->find(key) == std::as_const(*all).find(key));
  all->erase(key);
  use_value(all);
}

template <class... T>
void use_values() {
  (use_value<T>(), ...);
}

template <class... T>
void use_results() {
  (use_result<T>(), ...);
}

template <class... T>
void use_optionals() {
  (use_optional<T>(), ...);
}

template <class... T>
void use_vectors() {
  (use_vector<T>(), ...);
}

inline void use_types() {
  use_values<result<void>, config_snapshot, key_provider, base_image, host_boots, audit_record,
             config_command, evidence, rekey_record, host_status, cluster_status, http::call,
             http::client_options, rocksdb::write_batch, protocol::host_report,
             protocol::change_impact, gateway::route>();
  use_results<bool, int, std::int64_t, std::uint32_t, std::uint64_t, std::string,
              std::span<const std::uint8_t>, crypto::secret_bytes, crypto::key, crypto::certificate,
              crypto::hash_alg, json::object, boost::json::value, boost::json::object,
              boost::json::array, http::response, http::url, http::tls_identity,
              std::shared_ptr<http::client>, eventlog::parsed_log, audit::record_page,
              audit::record_query, tpm::public_area>();
  use_optionals<bool, std::int64_t, std::string, bytes, json::object, boost::json::object,
                host_verdict>();
  use_vectors<std::uint8_t, std::uint32_t, std::string, std::string_view, bytes, json::value,
              std::filesystem::path, std::pair<std::string, std::string>, crypto::certificate,
              http::header, rocksdb::kv_entry>();
  use_map<std::string>();
  use_map<std::int64_t>();
  use_map<std::uint64_t>();
  use_map<std::vector<std::string>>();
}

inline void use_options(CLI::App& app, std::string& text, std::vector<std::string>& texts,
                        std::uint32_t& number, bool& flag) {
  app.add_option("", text, "");
  app.add_option("", texts, "");
  app.add_option("", number, "")->check(CLI::Range(0, 1));
  app.add_flag("", flag);
}

inline void use_actor(caf::event_based_actor* self, const caf::actor& other) {
  self->send(other, tick{});
  self->send(other, error());
  self->delayed_send(other, std::chrono::seconds(1), tick{});
}

inline async<http::response> use_coroutines(async<void> (*first)(),
                                            async<boost::json::value> (*second)()) {
  (void)co_await first();
  (void)co_await second();
  co_return error();
}

} // namespace custos::shared_code
