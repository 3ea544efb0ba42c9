#include "adapters/process/exit_codes.hpp"
#include "bench/load/command_line.hpp"
#include "bench/load/compare.hpp"
#include "bench/load/html_report.hpp"

#include <iostream>

namespace custos::load {

namespace {

result<run_result> read_result(const std::string& name) {
  CUSTOS_TRY(const auto text, read_file("", name));
  auto out = from_json(text);
  if (!out)
    return field_error(out.failure().code, "",
                       name + ": " + out.failure().field + ": " + out.failure().message);
  return out;
}

} // namespace

void add_result_commands(CLI::App& program, std::vector<command>& commands) {
  struct compared {
    std::string before, after;
    std::optional<double> fail_above;
  };
  const auto c = std::make_shared<compared>();
  auto* app = program.add_subcommand("compare", "Compare two results");
  app->footer("Exit codes: 0 compared, 1 a figure got worse by more than --fail-above\nExample:\n  "
              "custos-load compare monday.json tuesday.json --fail-above 20");
  app->add_option("before", c->before, "Result file")->required();
  app->add_option("after", c->after, "Result file")->required();
  app->add_option("--fail-above", c->fail_above, "Percentage by which a figure may get worse")
      ->check(CLI::Range(0.0, 1e6));
  commands.push_back({app, [c]() -> result<int> {
                        CUSTOS_TRY(const auto before, read_result(c->before));
                        CUSTOS_TRY(const auto after, read_result(c->after));
                        CUSTOS_TRY(const auto found, compare(before, after, c->fail_above));
                        std::cout << found.text;
                        return found.failed ? runtime::exit_failure : runtime::exit_ok;
                      }});

  struct reported {
    std::string from, html;
  };
  const auto r = std::make_shared<reported>();
  app = program.add_subcommand("report", "Show a result as a page with charts");
  app->footer("Example:\n  custos-load report monday.json --html monday.html");
  app->add_option("result", r->from, "Result file")->required();
  app->add_option("--html", r->html, "File to write")->required();
  commands.push_back({app, [r]() -> result<int> {
                        CUSTOS_TRY(const auto found, read_result(r->from));
                        CUSTOS_CHECK(write_file("--html", r->html, html_report(found)));
                        return runtime::exit_ok;
                      }});
}

} // namespace custos::load
