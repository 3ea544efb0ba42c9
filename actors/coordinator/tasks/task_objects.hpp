#pragma once
// The names of the objects that tasks work on, such as "web-1". They are kept under object/ID in
// the store of the tasks, and task_store::forget() deletes them. Both functions that take a store
// may wait for the disk, and do nothing if it is null.

#include "adapters/rocksdb/kv_store.hpp"

#include <string>
#include <string_view>

namespace custos::coordinator {

/// Returns the name in a request or an answer that creates an object, or an empty text.
std::string created_object_in(std::string_view document);

result<void> save_task_object(rocksdb::kv_store* store, const std::string& task,
                              const std::string& object);
/// Returns an empty text if the task has no object.
result<std::string> task_object(const rocksdb::kv_store* store, const std::string& task);

} // namespace custos::coordinator
