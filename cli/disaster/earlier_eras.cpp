#include "cli/disaster/earlier_eras.hpp"

#include "adapters/http/undated_client.hpp"
#include "cli/disaster/disaster_commands.hpp"
#include "cli/setup/context.hpp"
#include "cli/setup/local_server.hpp"
#include "cluster/store/era_file.hpp"
#include "messages/protocol/era/era_client.hpp"

#include <algorithm>
#include <future>

namespace custos::cli {

namespace {

constexpr std::chrono::seconds old_server_patience{3};

/// Returns the entries of a folder whose names begin with `prefix`, as far as it can be read.
std::vector<std::filesystem::path> entries_beginning_with(const std::filesystem::path& folder,
                                                          std::string_view prefix) {
  std::vector<std::filesystem::path> out;
  std::error_code failed;
  for (std::filesystem::directory_iterator at(folder, failed), end; !failed && at != end;
       at.increment(failed))
    if (at->path().filename().string().starts_with(prefix))
      out.push_back(at->path());
  return out;
}

/// An interrupted restore may have left an older file, which does not count.
std::filesystem::path local_era_file() {
  const auto all = entries_beginning_with(node_data_folder, cluster::era_file_prefix);
  const auto newest = std::ranges::max_element(all, {}, [](const auto& file) {
    std::error_code gone;
    return std::filesystem::last_write_time(file, gone);
  });
  return newest == all.end() ? cluster::era_file(node_data_folder, "") : *newest;
}

void add_remembered(const protocol::era_memory& memory, const cluster::cluster_keys& keys,
                    eras_by_id& out) {
  for (const auto& one : memory.all())
    if (one->signer == protocol::era_signer_of(keys.ca_certificate))
      out[one->id].merge(one->facts);
}

} // namespace

void add_eras_seen_here(const cluster::cluster_keys& keys, eras_by_id& out) {
  if (const auto login = context_folder())
    add_remembered(*eras_of_login(*login), keys, out);
  auto folders = entries_beginning_with(node_data_folder.parent_path(),
                                        node_data_folder.filename().string() + set_aside_ending);
  std::ranges::move(entries_beginning_with(node_data_folder, set_aside_ending),
                    std::back_inserter(folders));
  for (const auto& folder : folders)
    for (const auto& file : entries_beginning_with(folder, cluster::era_file_prefix))
      add_remembered(protocol::era_memory(file), keys, out);
}

result<std::vector<std::string>> answering_servers(const cluster::cluster_keys& keys,
                                                   const std::vector<std::string>& urls,
                                                   eras_by_id& eras, const std::string& news) {
  http::io_pool pool(1);
  http::client_options options;
  options.trusted_pem = keys.ca_certificate.pem();
  CUSTOS_TRY(const auto client, http::create_undated_client(pool, std::move(options)));
  std::vector<std::future<result<http::response>>> answers;
  for (const auto& url : urls) {
    http::call call("GET", url + (url.ends_with('/') ? "healthz" : "/healthz"));
    call.timeout = old_server_patience;
    if (!news.empty())
      call.headers.push_back({protocol::era_header, news});
    answers.push_back(
        std::async(std::launch::async, &http::client::send_wait, client, std::move(call)));
  }
  protocol::era_memory seen;
  protocol::era_memory sent;
  sent.learn(news);
  std::vector<std::string> out;
  for (std::size_t i = 0; i < urls.size(); ++i)
    if (const auto answer = answers[i].get()) {
      const auto era = seen.learn(protocol::era_header_of(*answer));
      if (!era || !(seen.successor_of(era->signer, era->id) ||
                    sent.facts_of(era->id).has_ended(keys.cluster_id)))
        out.push_back(urls[i]);
    }
  add_remembered(seen, keys, eras);
  pool.stop();
  return out;
}

protocol::era_facts era_following(const eras_by_id& earlier) {
  std::vector<eras_by_id::value_type const*> in_order;
  for (const auto& one : earlier)
    in_order.push_back(&one);
  std::ranges::stable_sort(in_order, {}, [](const auto* one) { return one->second.number; });
  protocol::era_facts out;
  for (const auto* const one : in_order)
    out.end(one->first, one->second);
  return out;
}

bool has_local_era_ended(const std::string& cluster_id) {
  return std::ranges::any_of(protocol::era_memory(local_era_file()).all(),
                             [&](const auto& one) { return one->facts.has_ended(cluster_id); });
}

std::string proof_of_local_era() {
  return protocol::era_memory(local_era_file()).request_header();
}

} // namespace custos::cli
