#include "messages/protocol/image_coverage.hpp"

#include "adapters/eventlog/event_types.hpp"

#include <gtest/gtest.h>

namespace custos::protocol::image_coverage_tests {

namespace {

pcr_policy by_value(std::uint32_t pcr, std::uint8_t octet) {
  return {pcr, pcr_form::exact, {bytes(32, octet)}, {}};
}

pcr_policy by_event(std::uint32_t pcr, pcr_form form) {
  pcr_policy out{pcr, form, {}, {}};
  out.events.emplace_back().type = eventlog::event_type::ipl;
  return out;
}

std::string gap_of(std::vector<pcr_policy> pcrs) {
  base_image image;
  image.pcrs = std::move(pcrs);
  return gap_in_words(coverage_of_image(image));
}

} // namespace

TEST(image_coverage, counts_only_the_events_that_are_judged) {
  const auto loader = by_event(4, pcr_form::ordered);
  EXPECT_EQ(gap_of({loader, by_event(8, pcr_form::ordered), by_event(9, pcr_form::set)}), "");
  EXPECT_EQ(gap_of({loader, by_event(8, pcr_form::ignored), by_event(9, pcr_form::set)}),
            "does not check the kernel's arguments");
  EXPECT_EQ(gap_of({by_event(8, pcr_form::ordered), by_event(9, pcr_form::set)}),
            "may not cover the kernel, its arguments or the initrd");
}

TEST(image_coverage, a_value_leaves_it_unknown_unless_nothing_was_measured) {
  EXPECT_EQ(gap_of({by_value(4, 1), by_value(8, 0), by_value(9, 0)}),
            "does not check the kernel's arguments or the initrd, and may not cover the kernel");
  EXPECT_EQ(gap_of({by_value(9, 1)}), "may not cover the kernel, its arguments or the initrd");
}

} // namespace custos::protocol::image_coverage_tests
