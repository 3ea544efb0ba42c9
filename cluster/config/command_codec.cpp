#include "cluster/config/command_codec.hpp"

#include "adapters/octets/octets.hpp"

#include <algorithm>
#include <cassert>

namespace custos::cluster {

namespace {

bool is_action(config_action action) {
  return action >= config_action::put && action <= config_action::batch;
}

error too_long(std::string_view field, std::size_t bytes_max) {
  return field_error(errc::too_large, std::string(field),
                     "expected at most " + std::to_string(bytes_max) + " bytes");
}

} // namespace

bool is_operation_id(std::string_view text) {
  return !text.empty() && text.size() <= operation_id_bytes_max &&
         std::all_of(text.begin(), text.end(), [](char c) { return c > ' ' && c <= '~'; });
}

result<void> check_replicable(const config_command& command) {
  if (to_string(command.kind) == "unknown")
    return field_error(errc::invalid_argument, "kind", "expected a kind of configuration object");
  if (!is_action(command.action))
    return field_error(errc::invalid_argument, "action", "expected put, create or erase");
  if (!is_operation_id(command.operation_id))
    return field_error(errc::invalid_argument, "operation_id",
                       "expected 1-" + std::to_string(operation_id_bytes_max) +
                           " printable ASCII characters without spaces");
  if (command.name.size() > object_name_bytes_max)
    return too_long("name", object_name_bytes_max);
  if (command.actor.size() > actor_bytes_max)
    return too_long("actor", actor_bytes_max);
  if (command.document.size() > config_document_bytes_max)
    return too_long("", config_document_bytes_max);
  return {};
}

bytes encode(const replicated_command& entry) {
  const auto& c = entry.command;
  assert(check_replicable(c).ok());
  octet_writer out(command_bytes_max - config_document_bytes_max + c.document.size());
  out(command_version, entry.valid_until, c.action, c.kind, c.if_revision.has_value(),
      c.if_revision.value_or(0), sized<std::uint8_t>(c.operation_id), sized<std::uint8_t>(c.name),
      sized<std::uint16_t>(c.actor), sized(c.document));
  return out.take();
}

result<replicated_command> decode_replicated_command(byte_view octets) {
  octet_reader in(octets, "command");
  replicated_command out;
  auto& c = out.command;
  std::uint8_t version = 0;
  in.field("version", version);
  in.know(version == command_version, version);
  in.field("valid_until", out.valid_until);
  in.field("action", c.action);
  in.know(is_action(c.action), c.action);
  in.field("kind", c.kind);
  in.know(to_string(c.kind) != "unknown", c.kind);
  std::uint8_t given = 0;
  std::uint64_t revision = 0;
  in.field("if_revision", given, revision);
  in.check(given == 1 || (given == 0 && revision == 0), "1 and a revision, or zeros");
  if (given == 1)
    c.if_revision = revision;
  in.field("operation_id", sized<std::uint8_t>(c.operation_id, operation_id_bytes_max));
  in.check(is_operation_id(c.operation_id), "printable ASCII characters");
  in.field("name", sized<std::uint8_t>(c.name, object_name_bytes_max));
  in.field("actor", sized<std::uint16_t>(c.actor, actor_bytes_max));
  in.field("document", sized(c.document, config_document_bytes_max));
  CUSTOS_CHECK(in.finish());
  return out;
}

} // namespace custos::cluster
