#include "runtime/host/held_keys.hpp"

#include "actors/host/keys/ciphertext_file.hpp"
#include "actors/host/keys/rewrap_round.hpp"

namespace custos::runtime {

std::set<protocol::held_key> held_file_keys::read(std::int64_t now) {
  constexpr std::size_t few_files = 100;
  constexpr std::int64_t scan_life_s = 300;
  if (const auto last = last_.load();
      last && last->files > few_files && std::abs(now - last->at) < scan_life_s)
    return last->keys;
  const auto out = std::make_shared<scan>();
  out->at = now;
  for (const auto& place : places_)
    if (const auto paths = host::find_ciphertexts({place})) {
      out->files += paths->size();
      for (const auto& path : *paths)
        if (const auto file = host::read_ciphertext_file(path))
          out->keys.insert({file->provider, file->primary_key_id});
    }
  last_.store(out);
  return out->keys;
}

} // namespace custos::runtime
