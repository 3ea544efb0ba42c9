#pragma once
// Changes of the configuration whose effect the nodes work out without making them.

#include "messages/protocol/document.hpp"

namespace custos::protocol {

struct previewed_object {
  std::string kind; ///< As in a path, such as "base-images".
  std::string name;
  std::optional<boost::json::object> object = {}; ///< An object that is erased has no document.
};
BOOST_DESCRIBE_STRUCT(previewed_object, (), (kind, name, object))

struct preview_request {
  std::vector<previewed_object> put;
  std::optional<std::vector<previewed_object>> erase = {};
};
BOOST_DESCRIBE_STRUCT(preview_request, (), (put, erase))

} // namespace custos::protocol
