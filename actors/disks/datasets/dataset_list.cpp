#include "actors/disks/datasets/dataset_list.hpp"

#include "adapters/files/files.hpp"
#include "adapters/zfs/listing.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::datasets {

namespace {

constexpr std::int64_t dataset_list_format = 1;
constexpr std::size_t bound_datasets_max = 1024;
constexpr std::size_t dataset_list_bytes_max = 4U << 20U;
constexpr std::size_t listed_text_bytes_max = 4096;

std::string dataset_list_file(const root::folders& in) {
  return in.settings + "/datasets.json";
}

result<known_dataset> read_known_dataset(json::object o) {
  known_dataset out;
  CUSTOS_TRY(out.name, o.string("name", listed_text_bytes_max));
  if (!zfs::is_dataset_name(out.name))
    return make_error(errc::malformed, "\"" + out.name + "\" is not the name of a dataset");
  CUSTOS_TRY(out.guid, o.string("guid", listed_text_bytes_max));
  CUSTOS_TRY(out.provider, o.string("provider", listed_text_bytes_max));
  CUSTOS_TRY(out.recipient, o.string("recipient", listed_text_bytes_max));
  CUSTOS_TRY(const auto fingerprints, o.array("fingerprints", bound_datasets_max));
  for (const auto& one : fingerprints) {
    CUSTOS_TRY(out.fingerprints.emplace_back(), one.as_string(listed_text_bytes_max));
  }
  return out;
}

result<dataset_list> read_dataset_list(std::string_view document) {
  CUSTOS_TRY(auto o, json::parse_object(document, dataset_list_bytes_max));
  CUSTOS_TRY(const auto format, o.integer("format", 1, INT64_MAX));
  if (format != dataset_list_format)
    return make_error(errc::unsupported, "it was written by a later release of Custos");
  dataset_list out;
  CUSTOS_TRY(out.host, o.string("host", listed_text_bytes_max));
  CUSTOS_TRY(const auto listed, o.array("datasets", bound_datasets_max));
  for (const auto& item : listed) {
    CUSTOS_TRY(auto one, item.as_object());
    CUSTOS_TRY(out.datasets.emplace_back(), read_known_dataset(std::move(one)));
  }
  return out;
}

result<void> save_datasets(const root::folders& in, const dataset_list& all) {
  if (all.datasets.empty()) {
    std::error_code failed;
    std::filesystem::remove(dataset_list_file(in), failed);
    if (failed)
      return field_error(errc::storage_failure, dataset_list_file(in), failed.message());
    return files::sync_folder(in.settings);
  }
  boost::json::array listed;
  for (const auto& one : all.datasets)
    listed.emplace_back(
        boost::json::object{{"name", one.name},
                            {"guid", one.guid},
                            {"provider", one.provider},
                            {"recipient", one.recipient},
                            {"fingerprints", boost::json::value_from(one.fingerprints)}});
  const boost::json::object document{
      {"format", dataset_list_format}, {"host", all.host}, {"datasets", std::move(listed)}};
  return files::write_file(dataset_list_file(in), as_bytes(json::canonical(document)), 0644);
}

} // namespace

const known_dataset* dataset_list::find(const std::string& name) const {
  const auto found = std::ranges::find(datasets, name, &known_dataset::name);
  return found == datasets.end() ? nullptr : &*found;
}

result<dataset_list> load_datasets(const root::folders& in) {
  const auto file = dataset_list_file(in);
  if (std::error_code failed; !std::filesystem::exists(file, failed) && !failed)
    return dataset_list();
  CUSTOS_TRY(const auto document, files::read_text_file(file, dataset_list_bytes_max));
  auto all = read_dataset_list(document);
  if (!all)
    return make_error(all.failure().code, file + " cannot be used: " + all.failure().message +
                                              ". Delete it, and bind each dataset again");
  return all;
}

result<void> remember(const root::folders& in, const known_dataset& known,
                      const std::string& host) {
  CUSTOS_TRY(auto all, load_datasets(in));
  std::erase_if(all.datasets, [&known](const known_dataset& other) {
    return other.name == known.name || other.guid == known.guid;
  });
  if (all.datasets.size() >= bound_datasets_max)
    return make_error(errc::too_large, "this host has " + std::to_string(bound_datasets_max) +
                                           " bound datasets. Bind their parent instead");
  all.datasets.push_back(known);
  std::ranges::sort(all.datasets, {}, &known_dataset::name);
  if (!host.empty())
    all.host = host;
  return save_datasets(in, all);
}

result<void> forget(const root::folders& in, const std::string& name) {
  CUSTOS_TRY(auto all, load_datasets(in));
  const auto removed =
      std::erase_if(all.datasets, [&name](const known_dataset& one) { return one.name == name; });
  return removed == 0 ? result<void>() : save_datasets(in, all);
}

result<root::settings_lock> lock_datasets(const root::folders& in) {
  if (const auto failed = files::make_folders(in.settings))
    return make_error(errc::storage_failure,
                      in.settings + ": " + failed.message() + ". Run the command as root");
  CUSTOS_TRY(auto lock, root::lock_settings(in));
  if (::fcntl(lock.get(), F_SETFD, 0) != 0)
    return make_error(errc::storage_failure, in.settings + " cannot be locked: " + files::reason());
  return lock;
}

std::string volume_id_of(const std::string& guid) {
  return "zfs-" + guid;
}

} // namespace custos::datasets
