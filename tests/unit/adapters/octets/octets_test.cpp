#include "adapters/octets/fields.hpp"
#include "adapters/octets/octets.hpp"

#include <gtest/gtest.h>
#include <random>

namespace custos {
namespace {

enum class colour : std::uint16_t { red = 0x0102 };

struct sample_record {
  std::uint8_t small = 0;
  std::int64_t time = 0;
  colour kind{};
  bool flag = false;
  std::array<std::uint8_t, 3> id{};
  std::string name;
  bytes body;

  bool operator==(const sample_record&) const = default;
};

void parts(auto& v, like<sample_record> auto& r) {
  v(r.small, r.time, r.kind, r.flag, r.id, sized<std::uint8_t>(r.name), sized(r.body));
}

TEST(octets, are_written_in_both_byte_orders) {
  const sample_record record{7, -2, colour::red, true, {4, 5, 6}, "a", {9}};
  octet_writer big;
  parts(big, record);
  EXPECT_EQ(big.view(), (bytes{7, 255, 255, 255, 255, 255, 255, 255, 254, 1, 2,
                               1, 4,   5,   6,   1,   'a', 0,   0,   0,   1, 9}));
  little_endian_writer little;
  parts(little, record);
  EXPECT_EQ(little.view(), (bytes{7, 254, 255, 255, 255, 255, 255, 255, 255, 2, 1,
                                  1, 4,   5,   6,   1,   'a', 1,   0,   0,   0, 9}));
  EXPECT_EQ(to_bytes(encode_number<2>(0x010203)), (bytes{2, 3}));
  EXPECT_EQ(to_bytes(encode_number<4, byte_order::little>(0x010203)), (bytes{3, 2, 1, 0}));
}

TEST(octets, keep_the_first_failure_and_then_read_nothing) {
  const bytes input{1, 2, 3};
  octet_reader in(input, "record");
  std::uint32_t number = 5;
  in.field("count", number);
  in.field("other");
  in.check(false, "something else");
  EXPECT_EQ(number, 0U);
  EXPECT_TRUE(in.take(1).empty());
  const auto finished = in.finish();
  ASSERT_FALSE(finished.ok());
  EXPECT_EQ(finished.failure().code, errc::malformed);
  EXPECT_EQ(finished.failure().field, "count");
  EXPECT_EQ(finished.failure().message, "record: expected more octets");
}

TEST(octets, refuse_bad_flags_long_parts_and_leftovers) {
  const bytes input{2, 'a', 'b'};
  bool flag = false;
  std::string text;
  EXPECT_FALSE(octet_reader(input)(flag));
  EXPECT_FALSE(octet_reader(input)(sized<std::uint8_t>(text, 1)));
  EXPECT_TRUE(octet_reader(input)(sized<std::uint8_t>(text, 2)));
  octet_reader in(input);
  EXPECT_EQ(in.number(2), 0x0261U);
  EXPECT_EQ(in.offset(), 2U);
  EXPECT_FALSE(in.finish().ok());
  const bytes largest_length(9, 0xFF);
  octet_reader huge(largest_length);
  EXPECT_TRUE(huge.part(8).empty());
  EXPECT_FALSE(huge.ok());
}

template <byte_order Order>
void check_random_record(std::mt19937_64& random) {
  const auto random_byte = [&random] { return static_cast<std::uint8_t>(random()); };
  sample_record record{
      random_byte(),       static_cast<std::int64_t>(random()), static_cast<colour>(random()),
      random() % 2 == 0,   {random_byte(), 0, random_byte()},   std::string(random() % 20, 'n'),
      bytes(random() % 20)};
  std::ranges::generate(record.body, random_byte);
  const auto width = 1 + random() % 8;
  const auto number = random() >> (64 - 8 * width);
  basic_octet_writer<Order> out;
  parts(out, record);
  const auto whole = out.number(number, width).part(record.body, width).take();
  for (std::size_t size = 0; size <= whole.size(); ++size) {
    // The copy has exactly this size, so that a sanitizer notices a read beyond it.
    const auto prefix = to_bytes(byte_view(whole).first(size));
    basic_octet_reader<Order> in(prefix);
    sample_record read;
    parts(in, read);
    const auto read_number = in.number(width);
    const auto read_part = to_bytes(in.part(width));
    ASSERT_EQ(in.finish().ok(), size == whole.size()) << size;
    if (in.ok()) {
      EXPECT_TRUE(read == record && read_number == number && read_part == record.body);
    }
  }
}

TEST(octets, of_random_records_read_back_and_every_prefix_is_refused) {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937_64 random(seed);
    check_random_record<byte_order::big>(random);
    check_random_record<byte_order::little>(random);
  }
}

TEST(octets, of_secret_fields_have_the_documented_layout) {
  const auto written = write_fields(3, {{7, as_bytes("ab")}, {8, {}}});
  EXPECT_EQ(to_bytes(written.reveal_secret()), (bytes{3, 7, 0, 0, 0, 2, 'a', 'b', 8, 0, 0, 0, 0}));
  EXPECT_EQ(as_text(concatenate_secret({as_bytes("a"), {}, as_bytes("bc")}).reveal_secret()),
            "abc");
}

} // namespace
} // namespace custos
