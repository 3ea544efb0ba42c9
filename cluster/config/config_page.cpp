#include "cluster/config/config_page.hpp"

namespace custos::cluster {

config_documents documents_of(const config_state& state, const list_config_objects& wanted) {
  const auto& all = state.table(wanted.kind);
  const bool is_page = wanted.objects_max != 0;
  const std::size_t objects_max = is_page ? wanted.objects_max : all.size();
  config_documents out;
  out.revision = state.revision();
  std::size_t size = 0;
  // One more than asked for says whether anything follows.
  for (const auto& object : all.sorted_behind(wanted.after, objects_max + 1)) {
    size += object->document.size();
    const bool full = out.objects.size() == objects_max || size > page_bytes_max;
    if (is_page && full && !out.objects.empty()) {
      out.next = out.objects.back().name;
      break;
    }
    out.objects.push_back({object->name, object->document, out.revision});
  }
  return out;
}

} // namespace custos::cluster
