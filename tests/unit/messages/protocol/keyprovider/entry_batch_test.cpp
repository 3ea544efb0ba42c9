#include "messages/protocol/keyprovider/register/entry_batch.hpp"

#include <gtest/gtest.h>
#include <random>

namespace custos::keyprovider {
namespace {

std::string batch_with_file(const std::string& file) {
  register_entry first;
  first.host = "web-1";
  first.id = std::string(key_id_digits, 'a');
  first.made_ms = 17;
  first.seen_ms = 18;
  first.named_files = {"/a", "/b"};
  first.ciphertext = "AQID";
  auto second = first;
  second.file = file;
  second.named_files.clear();
  return R"({"instance":"1f","through":2,"entries":[)" + document_of(first) + "," +
         document_of(second) + "]}";
}

/// Returns whether the batch was read directly. It must be read as by the JSON parser in any case.
bool is_read_directly(const std::string& body) {
  const auto batch = read_entry_batch(body);
  auto document = json::parsed_object(body);
  EXPECT_EQ(batch.has_value(), document.has_value()) << body;
  if (!batch || !document)
    return false;
  std::vector<register_entry> read, expected;
  for (const auto& item : json::array_of(*document, "entries"))
    expected.push_back(protocol::decode<register_entry>(json::object_in(item)));
  for (const auto& one : batch->entries) {
    read.push_back(one.entry);
    EXPECT_TRUE(one.document.empty() || one.document == document_of(one.entry)) << body;
  }
  document->erase("entries");
  EXPECT_TRUE(read == expected && batch->others == *document) << body;
  return !read.empty() && !batch->entries.front().document.empty();
}

TEST(entry_batch, the_usual_form_is_read_directly_and_others_by_the_parser) {
  EXPECT_TRUE(is_read_directly(batch_with_file("/etc/custos/keys/data.ckek")));
  for (const auto* const file : {"/a\"b", "/\xC3\xA4", "/a\nb"})
    EXPECT_FALSE(is_read_directly(batch_with_file(file)));
  for (const auto* const body : {R"({"flush":true})", R"({"a":1,"entries":[]})", "[]", ""})
    EXPECT_FALSE(is_read_directly(body));
}

TEST(entry_batch, damaged_batches_are_read_as_by_the_parser) {
  constexpr std::string_view characters = "{}[]\",:\\ 0-1.ea\x7f\x80";
  std::mt19937 dice(96); // NOLINT(cert-msc32-c,cert-msc51-cpp): the test must be repeatable
  for (int round = 0; round < 5000; ++round) {
    auto body = batch_with_file("/f");
    for (auto edits = 1 + dice() % 2; edits != 0; --edits) {
      const auto at = dice() % body.size(), removed = dice() % 3, added = dice() % 2;
      body.replace(at, removed, added, characters[dice() % characters.size()]);
    }
    is_read_directly(body);
  }
}

} // namespace
} // namespace custos::keyprovider
