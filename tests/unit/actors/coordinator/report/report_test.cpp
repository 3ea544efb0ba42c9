#include "actors/coordinator/report/report_document.hpp"
#include "actors/coordinator/report/report_formats.hpp"

#include <gmock/gmock.h>

namespace custos::coordinator {

namespace {

using testing::HasSubstr;
using testing::Not;

report_sources sources_with_host(const std::string& why) {
  const auto listing = std::make_shared<host_listing>();
  auto& host = listing->hosts.emplace_back();
  host.host = "web-1";
  host.why = why;
  report_sources out;
  out.hosts = listing;
  return out;
}

} // namespace

TEST(report, keeps_the_text_of_a_host_as_text) {
  const auto report = report_document(sources_with_host("=1+1 <b>\"\n"));
  EXPECT_THAT(report_html(report), HasSubstr("=1+1 &#60;b&#62;&#34;\\x0a"));
  EXPECT_THAT(report_html(report), Not(HasSubstr("<b>")));
  EXPECT_THAT(report_csv(report), HasSubstr(R"("'=1+1 <b>""\x0a")"));
}

TEST(report, lists_the_encrypted_volumes_of_a_host) {
  auto sources = sources_with_host("");
  for (const auto* const kind : {"root", "unit", "disk"})
    sources.keys.push_back(boost::json::object{{"host", "web-1"}, {"kind", kind}, {"name", "a"}});
  EXPECT_EQ(report_document(std::move(sources)).at("hosts").at(0).at("volumes"), "root a, disk a");
}

TEST(report, shows_the_facts_of_an_own_boot_in_every_form) {
  const auto listing = std::make_shared<host_listing>();
  listing->hosts.resize(2);
  listing->hosts[0].image = listing->hosts[1].image = "web 1";
  listing->hosts[0].running = std::make_shared<protocol::boot_summary>(protocol::boot_summary{
      {std::make_shared<boot_fact>(boot_fact{"kernel", "01", "6.1.0-2"}),
       std::make_shared<boot_fact>(boot_fact{"command-line", "02", "ro apparmor=0", true})},
      true});
  listing->hosts[1].accepted_boots = "01";
  report_sources sources;
  sources.hosts = listing;
  const auto report = report_document(std::move(sources));
  EXPECT_EQ(
      report.at("hosts").at(0).at("boot"),
      "web 1 + kernel 6.1.0-2 (claimed); command line ro apparmor=0; accepted for this host alone");
  EXPECT_EQ(report.at("hosts").at(1).at("boot"),
            "web 1, or a boot that is accepted for this host alone");
  EXPECT_EQ(report.at("boots").at(1).at("kernel"), "unknown");
  for (const auto& form : {report_html(report), report_csv(report)})
    EXPECT_THAT(form, HasSubstr("ro apparmor=0 [02]"));
}

TEST(report, says_in_every_form_what_is_missing) {
  auto sources = sources_with_host("");
  sources.key_warnings.emplace_back("n2 is silent");
  sources.logs.push_back(
      boost::json::object{{"log", "n1"}, {"result", "incomplete"}, {"problem", "a limit"}});
  const auto report = report_document(std::move(sources));
  EXPECT_FALSE(report.at("complete").as_bool());
  EXPECT_FALSE(report.at("logs_verified").as_bool());
  EXPECT_EQ(report.at("hosts").at(0).at("volumes"), "unknown");
  for (const auto& form : {report_html(report), report_csv(report)}) {
    EXPECT_THAT(form, HasSubstr("n2 is silent"));
    EXPECT_THAT(form, HasSubstr("The log of n1 was not verified: a limit"));
  }
}

TEST(report, is_incomplete_if_it_could_not_search_for_lost_logs) {
  auto sources = sources_with_host("");
  EXPECT_TRUE(report_document(sources).at("complete").as_bool());
  sources.log_notes.emplace_back("There was no time.");
  const auto report = report_document(std::move(sources));
  EXPECT_FALSE(report.at("complete").as_bool());
  EXPECT_TRUE(report.at("logs_verified").as_bool());
}

TEST(report, names_a_changed_record_and_still_lists_the_later_ones) {
  const audit::trail chain{"n1", {}, true};
  log_findings findings;
  chain_review review(chain, {}, {}, findings);
  audit::chain_head head;
  for (int i = 0; i < 3; ++i) {
    auto line = audit::next_line({"web-1", "", "key.decrypt", "disk", "ok", ""}, 1000 + i, head);
    line.pop_back();
    if (i == 1)
      line.replace(line.find("web-1"), 5, "web-2");
    EXPECT_TRUE(review.follow(line));
  }
  const auto row = review.row("");
  EXPECT_EQ(row.at("result"), "FAILED");
  EXPECT_THAT(std::string(row.at("problem").as_string()), HasSubstr("record 2: "));
  const key_opening of_first_host{"", "disk", "web-1", "opened"};
  EXPECT_EQ(findings.openings.at(of_first_host).times, 2U);
}

TEST(report, lists_a_key_that_a_host_has_opened_from_its_tpm) {
  const audit::trail chain{"n1", {}, true};
  log_findings findings;
  chain_review review(chain, {}, {}, findings);
  audit::chain_head head;
  const std::string id(32, 'a');
  auto line = audit::next_line({"web-1", "", "key.opened-without-node", "root", "ok",
                                "reported by the host: at=2027-01-05T19:36:57Z key-id=" + id},
                               1000, head);
  line.pop_back();
  EXPECT_TRUE(review.follow(line));
  EXPECT_TRUE(findings.openings.contains(
      {id, "root", "web-1", "opened from its TPM, as the host reports"}));
}

} // namespace custos::coordinator
