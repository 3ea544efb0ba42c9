#include "actors/coordinator/providers/provider_preparation.hpp"

#include "actors/coordinator/api/documents.hpp"
#include "actors/coordinator/api/shared.hpp"
#include "adapters/json/json.hpp"

namespace custos::coordinator {

namespace bj = boost::json;

async<bj::object> provider_to_change(const cluster_nodes& nodes, std::string name) {
  CUSTOS_CO_TRY(auto stored, co_await nodes.read_document("key-providers", name));
  if (stored)
    co_return *std::move(stored);
  co_return co_await nodes.read("key-providers", name); // This fails in the node's words.
}

async<bj::object> make_native_key(const cluster_nodes& nodes, std::string provider) {
  CUSTOS_CO_TRY(
      const auto answer,
      co_await nodes.ask_one({"POST", provider_admin_path(provider, "native-key"), "{}"}));
  CUSTOS_CO_TRY(auto made, json::parse_object(answer, body_bytes_max));
  bj::object out;
  CUSTOS_CO_TRY(out["id"], made.string("id", text_bytes_max));
  CUSTOS_CO_TRY(out["sealed_key"], made.string("sealed_key", text_bytes_max));
  CUSTOS_CO_TRY(out["created"], made.integer("created", 1, INT64_MAX / 2));
  co_return out;
}

} // namespace custos::coordinator
