#include "actors/attestation/boot/uefi_structures.hpp"

#include "actors/attestation/boot/shared_settings.hpp"
#include "adapters/eventlog/event_types.hpp"
#include "adapters/octets/octets.hpp"
#include "messages/protocol/attestation/pcrs.hpp"
#include "tests/unit/test_data.hpp"

#include <gtest/gtest.h>

namespace custos::attestation {
namespace {

struct table_shape {
  std::uint32_t revision = 0x00010000;
  std::uint32_t slots = 128;
  std::uint32_t entry_bytes = 128;
  std::size_t count_bytes = 8;
  std::uint64_t count = 2;
  std::size_t entries = 2;
};

bytes partition_table_of(const table_shape& shape) {
  little_endian_writer out;
  out.octets(as_bytes("EFI PART")).number(shape.revision, 4).number(92, 4).octets(bytes(64, 7));
  out.number(shape.slots, 4).number(shape.entry_bytes, 4).number(0, 4);
  out.number(shape.count, shape.count_bytes).octets(bytes(shape.entries * shape.entry_bytes, 9));
  return out.take();
}

/// Returns an image that checks the kernel's arguments, so that boot options are a host's own.
base_image image_that_checks_arguments() {
  base_image out;
  for (const auto pcr : {programs_pcr, commands_pcr}) {
    auto& policy = out.pcrs.emplace_back();
    policy.pcr = pcr;
    policy.form = pcr_form::ordered;
    policy.events.emplace_back();
  }
  return out;
}

/// Returns the names of all files in the folders of recorded boots. Not every one is a log.
std::vector<std::string> recorded_boot_files() {
  std::vector<std::string> out;
  for (const std::string folder : {"attestation/machines", "attestation/eventlogs",
                                   "more-boot-logs", "servers-and-tpms/firmware"}) {
    const std::filesystem::path top = custos::test::data_path(folder);
    for (const auto& file : std::filesystem::recursive_directory_iterator(top))
      if (file.path().extension() == ".bin")
        out.push_back((folder / file.path().lexically_relative(top)).string());
  }
  return out;
}

TEST(uefi_structures_test, a_partition_table_has_exactly_the_entries_that_it_counts) {
  EXPECT_TRUE(is_partition_table(partition_table_of({})));
  EXPECT_TRUE(is_partition_table(partition_table_of({.count = 0, .entries = 0})));
  EXPECT_TRUE(is_partition_table(partition_table_of({.entry_bytes = 256})));
  EXPECT_TRUE(is_partition_table(partition_table_of({.count_bytes = 4})));
  for (const auto& shape : std::vector<table_shape>{{.revision = 0x0A0A0A0A},
                                                    {.slots = 1},
                                                    {.entry_bytes = 0},
                                                    {.entry_bytes = 64},
                                                    {.entry_bytes = 192},
                                                    {.count_bytes = 2},
                                                    {.count = 1},
                                                    {.count = 3},
                                                    {.count = 2 + (std::uint64_t{1} << 57U)}})
    EXPECT_FALSE(is_partition_table(partition_table_of(shape)));
}

TEST(uefi_structures_test, neither_a_part_of_a_table_nor_a_text_is_a_partition_table) {
  const auto table = partition_table_of({});
  for (std::size_t size = 0; size < table.size() - 4; ++size)
    EXPECT_FALSE(is_partition_table(byte_view(table).first(size))) << size;
  EXPECT_FALSE(is_partition_table(as_bytes("EFI PART\neditor yes\n")));
}

TEST(uefi_structures_test, a_boot_order_is_a_list_of_numbers_and_no_text) {
  using numbers = std::vector<std::uint16_t>;
  EXPECT_EQ(parse_boot_order(bytes{1, 0, 1, 0x20}), (numbers{1, 0x2001}));
  EXPECT_EQ(parse_boot_order(bytes{0x21, 0}), numbers{0x21});
  for (const auto& value : {bytes(), bytes{1, 0, 2}, bytes{'S', 'e', 't', 0}})
    EXPECT_FALSE(parse_boot_order(value));
  EXPECT_FALSE(parse_boot_order(as_bytes("Entering ROM Based Setup")));
}

TEST(uefi_structures_test, every_recorded_partition_table_and_boot_order_is_the_hosts_own) {
  namespace type = eventlog::event_type;
  const auto image = image_that_checks_arguments();
  int tables = 0;
  int orders = 0;
  for (const auto& name : recorded_boot_files()) {
    const auto file = custos::test::read_data(name);
    const auto log = eventlog::parse(file);
    if (!log)
      continue;
    for (const auto bank : log->known_banks())
      for (const auto& e : log->events) {
        const auto variable = eventlog::parse_uefi_variable(e.data);
        const bool is_order = e.pcr == settings_pcr && variable && variable->name == "BootOrder";
        if ((!is_order && e.type != type::efi_gpt_event) || log->digest(e, bank).empty())
          continue;
        ++(is_order ? orders : tables);
        // Only the number of a host's own measurements may change.
        auto changed = *log;
        const auto place = changed.events.begin() + e.index;
        if (is_order)
          changed.events.erase(place);
        else
          changed.events.insert(place, e);
        EXPECT_EQ(shared_settings_digest(image, changed, bank, e.pcr),
                  shared_settings_digest(image, *log, bank, e.pcr))
            << name << ", event " << e.index;
      }
  }
  EXPECT_GT(tables, 40);
  EXPECT_GT(orders, 40);
}

} // namespace
} // namespace custos::attestation
