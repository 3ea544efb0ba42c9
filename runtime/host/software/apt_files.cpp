#include "runtime/host/software/apt_files.hpp"

#include "adapters/crypto/file_digest.hpp"
#include "adapters/files/files.hpp"
#include "adapters/text/strings.hpp"
#include "messages/protocol/software/upload.hpp"
#include "runtime/program/child_process.hpp"

#include <set>
#include <sstream>

namespace custos::runtime {

namespace fs = std::filesystem;

namespace {

/// Returns what the program has printed. Fails with its complaint unless it exits with 0.
result<std::string> output_of_apt(const std::vector<std::string>& words) {
  CUSTOS_TRY(auto ran, run_for_output(words, {}, protocol::package_index_bytes_max));
  if (!ran.has_succeeded)
    return make_error(errc::io_failure, "`" + text::joined(words, " ") + "` failed: " +
                                            std::string(text::trimmed(ran.err, "\n")));
  return std::move(ran.out);
}

result<fs::path> apt_path(const char* setting) {
  const auto line = output_of_apt({"apt-config", "shell", "V", setting}); // V='/var/lib/apt/'
  if (!line || !line->starts_with("V='"))
    return make_error(errc::unsupported,
                      "this needs apt, as on Debian or Ubuntu: " +
                          (line ? "it has no " + std::string(setting) : line.failure().message));
  return fs::path(text::trimmed(std::string_view(*line).substr(2), "'\n"));
}

} // namespace

result<apt_folders> find_apt_folders() {
  apt_folders out;
  CUSTOS_TRY(out.lists, apt_path("Dir::State::lists/d"));
  CUSTOS_TRY(out.settings, apt_path("Dir::Etc::parts/d"));
  CUSTOS_TRY(out.state, apt_path("Dir::State/d"));
  CUSTOS_TRY(out.status, apt_path("Dir::State::status/f"));
  return out;
}

result<std::vector<std::string>> installed_packages(const apt_folders& apt) {
  CUSTOS_TRY(const auto status, files::read_file(apt.status, protocol::package_index_bytes_max,
                                                 "the list of installed packages"));
  std::vector<std::string> out;
  for (auto rest = as_text(status); !rest.empty();) {
    const auto fields = debian::take_paragraph(rest);
    if (const auto state = debian::field_of(fields, "Status");
        !state.empty() && !state.ends_with("not-installed") && !state.ends_with("config-files"))
      out.push_back(debian::full_name_in(fields));
  }
  return out;
}

result<std::string> signed_index::read() const {
  return output_of_apt({"/usr/lib/apt/apt-helper", "cat-file", packages});
}

std::vector<signed_index> indexes_in(const fs::path& lists) {
  constexpr std::string_view release_name = "InRelease";
  std::set<std::string> names;
  std::error_code failed; // A folder that cannot be read has no indexes.
  for (fs::directory_iterator one(lists, failed), end; !failed && one != end; one.increment(failed))
    names.insert(one->path().filename());
  std::vector<signed_index> out;
  for (const auto& name : names) {
    if (!name.ends_with("_Packages") && !fs::path(name).stem().string().ends_with("_Packages"))
      continue;
    // apt names both files after their URLs, with underscores for slashes.
    for (auto end = name.rfind('_'); end != 0 && end != name.npos; end = name.rfind('_', end - 1))
      if (const auto release = name.substr(0, end + 1).append(release_name);
          names.contains(release)) {
        out.push_back({lists / name, lists / release});
        break;
      }
  }
  return out;
}

result<std::map<std::string, fs::path>>
download_packages(const std::vector<std::string>& full_names, const fs::path& folder) {
  // apt's own user cannot enter the folder. The node verifies the files in any case.
  std::vector<std::string> command{
      "env",      "--chdir", folder, "apt-get", "-qq", "-o", "APT::Sandbox::User=root",
      "download", "--"};
  for (const auto& name : full_names) {
    std::string package, version, architecture;
    std::istringstream(name) >> package >> version >> architecture;
    command.push_back(package.append(":").append(architecture).append("=").append(version));
  }
  CUSTOS_CHECK(output_of_apt(command));
  std::map<std::string, fs::path> out;
  std::error_code failed; // The caller misses the files.
  for (fs::directory_iterator one(folder, failed), end; !failed && one != end;
       one.increment(failed)) {
    CUSTOS_TRY(const auto digest, crypto::sha256_of_file(one->path()));
    out[crypto::hex(digest)] = one->path();
  }
  return out;
}

} // namespace custos::runtime
