#include "runtime/coordinator/group/group_commands.hpp"

#include "runtime/coordinator/group/admission.hpp"

#include <csignal>
#include <filesystem>
#include <iostream>

namespace custos::runtime {

namespace {

result<void> join_and_report(const coordinator_options& options, const std::string& url) {
  static_cast<void>(std::signal(SIGPIPE, SIG_IGN));
  CUSTOS_CHECK(join_group(options, url));
  std::cerr << options.member_name << " has joined the console at " << url << ".\n";
  return {};
}

result<void> separate_and_report(const coordinator_options& options) {
  if (!belongs_to_group(options.data_dir)) {
    if (std::error_code unreadable;
        !std::filesystem::exists(std::filesystem::path(options.data_dir) / "db", unreadable))
      return field_error(errc::not_found, options.data_dir, "this holds no coordinator");
    std::cerr << "This is a single coordinator already.\n";
    return {};
  }
  CUSTOS_CHECK(prepare_data_folder(options.data_dir));
  auto last = leave_group(options.data_dir);
  if (!last && last.failure().code == errc::unavailable)
    last.failure().message = "the coordinator is running. Stop it first";
  CUSTOS_CHECK(last);
  std::cerr << "This is a single coordinator now, with all changes up to entry " << *last
            << ". Start it only if the other coordinators stay off.\n";
  return {};
}

} // namespace

offline_group_commands::offline_group_commands(program& app)
    : join_(app.app().add_subcommand(
          "join", "Join the coordinator at a URL before the first start, so that they take over "
                  "from each other")),
      separate_(app.app().add_subcommand(
          "separate", "Turn a stopped member of a group into a single coordinator, after the "
                      "majority or etcd has been lost")) {
  join_->fallthrough()->configurable(false);
  join_->add_option("url", url_, "Any running coordinator, https://host:port")->required();
  separate_->fallthrough()->configurable(false);
}

std::optional<int> offline_group_commands::run(const coordinator_options& options) const {
  if (!join_->parsed() && !separate_->parsed())
    return std::nullopt;
  const auto done = join_->parsed() ? join_and_report(options, url_) : separate_and_report(options);
  return done ? exit_ok : complain("custos-coordinator", done.failure());
}

} // namespace custos::runtime
