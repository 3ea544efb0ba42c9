#include "messages/configuration/editable.hpp"

#include "adapters/json/member.hpp"
#include "adapters/rocksdb/kv_store.hpp"
#include "messages/boot_rule.hpp"
#include "messages/configuration/config_codec.hpp"
#include "messages/configuration/member_name.hpp"
#include "tests/folders.hpp"
#include "tests/unit/adapters/rocksdb/temporary_directory.hpp"

#include <gtest/gtest.h>
#include <set>

namespace custos::cluster::editable_tests {
namespace {

namespace bj = boost::json;
namespace fs = std::filesystem;

struct released_document {
  std::string origin;
  object_kind kind = object_kind::tpm_ca;
  std::string name;
  std::string text;
};

void add_documents_of(const fs::path& node_store, std::vector<released_document>& to) {
  constexpr std::string_view prefix = "config/object/";
  const custos::test::temporary_directory copy; // Opening a store writes to it.
  fs::copy(node_store, copy.path());
  const auto entries = rocksdb::open_store(copy.path()).value()->scan(prefix).value();
  for (const auto& entry : entries) {
    const auto path = entry.key.substr(prefix.size());
    const auto slash = path.find('/');
    to.push_back({node_store.string() + ": " + path, object_kind_of(path.substr(0, slash)).value(),
                  path.substr(slash + 1), std::string(as_text(entry.value))});
  }
}

/// Returns every configuration document that the nodes of the releases have stored.
const std::vector<released_document>& released_documents() {
  static const auto all = [] {
    std::vector<released_document> out;
    for (const auto& entry : fs::recursive_directory_iterator(custos::test::data_path("released")))
      if (entry.path().string().ends_with("/node/db"))
        add_documents_of(entry.path(), out);
    return out;
  }();
  return all;
}

/// Calls `check` with the struct that a node reads from each released document, and the document.
void for_each_released(const auto& check) {
  for (const auto& one : released_documents()) {
    SCOPED_TRACE(one.origin);
    std::visit([&](const auto& object) { check(object, one.text); },
               read_object(one.kind, one.name, one.text).value());
  }
}

/// Gives every object in a value an unknown member. The keys of a map are data, so maps get none.
void plant_unknown(bj::value& in, std::string_view name = {}) {
  if (auto* const array = in.if_array())
    for (auto& element : *array)
      plant_unknown(element);
  if (!in.is_object() || name == "wrapped" || name == "claims" || name == "device")
    return;
  for (auto& member : in.get_object())
    plant_unknown(member.value(), member.key());
  in.get_object()["later"] = bj::object{{"release", bj::array{1, "two"}}};
}

bj::object with_unknown(std::string_view text) {
  auto out = bj::parse(text);
  plant_unknown(out);
  return out.as_object();
}

bj::object parsed(std::string_view text) {
  return bj::parse(text).as_object();
}

/// Changes the innermost values of the kinds that have objects in arrays.
void edit_deeply(base_image& image) {
  image.version += "-edited";
  for (auto& policy : image.pcrs)
    for (auto& event : policy.events)
      event.hint += "edited";
  for (auto& entry : image.own_firmware)
    entry.label += "edited";
}
void edit_deeply(key_provider& provider) {
  provider.access.hosts.emplace_back("edited");
  for (auto& server : provider.servers)
    ++server.port;
  for (auto& key : provider.primary_keys)
    ++key.created;
}
void edit_deeply(host_boots& all) {
  ++all.revision;
  for (auto& boot : all.boots)
    ++boot.since;
}
void edit_deeply(host_binding& binding) {
  binding.quarantined = !binding.quarantined;
}
void edit_deeply(host_group& group) {
  group.description += "edited";
}
void edit_deeply(attestation_settings& settings) {
  settings.open_enrolment = !settings.open_enrolment;
}
void edit_deeply(const auto&) {}

} // namespace

TEST(released_documents, include_the_kinds_that_are_edited) {
  std::set<object_kind> kinds;
  for (const auto& one : released_documents())
    kinds.insert(one.kind);
  for (const auto kind : {object_kind::tpm_ca, object_kind::base_image, object_kind::key_provider,
                          object_kind::host, object_kind::host_group, object_kind::host_boots,
                          object_kind::principal, object_kind::settings})
    EXPECT_TRUE(kinds.contains(kind)) << to_string(kind);
}

TEST(released_documents, keep_their_bytes) {
  for_each_released([]<class T>(const T&, const std::string& text) {
    EXPECT_EQ(json::canonical(encode_object(decode_object<T>(parsed(text)))), text);
    EXPECT_EQ(bj::serialize(editable<T>(parsed(text)).document()), bj::serialize(parsed(text)));
  });
}

TEST(released_documents, are_read_alike_with_unknown_members_at_every_depth) {
  for_each_released([]<class T>(const T&, const std::string& text) {
    EXPECT_EQ(json::canonical(encode_object(decode_object<T>(with_unknown(text)))), text);
  });
}

TEST(released_documents, keep_unknown_members_at_every_depth_through_an_edit) {
  for_each_released([]<class T>(T expected, const std::string& text) {
    editable<T> edited(with_unknown(text));
    edit_deeply(*edited);
    edit_deeply(expected);
    EXPECT_EQ(edited.document(), with_unknown(write_object(expected)));
  });
}

TEST(editable, adds_nothing_but_the_edit_to_a_partial_document) {
  editable<key_provider> provider(parsed(R"({"client_certificate":"no PEM"})"));
  EXPECT_EQ(provider->client_certificate, "no PEM");
  provider->access.hosts = {"a"};
  EXPECT_EQ(provider.document(),
            parsed(R"({"client_certificate":"no PEM","access":{"hosts":["a"]}})"));
}

TEST(editable, erases_a_member_that_returns_to_its_default_unless_it_holds_unknown_ones) {
  editable<key_provider> provider(parsed(
      R"({"description":"d","cache":{"grace_s":1},"limits":{"burst":1,"later":2},"timeout_ms":7})"));
  *provider = key_provider();
  EXPECT_EQ(provider.document(), parsed(R"({"limits":{"later":2},"timeout_ms":5000})"));
  editable<base_image> image(parsed(R"({"ima":{"later":1}})"));
  image->ima.reset();
  EXPECT_EQ(image.document(), bj::object());
}

TEST(editable, keeps_unknown_members_with_their_elements) {
  editable<key_provider> provider(
      parsed(R"({"servers":[{"name":"a","later":1},{"name":"b","later":2}]})"));
  provider->servers = {{"c", "h", 1}, {"b", "", 2}};
  EXPECT_EQ(provider.document(), parsed(R"({"servers":[{"name":"c","host":"h","port":1},
                                                       {"name":"b","later":2,"port":2}]})"));
}

