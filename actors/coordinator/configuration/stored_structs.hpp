#pragma once
// Reads and edits a cluster's configuration objects as the structs of messages/config.hpp.

#include "actors/coordinator/api/documents.hpp"
#include "actors/coordinator/servers/cluster_nodes.hpp"
#include "messages/configuration/config_codec.hpp"
#include "messages/configuration/editable.hpp"

#include <concepts>
#include <string>
#include <utility>

namespace custos::coordinator {

/// Returns the struct of a document that a node has listed.
template <class T>
T decode_stored(std::string_view document) {
  return cluster::decode_object<T>(stored_object(document));
}

/// Like cluster_nodes::edit(), but `change` gets a cluster::editable<T>. It returns either nothing
/// or a result<void>, and may be called several times.
template <class T, class Change>
async<> edit_stored(const cluster_nodes& nodes, std::string name, Change change) {
  auto change_document = [change =
                              std::move(change)](boost::json::object& document) -> result<void> {
    cluster::editable<T> object(document);
    if constexpr (std::same_as<decltype(change(object)), void>)
      change(object);
    else
      CUSTOS_CHECK(change(object));
    document = object.document();
    return {};
  };
  return nodes.edit(std::string(to_string(cluster::kind_of(T{}))), std::move(name),
                    std::move(change_document));
}

} // namespace custos::coordinator
