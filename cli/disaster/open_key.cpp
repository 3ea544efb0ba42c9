// custos backup open-key: decrypts the key of a volume or a ciphertext without any server.

#include "adapters/files/files.hpp"
#include "adapters/files/output_file.hpp"
#include "adapters/json/member.hpp"
#include "adapters/octets/octets.hpp"
#include "adapters/zfs/datasets.hpp"
#include "cli/cluster/backup_files.hpp"
#include "cli/disaster/chosen_backup.hpp"
#include "cli/disaster/disaster_commands.hpp"
#include "cli/disaster/luks_header.hpp"
#include "cli/disaster/offline_key.hpp"
#include "messages/protocol/dataset_binding.hpp"
#include "messages/protocol/gateway/key_wire.hpp"
#include "messages/protocol/keyprovider/ciphertext.hpp"

#include <unistd.h>

namespace custos::cli {

namespace {

struct open_key_arguments {
  backup_place backup;
  std::string from;
  std::string context;
  std::string out;
  opener_arguments with;
};

result<rewrap_item> key_in_luks_header(std::string_view text) {
  CUSTOS_TRY(const auto metadata, json::parse_any(text, luks2_headers_bytes_max));
  for (const auto& listed : json::object_of(json::object_in(metadata), "tokens")) {
    const auto& token = json::object_in(listed.value());
    if (const auto type = json::text_of(token, "type"); type != "custos" && type != "custos-volume")
      continue;
    CUSTOS_TRY(auto key, json::parse_object(boost::json::serialize(json::object_of(token, "key"))));
    return gateway::read_rewrap_item(key);
  }
  return make_error(errc::not_found, "the volume has no token from Custos. Use a header backup, a "
                                     "passphrase or the recovery key");
}

error needless_context() {
  return field_error(errc::invalid_argument, "--context",
                     "a volume stores the context of its key. Leave this option out");
}

result<rewrap_item> read_key_to_open(const open_key_arguments& a) {
  bytes start(luks2_headers_bytes_max);
  const auto file = files::open_file(a.from);
  const auto size = file ? files::read_into(file.get(), start) : std::nullopt;
  if (!size)
    return field_error(errc::not_found, a.from, "it cannot be read. A device needs root");
  start.resize(*size);
  if (const auto metadata = luks2_metadata_in(start))
    return a.context.empty() ? key_in_luks_header(*metadata) : needless_context();
  if (!as_text(start).starts_with(keyprovider::ciphertext_magic))
    return field_error(errc::malformed, a.from, "expected a LUKS2 volume or a ciphertext file");
  rewrap_item out{std::move(start), to_bytes(a.context)};
  if (std::error_code unreadable;
      a.context.empty() && std::filesystem::exists(a.from + ".context", unreadable)) {
    CUSTOS_TRY(out.context,
               files::read_file(a.from + ".context", context_bytes_max, "the context"));
  }
  return out;
}

/// Returns the key that opens the dataset. After an interrupted change, its property has several.
result<crypto::secret_bytes> open_dataset_key(const open_key_arguments& a) {
  if (!a.context.empty())
    return needless_context();
  CUSTOS_TRY(const auto value, zfs::own_property(a.from, protocol::dataset_property));
  CUSTOS_TRY(const auto keys, protocol::read_dataset_binding(value));
  auto why = make_error(errc::not_found, a.from + " has no property " + protocol::dataset_property +
                                             ". If it was bound, use its recovery key, or restore "
                                             "the site and run `custos key recover`");
  if (keys.empty())
    return why;
  auto with = a.with;
  CUSTOS_CHECK(with.take_passphrase());
  CUSTOS_TRY(const auto chosen, choose_backup(a.backup, with, false));
  for (const auto& one : keys) {
    auto key = open_with_backup(chosen.cluster, one.item.ciphertext, one.item.context);
    const auto opens = key ? zfs::test_key(a.from, *key) : key.failure();
    if (opens)
      return key;
    why = make_error(errc::crypto_failure, opens.failure().message);
  }
  return why;
}

result<crypto::secret_bytes> open_volume_key(const open_key_arguments& a) {
  CUSTOS_TRY(const auto item, read_key_to_open(a));
  CUSTOS_TRY(const auto parsed, keyprovider::parse_ciphertext(item.ciphertext));
  if (!keyprovider::check_context(parsed, item.context))
    return field_error(errc::invalid_argument, "--context",
                       "the key was made with another context. Give it here, or copy the file " +
                           a.from + ".context too");
  auto with = a.with;
  CUSTOS_CHECK(with.take_passphrase());
  CUSTOS_TRY(const auto chosen, choose_backup(a.backup, with, false));
  return open_with_backup(chosen.cluster, item.ciphertext, item.context);
}

result<void> open_key_offline(session&, const open_key_arguments& a) {
  const bool is_dataset = zfs::may_name_dataset(a.from) && zfs::list_tree(a.from);
  if (a.out.empty() && ::isatty(STDOUT_FILENO) == 1)
    return field_error(errc::invalid_argument, "--out",
                       std::string(is_dataset ? "the key is secret" : "the key is binary") +
                           ". Name a file, or send it into a pipe");
  CUSTOS_TRY(const auto key, is_dataset ? open_dataset_key(a) : open_volume_key(a));
  if (!a.out.empty())
    return files::write_new_output(a.out, std::array{key.reveal_secret()}, 0600);
  if (!files::write_all(STDOUT_FILENO, key.reveal_secret()))
    return make_error(errc::storage_failure, "standard output cannot be written. Use --out");
  return {};
}

} // namespace

void add_open_key_command(command_set& commands, CLI::App* group) {
  const auto [c, a] = commands.command(
      group, "open-key", "Decrypt the key of a volume or a ciphertext with a backup, offline",
      open_key_offline);
  a.backup.add_to(c)->required();
  add_file(c, "DEVICE-OR-FILE", a.from,
           "A LUKS2 volume, a backup of its header, a ZFS dataset, or a ciphertext")
      ->required();
  a.with.add_to(c);
  c->add_option("--context", a.context, "Context of the ciphertext; default: from FILE.context");
  add_file(c, "--out", a.out, "New file for the key, mode 0600; default: standard output");
}

} // namespace custos::cli
