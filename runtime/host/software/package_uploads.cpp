#include "runtime/host/software/package_uploads.hpp"

#include "adapters/crypto/file_digest.hpp"
#include "adapters/files/files.hpp"
#include "adapters/text/printable.hpp"

#include <iostream>
#include <set>

namespace custos::runtime {

namespace fs = std::filesystem;

namespace {

constexpr const char* in_no_index = "no signed index on this host lists this file. Upgrade it, or "
                                    "have an administrator run `custos "
                                    "software add` with its file";

result<loaded_index> load_index(const signed_index& index) {
  loaded_index out;
  CUSTOS_TRY(out.packages, index.read());
  out.digest = crypto::hex(crypto::sha256(as_bytes(out.packages)));
  CUSTOS_TRY(const auto release, files::read_file(index.release, protocol::signed_release_bytes_max,
                                                  "the signed index"));
  out.release = crypto::base64url(release);
  return out;
}

void warn_of_index(const error& why) {
  std::cerr << "custos-host: an index is left out: " << text::printable(why.message) << "\n";
}

/// Removes the packages that the site has from `wanted`, and returns the site's answer.
result<protocol::package_question> keep_missing(package_sender& sender,
                                                std::map<std::string, std::string>& wanted) {
  protocol::package_question asked;
  for (const auto& [digest, name] : wanted)
    asked.digests.push_back(digest);
  CUSTOS_TRY(auto missing, sender.missing(asked));
  const std::set<std::string> lacking(missing.digests.begin(), missing.digests.end());
  std::erase_if(wanted, [&lacking](const auto& one) { return !lacking.contains(one.first); });
  return missing;
}

/// Downloads a few packages at a time, because apt takes longer to start than to fetch a small one.
class downloader {
public:
  downloader(fs::path parent, std::map<std::string, std::string> names)
      : parent_(std::move(parent)), names_(std::move(names)) {}

  result<fs::path> fetch(std::span<const std::string> digests) {
    constexpr std::size_t batch_size = 24;
    const auto& wanted = digests.front();
    if (!files_.contains(wanted) && !download(digests.first(std::min(batch_size, digests.size()))))
      CUSTOS_CHECK(download(digests.first(1)));
    if (!files_.contains(wanted))
      return make_error(errc::io_failure, "apt has downloaded another file than this index lists");
    return files_.at(wanted);
  }

private:
  result<void> download(std::span<const std::string> digests) {
    files_.clear();
    if (!folder_.emplace().make(parent_ / "custos-download-"))
      return make_error(errc::storage_failure, parent_.string() + ": " + files::reason());
    std::vector<std::string> names;
    for (const auto& digest : digests)
      names.push_back(names_.at(digest));
    CUSTOS_TRY(files_, download_packages(names, folder_->path()));
    return {};
  }

  fs::path parent_;
  std::map<std::string, std::string> names_;
  std::optional<files::temporary_folder> folder_;
  std::map<std::string, fs::path> files_;
};

} // namespace

result<void> package_uploads::upload_from(const std::vector<signed_index>& indexes,
                                          std::map<std::string, std::string>& wanted,
                                          const fetcher& fetch) {
  const auto total = uploaded_ + wanted.size();
  for (const auto& [digest, name] : wanted)
    left_out_.emplace(name, in_no_index);
  for (const auto& one : indexes) {
    if (wanted.empty())
      break;
    const auto index = load_index(one);
    if (!index) {
      warn_of_index(index.failure());
      continue;
    }
    std::vector<std::string> digests;
    for (const auto& listed : debian::files_in_index(index->packages))
      if (auto digest = crypto::hex(listed.digest);
          wanted.contains(digest) && (digests.empty() || digests.back() != digest))
        digests.push_back(std::move(digest));
    for (std::span rest = digests; !rest.empty(); rest = rest.subspan(1)) {
      const auto found = wanted.find(rest.front());
      const auto& [digest, name] = *found;
      const auto file = fetch(rest);
      const auto sent = file ? sender_.send(*file, digest, *index) : file.failure();
      if (!sent && file && !is_package_refusal(sent.failure()))
        return sent.failure();
      if (!sent) {
        left_out_[name] = sent.failure().message;
        continue;
      }
      std::cerr << "custos-host: uploaded " << text::printable(name) << " (" << ++uploaded_
                << " of " << total << ")\n";
      left_out_.erase(name);
      wanted.erase(found);
    }
  }
  return {};
}

result<void> package_uploads::upload_files(const std::vector<fs::path>& files,
                                           const std::vector<fs::path>& lists) {
  std::map<std::string, std::string> wanted;
  std::map<std::string, fs::path> paths;
  for (const auto& file : files)
    if (const auto digest = crypto::sha256_of_file(file)) {
      wanted[crypto::hex(*digest)] = file.filename();
      paths[crypto::hex(*digest)] = file;
    } else {
      left_out_[file.filename()] = digest.failure().message;
    }
  CUSTOS_CHECK(keep_missing(sender_, wanted));
  std::vector<signed_index> indexes;
  for (const auto& folder : lists)
    std::ranges::move(indexes_in(folder), std::back_inserter(indexes));
  return upload_from(indexes, wanted, [&paths](std::span<const std::string> digests) {
    return paths.at(digests.front());
  });
}

result<void> package_uploads::upload_installed(const apt_folders& apt) {
  CUSTOS_TRY(const auto installed, installed_packages(apt));
  CUSTOS_TRY(const auto lacking, sender_.missing({{}, installed}));
  if (!lacking.has_sources && !lacking.names.empty())
    return make_error(errc::forbidden, "the site trusts no repository yet. An administrator runs "
                                       "`custos software trust` first");
  const std::set<std::string> names(installed.begin(), installed.end());
  std::set<std::string> unlisted(lacking.names.begin(), lacking.names.end());
  // The site may have another file under the same name, so the digests decide where there are any.
  std::map<std::string, std::string> wanted;
  const auto indexes = indexes_in(apt.lists);
  for (const auto& index : indexes) {
    const auto text = index.read(); // upload_from() warns of a failure.
    for (auto rest = text ? std::string_view(*text) : ""; !rest.empty();) {
      const auto fields = debian::take_paragraph(rest);
      const auto name = debian::full_name_in(fields);
      if (const auto file = names.contains(name) ? debian::file_in(fields) : std::nullopt) {
        wanted[crypto::hex(file->digest)] = name;
        unlisted.erase(name);
      }
    }
  }
  for (const auto& name : unlisted)
    left_out_.emplace(name, in_no_index);
  CUSTOS_CHECK(keep_missing(sender_, wanted));
  downloader from(apt.state, wanted);
  return upload_from(indexes, wanted, std::bind_front(&downloader::fetch, &from));
}

} // namespace custos::runtime