TEST(editable, keeps_values_that_it_cannot_read) {
  editable<host_binding> binding(parsed(R"({"ak_name":"?","other_keys":["?","aa"]})"));
  binding->other_keys.back() = {0xbb};
  EXPECT_EQ(binding.document(), parsed(R"({"ak_name":"?","other_keys":["?","bb"]})"));
}

TEST(editable, reads_a_boot_rule_with_unknown_members) {
  const auto digest = '"' + std::string(64, 'a') + '"';
  const auto image = decode_object<base_image>(
      with_unknown(R"({"rule":{"loaders":[{"digests":[)" + digest +
                   R"(]}],"entries":[{"name":"/k","arguments":"ro","kernel":)" + digest + "}]}}"));
  ASSERT_NE(image.rule, nullptr);
  EXPECT_EQ(image.rule->entries.at(0).arguments, "ro");
}

TEST(editable, reads_only_the_members_that_are_asked_for) {
  const auto document =
      parsed(R"({"version":"2","ima":{"files":[{"path":"/a"},{"path_hex":"ff"}]}})");
  const auto part = decode_members(document, &base_image::version, &base_image::version_of);
  EXPECT_EQ(part.version, "2");
  EXPECT_FALSE(part.ima);
  const auto whole = decode_object<base_image>(document);
  EXPECT_EQ(whole.ima->files.at(0).path, "/a");
  EXPECT_EQ(whole.ima->files.at(1).path, "\xff");
}

TEST(editable, leaves_bad_values_for_the_nodes_to_refuse) {
  editable<key_provider> provider(parsed(R"({"type":"native","description":"d"})"));
  provider->username = "u";
  provider.set_verbatim(&key_provider::mode, "sideways");
  provider.set_verbatim(&key_provider::description, nullptr);
  EXPECT_EQ(provider.verbatim(&key_provider::mode), "sideways");
  EXPECT_EQ(provider.document(), parsed(R"({"type":"native","username":"u","mode":"sideways"})"));
  editable<host_group> group;
  group.set_verbatim(&host_group::hosts, bj::array{"a/b"});
  EXPECT_EQ(group.document(), parsed(R"({"hosts":["a/b"]})"));
}

} // namespace custos::cluster::editable_tests
