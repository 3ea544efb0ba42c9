#pragma once
// The envelopes in which nodes and the coordinator return configuration documents.

#include "messages/protocol/document.hpp"

namespace custos::protocol {

struct stored_document {
  std::string name;
  std::int64_t revision = 0;
  boost::json::object object; ///< Read this through messages/configuration/editable.hpp.
};
BOOST_DESCRIBE_STRUCT(stored_document, (), (name, revision, object))

struct document_page {
  std::vector<stored_document> objects;
  std::string next; ///< The name after which the next page begins. It is empty on the last page.
};
BOOST_DESCRIBE_STRUCT(document_page, (), (objects, next))

/// The members of a node's /config/v1/status that identify its configuration.
struct configuration_status {
  std::string cluster_id;
  std::int64_t revision = 0;
  std::string fingerprint;
};
BOOST_DESCRIBE_STRUCT(configuration_status, (), (cluster_id, revision, fingerprint))

} // namespace custos::protocol
