#include "actors/disks/datasets/dataset_tree.hpp"

#include <gmock/gmock.h>

namespace custos::datasets {
namespace {

const zfs::dataset top{"p/a", "1", "p/a", true, true, false, "/srv"};

TEST(dataset_tree, a_descendant_needs_a_key_that_custos_or_a_person_enters) {
  const auto passes = [](const zfs::dataset& child) {
    return check_descendants({top, child}).ok();
  };
  EXPECT_TRUE(passes({"p/a/b", "2", "p/a"}));
  EXPECT_TRUE(passes({"p/a/b", "2", "p/a/b", false, true}));
  EXPECT_FALSE(passes({"p/a/b", "2", ""}));
  EXPECT_FALSE(passes({"p/a/b", "2", "p/a/b", true, false}));
  EXPECT_FALSE(passes({"p/a/clone", "2", "p/other", true, true}));
}

TEST(dataset_tree, mounts_follow_their_paths_and_leave_out_other_keys) {
  EXPECT_THAT(still_to_mount({top,
                              {"p/a/b", "2", "p/a", true, false, false, "/srv/x/y"},
                              {"p/a/c", "3", "p/a", true, false, false, "/srv/x"},
                              {"p/a/d", "4", "p/a/d", false, true, false, "/srv/d"},
                              {"p/a/e", "5", "p/a", true, false, true, "/srv/e"}}),
              testing::ElementsAre("p/a", "p/a/c", "p/a/b"));
}

TEST(dataset_tree, the_agents_own_file_systems_are_not_bound) {
  const std::string mounts = "p/ROOT/pve / zfs rw 0 0\np/my\\040var /var/lib zfs rw 0 0\n"
                             "p/vz /var/lib/vz zfs rw 0 0\n";
  for (const auto* name : {"p", "p/ROOT", "p/my var"})
    EXPECT_FALSE(check_not_needed_by_agent(name, mounts)) << name;
  for (const auto* name : {"p/vz", "p/RO", "p/guests"})
    EXPECT_TRUE(check_not_needed_by_agent(name, mounts)) << name;
}

} // namespace
} // namespace custos::datasets
