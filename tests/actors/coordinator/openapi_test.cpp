// The document that describes the coordinator's API, against the contract that it has to keep.

#include "actors/coordinator/api/openapi.hpp"
#include "tests/actors/coordinator/fixture.hpp"

#include <set>

namespace custos::coordinator {
namespace {

using test::coordinator_fixture;
namespace bj = boost::json;

std::string lower(std::string text) {
  for (auto& c : text)
    c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  return text;
}

class openapi : public coordinator_fixture {
protected:
  const bj::object contract = bj::parse(contract_text()).as_object();
  const bj::object document =
      bj::parse(openapi_document(api->routes(), contract_text())).as_object();

  /// What of an operation of the contract is not in the document; empty: it is there.
  [[nodiscard]] std::string missing(const bj::object& operation) const {
    std::string path = "/api" + std::string(operation.at("path").as_string());
    if (path.ends_with('/'))
      path.pop_back();
    const auto* const methods = document.at("paths").as_object().if_contains(path);
    const auto method = lower(std::string(operation.at("method").as_string()));
    const auto* const found =
        methods == nullptr ? nullptr : methods->as_object().if_contains(method);
    if (found == nullptr)
      return "no route";
    std::set<std::string> names;
    if (const auto* const list = found->as_object().if_contains("parameters"); list != nullptr)
      for (const auto& p : list->as_array())
        names.emplace(p.at("name").as_string());
    for (const auto& [name, type] : operation.at("input").as_object())
      if (path.find("{" + std::string(name) + "}") != std::string::npos &&
          !names.contains(std::string(name)))
        return "no parameter " + std::string(name);
    for (const auto& [name, of] : operation.at("query").as_object())
      if (!names.contains(std::string(of.as_string())))
        return "no parameter " + std::string(of.as_string());
    if (!operation.at("dispatch").as_object().empty() && !names.contains("action"))
      return "no parameter action";
    if (operation.at("body").is_string() && !found->as_object().contains("requestBody"))
      return "no body";
    return "";
  }
};

TEST_F(openapi, has_every_operation_of_the_contract) {
  std::string all;
  for (const auto& one : contract.at("operations").as_array())
    if (const auto why = missing(one.as_object()); !why.empty())
      all += std::string(one.at("operation").as_string()) + ": " + why + "\n";
  EXPECT_EQ(all, "");
  EXPECT_EQ(contract.at("operations").as_array().size(), 75U);
}

/// Every reference in a value, wherever it stands.
void collect(const bj::value& v, std::set<std::string>& out) {
  if (v.is_array())
    for (const auto& one : v.get_array())
      collect(one, out);
  if (!v.is_object())
    return;
  for (const auto& [name, one] : v.get_object())
    if (name == "$ref")
      out.emplace(one.as_string());
    else
      collect(one, out);
}

TEST_F(openapi, refers_to_structures_that_are_there) {
  std::set<std::string> references;
  collect(document, references);
  EXPECT_GT(references.size(), 50U);
  const auto& schemas = document.at("components").at("schemas").as_object();
  for (const auto& one : references) {
    const std::string prefix = "#/components/schemas/";
    ASSERT_EQ(one.rfind(prefix, 0), 0U);
    EXPECT_TRUE(schemas.contains(one.substr(prefix.size()))) << one;
  }
}

TEST_F(openapi, has_every_route) {
  std::size_t operations = 0;
  for (const auto& [path, methods] : document.at("paths").as_object())
    operations += methods.as_object().size();
  std::set<std::string> routes; // some are there with and without a slash at the end
  for (const auto& r : api->routes().routes())
    routes.insert(r.method + " " + r.pattern.substr(0, r.pattern.find_last_not_of('/') + 1));
  EXPECT_EQ(operations, routes.size());
}

TEST_F(openapi, is_open_to_everybody) {
  http::request r;
  r.method = "GET";
  r.path = "/openapi.json";
  std::string body;
  api->handle(std::move(r), [&body](const http::response& a) { body = a.body; });
  bj::value answered = bj::parse(body);
  std::size_t audit_actions = 0;
  for (auto& of_path : answered.as_object().at("paths").as_object())
    for (auto& of_method : of_path.value().as_object()) {
      audit_actions += of_method.value().as_object().erase("x-custos-audit-action");
      EXPECT_EQ(of_method.value().as_object().erase("x-custos-variants"), 1U) << of_path.key();
    }
  EXPECT_GT(audit_actions, 0U);
  EXPECT_EQ(answered, bj::value(document));
}

} // namespace
} // namespace custos::coordinator
