#include "actors/coordinator/vapi/contract_calls.hpp"

#include "actors/coordinator/api/documents.hpp"
#include "adapters/http/query.hpp"
#include "adapters/json/json.hpp"
#include "adapters/json/member.hpp"
#include "adapters/json/wiped.hpp"

#include <algorithm>

namespace custos::coordinator::vapi {

namespace bj = boost::json;

namespace {

/// Sessions, tasks, and the lists of clusters and hosts: written like the contract, which lacks
/// them.
constexpr std::string_view beside_the_contract = R"({
  "operations": [
    {"operation": "com.vmware.cis:Session.create", "method": "POST", "path": "/session",
     "output": "secret"},
    {"operation": "com.vmware.cis:Session.get", "method": "GET", "path": "/session",
     "output": "com.vmware.cis.session:Info"},
    {"operation": "com.vmware.cis:Session.delete", "method": "DELETE", "path": "/session",
     "output": "void"},
    {"operation": "com.vmware.cis:Tasks.get", "method": "GET", "path": "/cis/tasks/{task}",
     "input": {"task": "id", "spec": "com.vmware.cis:Tasks.GetSpec?"},
     "output": "com.vmware.cis.task:Info"},
    {"operation": "com.vmware.cis:Tasks.list", "method": "POST", "path": "/cis/tasks", "body": "*",
     "dispatch": {"action": "list"},
     "input": {"filter_spec": "com.vmware.cis:Tasks.FilterSpec?",
               "result_spec": "com.vmware.cis:Tasks.GetSpec?"},
     "output": "map<id,com.vmware.cis.task:Info>"},
    {"operation": "com.vmware.cis:Tasks.cancel", "method": "POST", "path": "/cis/tasks/{task}",
     "dispatch": {"action": "cancel"}, "input": {"task": "id"}, "output": "void"},
    {"operation": "com.vmware.vcenter:Cluster.list", "method": "GET", "path": "/vcenter/cluster",
     "input": {"filter": "com.vmware.vcenter:Cluster.FilterSpec?"},
     "output": "list<com.vmware.vcenter:Cluster.Summary>"},
    {"operation": "com.vmware.vcenter:Cluster.get", "method": "GET",
     "path": "/vcenter/cluster/{cluster}", "input": {"cluster": "id"},
     "output": "com.vmware.vcenter:Cluster.Info"},
    {"operation": "com.vmware.vcenter:Host.list", "method": "GET", "path": "/vcenter/host",
     "input": {"filter": "com.vmware.vcenter:Host.FilterSpec?"},
     "output": "list<com.vmware.vcenter:Host.Summary>"}],
  "structures": {
    "com.vmware.vcenter:Cluster.FilterSpec": {"clusters": "set<id>?", "names": "set<string>?"},
    "com.vmware.vcenter:Cluster.Info": {"name": "string", "resource_pool": "id"},
    "com.vmware.vcenter:Cluster.Summary": {
      "cluster": "id", "name": "string", "ha_enabled": "boolean", "drs_enabled": "boolean"},
    "com.vmware.vcenter:Host.FilterSpec": {
      "hosts": "set<id>?", "names": "set<string>?", "clusters": "set<id>?",
      "connection_states": "set<string>?"},
    "com.vmware.vcenter:Host.Summary": {
      "host": "id", "name": "string", "connection_state": "string", "power_state": "string?"},
    "com.vmware.cis.session:Info": {
      "user": "string", "created_time": "datetime", "last_accessed_time": "datetime"},
    "com.vmware.cis:Tasks.GetSpec": {"return_all": "boolean?", "exclude_result": "boolean?"},
    "com.vmware.cis:Tasks.FilterSpec": {
      "tasks": "set<id>?", "services": "set<id>?", "operations": "set<id>?", "status": "set<id>?",
      "targets": "set<com.vmware.vapi.std.dynamic_ID>?", "users": "set<string>?"},
    "com.vmware.vapi.std.dynamic_ID": {"type": "string", "id": "id"},
    "com.vmware.cis.task:Progress": {
      "total": "integer", "completed": "integer",
      "message": "com.vmware.vapi.std:LocalizableMessage"},
    "com.vmware.cis.task:Info": {
      "progress": "com.vmware.cis.task:Progress?",
      "description": "com.vmware.vapi.std:LocalizableMessage", "service": "id", "operation": "id",
      "parent": "id?", "target": "com.vmware.vapi.std.dynamic_ID?", "status": "string",
      "cancelable": "boolean", "error": "error?", "start_time": "datetime?",
      "end_time": "datetime?", "user": "string?"}}})";
constexpr std::string_view task_type = "com.vmware.cis.task:Info";
constexpr std::string_view task_suffix = "$task";

bj::object own() {
  return bj::parse(beside_the_contract).as_object();
}

bj::object all_structures(std::string_view contract) {
  auto out = bj::parse(contract).at("structures").as_object();
  const auto besides = own();
  for (const auto& [name, members] : besides.at("structures").as_object())
    out[name] = members;
  return out;
}

bj::object object_of(const bj::object& from, std::string_view name) {
  const auto* const v = from.if_contains(name);
  return v == nullptr ? bj::object() : v->as_object();
}

bool has_control_character(std::string_view text) {
  return std::any_of(text.begin(), text.end(),
                     [](char c) { return static_cast<unsigned char>(c) < 0x20 || c == 0x7F; });
}

