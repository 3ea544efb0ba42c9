// The checks of check-boot on the headers of bound volumes, and on the node that has their keys.

#include "actors/disks/root/bind/bind_warnings.hpp"
#include "actors/disks/root/boot/boot_plan.hpp"
#include "actors/disks/root/check/boot_checks.hpp"
#include "actors/disks/root/crypttab.hpp"
#include "actors/disks/root/own_slots.hpp"
#include "actors/host/agent/short_certificate.hpp"
#include "adapters/text/shell_word.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <ctime>
#include <filesystem>

namespace custos::root {

namespace {

constexpr std::size_t not_opened_bytes_max = 4096;

bool is_node_silent(const error& e) {
  return e.code == errc::unavailable || e.code == errc::timeout || e.code == errc::overloaded;
}

bool shares_an_address(const std::vector<used_service>& header,
                       const std::vector<used_service>& current) {
  return std::ranges::find_first_of(
             header, current, [](const used_service& a, const used_service& b) {
               return a.hostname == b.hostname && a.port == b.port && a.group == b.group;
             }) != header.end();
}

class volume_check {
public:
  volume_check(const check_request& request, const bound_volume& v, const known_volume& known)
      : request_(request), v_(v), known_(known), name_("the volume " + v.volume.uuid()),
        bind_again_("Run `custos-host bind-root " + text::shell_operand(v.volume.device()) + "`") {}

  /// Returns the first problem that shows without a node.
  [[nodiscard]] std::optional<boot_finding> header(const result<host_identity>& identity) const {
    if (!has_key_slot(v_))
      return failed(name_ + " no longer has the key slot of Custos", bind_again_);
    const auto layout = v_.volume.layout();
    if (!layout)
      return failed("the initramfs will not open " + layout.failure().message,
                    "Finish a re-encryption, or restore the header. " + bind_again_);
    if (known_.layout.empty() ? !layout->is_standard : layout->segment != known_.layout)
      return failed("the cipher or layout of " + name_ + " is not the one that was bound",
                    "If you did not change it, restore its header. " + bind_again_);
    if (identity &&
        (identity->attestation_key != v_.token.attestation_key ||
         !shares_an_address(v_.token.services.attestation, identity->services.attestation) ||
         !shares_an_address(v_.token.services.kms, identity->services.kms)))
      return failed("the header of " + name_ +
                        " has an old attestation key or old addresses of the nodes",
                    "Run `custos-host refresh-root`");
    return identity ? tpm_problem(identity) : std::nullopt;
  }

  /// Has the agent use the TPM without its passwords, as the initramfs does.
  [[nodiscard]] std::optional<boot_finding>
  tpm_problem(const result<host_identity>& identity) const {
    auto tried = host::ask_agent(request_.agent, boost::json::object{{"op", "rehearse-boot"}});
    const auto problem = tried ? tried->string("problem", not_opened_bytes_max) : tried.failure();
    if (!problem)
      return boot_finding{"key", check_result::unknown,
                          "the TPM was not tried: " + problem.failure().message,
                          "Restart custos-host.service, and run `custos-host check-boot`"};
    if (!problem->empty())
      return failed(
          "the initramfs cannot load the attestation key without the TPM's passwords: " + *problem,
          "Set tpm-owner-password-file and a free ak-handle in host.toml, so that the TPM holds "
          "the key. Then restart the agent, and run `custos-host refresh-root`");
    if (const auto needs = tried->boolean("needs_certificate");
        needs && *needs && !has_current_certificate(identity))
      return boot_finding{
          "key", check_result::unknown,
          "the header of " + name_ +
              " has no current certificate of the attestation key, and the "
              "initramfs cannot get one without the TPM's endorsement password",
          "Run `custos-host refresh-root`. If the header is full, remove a key slot or token"};
    return std::nullopt;
  }

  [[nodiscard]] boot_finding refused(const error& why, const std::string& host) const {
    return failed("the node does not give the key of " + name_ + ": " + why.message,
                  "An administrator finds the reason with `custos provider why " +
                      text::shell_operand(v_.token.provider) + " " + text::shell_operand(host) +
                      "`");
  }

