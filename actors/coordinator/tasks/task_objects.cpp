#include "actors/coordinator/tasks/task_objects.hpp"

#include "adapters/json/member.hpp"
#include "adapters/text/shortened.hpp"

namespace custos::coordinator {

namespace {

constexpr std::size_t task_object_bytes_max = 256;
constexpr std::size_t naming_document_bytes_max = 64U << 10U;

std::string task_object_key(const std::string& task) {
  return "object/" + task;
}

} // namespace

std::string created_object_in(std::string_view document) {
  const auto parsed = json::parse_any(document, naming_document_bytes_max);
  if (!parsed)
    return "";
  if (parsed->is_string())
    return std::string(parsed->get_string());
  const auto& spec = json::object_in(*parsed);
  for (const auto* const member : {"name", "provider", "id", "trust_authority_cluster"})
    if (auto name = json::text_of(spec, member); !name.empty() && !spec.contains("address"))
      return name;
  return json::text_of(json::object_of(spec, "address"), "hostname");
}

result<void> save_task_object(rocksdb::kv_store* store, const std::string& task,
                              const std::string& object) {
  if (store == nullptr || object.empty())
    return {};
  rocksdb::write_batch batch;
  batch.put(task_object_key(task), text::shortened(object, task_object_bytes_max));
  return store->write(batch, rocksdb::durability::buffered);
}

result<std::string> task_object(const rocksdb::kv_store* store, const std::string& task) {
  if (store == nullptr)
    return std::string();
  CUSTOS_TRY(const auto found, store->get(task_object_key(task)));
  return found ? std::string(as_text(*found)) : std::string();
}

} // namespace custos::coordinator
