#include "actors/coordinator/api/documents.hpp"

#include "messages/causes.hpp"

#include <boost/json.hpp>

namespace custos::coordinator {

result<std::vector<std::string>> read_texts(json::object& o, std::string_view name,
                                            std::size_t texts_max, std::size_t bytes_max,
                                            bool optional) {
  CUSTOS_TRY(const auto items, o.array(name, texts_max, optional));
  std::vector<std::string> out;
  for (const auto& item : items) {
    CUSTOS_TRY(auto text, item.as_string(bytes_max));
    out.push_back(std::move(text));
  }
  return out;
}

boost::json::object stored_object(std::string_view document) {
  boost::system::error_code failed;
  auto parsed = boost::json::parse(document, failed);
  return parsed.is_object() ? std::move(parsed.get_object()) : boost::json::object();
}

error bad_object_name(std::string_view field) {
  return field_error(errc::invalid_argument, std::string(field),
                     "expected 1-128 characters of A-Z a-z 0-9 . _ -, the first a letter or digit");
}

error no_such(std::string field) {
  return no_such_object(std::move(field), "there is none of that name");
}

} // namespace custos::coordinator