  /// Returns the finding for a host that is refused itself. The check of attestation has the
  /// reason.
  [[nodiscard]] boot_finding host_refused() const {
    return failed("the node does not give the key of " + name_ + ": the host is not attested",
                  "`custos host list` shows why");
  }

  /// Call it after a node has opened the ciphertext. Only the initramfs can try the key itself.
  [[nodiscard]] boot_finding key(const std::string& host) const {
    const auto rules = check_key_rules(request_, v_, host);
    if (rules && rules->result != check_result::warning)
      return *rules;
    if (v_.token.is_untested)
      return {"key", check_result::unknown,
              "the restored key of " + name_ + " has not opened it yet",
              bind_again_ + ", or have the recovery key ready at the next boot"};
    return rules.value_or(boot_finding{
        "key", check_result::ok, name_ + " has its key slot, and a server would release its key"});
  }

private:
  [[nodiscard]] bool has_current_certificate(const result<host_identity>& identity) const {
    const auto& stored = v_.token.ak_certificate;
    return !stored.empty() && (!identity || stored == identity->ak_certificate ||
                               stored == host::shorten_ak_certificate(identity->ak_certificate));
  }

  static boot_finding failed(std::string text, std::string advice) {
    return {"key", check_result::failed, std::move(text), std::move(advice)};
  }

