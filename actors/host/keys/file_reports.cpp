#include "actors/host/keys/file_reports.hpp"

#include "messages/protocol/host/key_service_wire.hpp"
#include "messages/protocol/keyprovider/register/key_label.hpp"

namespace custos::host {

namespace {

crypto::sha256_digest digest_of_report(const rewrap_item& item) {
  return crypto::sha256(as_bytes(item.label + "/" + std::string(as_text(item.ciphertext))));
}

std::string label_of_file(const std::filesystem::path& file,
                          const std::filesystem::path& credentials) {
  keyprovider::key_label label;
  label.file = file.string();
  const auto folder = file.parent_path();
  if (!credentials.empty() && folder.parent_path().lexically_relative(credentials) == ".") {
    label.kind = "unit";
    label.name = (folder.filename() / file.stem()).string();
  }
  return keyprovider::encode_key_label(label);
}

} // namespace

std::vector<file_report> file_reports::due(const std::vector<ciphertext_file>& files,
                                           const std::filesystem::path& credentials,
                                           std::int64_t now) {
  std::erase_if(settled_at_, [now](const auto& settled) {
    return settled.second > now || now - settled.second >= file_report_interval_s;
  });
  std::vector<file_report> out;
  std::map<std::string, std::size_t> filling; // The index of each provider's last call.
  for (const auto& file : files) {
    rewrap_item item{file.ciphertext, file.context, {}, label_of_file(file.path, credentials)};
    if (settled_at_.contains(digest_of_report(item)))
      continue;
    const auto last = filling.find(file.provider);
    if (last == filling.end() || out[last->second].items.size() == rewrap_keys_max) {
      filling[file.provider] = out.size();
      out.push_back({file.provider, {}});
    }
    out[filling[file.provider]].items.push_back(std::move(item));
  }
  return out;
}

void file_reports::settle(const rewrap_item& item, std::int64_t now) {
  settled_at_[digest_of_report(item)] = now;
}

} // namespace custos::host
