// The settings as docs/reference/appraisal.md lists them.

#include "messages/configuration/config_settings.hpp"

#include "tests/folders.hpp"

#include <fstream>
#include <gtest/gtest.h>
#include <iterator>

namespace custos::cluster {

namespace {

std::string amount(std::string_view name, std::int64_t x) {
  constexpr std::int64_t kib = 1024, mib = 1024 * kib;
  if (!name.ends_with("_bytes_max"))
    return std::to_string(x);
  return x % mib == 0 ? std::to_string(x / mib) + " MiB" : std::to_string(x / kib) + " KiB";
}

class settings_table {
public:
  void always(const auto&... setting) { (*this)(setting...); }
  void operator()(std::string_view name, bool x, codec::flag, std::string_view meaning) {
    if (!meaning.empty())
      row(name, "true, false", x ? "true" : "false", meaning);
  }
  void operator()(std::string_view name, std::uint32_t x, codec::range bounds,
                  std::string_view meaning) {
    row(name, amount(name, bounds.min) + " to " + amount(name, bounds.max), amount(name, x),
        meaning);
  }
  template <class T, std::size_t N>
  void operator()(std::string_view name, T x, const codec::words<T, N>& rule,
                  std::string_view meaning) {
    std::string values;
    for (const auto& [word, value] : rule.all)
      values.append(values.empty() ? "`" : ", `").append(word).append("`");
    row(name, values, "`" + std::string(rule.print(x)) + "`", meaning);
  }
  void operator()(std::string_view name, const std::vector<std::string>&, codec::audited_checks,
                  std::string_view meaning) {
    std::string values;
    for (const auto check : codec::audited_checks::all)
      values.append(values.empty() ? "some of `" : ", `").append(check).append("`");
    row(name, values, "none", meaning);
  }
  void check(bool, std::string_view, std::string_view) const {}

  std::string text = "| name | values | default | meaning |\n| --- | --- | --- | --- |\n";

private:
  void row(std::string_view name, std::string_view values, std::string_view otherwise,
           std::string_view meaning) {
    text.append("| `").append(name).append("` | ").append(values).append(" | ");
    text.append(otherwise).append(" | ").append(meaning).append(" |\n");
  }
};

} // namespace

TEST(config_settings, are_documented) {
  std::ifstream in(custos::test::source_folder() + "/docs/reference/appraisal.md");
  const std::string page{std::istreambuf_iterator<char>(in), {}};
  settings_table table;
  const attestation_settings defaults;
  codec::members(table, defaults);
  EXPECT_NE(page.find(table.text), std::string::npos)
      << "the table in docs/reference/appraisal.md should be\n"
      << table.text;
}

} // namespace custos::cluster
