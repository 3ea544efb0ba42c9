#include "adapters/files/files.hpp"
#include "runtime/host/machine_report.hpp"

#include <fstream>
#include <gtest/gtest.h>

namespace custos::runtime::machine_report_tests {

class machine_report_test : public testing::Test {
protected:
  void SetUp() override { ASSERT_TRUE(sys_.make(std::filesystem::temp_directory_path() / "sys")); }
  void write(const std::string& name, const std::string& content) const {
    std::filesystem::create_directories((sys_.path() / name).parent_path());
    std::ofstream(sys_.path() / name) << content << "\n";
  }

  files::temporary_folder sys_;
};

TEST_F(machine_report_test, names_the_maker_once) {
  EXPECT_EQ(machine_model(sys_.path()), std::nullopt);
  write("class/dmi/id/sys_vendor", "HPE");
  write("class/dmi/id/product_name", "ProLiant DL360 ");
  EXPECT_EQ(machine_model(sys_.path()), "HPE ProLiant DL360");
  write("class/dmi/id/product_name", "HPE Edgeline");
  EXPECT_EQ(machine_model(sys_.path()), "HPE Edgeline");
}

TEST_F(machine_report_test, lists_no_more_open_volumes_than_a_coordinator_accepts) {
  EXPECT_TRUE(open_volumes(sys_.path()).empty());
  write("block/dm-0/dm/uuid", "LVM-abc");
  write("block/dm-0/dm/name", "a-group");
  for (std::size_t i = 1; i <= protocol::reported_volumes_max + 1; ++i) {
    const auto folder = "block/dm-" + std::to_string(i);
    write(folder + "/dm/uuid", "CRYPT-LUKS2-0b5f6c1e7d524c0a9a3e5f1d2c8b7e40-data");
    write(folder + "/dm/name", "data");
  }
  const auto all = open_volumes(sys_.path());
  ASSERT_EQ(all.size(), protocol::reported_volumes_max);
  EXPECT_EQ(all.front().name, "data");
  EXPECT_EQ(all.front().uuid, "0b5f6c1e-7d52-4c0a-9a3e-5f1d2c8b7e40");
}

} // namespace custos::runtime::machine_report_tests
