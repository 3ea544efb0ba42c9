#include "adapters/zfs/listing.hpp"

#include <gtest/gtest.h>

namespace custos::zfs {
namespace {

const std::string top = "tank/a\t11\ttank/a\tavailable\tyes\ton\tprompt\t/tank/a\n";

TEST(zfs_listing, has_file_systems_and_volumes) {
  const auto all = read_listing(top + "tank/a/disk\t12\ttank/a\tavailable\t-\t-\tnone\t-\n" +
                                    "tank/a/b c\t13\t-\t-\tno\tnoauto\tnone\t/srv",
                                "tank/a");
  ASSERT_TRUE(all);
  ASSERT_EQ(all->size(), 3U);
  EXPECT_TRUE(all->at(0).is_key_loaded && all->at(0).asks_for_key && all->at(0).is_mounted);
  EXPECT_EQ(all->at(0).mountpoint, "/tank/a");
  EXPECT_EQ(all->at(1).encryption_root, "tank/a");
  EXPECT_EQ(all->at(1).mountpoint + all->at(2).mountpoint + all->at(2).encryption_root, "");
}

TEST(zfs_listing, refuses_lines_that_a_property_has_added) {
  for (const auto& listing : {std::string(), top + top, top + "rest of a mountpoint",
                              top + "tank/ab\t12\ttank/ab\tavailable\tno\ton\tprompt\t/x",
                              "tank/a/b\t12\t-\t-\tno\ton\tnone\t/x\n" + top})
    EXPECT_FALSE(read_listing(listing, "tank/a")) << listing;
}

TEST(zfs_listing, a_name_is_no_option_path_or_snapshot) {
  for (const auto* name : {"", "-r", "/dev/vdb", "./a", "UUID=1", "a@b", "a/", "a//b", "a\nb"})
    EXPECT_FALSE(is_dataset_name(name)) << name;
  EXPECT_TRUE(is_dataset_name("rpool/data/vm-100-disk-0"));
}

} // namespace
} // namespace custos::zfs
