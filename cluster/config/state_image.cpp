#include "cluster/config/state_image.hpp"

#include "adapters/octets/octets.hpp"

namespace custos::cluster {

namespace {

constexpr std::string_view magic = "CUSTOSST";
constexpr std::size_t digest_bytes = sizeof(crypto::sha256_digest);
constexpr std::size_t object_overhead_bytes = 1 + 4;

/// How many kinds of objects an image of that version has.
std::size_t kinds_in(std::uint8_t version) {
  return static_cast<std::size_t>(version == 1   ? object_kind::consumer_principal
                                  : version == 2 ? object_kind::cluster_version
                                  : version < 5  ? object_kind::host_boots
                                  : version < 8  ? object_kind::key_holder
                                  : version < 10 ? object_kind::key_revocation
                                  : version < 11 ? object_kind::withdrawal
                                  : version < 12 ? object_kind::rekey
                                  : version < 15 ? object_kind::quarantine
                                  : version < 16 ? object_kind::key_policy
                                                 : object_kind::software_package);
}

std::uint8_t version_of(const config_state& state) {
  constexpr std::uint32_t with_key_holders = 5;
  constexpr std::uint8_t with_key_revocations = 8;
  constexpr std::uint8_t with_withdrawals = 10;
  constexpr std::uint8_t with_rekeys = 11;
  constexpr std::uint8_t with_quarantines = 12;
  constexpr std::uint8_t with_key_lists = 15;
  for (const auto kind : {object_kind::software_source, object_kind::software_ban,
                          object_kind::software_allowance, object_kind::software_package})
    if (state.count(kind) != 0)
      return state_image_version_max;
  if (state.count(object_kind::accepted_key) + state.count(object_kind::key_policy) != 0)
    return with_key_lists;
  if (state.count(object_kind::quarantine) != 0)
    return with_quarantines;
  if (state.count(object_kind::rekey) != 0)
    return with_rekeys;
  if (state.count(object_kind::withdrawal) != 0)
    return with_withdrawals;
  if (state.count(object_kind::key_revocation) != 0)
    return with_key_revocations;
  // Released members and `custos backup` read nothing after 3, and only key holders need more.
  if (state.version() > 3 && state.count(object_kind::key_holder) == 0)
    return 3;
  return static_cast<std::uint8_t>(std::min<std::uint32_t>(state.version(), with_key_holders));
}

std::size_t size_of(const config_state& state) {
  std::size_t out = magic.size() + 1 + 8 + 8 + 2 * digest_bytes + 4 + digest_bytes +
                    object_kinds * (1 + 4) + state.operations().size() * (4 + operation_bytes_max);
  for (std::size_t i = 0; i < object_kinds; ++i)
    state.table(static_cast<object_kind>(i + 1)).for_each([&](const object_ptr& object) {
      out += object_overhead_bytes + object->name.size() + object->document.size();
    });
  return out;
}

result<void> read_operations(octet_reader& in, config_state_loader& loader) {
  std::uint32_t count = 0;
  in.field("operations", count);
  for (std::uint32_t i = 0; i < count; ++i) {
    std::string_view octets;
    in(sized(octets, operation_bytes_max));
    CUSTOS_CHECK(in.status());
    CUSTOS_TRY(auto operation, read_operation(as_bytes(octets)));
    CUSTOS_CHECK(loader.add_operation(std::move(operation)));
  }
  return {};
}

result<void> read_objects(octet_reader& in, object_kind kind, config_state_loader& loader) {
  object_kind said{};
  std::uint32_t count = 0;
  in.field("kind", said);
  in.check(said == kind, std::to_string(static_cast<unsigned>(kind)));
  in.field("objects", count);
  in.check(count <= objects_max(kind), "at most " + std::to_string(objects_max(kind)));
  std::string_view before;
  for (std::uint32_t i = 0; i < count; ++i) {
    std::string_view name;
    std::string_view document;
    in.field("name", sized<std::uint8_t>(name, object_name_bytes_max));
    in.check(name > before, "one that comes after that of the object before");
    in.field("document", sized(document, config_document_bytes_max));
    CUSTOS_CHECK(in.status());
    CUSTOS_CHECK(loader.add_object(kind, std::string(name), document));
    before = name;
  }
  return {};
}

/// What lies between version and checksum. Errors are errc::malformed.
result<config_state> read_content(octet_reader in, std::uint8_t version) {
  config_state_loader loader;
  state_head head;
  crypto::sha256_digest fingerprint{};
  in.field("applied_index", head.applied_index);
  in.field("revision", head.revision);
  in.field("fingerprint", fingerprint);
  head.fingerprint = crypto::hex(fingerprint);
  in.field("state_hash", head.state_hash.emplace());
  CUSTOS_CHECK(read_operations(in, loader));
  for (std::size_t i = 0; i < kinds_in(version); ++i)
    CUSTOS_CHECK(read_objects(in, static_cast<object_kind>(i + 1), loader));
  CUSTOS_CHECK(in.finish());
  return loader.finish(head);
}

} // namespace

bytes encode_state(const config_state& state) {
  const auto head = head_of(state);
  const auto fingerprint = crypto::from_hex(head.fingerprint);
  assert(fingerprint && head.state_hash);
  octet_writer out(size_of(state));
  out(as_bytes(magic), version_of(state), head.applied_index, head.revision, *fingerprint,
      *head.state_hash, static_cast<std::uint32_t>(state.operations().size()));
  for (const auto& operation : state.operations())
    out(sized(octets_of(*operation)));
  for (std::size_t i = 0; i < kinds_in(version_of(state)); ++i) {
    const auto kind = static_cast<object_kind>(i + 1);
    out(kind, static_cast<std::uint32_t>(state.count(kind)));
    for (const auto& object : state.all(kind))
      out(sized<std::uint8_t>(object->name), sized(object->document));
  }
  auto image = out.take();
  const auto checksum = crypto::sha256(image);
  image.insert(image.end(), checksum.begin(), checksum.end());
  return image;
}

result<config_state> decode_state(byte_view image) {
  if (image.size() > state_image_bytes_max)
    return make_error(errc::too_large, "image of the state: expected at most " +
                                           std::to_string(state_image_bytes_max) + " octets");
  if (image.size() < magic.size() + 1 + digest_bytes || as_text(image.first(magic.size())) != magic)
    return make_error(errc::corrupted, "this is no image of the state of a ConfigStore");
  const auto version = image[magic.size()];
  if (version == 0 || version > state_image_version_max)
    return make_error(errc::unsupported, "image of the state: version " + std::to_string(version) +
                                             " is of a later version of the program");
  const auto content = image.first(image.size() - digest_bytes);
  if (!crypto::equal(crypto::sha256(content), image.last(digest_bytes)))
    return make_error(errc::corrupted, "image of the state: its checksum does not hold");
  auto state =
      read_content(octet_reader(content.subspan(magic.size() + 1), "image of the state"), version);
  if (!state)
    state.failure().code = errc::corrupted;
  return state;
}

} // namespace custos::cluster
