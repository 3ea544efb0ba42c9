#include "actors/coordinator/api/openapi.hpp"

#include "actors/coordinator/api/contract_type.hpp"
#include "actors/coordinator/api/operations.hpp"
#include "adapters/text/strings.hpp"

#include <algorithm>
#include <boost/algorithm/string/case_conv.hpp>
#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

constexpr std::string_view schemas = "#/components/schemas/";

bj::object described(std::string_view text) {
  return {{"description", text}};
}

/// Names of structures hold colons, which references may not.
std::string schema_name(std::string_view name) {
  std::string out(name);
  std::replace(out.begin(), out.end(), ':', '.');
  return out;
}

bj::object reference(std::string_view name) {
  return {{"$ref", std::string(schemas) + schema_name(name)}};
}

bj::object schema_of(std::string_view spelled) {
  const auto type = read_type(spelled);
  switch (type.is) {
  case contract_type::form::list:
    return {{"type", "array"}, {"items", schema_of(type.item)}};
  case contract_type::form::set:
    return {{"type", "array"}, {"items", schema_of(type.item)}, {"uniqueItems", true}};
  case contract_type::form::map:
    return {{"type", "object"}, {"additionalProperties", schema_of(type.item)}};
  case contract_type::form::one:
    break;
  }
  const auto name = type.item;
  if (name == "string" || name == "id")
    return {{"type", "string"}};
  if (name == "secret")
    return {{"type", "string"}, {"format", "password"}};
  if (name == "base64")
    return {{"type", "string"}, {"contentEncoding", "base64"}};
  if (name == "datetime")
    return {{"type", "string"}, {"format", "date-time"}};
  if (name == "boolean" || name == "integer")
    return {{"type", name}};
  return reference(name);
}

bj::object schema_of_structure(const bj::object& members) {
  bj::object properties;
  bj::array required;
  for (const auto& [name, type] : members) {
    properties[name] = schema_of(type.get_string());
    if (!type.get_string().ends_with('?'))
      required.emplace_back(name);
  }
  bj::object out{{"type", "object"}, {"properties", std::move(properties)}};
  if (!required.empty())
    out["required"] = std::move(required);
  return out;
}

bj::object components_of(const bj::object& contract) {
  const bj::object message{
      {"id", "string"}, {"default_message", "string"}, {"args", "list<string>"}};
  bj::object out{{"com.vmware.vapi.std.LocalizableMessage", schema_of_structure(message)},
                 {"Error", schema_of_structure(
                               {{"error_type", "string"},
                                {"messages", "list<com.vmware.vapi.std:LocalizableMessage>"}})}};
  for (const auto& [name, members] : contract.at("structures").as_object())
    out[schema_name(name)] = schema_of_structure(members.as_object());
  for (const auto& [name, values] : contract.at("enumerations").as_object())
    out[schema_name(name)] = bj::object{{"type", "string"}, {"enum", values}};
  return out;
}

std::vector<std::string_view> segments_of(std::string_view path) {
  std::vector<std::string_view> out;
  while (!path.empty()) {
    path.remove_prefix(1); // the slash
    const auto end = std::min(path.find('/'), path.size());
    if (end != 0)
      out.push_back(path.substr(0, end));
    path.remove_prefix(end);
  }
  return out;
}

bool same_path(std::string_view a, std::string_view b) {
  const auto left = segments_of(a);
  const auto right = segments_of(b);
  return std::equal(left.begin(), left.end(), right.begin(), right.end(),
                    [](std::string_view l, std::string_view r) {
                      return l == r || (l.starts_with('{') && r.starts_with('{'));
                    });
}

/// Operations of the contract that one route serves.
class served {
public:
  served(const bj::object& contract) : structures_(contract.at("structures").as_object()) {}

  void add(const bj::object& operation) {
    const auto text = [&operation](std::string_view name) {
      return std::string_view(operation.at(name).as_string());
    };
    const auto& dispatch = operation.at("dispatch").as_object();
    if (const auto* const action = dispatch.if_contains("action"); action != nullptr)
      actions_.push_back(*action);
    else
      plain_ = true;
    names_.emplace_back(text("operation"));
    const bool task = text("task") == "TASK_ONLY";
    if (task)
      parameter("vmw-task", "query", {{"type", "boolean"}}, false);
    for (const auto& [name, type] : operation.at("input").as_object())
      add_input(operation, name, type.as_string());
    answers_.push_back(answer_of(text("operation"), text("output"), task));
    has_task_ = has_task_ || task;
  }