/// A value as one step of a path that has been decoded: it cannot lead elsewhere, nor pass for the
/// place of the next value.
result<void> fill_step(std::string& path, std::string_view name, const bj::value& v) {
  const auto text = v.is_string() ? std::string_view(v.get_string()) : std::string_view();
  if (text.empty() || text.size() > text_bytes_max || text == "." || text == ".." ||
      text.find_first_of("/{}") != std::string_view::npos || has_control_character(text))
    return field_error(errc::invalid_argument, '/' + std::string(name), "expected an identifier");
  const auto step = '{' + std::string(name) + '}';
  path.replace(path.find(step), step.size(), text);
  return {};
}

/// Scalars and sets of them; the members of a structure are parameters of their own.
result<void> add_parameter(http::request& to, std::string_view name, const bj::value& v) {
  if (const auto* const members = v.if_object()) {
    for (const auto& [member, one] : *members)
      CUSTOS_CHECK(add_parameter(to, member, one));
    return {};
  }
  if (const auto* const list = v.if_array()) {
    for (const auto& one : *list)
      CUSTOS_CHECK(add_parameter(to, name, one));
    return {};
  }
  const auto text = v.is_string() ? std::string(v.get_string()) : bj::serialize(v);
  if (has_control_character(text))
    return field_error(errc::invalid_argument, '/' + std::string(name),
                       "expected no control characters");
  const auto [found, is_first] = to.query.emplace(name, text);
  if (!is_first)
    found->second.append(1, http::between_values).append(text);
  return {};
}

} // namespace

contract_calls::contract_calls(std::string_view contract) : values_(all_structures(contract)) {
  for (const auto& table : {bj::parse(contract).as_object(), own()})
    for (const auto& one : table.at("operations").as_array())
      add(one.as_object());
}

void contract_calls::add(const bj::object& operation) {
  const auto name = json::text_of(operation, "operation");
  const auto canonical = canonical_name(name);
  const auto dot = canonical.rfind('.');
  const bool is_task = json::text_of(operation, "task") == "TASK_ONLY";
  rest_call c;
  c.method = json::text_of(operation, "method");
  c.path = json::text_of(operation, "path");
  c.body = json::text_of(operation, "body");
  c.query = object_of(operation, "query");
  c.dispatch = object_of(operation, "dispatch");
  c.input = object_of(operation, "input");
  c.output = json::text_of(operation, "output");
  if (is_task) {
    c.dispatch["vmw-task"] = "true";
    c.task_result = type_of_task_result(name, values_.structures());
  }
  services_[canonical.substr(0, dot)].emplace(
      canonical.substr(dot + 1) + std::string(is_task ? task_suffix : ""), std::move(c));
}

const rest_call* contract_calls::find(std::string_view service, std::string_view operation) const {
  const auto known = services_.find(service);
  if (known == services_.end())
    return nullptr;
  const auto found = known->second.find(operation);
  return found == known->second.end() ? nullptr : &found->second;
}

result<void> contract_calls::fill(http::request& request, const rest_call& call,
                                  const bj::object& input) const {
  CUSTOS_TRY(auto given, values_.plain_members(call.input, input, "", json::wiped_storage()));
  request.method = call.method;
  request.path = "/api" + call.path;
  request.query.clear();
  request.body.clear();
  for (const auto& [name, value] : call.dispatch)
    request.query.emplace(name, value.as_string());
  for (const auto& [name, type] : call.input) {
    if (call.path.find('{' + std::string(name) + '}') == std::string::npos)
      continue;
    CUSTOS_CHECK(fill_step(request.path, name, given[name]));
    given.erase(name);
  }
  if (call.body == "*") {
    request.body = json::wiped_text_of(given);
    return {};
  }
  for (const auto& [name, value] : given)
    if (call.body == name)
      request.body = json::wiped_text_of(value);
    else
      CUSTOS_CHECK(add_parameter(request, name, value));
  return {};
}

result<bj::value> contract_calls::output(const rest_call& call, const std::string& body) const {
  if (call.output == "void")
    return bj::value();
  CUSTOS_TRY(const auto plain, json::parse_any(body));
  if (call.output == task_type)
    return task_value(plain);
  if (read_type(call.output).item != task_type)
    return values_.typed(call.output, plain);
  if (!plain.is_object())
    return make_error(errc::internal, "an answer is no map of tasks");
  bj::array entries;
  for (const auto& [id, task] : plain.as_object()) {
    CUSTOS_TRY(auto value, task_value(task));
    entries.push_back(structure("map-entry", {{"key", id}, {"value", std::move(value)}}));
  }
  return bj::value(std::move(entries));
}

result<bj::value> contract_calls::task_value(const bj::value& plain) const {
  CUSTOS_TRY(auto out, values_.typed(task_type, plain));
  const auto& told = plain.as_object();
  const auto service = json::text_of(told, "service");
  const auto operation = json::text_of(told, "operation") + std::string(task_suffix);
  auto& members =
      out.as_object().at("STRUCTURE").as_object().at(canonical_name(task_type)).as_object();
  members["operation"] = operation;
  // What it results in is of the type that the operation has.
  members["result"] = optional(nullptr);
  const auto* const call = find(service, operation);
  const auto* const result = told.if_contains("result");
  if (call != nullptr && !call->task_result.empty() && result != nullptr) {
    CUSTOS_TRY(members["result"], values_.typed(call->task_result + "?", *result));
  }
  return out;
}

} // namespace custos::coordinator::vapi
