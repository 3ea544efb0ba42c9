// custos image secure-boot, retire: settings that all versions of an image share.

#include "cli/commands.hpp"
#include "cli/images/image_commands.hpp"
#include "cli/impact/announcement.hpp"
#include "cli/inputs.hpp"
#include "cli/warn.hpp"

#include <boost/json.hpp>

namespace custos::cli {

namespace bj = boost::json;

namespace {

constexpr std::size_t certificate_file_bytes_max = 64U << 10U;
constexpr std::uint32_t unused_days_max = 3650;

result<bj::value> change_all_versions(session& s, const std::string& name,
                                      const bj::object& change) {
  CUSTOS_TRY(const auto present, present_images(s));
  return change_images(s, objects_called(present, name), change);
}

/// Microsoft publishes its certificates as DER.
result<std::vector<crypto::certificate>> read_der_or_pem(const std::string& file) {
  CUSTOS_TRY(const auto content, read_octets(file, certificate_file_bytes_max));
  if (auto one = crypto::certificate_from_der(content))
    return std::vector{*std::move(one)};
  return read_certificates({file});
}

struct secure_boot_arguments {
  std::string name;
  std::vector<std::string> certificates;
  bool revocations = false;
  bool off = false;
};

result<bj::value> allow_secure_boot_updates(session& s, const secure_boot_arguments& a) {
  if (a.off == (a.revocations || !a.certificates.empty()))
    return make_error(errc::invalid_argument,
                      "expected --certificate or --revocations, or else --off alone");
  bj::array pems;
  std::string allowed;
  for (const auto& file : a.certificates) {
    CUSTOS_TRY(const auto all, read_der_or_pem(file));
    for (const auto& one : all) {
      pems.emplace_back(one.pem());
      allowed += (allowed.empty() ? "" : ", ") + one.common_name();
    }
  }
  bj::value updates;
  if (!a.off)
    updates = bj::object{{"certificates", std::move(pems)}, {"revocations", a.revocations}};
  CUSTOS_TRY(auto answer, change_all_versions(s, a.name, {{"secure_boot_updates", updates}}));
  if (!allowed.empty())
    s.say("Hosts of " + a.name + " may add to db and KEK: " + allowed + ".");
  if (a.revocations)
    s.say("Hosts of " + a.name + " may add to dbx.");
  if (a.off)
    warn("Hosts of " + a.name + " that have taken such an update now need `custos host approve`.");
  return answer;
}

struct image_retirement_arguments {
  std::string name;
  std::uint32_t days = 0;
  bool off = false;
};

result<bj::value> set_retirement(session& s, const image_retirement_arguments& a) {
  if (a.off == (a.days != 0))
    return make_error(errc::invalid_argument, "expected either --after-days or --off");
  return change_all_versions(s, a.name,
                             {{"retire_after_days", a.off ? bj::value() : bj::value(a.days)}});
}

} // namespace

void add_image_upkeep(command_set& commands, CLI::App* group) {
  const auto [updates, u] = commands.command(
      group, "secure-boot", "Approve updates of Secure Boot's databases before hosts reboot",
      allow_secure_boot_updates);
  updates->add_option("name", u.name, "Name of the image")->required();
  add_file(updates, "--certificate", u.certificates,
           "PEM or DER file: a certificate that may be added to db and KEK; repeatable")
      ->allow_extra_args(false);
  updates->add_flag("--revocations", u.revocations, "Allow any addition to dbx");
  updates->add_flag("--off", u.off, "Withdraw all of these approvals");
  add_yes_flag(updates);

  const auto [retire, r] = commands.command(
      group, "retire", "Delete old versions of an image automatically when no host uses them",
      set_retirement);
  retire->add_option("name", r.name, "Name of the image")->required();
  retire
      ->add_option("--after-days", r.days,
                   "Days without use. The newest version stays, and any that a host ran last")
      ->check(CLI::Range(1U, unused_days_max));
  retire->add_flag("--off", r.off, "Keep all versions");
}

} // namespace custos::cli