  void describe(bj::object& route) {
    if (!actions_.empty())
      parameter("action", "query", {{"type", "string"}, {"enum", std::move(actions_)}}, !plain_);
    route["parameters"] = std::move(parameters_);
    route["x-custos-operations"] = std::move(names_);
    if (!bodies_.empty())
      route["requestBody"] = bj::object{{"content", content_of(std::move(bodies_))}};
    bj::object done = described("Done");
    done["content"] = content_of(std::move(answers_));
    bj::object failed = described("An error");
    failed["content"] = content_of({reference("Error")});
    bj::object responses{{"2XX", std::move(done)}, {"default", std::move(failed)}};
    if (has_task_) {
      bj::object begun = described("With vmw-task: the id of the task that was begun");
      begun["content"] = content_of({schema_of("id")});
      responses["202"] = std::move(begun);
    }
    route["responses"] = std::move(responses);
  }

private:
  static bj::object content_of(bj::array of) {
    bj::value schema = of.size() == 1 ? of.front() : bj::object{{"oneOf", std::move(of)}};
    return {{"application/json", bj::object{{"schema", std::move(schema)}}}};
  }

  void parameter(std::string_view name, std::string_view in, bj::object schema, bool required) {
    const bool known = std::any_of(parameters_.begin(), parameters_.end(), [name](const auto& p) {
      return p.as_object().at("name").as_string() == name;
    });
    if (!known)
      parameters_.push_back(bj::object{
          {"name", name}, {"in", in}, {"required", required}, {"schema", std::move(schema)}});
  }

  void add_input(const bj::object& operation, std::string_view name, std::string_view type) {
    const auto& path = operation.at("path").as_string();
    const auto* const body = operation.at("body").if_string();
    const auto* const query = operation.at("query").as_object().if_contains(name);
    if (path.find('{' + std::string(name) + '}') != bj::string::npos)
      return parameter(name, "path", schema_of(type), true);
    if (body != nullptr && *body == name)
      return static_cast<void>(bodies_.push_back(schema_of(type)));
    const auto read = read_type(type);
    const bool required = !read.optional;
    if (query != nullptr)
      return parameter(query->as_string(), "query", schema_of(type), required);
    // A structure without a body: its members are parameters.
    const auto* const members = structures_.if_contains(read.item);
    if (members == nullptr)
      return parameter(name, "query", schema_of(type), required);
    for (const auto& [member, of] : members->as_object())
      parameter(member, "query", schema_of(of.as_string()), false);
  }

  /// The contract tells of a task only its id; what it results in is said by its structures.
  [[nodiscard]] bj::object answer_of(std::string_view operation, std::string_view output,
                                     bool task) const {
    if (output == "void")
      return {{"type", "null"}};
    if (!task)
      return schema_of(output);
    const auto type = type_of_task_result(operation, structures_);
    return type.empty() ? bj::object() : schema_of(type);
  }

  const bj::object& structures_;
  bj::array actions_, names_, parameters_, bodies_, answers_;
  bool plain_ = false;
  bool has_task_ = false;
};

/// Describes the rows of one route. A caller needs any one of a row's privileges.
bj::array described_rows(const std::vector<const operation*>& rows) {
  bj::array out;
  for (const auto* const one : rows) {
    bj::array any_of;
    if (one->needed.how == requirement::kind::privileged)
      any_of.emplace_back(to_string(one->needed.what));
    if (one->needed.admits_operators)
      any_of.emplace_back(to_string(privilege::approve_hosts));
    bj::object described;
    described["action"] = one->action;
    described["dry_run"] = one->is_dry_run;
    described["open"] = one->needed.how == requirement::kind::nothing;
    described["privileges"] = std::move(any_of);
    described["summary"] = one->summary;
    out.emplace_back(std::move(described));
  }
  return out;
}

} // namespace

std::string openapi_document(const gateway::router& routes, std::string_view contract,
                             const operations* table) {
  auto document = bj::parse(routes.openapi("Custos coordinator")).as_object();
  const auto known = bj::parse(contract).as_object();
  bj::object paths;
  for (auto& [path, methods] : document.at("paths").as_object()) {
    std::string shown(path);
    for (auto& [method, about] : methods.as_object()) {
      const auto* const own = table != nullptr
                                  ? table->find(boost::to_upper_copy(std::string(method)), path, "")
                                  : nullptr;
      if (own != nullptr && own->changes() && own->action.empty())
        about.as_object()["x-custos-audit-action"] = own->name;
      if (table != nullptr)
        about.as_object()["x-custos-variants"] =
            described_rows(table->rows_of(boost::to_upper_copy(std::string(method)), path));
      served operations(known);
      bool any = false;
      for (const auto& one : known.at("operations").as_array()) {
        const auto& operation = one.as_object();
        const std::string of_contract = "/api" + std::string(operation.at("path").as_string());
        if (text::lower_case(operation.at("method").as_string()) != method ||
            !same_path(of_contract, path))
          continue;
        shown = of_contract.ends_with('/') ? of_contract.substr(0, of_contract.size() - 1)
                                           : of_contract;
        operations.add(operation);
        any = true;
      }
      if (any)
        operations.describe(about.as_object());
    }
    auto& entry = paths[shown];
    if (!entry.is_object())
      entry.emplace_object();
    for (auto& [method, about] : methods.as_object())
      entry.as_object()[method] = std::move(about);
  }
  document["paths"] = std::move(paths);
  document["components"] = bj::object{{"schemas", components_of(known)}};
  return bj::serialize(document);
}

} // namespace custos::coordinator
