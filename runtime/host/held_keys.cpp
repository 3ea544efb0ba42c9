#include "runtime/host/held_keys.hpp"

#include "actors/host/keys/ciphertext_file.hpp"
#include "actors/host/keys/key_traits.hpp"

namespace custos::runtime {

held_file_keys::scan held_file_keys::read(std::int64_t now) {
  constexpr std::size_t few_files = 100;
  constexpr std::int64_t scan_life_s = 300;
  if (const auto last = last_.load();
      last && last->files > few_files && std::abs(now - last->at) < scan_life_s)
    return *last;
  scan out;
  out.at = now;
  std::set<std::filesystem::path> paths;
  for (const auto& place : places_) {
    if (const auto found = host::find_ciphertexts({place}))
      paths.insert(found->begin(), found->end());
    else
      ++out.unreadable;
  }
  out.files = paths.size();
  for (const auto& path : paths) {
    const auto file = host::read_ciphertext_file(path);
    if (auto key = file ? host::traits_of_key(file->ciphertext, file->context) : file.failure())
      out.keys.insert(*std::move(key));
    else if (key.failure().code != errc::not_found) // It may just have been deleted.
      ++out.unreadable;
  }
  last_.store(std::make_shared<const scan>(out));
  return out;
}

} // namespace custos::runtime
