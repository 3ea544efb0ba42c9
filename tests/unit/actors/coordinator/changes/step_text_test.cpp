#include "actors/coordinator/changes/step_text.hpp"

#include <gtest/gtest.h>

namespace custos::coordinator {
namespace {

TEST(step_text, distinguishes_a_quarantine_from_its_end_for_people_and_stays_the_same_for_scripts) {
  change_step step{"prod", "hosts", "web-1", boost::json::object(),
                   boost::json::object{{"quarantined", true}}};
  EXPECT_EQ(description_of_step(step), "quarantined web-1");
  EXPECT_EQ(summary_of_step(step), "changed hosts/web-1 (quarantined)");
  std::swap(step.before, step.after);
  EXPECT_EQ(description_of_step(step), "ended the quarantine of web-1");
  EXPECT_EQ(summary_of_step(step), "changed hosts/web-1 (quarantined)");
}

TEST(step_text, names_the_stored_object_if_it_has_no_everyday_word) {
  change_step step{"prod", "base-images", "web", boost::json::object(), std::nullopt};
  EXPECT_EQ(description_of_step(step), "deleted the image web");
  step.kind = "principals";
  EXPECT_EQ(description_of_step(step), "deleted principals/web");
}

} // namespace
} // namespace custos::coordinator
