#include "cluster/config/document_cell.hpp"

#include "cluster/config/config_codec.hpp"

namespace custos::cluster {

void document_cell::publish(const config_state& state) {
  const std::lock_guard guard(mutex_);
  for (std::size_t i = 0; i < tables_.size(); ++i)
    tables_[i] = state.table(static_cast<object_kind>(i + 1));
  revision_ = state.revision();
}

void document_cell::close(error why) {
  const std::lock_guard guard(mutex_);
  closed_ = std::move(why);
}

result<config_document> document_cell::read(const get_config_object& wanted) const {
  const std::lock_guard guard(mutex_);
  if (closed_)
    return *closed_;
  CUSTOS_CHECK(check_object_name(wanted.kind, wanted.name));
  const auto index = static_cast<std::size_t>(wanted.kind) - 1;
  const auto* const found = index < tables_.size() ? tables_[index].find(wanted.name) : nullptr;
  if (found == nullptr)
    return make_error(errc::not_found,
                      "there is no " + std::string(to_string(wanted.kind)) + "/" + wanted.name);
  return config_document{wanted.name, found->document, revision_};
}

} // namespace custos::cluster
