#include "runtime/host/consumer/taken_names.hpp"

#include "actors/host/keys/ciphertext_file.hpp"
#include "adapters/files/files.hpp"
#include "messages/protocol/keyprovider/register/key_label.hpp"
#include "runtime/program/demo_machine.hpp"

#include <unistd.h>

namespace custos::runtime {

namespace {

std::filesystem::path mark_of_name(const std::filesystem::path& ciphertext) {
  return ciphertext.parent_path() / ("." + ciphertext.stem().string() + ".taken");
}

} // namespace

std::string own_keys_folder() {
  return machine_path(keyprovider::named_keys_folder);
}

bool is_name_taken(const std::filesystem::path& ciphertext) {
  return ::access(mark_of_name(ciphertext).c_str(), F_OK) == 0;
}

result<void> mark_name_taken(const std::filesystem::path& ciphertext) {
  if (ciphertext.parent_path() != own_keys_folder() || ciphertext.extension() != ".ckek" ||
      is_name_taken(ciphertext) || ::access(own_keys_folder().c_str(), W_OK) != 0)
    return {};
  auto marked = files::create_file(mark_of_name(ciphertext), {}, 0644);
  return is_name_taken(ciphertext) ? result<void>() : marked; // Another process may have made it.
}

result<void> mark_all_names_taken() {
  if (::access(own_keys_folder().c_str(), W_OK) != 0)
    return {};
  CUSTOS_TRY(const auto all, host::find_ciphertexts({own_keys_folder()}));
  for (const auto& file : all)
    CUSTOS_CHECK(mark_name_taken(file));
  return {};
}

} // namespace custos::runtime
