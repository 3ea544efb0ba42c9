// custos backup destination: names the place to which the servers copy each backup.

#include "adapters/text/printable.hpp"
#include "cli/disaster/disaster_commands.hpp"
#include "cli/disaster/recovery_setup.hpp"
#include "cli/offsite/backup_store.hpp"
#include "cli/offsite/store_arguments.hpp"
#include "cli/readable.hpp"
#include "messages/clock.hpp"

namespace custos::cli {

namespace {

struct destination_arguments {
  std::string url;
  store_arguments store;
  bool skips_check = false;
};

result<boost::json::value> show_destination(session& s) {
  CUSTOS_TRY(auto answer, s.ask("GET", std::string(protocol::backup_destination_path)));
  if (!is_for_people(s))
    return answer;
  const auto url = text::printable(text_in(answer, "url").value_or(""));
  const auto copied = json::number_of(json::object_in(answer), "last_copy");
  if (url.empty())
    return boost::json::value(
        "The site has no destination for backups. Name one with `custos backup destination set`.");
  return boost::json::value(
      "The servers copy backups to " + url + ". " +
      (copied == 0
           ? "None has arrived yet. The first takes a minute, and `custos status` shows a failure."
           : "The last one arrived at " + timestamp(copied) + "."));
}

result<boost::json::value> set_destination(session& s, const destination_arguments& a) {
  CUSTOS_TRY(const auto place, a.store.destination_at(a.url));
  CUSTOS_TRY(const auto recovery_key, read_recovery_key(s));
  if (!recovery_key)
    return make_error(errc::invalid_argument,
                      "the servers make no backups yet. Run `custos backup enable` first");
  if (!a.skips_check) {
    CUSTOS_TRY(const auto store, backup_store::open(place));
    auto written = store->check_writable();
    if (!written)
      written.failure().message += ". If only the servers can reach it, add --no-check";
    CUSTOS_CHECK(written);
  }
  CUSTOS_CHECK(
      s.ask("PUT", std::string(protocol::backup_destination_path), protocol::encode(place)));
  return show_destination(s);
}

result<boost::json::value> remove_destination(session& s) {
  CUSTOS_CHECK(s.ask("DELETE", std::string(protocol::backup_destination_path)));
  return show_destination(s);
}

} // namespace

void add_destination_commands(command_set& commands, CLI::App* group) {
  auto* const own =
      group->add_subcommand("destination", "The SFTP server or S3 bucket that gets every backup");
  own->fallthrough()->configurable(false)->require_subcommand(1);
  const auto [set, a] = commands.command(
      own, "set", "Let the servers copy each backup to a place elsewhere", set_destination);
  set->add_option("URL", a.url, "sftp://USER@HOST[:PORT]/FOLDER or s3://BUCKET/FOLDER")->required();
  a.store.add_to(set);
  set->add_flag("--no-check", a.skips_check, "Do not write a test file from this machine first");
  commands.command(own, "show", "Show the destination, and when it last got a backup",
                   show_destination);
  commands.command(own, "remove", "Stop copying backups; those that were copied stay",
                   remove_destination);
}

} // namespace custos::cli
