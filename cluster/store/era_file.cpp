#include "cluster/store/era_file.hpp"

#include "messages/protocol/era/era_memory.hpp"

namespace custos::cluster {

std::filesystem::path era_file(const std::filesystem::path& data_dir,
                               const std::string& cluster_id) {
  return data_dir / (std::string(era_file_prefix) + cluster_id);
}

result<void> begin_era(const std::filesystem::path& data_dir, const cluster_keys& keys,
                       const protocol::era_facts& facts) {
  CUSTOS_TRY(auto era, protocol::sign_era(keys.cluster_id, facts, keys.ca_key));
  return protocol::era_memory(era_file(data_dir, keys.cluster_id)).add(std::move(era));
}

} // namespace custos::cluster
