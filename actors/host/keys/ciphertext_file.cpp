#include "actors/host/keys/ciphertext_file.hpp"

#include "adapters/crypto/crypto.hpp"
#include "adapters/files/files.hpp"
#include "messages/protocol/keyprovider/ciphertext.hpp"
#include "messages/protocol/keyprovider/register/key_label.hpp"

#include <algorithm>
#include <cerrno>
#include <glob.h>

namespace custos::host {

namespace {

namespace fs = std::filesystem;

constexpr std::size_t short_name_bytes = 16;
constexpr unsigned mode_of_new = 0644;

fs::path context_path(const fs::path& path) {
  return path.string() + std::string(context_suffix);
}

/// No context file: no context.
result<bytes> read_context(const fs::path& path) {
  auto context = files::read_file(context_path(path), context_bytes_max, "the context");
  if (!context && context.failure().code == errc::not_found)
    return bytes{};
  return context;
}

error about(const fs::path& path, error e) {
  e.message = path.string() + ": " + e.message;
  return e;
}

struct glob_list : glob_t {
  glob_list() : glob_t{} {}
  glob_list(const glob_list&) = delete;
  glob_list& operator=(const glob_list&) = delete;
  ~glob_list() { ::globfree(this); }
};

bool is_wanted(const fs::path& p) {
  const auto name = p.filename().string();
  return !name.ends_with(context_suffix) && !name.ends_with(files::replacement_suffix);
}

result<void> add(const fs::path& file, std::vector<fs::path>& out) {
  if (out.size() == ciphertext_files_max)
    return make_error(errc::too_large, "expected at most " + std::to_string(ciphertext_files_max) +
                                           " ciphertext files");
  out.push_back(file);
  return {};
}

result<void> add_folder(const fs::path& folder, std::vector<fs::path>& out) {
  std::error_code failed;
  for (fs::directory_iterator at(folder, failed), end; !failed && at != end; at.increment(failed)) {
    if (at->path().filename().string().ends_with(ciphertext_suffix))
      CUSTOS_CHECK(add(at->path(), out));
  }
  if (failed)
    return make_error(errc::io_failure, folder.string() + ": " + failed.message());
  return {};
}

/// Adds every ciphertext below the folder, whatever its name.
result<void> add_tree(const fs::path& folder, std::vector<fs::path>& out) {
  std::error_code failed;
  for (fs::recursive_directory_iterator
           next(folder, fs::directory_options::skip_permission_denied, failed),
       end;
       !failed && next != end; next.increment(failed))
    if (std::error_code gone; next->is_regular_file(gone) && is_wanted(*next) &&
                              (next->path().extension() == ".ckek" || read_ciphertext_file(*next)))
      CUSTOS_CHECK(add(*next, out));
  if (failed && failed != std::errc::no_such_file_or_directory)
    return make_error(errc::io_failure, folder.string() + " cannot be read: " + failed.message());
  return {};
}

result<void> add_matches(const std::string& pattern, std::vector<fs::path>& out) {
  if (pattern == keyprovider::named_keys_folder)
    CUSTOS_CHECK(add_tree(pattern, out));
  glob_list found;
  // A folder that is not there yet holds nothing.
  const auto stops = [](const char*, int cause) { return cause == ENOENT ? 0 : 1; };
  const int status = ::glob(pattern.c_str(), GLOB_NOSORT, stops, &found);
  if (status == GLOB_NOMATCH)
    return {};
  if (status != 0)
    return make_error(errc::io_failure, pattern + ": a folder cannot be read");
  for (std::size_t i = 0; i < found.gl_pathc; ++i) {
    const fs::path p(found.gl_pathv[i]);
    std::error_code failed;
    if (fs::is_directory(p, failed)) {
      CUSTOS_CHECK(add_folder(p, out));
    } else if (is_wanted(p)) {
      CUSTOS_CHECK(add(p, out));
    }
  }
  return {};
}

} // namespace

result<ciphertext_file> read_ciphertext_file(const fs::path& path) {
  ciphertext_file out;
  out.path = path;
  CUSTOS_TRY(out.ciphertext, files::read_file(path, kek_ciphertext_bytes_max, "the ciphertext",
                                              files::follow_link::no));
  auto parsed = keyprovider::parse_ciphertext(out.ciphertext);
  if (!parsed)
    return about(path, parsed.failure());
  out.has_owner = keyprovider::owner_of(parsed->identity).has_value();
  out.provider = std::move(parsed->identity.provider);
  out.primary_key_id = std::move(parsed->identity.primary_key_id);
  CUSTOS_TRY(out.context, read_context(path));
  return out;
}

result<void> check_successor(const ciphertext_file& old, byte_view fresh) {
  auto parsed = keyprovider::parse_ciphertext(fresh);
  if (!parsed)
    return about(old.path, parsed.failure());
  if (parsed->identity.provider != old.provider)
    return make_error(errc::crypto_failure,
                      old.path.string() + ": the new ciphertext is of another provider");
  if (auto same = keyprovider::check_context(*parsed, old.context); !same)
    return about(old.path, same.failure());
  return {};
}

result<void> replace_ciphertext(const ciphertext_file& old, byte_view fresh) {
  CUSTOS_CHECK(check_successor(old, fresh));
  auto now = files::read_file(old.path, kek_ciphertext_bytes_max, "the ciphertext",
                              files::follow_link::no);
  if (!now || *now != old.ciphertext)
    return make_error(errc::revision_conflict,
                      old.path.string() + " is not any more what was read");
  return files::replace_file_as_it_is(old.path, fresh);
}

result<void> create_ciphertext(const fs::path& path, byte_view ciphertext, byte_view context,
                               bool is_private) {
  // A new context file would stop an existing ciphertext from opening.
  if (std::error_code unknown; fs::exists(fs::symlink_status(path, unknown)))
    return make_error(errc::already_exists, path.string() + " exists and is not overwritten");
  const auto beside = context_path(path);
  if (!context.empty()) {
    auto written = files::create_file(beside, context, mode_of_new);
    // Of two that create the same at once, both go on: one will have the ciphertext.
    if (!written && written.failure().code != errc::already_exists)
      return written;
  }
  CUSTOS_TRY(const auto kept, read_context(path));
  if (kept != to_bytes(context))
    return make_error(errc::already_exists, beside.string() + " exists and holds another context");
  return files::create_file(path, ciphertext, is_private ? 0600 : mode_of_new);
}

result<std::vector<fs::path>> find_ciphertexts(const std::vector<std::string>& patterns) {
  std::vector<fs::path> out;
  for (const auto& p : patterns)
    CUSTOS_CHECK(add_matches(p, out));
  std::sort(out.begin(), out.end());
  out.erase(std::unique(out.begin(), out.end()), out.end());
  return out;
}

std::string short_name_of_key(std::string_view primary_key_id) {
  const auto digest = crypto::sha256(as_bytes(primary_key_id));
  return crypto::hex(byte_view(digest).first(short_name_bytes));
}

} // namespace custos::host
