#include "cli/hosts/first_host.hpp"

#include "actors/attestation/explain/boot_change.hpp"
#include "actors/attestation/tools/image_predict.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/text/shell_word.hpp"
#include "cli/commands.hpp"
#include "cli/confirm.hpp"
#include "cli/hosts/approval_text.hpp"
#include "cli/hosts/host_answers.hpp"
#include "cli/hosts/host_pages.hpp"
#include "cli/hosts/untrusted_tpm.hpp"
#include "cli/images/host_boots.hpp"
#include "cli/images/image_commands.hpp"
#include "cli/images/image_export.hpp"
#include "cli/readable.hpp"
#include "cli/warn.hpp"
#include "messages/boot_rule.hpp"
#include "messages/checks.hpp"
#include "messages/configuration/config_codec.hpp"
#include "messages/protocol/attestation/unusual_boot.hpp"
#include "messages/protocol/host_report.hpp"
#include "messages/tpm_fingerprint.hpp"

#include <boost/json.hpp>
#include <iostream>

namespace custos::cli {

namespace bj = boost::json;

namespace {

result<bj::object> describe_tpm(session& s, const std::string& host,
                                const std::optional<untrusted_tpm>& untrusted) {
  CUSTOS_TRY(const auto tpm, s.ask("GET", tpm_path_of(host)));
  bj::object out;
  for (const auto* const name : {"manufacturer", "model", "firmware_version"})
    out[name] = text_in(tpm, name).value_or("");
  out[is_for_people(s) ? "known" : "trusted"] =
      untrusted ? "no, so these details are unverified" : "yes";
  if (untrusted) {
    out["issuer"] = untrusted->issuer;
    out["fingerprint"] = short_fingerprint(untrusted->digest);
    out[is_for_people(s) ? "key" : "endorsement_key"] = untrusted->digest;
  }
  return out;
}

std::string version_to_make(const first_host_request& asked) {
  return asked.version.empty() ? "1" : asked.version;
}

result<base_image> image_of_boot(session& s, const first_host_request& asked,
                                 const golden_host& golden) {
  image_options options;
  options.name = asked.image;
  options.version = version_to_make(asked);
  return make_image(s, options, {golden});
}

/// Returns a preview that also knows the image that is going to be imported.
result<boot_preview> preview_with(session& s, std::optional<base_image> image) {
  if (!image)
    return boot_preview(s);
  CUSTOS_TRY(const auto existing, present_images(s));
  const auto name = image_name(*image);
  CUSTOS_TRY(image->name, coordinator::place_of(existing, {image->name, name, image->version}));
  if (image->name != name)
    image->version_of = name;
  return boot_preview(s, std::make_shared<const base_image>(*std::move(image)));
}

/// Returns the version with which the host is attested, or an empty one if it is not.
image_version attested_version(const std::vector<image_version>& existing,
                               const protocol::host_report& status) {
  if (status.state != "attested")
    return {};
  const auto found = std::ranges::find(existing, status.image.name, &image_version::object);
  return found != existing.end()
             ? *found
             : image_version{status.image.name, status.image.name, status.image.version};
}

bool is_asked_version(const image_version& one, const first_host_request& asked) {
  return one.name == asked.image && (asked.version.empty() || one.version == asked.version);
}

/// A second image of the same boot would compete with the first for all of its hosts.
error accepted_by_other_image(const first_host_request& asked, const std::string& other) {
  return make_error(errc::attestation_failed,
                    "no image " + asked.image + " was made, because the image " + other +
                        " accepts the boot of " + asked.host +
                        ". To keep that image, approve the host without --as-image. If the boot is "
                        "approved for this host alone, add --withdraw first");
}

error version_has_other_boot(const first_host_request& asked) {
  return make_error(errc::attestation_failed,
                    "the image " + asked.image + " " + version_to_make(asked) +
                        " exists and has another boot. If this host is of the same kind, run "
                        "`custos host approve " +
                        text::shell_operand(asked.host) +
                        "`. Otherwise choose another name, or --image-version");
}

/// Returns whether the boot has to be imported. Fails if that would not give the host the image.
result<bool> needs_import(session& s, const first_host_request& asked,
                          const protocol::host_report& status, const golden_host& golden) {
  CUSTOS_TRY(const auto existing, present_images(s));
  auto accepting = attested_version(existing, status);
  if (status.check == checks::ek_not_trusted) // The nodes have not judged the boot.
    if (const auto previewed = boot_preview(s).of(golden); previewed && previewed->change.empty())
      accepting = {previewed->image, previewed->image_name, previewed->image_version};
  if (is_asked_version(accepting, asked))
    return false;
  if (!accepting.name.empty() && accepting.name != asked.image)
    return accepted_by_other_image(asked, accepting.name);
  const auto same = std::ranges::find_if(existing, [&asked](const image_version& one) {
    return one.name == asked.image && one.version == version_to_make(asked);
  });
  if (same == existing.end())
    return true;
  CUSTOS_TRY(auto stored, fetch_image(s, same->object));
  if (!accepts_boot(std::move(stored), golden))
    return version_has_other_boot(asked);
  return false;
}

/// Returns what the named host gains by the image, and how its boot differs from its last one.
approval_step plan_golden_host(session& s, const std::string& host, const golden_host& golden,
                               const std::optional<untrusted_tpm>& tpm, boot_preview& preview) {
  approval_step out{host};
  out.tpm = tpm;
  out.lists_tpm = tpm.has_value();
  if (const auto previewed = preview.of(golden))
    add_preview(s, out, *previewed);
  else
    out.why_no_question = previewed.failure().message;
  out.tpm.reset(); // It has a description of its own.
  return out;
}

/// Returns the refused hosts that have the golden host's firmware, kernel and arguments.
result<approval_plan> plan_equal_hosts(session& s, const std::string& first,
                                       const golden_host& golden, boot_preview& preview) {
  CUSTOS_TRY(const auto model, preview.of(golden));
  CUSTOS_TRY(const auto refused, read_hosts(s, {{"refused"}}));
  std::vector<coordinator::host_state> hosts;
  std::ranges::copy_if(refused, std::back_inserter(hosts),
                       [&first](const auto& one) { return one.host != first && is_waiting(one); });
  auto out = plan_approvals(s, hosts, preview, true);
  const auto others = std::erase_if(out, [&model](const approval_step& one) {
    return !one.preview || one.preview->image != model.image ||
           (!one.change.empty() &&
            (model.software.empty() || one.preview->software != model.software));
  });
  if (others != 0)
    warn("This leaves out " + std::to_string(others) + " of the waiting hosts, which differ from " +
         first + ". `custos host approve --all --dry-run` shows how.");
  leave_out_rejected(s, out, 0);
  return out;
}

void offer_update_rule(const session& s, const base_image& image, const golden_host& golden) {
  const auto log = eventlog::parse(golden.event_log);
  if (log && image.rule && attestation::rule_of_distribution(*log, crypto::hash_alg::sha256))
    s.say("Each kernel update will wait for `custos host approve` before the reboot. To accept "
          "your distribution's signed updates without that, run `custos image updates " +
          image.name + " on`.");
}

/// Returns the measurements that a person can compare with the host's files.
bj::array describe_boot(const golden_host& golden) {
  using attestation::boot_part;
  const auto log = eventlog::parse(golden.event_log);
  if (!log)
    return {}; // The host has none.
  const auto events = attestation::events_of(*log, crypto::hash_alg::sha256);
  const auto parts = attestation::parts_of(events);
  bj::array out;
  for (std::size_t i = 0; i < events.size(); ++i)
    if (parts[i] == boot_part::boot_loader || parts[i] == boot_part::kernel ||
        parts[i] == boot_part::initrd || parts[i] == boot_part::command_line)
      out.push_back(bj::object{{"part", to_string(parts[i])},
                               {"sha256", crypto::hex(events[i].digest)},
                               {"name", text::printable(events[i].text)}});
  return out;
}

/// Checks the plan of the named host and the hosts that come with it, and asks once.
result<void> ask_for_consent(const session& s, const first_host_request& asked,
                             const approval_step& own, bool imports, const approval_plan& equal) {
  // --as-image names the move.
  const auto unusual = attestation::why_unusual_apart_from_move(
      own.question.value_or(protocol::approval_question()), own.facts);
  CUSTOS_TRY(auto effect, check_named_step(s, asked.names, own, imports ? unusual : ""));
  const auto as_image = "accepts the boot of " + asked.host + " from all your hosts as the image " +
                        asked.image + ".";
  if (!equal.empty())
    effect += "This approves the TPMs and boots of all " + std::to_string(equal.size() + 1) +
              " hosts above, and " + as_image +
              " Agree only if you know that all of them are in a good state.";
  else
    effect += std::string(own.lists_tpm ? "This approves this one TPM, and " : "This ") +
              "accepts this boot from all your hosts as the image " + asked.image +
              ". Agree only if you know that " + asked.host + " is in a good state.";
  return require_consent(s, effect);
}

/// Fails unless the host is attested or the nodes have refused only its boot.
result<void> check_only_boot_is_refused(const protocol::host_report& status) {
  if (status.state == "attested" || status.check == checks::base_image ||
      status.check == checks::pcr_digest || status.check == checks::event_log_replay ||
      status.check == checks::event_log_malformed)
    return {};
  return make_error(errc::attestation_failed, status.host + " is " + status.state +
                                                  ", and an image would not help: " + status.error);
}

result<protocol::host_report> import_boot(session& s, const first_host_request& asked,
                                          base_image image) {
  CUSTOS_TRY(const auto existing, present_images(s));
  CUSTOS_TRY(const auto object,
             coordinator::place_of(existing, {image.name, image_name(image), image.version}));
  CUSTOS_CHECK(fit_to_quoted_pcrs(s, image, [&](const base_image& one) {
    return check_before_import(s, asked.host, one, object, existing);
  }));
  CUSTOS_TRY(const auto document, document_of(image));
  std::string query = "?action=import";
  if (asked.names.unchecked_kernel)
    query.append("&").append(unchecked_kernel_parameter);
  const auto imported = s.ask("POST", below(base_images_path(s), query), document);
  if (!imported && imported.failure().code == errc::already_exists)
    return version_has_other_boot(asked);
  CUSTOS_CHECK(imported);
  return attest_after_change(s, asked.host);
}

void show_planned_image(const session& s, bj::object& shown, const approval_plan& own,
                        const approval_plan& equal, bool with_ids) {
  if (s.options().output == "json") {
    if (!own.empty())
      shown["approval"] = json_of_plan(own).front();
    return;
  }
  s.show(shown);
  std::cout << (own.empty() ? "" : "\n") << describe_plan(own)
            << (equal.empty() ? "" : "\nThese hosts are approved with it:\n")
            << describe_plan(equal) << (with_ids ? describe_ids(own) : "");
}

/// Adds the TPM and the boot to `shown`, sets `equal` to the hosts that --like adds, and returns
/// the host's status after the approval.
result<protocol::host_report> approve_refused(session& s, const first_host_request& asked,
                                              protocol::host_report status, bj::object& shown,
                                              approval_plan& equal) {
  std::optional<untrusted_tpm> tpm;
  if (status.check == checks::ek_not_trusted) {
    CUSTOS_TRY(tpm, read_untrusted_tpm(s, asked.host));
    if (tpm->is_replacement)
      return make_error(errc::attestation_failed,
                        asked.host + " has another TPM than before. Run `custos host replace-tpm " +
                            text::shell_operand(asked.host) + "`");
  } else {
    CUSTOS_CHECK(check_only_boot_is_refused(status));
  }
  CUSTOS_TRY(shown["tpm"], describe_tpm(s, asked.host, tpm));
  CUSTOS_TRY(const auto golden, fetch_golden_host(s, asked.host));
  CUSTOS_TRY(const bool imports, needs_import(s, asked, status, golden));
  std::optional<base_image> image;
  if (imports) {
    CUSTOS_TRY(image, image_of_boot(s, asked, golden));
  }
  shown["boot"] = describe_boot(golden);
  CUSTOS_TRY(auto preview, preview_with(s, image));
  const auto own = plan_golden_host(s, asked.host, golden, tpm, preview);
  if (asked.like) {
    CUSTOS_TRY(equal, plan_equal_hosts(s, asked.host, golden, preview));
    leave_out_unusual(s, asked.names, equal, 0, imports ? why_unusual(own) : "");
  }
  const bool changes_own = imports || tpm;
  if (!changes_own && equal.empty())
    return status;
  show_planned_image(s, shown, approval_plan(changes_own ? 1 : 0, own), equal, asked.dry_run);
  if (asked.dry_run) {
    CUSTOS_CHECK(check_reviewed(asked.names, own));
    return status;
  }
  if (image)
    CUSTOS_CHECK(check_kernel_coverage(*image, asked.names.unchecked_kernel));
  CUSTOS_CHECK(ask_for_consent(s, asked, own, imports, equal));
  if (tpm) {
    CUSTOS_TRY(status, trust_one_tpm(s, asked.host, *tpm));
    CUSTOS_CHECK(check_only_boot_is_refused(status));
  }
  if (!image)
    return status;
  CUSTOS_TRY(status, import_boot(s, asked, *image));
  offer_update_rule(s, *image, golden);
  return status;
}

} // namespace

result<void> approve_as_image(session& s, const first_host_request& asked) {
  CUSTOS_CHECK(s.without_task());
  if (!cluster::check_object_name(object_kind::base_image, asked.image))
    return make_error(
        errc::invalid_argument,
        "an image cannot be named \"" + asked.image +
            "\". Choose a name of A-Z a-z 0-9 . _ - that begins with a letter or digit");
  if (!asked.dry_run && lacks_privilege(s, "TrustedAdmin.ConfigureHostMetadata"))
    return make_error(errc::forbidden, "your role may not make images. Ask an administrator");
  CUSTOS_TRY(auto status, attest_again(s, asked.host));
  bj::object shown{{"host", asked.host}};
  approval_plan equal;
  CUSTOS_TRY(const auto before, present_images(s));
  // With --like, a repetition takes the hosts that have joined since.
  if (!is_asked_version(attested_version(before, status), asked) || asked.like) {
    CUSTOS_TRY(status, approve_refused(s, asked, status, shown, equal));
  }
  if (asked.dry_run) {
    s.set_exit_code(0);
    shown["others"] = json_of_plan(equal);
    s.show(s.options().output == "json" ? bj::value(shown) : bj::value("Nothing has changed."));
    return {};
  }
  if (status.state != "attested")
    return make_error(errc::attestation_failed, asked.host + " is not attested: " + status.error);
  shown["image"] = status.image.name;
  auto sentence = asked.host + " is attested with the image " + status.image.name + ".";
  if (!asked.version.empty() && status.image.version != asked.version) {
    shown["version"] = asked.version;
    sentence += " Version " + asked.version + " accepts its boot too.";
  }
  s.remarks().has_consent = true; // The question has named these hosts, if there are any.
  auto others =
      asked.like ? approve_each(s, equal, shown["others"].emplace_array()) : result<void>();
  s.show(s.options().output == "json" ? bj::value(shown) : bj::value(sentence));
  return others;
}

} // namespace custos::cli
