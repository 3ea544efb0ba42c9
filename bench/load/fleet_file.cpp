#include "bench/load/fleet_file.hpp"

#include "adapters/crypto/crypto.hpp"
#include "adapters/files/files.hpp"

#include <algorithm>
#include <string>

namespace custos::load {

namespace {

/// 100,000 hosts with RSA keys and long certificates of attestation keys.
constexpr std::size_t file_bytes_max = std::size_t{1} << 30U;
constexpr unsigned owner_only = 0600;

std::string first_line(std::string_view kind) {
  return "custos-load " + std::string(kind) + " 1\n";
}

} // namespace

result<void> write_fleet_file(const std::filesystem::path& file, std::string_view kind,
                              byte_view fields) {
  bytes all = to_bytes(first_line(kind));
  all.reserve(all.size() + fields.size() + sizeof(crypto::sha256_digest));
  all.insert(all.end(), fields.begin(), fields.end());
  const auto digest = crypto::sha256(all);
  all.insert(all.end(), digest.begin(), digest.end());
  return files::replace_file(file, all, owner_only);
}

result<bytes> read_fleet_file(const std::filesystem::path& file, std::string_view kind) {
  CUSTOS_TRY(auto all, files::read_file(file, file_bytes_max, "reading"));
  const auto line = first_line(kind);
  if (!as_text(all).starts_with(line))
    return field_error(errc::malformed, file.string(),
                       "expected a file that `custos-load prepare` wrote, of this version");
  const auto sealed = all.size() - std::min(all.size(), sizeof(crypto::sha256_digest));
  const auto digest = crypto::sha256(byte_view(all).first(sealed));
  if (sealed < line.size() ||
      !std::equal(digest.begin(), digest.end(), all.begin() + static_cast<std::ptrdiff_t>(sealed)))
    return field_error(errc::malformed, file.string(),
                       "the file is cut or damaged; prepare the fleet anew");
  all.resize(sealed);
  all.erase(all.begin(), all.begin() + static_cast<std::ptrdiff_t>(line.size()));
  return all;
}

} // namespace custos::load