  const check_request& request_;
  const bound_volume& v_;
  const known_volume& known_;
  std::string name_;
  std::string bind_again_;
};

bool is_volume_missing(const folders& in, const std::string& uuid) {
  std::error_code failed;
  return !std::filesystem::exists(in.volumes + "/" + uuid, failed) && !failed;
}

/// Returns whether the initramfs opens the volumes that exist although others are missing.
bool starts_without_missing(const next_initramfs& image, const folders& in,
                            const boot_settings& settings) {
  const auto plan = read_plan(image.content("etc/custos/root/unchecked-mounts"));
  if (plan.needs.empty()) // The initramfs of an earlier release needs all volumes.
    return false;
  return std::ranges::none_of(needed_volumes(plan, settings), [&in](const uuid_set& one_of) {
    return std::ranges::all_of(one_of,
                               [&in](const auto& uuid) { return is_volume_missing(in, uuid); });
  });
}

boot_finding unreadable_volume(const std::string& device, const error& why) {
  if (why.code == errc::forbidden)
    return {"volumes", check_result::unknown, why.message, "Run this command as root"};
  return {"volumes", check_result::failed, why.message,
          "Run `custos-host bind-root " + text::shell_operand(device) + "`, or restore its header"};
}

/// A kept key opens only the boot that it was sealed in, so it never makes the answer a yes.
boot_finding silent_node(const error& why, bool keys_are_kept, bool cut_short) {
  return {"node", keys_are_kept || cut_short ? check_result::unknown : check_result::failed,
          "no node answers: " + why.message +
              (keys_are_kept ? "; the TPM keeps the keys for the running boot" : ""),
          "Check the network and `custos status`, and then run `custos-host check-boot`"};
}

} // namespace

std::optional<boot_finding> check_key_rules(const check_request& request, const bound_volume& v,
                                            const std::string& host) {
  const auto name = "the key of the volume " + v.volume.uuid();
  const auto own = host::ask_own_keys(request.agent, {"", crypto::base64url(v.token.key.context)});
  if (!own || own->keys.empty())
    return boot_finding{"key", check_result::unknown,
                        "the provider's rules for " + name + " are unknown: " +
                            (own ? "it is not in the register" : own.failure().message),
                        "See `custos status`"};
  if (own->keys.front().opens && v.token.kind == host::volume_kind::root &&
      !own->keys.front().needs_initramfs)
    return boot_finding{"key", check_result::warning, "the running system can still get " + name,
                        "Upgrade all servers, make a new initramfs, and reboot"};
  if (own->keys.front().opens)
    return std::nullopt;
  return boot_finding{"key", check_result::failed, "the nodes refuse " + name + " at boot",
                      "An administrator checks `custos provider why " +
                          text::shell_operand(v.token.provider) + " " + text::shell_operand(host) +
                          "`, the provider's phase, and `custos key show " + own->keys.front().id +
                          "`"};
}

boot_finding check_recovery_key(const bound_volume& v) {
  const auto name = "the volume " + v.volume.uuid();
  const auto device = text::shell_operand(v.volume.device());
  const auto state = recovery_state_of(v);
  if (state == recovery_state::missing)
    return {"recovery-key", check_result::unsafe, name + " no longer has its recovery key",
            "Run `custos-host " + bind_command(v.token.kind) + " " + device + "`"};
  if (state == recovery_state::unverified)
    return {"recovery-key", check_result::warning,
            name + " was bound by an earlier release, so its recovery key cannot be verified",
            "Test the key with `cryptsetup open --test-passphrase " + device +
                "`, or bind the volume with --replace"};
  return {"recovery-key", check_result::ok, name + " has the recovery key that was tested"};
}

void check_missing_volumes(const result<next_initramfs>& image, const folders& in,
                           const boot_settings& settings, boot_findings& out) {
  const bool starts = image && starts_without_missing(*image, in, settings);
  for (const auto& [uuid, known] : settings.volumes)
    if (is_volume_missing(in, uuid))
      out.push_back({"volumes", starts ? check_result::unknown : check_result::failed,
                     "the bound volume " + uuid + " is missing" +
                         (starts ? "; the initramfs tries to start without it" : ""),
                     "Attach it, or run `custos-host unbind-root " + text::shell_operand(uuid) +
                         "`, remove it from /etc/crypttab and make a new initramfs"});
}

void check_bound_volumes(const check_request& request, const boot_settings& settings,
                         const result<host_identity>& identity, boot_findings& out) {
  std::optional<error> silence;
  bool answered = false;
  bool keys_are_kept = true;
  for (const auto& [uuid, known] : settings.volumes) {
    if (is_volume_missing(request.in, uuid))
      continue;
    const auto device = request.in.volumes + "/" + uuid;
    const auto v = open_bound(device);
    if (!v) {
      out.push_back(unreadable_volume(device, v.failure()));
      continue;
    }
    const volume_check check(request, *v, known);
    keys_are_kept = keys_are_kept && v->token.kept && v->token.kept->until > std::time(nullptr);
    if (auto problem = check.header(identity)) {
      out.push_back(*std::move(problem));
    } else if (identity && !silence) {
      const auto earlier = request.answers.find(uuid);
      const auto answer = earlier == request.answers.end() ? test_root_key(request.agent, v->token)
                                                           : earlier->second;
      if (!answer && answer.failure().code == errc::unavailable && is_host_refused(request.agent)) {
        // The agent has no token, so this shows nothing about the nodes.
        out.push_back(check.host_refused());
      } else if (!answer && is_node_silent(answer.failure())) {
        silence = answer.failure();
      } else {
        answered = true;
        out.push_back(answer ? check.key(settings.host)
                             : check.refused(answer.failure(), settings.host));
      }
    }
    out.push_back(check_recovery_key(*v));
    if (request.thorough) // bind-root prints these itself.
      for (auto& problem : crypttab_problems(request.crypttab, v->volume))
        out.push_back({"volumes", check_result::warning, std::move(problem),
                       "Make a new initramfs after you have changed that file"});
    if (request.thorough)
      std::ranges::move(other_ways_in(*v, request.crypttab), std::back_inserter(out));
  }
  if (silence)
    out.push_back(
        silent_node(*silence, keys_are_kept, !request.thorough && silence->code == errc::timeout));
  else if (answered)
    out.push_back({"node", check_result::ok, "a server answers"});
  else if (!identity)
    out.push_back({"node", check_result::unknown,
                   "no node can be asked: " + identity.failure().message,
                   "Start custos-host.service, and see `custos-host status`"});
}

} // namespace custos::root
