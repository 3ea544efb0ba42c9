// The tasks that the coordinator runs (com.vmware.cis.tasks).

#include "actors/coordinator/actor_calls.hpp"
#include "actors/coordinator/actor_store.hpp"
#include "actors/coordinator/api/documents.hpp"
#include "actors/coordinator/api/filter.hpp"
#include "actors/coordinator/history/host_history.hpp"
#include "actors/coordinator/rooms.hpp"
#include "actors/coordinator/tasks/task_objects.hpp"
#include "adapters/http/query.hpp"
#include "adapters/json/json.hpp"
#include "messages/causes.hpp"

#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;
using p = privilege;

namespace {

constexpr std::size_t names_max = 1000;

/// The sets of com.vmware.cis.Tasks.FilterSpec, but targets, which are structures in a body.
struct named_set {
  const char* name;
  task_filter::names task_filter::*set;
};
constexpr named_set named_sets[] = {{"tasks", &task_filter::tasks},
                                    {"services", &task_filter::services},
                                    {"operations", &task_filter::operations},
                                    {"status", &task_filter::states},
                                    {"users", &task_filter::users}};

result<task_filter::names> names_in(json::object& o, std::string_view name) {
  CUSTOS_TRY(const auto names, read_texts(o, name, names_max, text_bytes_max, true));
  return task_filter::names(names.begin(), names.end());
}

struct task_question {
  task_filter filter;
  bool results = true;
};

/// {"filter_spec": {...}, "result_spec": {...}}, both optional.
result<task_question> question_of(std::string_view body) {
  task_question out;
  CUSTOS_TRY(auto spec, filter_body(body));
  CUSTOS_TRY(auto filter, spec.optional_child("filter_spec"));
  if (filter) {
    for (const auto& [name, set] : named_sets) {
      CUSTOS_TRY(out.filter.*set, names_in(*filter, name));
    }
    CUSTOS_TRY(const auto targets, filter->array("targets", names_max, true));
    for (const auto& item : targets) {
      CUSTOS_TRY(auto target, item.as_object());
      CUSTOS_CHECK([&]() -> result<void> {
        CUSTOS_TRY(const auto type, target.string("type", text_bytes_max));
        CUSTOS_TRY(auto id, target.string("id", text_bytes_max));
        out.filter.clusters.insert(std::move(id));
        return target.finish();
      }());
    }
    CUSTOS_CHECK(filter->finish());
  }
  CUSTOS_TRY(auto shown, spec.optional_child("result_spec"));
  if (shown) {
    // There is no more to tell than what is always told.
    if (const auto all = shown->optional_boolean("return_all"); !all)
      return all.failure();
    CUSTOS_TRY(const auto without, shown->optional_boolean("exclude_result"));
    out.results = !without.value_or(false);
    CUSTOS_CHECK(shown->finish());
  }
  CUSTOS_CHECK(spec.finish());
  return out;
}

/// Results hold what was read with the privileges of whoever began the task.
task_filter only_seen_by(const call& c, task_filter filter) {
  if (c.may.has(p::read_audit))
    return filter;
  const bool asked = filter.users.empty() || filter.users.contains(c.principal);
  filter.users = {asked ? c.principal : std::string()};
  return filter;
}

result<bj::object> task_with_object(const rooms& in, const task& t) {
  CUSTOS_TRY(const auto object, task_object(history_store(in).get(), t.id));
  auto out = task_json(t);
  out["custos_object"] = object;
  return out;
}

async<reply> list_tasks(const rooms& in, task_filter filter, bool results) {
  bj::object out;
  for (auto& t : in.tasks->list(filter)) {
    if (!results)
      t.result.clear();
    CUSTOS_CO_TRY(out[t.id], task_with_object(in, t));
  }
  co_return out;
}

error no_task() {
  return no_such_object("task", "there is no such task, or it is too old");
}

/// Returns the task with its targets. Fails if the caller may not see it.
result<reply> shown_task(const rooms& in, const call& c, const result<task>& t, bool with_object) {
  if (!t || (t->user != c.principal && !c.may.has(p::read_audit)))
    return no_task();
  CUSTOS_TRY(auto out, with_object ? task_with_object(in, *t) : task_json(*t));
  out["custos_targets"] = targets_json(t->targets);
  return reply(out);
}

} // namespace

void add_task_operations(operations& to, const rooms& in) {
  const std::string path = "/cis/tasks";
  to.consult({"GET", path, "", any_caller, "Lists the stored tasks, newest last"},
             [&in](call& c) -> async<reply> {
               task_filter filter;
               for (const auto& [name, set] : named_sets)
                 for (auto& value : http::values_of(c.request, name))
                   (filter.*set).insert(std::move(value));
               for (auto& value : http::values_of(c.request, "targets"))
                 filter.clusters.insert(std::move(value));
               co_return co_await list_tasks(in, only_seen_by(c, std::move(filter)), true);
             });
  to.consult({"POST", path + "?action=list", "", any_caller,
              "Lists the stored tasks that match a FilterSpec"},
             question_of, [&in](call& c, const task_question& q) -> async<reply> {
               co_return co_await list_tasks(in, only_seen_by(c, q.filter), q.results);
             });
  to.read({"GET", path + "/{task}", "", any_caller, "One task, with its outcome at each member"},
          [&in](call& c) -> async<reply> {
            // All of a running task but its object is in memory.
            if (const auto running = in.tasks->find_running(c.at("task")))
              co_return shown_task(in, c, *running, false);
            const auto read = [&] { return shown_task(in, c, in.tasks->find(c.at("task")), true); };
            co_return co_await ask_actor(in, read);
          });
  to.act(
      {"POST", path + "/{task}?action=cancel", "task.cancel", any_caller,
       "Cancels a task; calls that have already started are completed"},
      [&in](call& c) -> result<void> {
        const auto known = in.tasks->find(c.at("task"));
        if (!known || (known->user != c.principal && !c.may.has(p::manage_trusted_hosts)))
          return no_task();
        return {};
      },
      [&in](call& c) -> async<> { co_return in.tasks->cancel(c.at("task")); });
}

} // namespace custos::coordinator
