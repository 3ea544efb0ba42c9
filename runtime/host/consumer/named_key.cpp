// `custos-host get-key NAME`. A name always stands for the same key.

#include "actors/host/keys/ciphertext_file.hpp"
#include "adapters/files/descriptor.hpp"
#include "adapters/files/files.hpp"
#include "messages/config_commands.hpp"
#include "messages/protocol/keyprovider/ciphertext.hpp"
#include "messages/protocol/keyprovider/register/key_label.hpp"
#include "runtime/host/consumer/commands.hpp"
#include "runtime/host/consumer/labelled_question.hpp"
#include "runtime/host/consumer/taken_names.hpp"

#include <iostream>
#include <pwd.h>
#include <unistd.h>

namespace custos::runtime {

namespace {

/// Creates the folder of named keys for the agent's user, who rewraps the files in it.
result<void> make_keys_folder(const std::filesystem::path& folder) {
  std::error_code failed;
  const bool is_new = std::filesystem::create_directory(folder, failed);
  if (failed)
    return field_error(errc::storage_failure, folder, "cannot be created: " + failed.message());
  const passwd* const agent = ::getpwnam("custos-host");
  if (is_new && agent != nullptr && ::chown(folder.c_str(), agent->pw_uid, agent->pw_gid) != 0)
    return field_error(errc::storage_failure, folder, "its owner cannot be changed");
  return files::sync_folder(folder.parent_path());
}

/// Writes the register's copy to the lost file, after a node has opened it.
result<void> restore_named_key(const host::agent_address& agent, const key_source& to,
                               const std::vector<keyprovider::own_key>& known, bool was_replaced) {
  const auto lost = [&](const std::string& why) {
    return make_error(
        errc::not_found,
        to.ciphertext + " is missing, and " + why +
            ". An administrator can find it with `custos key list --search " + to.ciphertext +
            "` and restore it with `custos key recover`. For a different key, add --new");
  };
  if (known.empty())
    return make_error(
        errc::not_found,
        to.ciphertext +
            " is missing, and the register has no key of this name. Restore the file from a "
            "backup, or look for its key with `custos key list`. For a different key, add --new");
  if (known.size() > 1 || was_replaced)
    return lost("several keys have had this name");
  const auto& key = known.front();
  if (key.is_given) // Another host must not choose what a name means here.
    return lost("a host whose keys this one was given had a key of this name");
  if (key.ciphertext.empty())
    return lost("only root may fetch it from the register");
  CUSTOS_TRY(const auto ciphertext, crypto::from_base64url(key.ciphertext));
  CUSTOS_TRY(const auto parsed, keyprovider::parse_ciphertext(ciphertext));
  // Such a key may be that of an earlier machine with this host's name.
  if (const auto owner = keyprovider::owner_of(parsed.identity);
      !owner || owner->kind != owner_kind::host)
    return lost("its key does not belong to this host alone");
  const auto beside =
      files::read_octet_file(to.ciphertext + std::string(host::context_suffix), context_bytes_max);
  const auto context = to.context.value_or(beside ? *beside : "");
  if (!keyprovider::check_context(parsed, as_bytes(context)))
    return lost("its key needs another --context");
  const auto opened = ask_with_label(agent,
                                     {{"op", "decrypt"},
                                      {"provider", key.provider},
                                      {"ciphertext", key.ciphertext},
                                      {"context", crypto::base64url(as_bytes(context))},
                                      {"keep", false}},
                                     to.ciphertext, to.disk);
  if (!opened)
    return opened.failure().code == errc::unavailable
               ? opened.failure()
               : lost("its key does not open: " + opened.failure().message);
  CUSTOS_CHECK(
      host::create_ciphertext(to.ciphertext, ciphertext, as_bytes(context), to.is_private));
  std::cerr << "custos-host: " << to.ciphertext
            << " was missing, and is restored from the register of keys\n";
  return {};
}

} // namespace

result<int> get_named_key(const host::agent_address& agent, get_key_options o) {
  if (!is_object_name(o.name))
    return field_error(
        errc::invalid_argument, "name",
        "expected letters, digits, dots, hyphens and underscores. For a file, use --ciphertext");
  const std::filesystem::path folder = own_keys_folder();
  // After --new, the only entry that the register still has may be that of the former key.
  const auto replaced = folder / ("." + o.name + ".replaced");
  const auto was_replaced = [&replaced] { return ::access(replaced.c_str(), F_OK) == 0; };
  const auto& file = o.from.ciphertext = folder / (std::exchange(o.name, {}) + ".ckek");
  const auto is_missing = [&file] {
    std::error_code failed;
    return !std::filesystem::exists(file, failed) && !failed;
  };
  files::descriptor lock;
  if (is_missing()) { // Concurrent calls would leave several keys under this name in the register.
    CUSTOS_CHECK(make_keys_folder(folder));
    lock = files::open_file(folder, O_RDONLY | O_DIRECTORY);
    if (lock && !files::wait_for_lock(lock))
      return field_error(errc::storage_failure, folder, "cannot be locked: " + files::reason());
  }
  if (o.is_new && !is_missing())
    return field_error(errc::already_exists, "--new",
                       file + " exists and is not overwritten. Move it away first");
  if (o.is_new) {
    CUSTOS_CHECK(agree_to_overwrite(o.to, {}));
    o.to.yes = true;
  }
  if (o.is_new && !was_replaced())
    CUSTOS_CHECK(files::create_file(replaced, {}, 0644));
  if (!o.is_new && is_missing()) {
    const auto known = host::ask_own_keys(agent, {file});
    if (!known && known.failure().code != errc::unsupported)
      return known.failure();
    if (const auto keys = known ? known->keys : std::vector<keyprovider::own_key>();
        is_name_taken(file) || !keys.empty())
      CUSTOS_CHECK(restore_named_key(agent, o.from, keys, was_replaced()));
    else if (!known)
      std::cerr << "custos-host: warning: this name may have had another key: "
                << known.failure().message << "\n";
  }
  o.create = is_missing();
  o.was_looked_up = true;
  if (o.create && o.from.provider.empty())
    o.from.provider = "disk";
  CUSTOS_TRY(const int code, get_key(agent, o));
  if (const auto marked = mark_name_taken(file); !marked)
    std::cerr << "custos-host: warning: " << marked.failure().message << "\n";
  if (o.create)
    std::cerr << "custos-host: created a new key. Back up " << file
              << ", because the key cannot be opened without it\n";
  return code;
}

} // namespace custos::runtime
