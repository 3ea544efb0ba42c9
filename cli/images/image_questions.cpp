// custos image explain, diff, simulate: why a host matches no image, how two images differ, and who
// would fail if the configuration were another.

#include "actors/attestation/boot/measured_boot.hpp"
#include "actors/attestation/explain/image_explain.hpp"
#include "actors/attestation/tools/image_diff.hpp"
#include "adapters/json/json.hpp"
#include "adapters/json/member.hpp"
#include "cli/commands.hpp"
#include "cli/images/image_commands.hpp"
#include "cli/inputs.hpp"
#include "cli/warn.hpp"
#include "messages/configuration/config_codec.hpp"
#include "messages/configuration/editable.hpp"
#include "messages/protocol/attestation/pcrs.hpp"
#include "messages/protocol/attestation/stub_pcrs.hpp"
#include "messages/protocol/host_documents.hpp"
#include "messages/protocol/preview_request.hpp"

#include <boost/json.hpp>
#include <filesystem>
#include <map>
#include <set>

namespace custos::cli {

namespace bj = boost::json;
using json::text_of;
using protocol::name_of;
using protocol::simulation;

namespace {

// ---- what answers hold; a server is asked, not trusted

/// Copies members that are there.
void take(const bj::object& from, std::initializer_list<std::string_view> names, bj::object& to) {
  for (const auto name : names)
    if (const auto* const v = from.if_contains(name))
      to[name] = *v;
}

// ---- explain, for people: differences only, as tables

bj::object event_row(const bj::value* pcr, const bj::object& event) {
  bj::object row;
  if (pcr != nullptr)
    row["pcr"] = *pcr;
  take(event, {"event", "outcome", "type", "hint", "unverified", "digest"}, row);
  return row;
}

std::string counted(const bj::array& events) {
  std::map<std::string, std::size_t> count;
  for (const auto& e : events)
    if (const auto* const o = e.if_object())
      ++count[text_of(*o, "outcome")];
  std::string out;
  for (const auto* outcome : {"matched", "unexpected", "missing"})
    if (const auto found = count.find(outcome); found != count.end())
      out += (out.empty() ? "" : ", ") + std::to_string(found->second) + " " + outcome;
  return out;
}

/// json_of(explanation), without what is as expected.
bj::object explained_for_people(const bj::object& image) {
  bj::object out;
  take(image, {"image", "version", "bank", "audit_only", "matches"}, out);
  take(json::object_of(image, "why"), {"check", "message"}, out);
  bj::array pcrs;
  bj::array differences;
  bj::array changes;
  for (const auto& item : json::array_of(image, "pcrs")) {
    const auto* const p = item.if_object();
    if (p == nullptr)
      continue;
    const auto* const pcr = p->if_contains("pcr");
    const auto& events = json::array_of(*p, "events");
    bj::object row;
    take(*p, {"pcr", "form", "verdict"}, row);
    row["events"] = counted(events);
    pcrs.push_back(std::move(row));
    for (const auto& e : events)
      if (const auto* const o = e.if_object(); o != nullptr && text_of(*o, "outcome") != "matched")
        differences.push_back(event_row(pcr, *o));
    if (const auto change = text_of(*p, "change"); !change.empty())
      changes.emplace_back("PCR " + (pcr == nullptr ? "?" : bj::serialize(*pcr)) + ": " + change);
  }
  out["pcrs"] = std::move(pcrs);
  if (!differences.empty())
    out["differences"] = std::move(differences);
  if (!changes.empty())
    out["to_change"] = std::move(changes);
  return out;
}

struct explain_arguments {
  std::string target;
  std::string event_log;
  std::string os_log;
  std::string pcrs;
  std::vector<std::string> trusted_keys;
};

/// The host's last evidence, by a node that keeps it.
result<void> explain_host(session& s, const explain_arguments& a) {
  for (const auto& [flag, file] : {std::pair{"--pcrs", &a.pcrs}, std::pair{"--os-log", &a.os_log}})
    if (!file->empty())
      return field_error(errc::invalid_argument, flag, "expected --event-log beside it");
  CUSTOS_TRY(const auto answer,
             s.ask("GET", below(own_trust_path(s), "hosts/" + segment(a.target) + "/explain")));
  const auto* const o = answer.if_object();
  if (s.options().output == "json" || o == nullptr) {
    s.show(answer);
    return {};
  }
  bj::object out;
  take(*o, {"host", "node", "at", "now"}, out);
  bj::array images;
  for (const auto& item : json::array_of(*o, "images"))
    if (const auto* const image = item.if_object())
      images.push_back(explained_for_people(*image));
  out["images"] = std::move(images);
  s.show(out);
  return {};
}

/// Files, and what looks into them.
struct offline_boot {
  bytes event_log;
  bytes os_log;
  std::vector<pcr_value> values;
  std::vector<attestation::quoted_bank> banks;
  std::optional<attestation::measured_boot> measured;
  std::uint32_t pcrs_from_log = 0;
};

/// Without values, those that the log leads to.
result<offline_boot> read_boot(const explain_arguments& a, crypto::hash_alg bank) {
  offline_boot out;
  CUSTOS_TRY(out.event_log, read_octets(a.event_log, log_bytes_max));
  if (!a.os_log.empty()) {
    CUSTOS_TRY(out.os_log, read_octets(a.os_log, eventlog::os_log_bytes_max));
  }
  attestation::quoted_bank quoted{bank, 0, {}};
  if (!a.pcrs.empty()) {
    CUSTOS_TRY(out.values, read_pcr_values(a.pcrs));
    for (const auto& v : out.values)
      if (v.bank == static_cast<std::uint16_t>(bank)) {
        quoted.mask |= 1U << v.pcr;
        quoted.values.at(v.pcr) = v.value;
      }
  }
  auto measured = attestation::measured_boot::read(out.event_log, out.os_log, std::array{quoted});
  if (!measured)
    return in_file(a.event_log, std::move(measured).failure());
  out.measured = *std::move(measured);
  if (const auto* const led_to = out.measured->replayed().find(bank);
      a.pcrs.empty() && led_to != nullptr) {
    quoted.mask = (1U << eventlog::pcrs_max) - 1;
    for (std::uint32_t pcr = 0; pcr < eventlog::pcrs_max; ++pcr)
      quoted.values.at(pcr) = led_to->value(pcr);
  } else if (led_to != nullptr) { // Scripts for earlier releases do not list these PCRs.
    out.pcrs_from_log = attestation::stub_pcrs & ~quoted.mask;
    quoted.mask |= out.pcrs_from_log;
    for (const auto pcr : attestation::pcrs_in(out.pcrs_from_log))
      quoted.values.at(pcr) = led_to->value(pcr);
  }
  out.banks.push_back(quoted);
  return out;
}

result<void> explain_offline(session& s, const explain_arguments& a) {
  CUSTOS_TRY(const auto file, open_image_file(a.target, a.trusted_keys));
  CUSTOS_TRY(const auto bank, attestation::bank_of(file.image));
  CUSTOS_TRY(const auto boot, read_boot(a, bank));
  const auto x = attestation::explain(
      file.image, {boot.banks, boot.measured->log(), boot.measured->replayed()});
  const auto json = attestation::json_of(x);
  s.show(s.options().output == "json" ? json : explained_for_people(json));
  if (a.pcrs.empty())
    warn("no --pcrs: the values are those that the log itself leads to");
  for (const auto pcr : attestation::pcrs_in(boot.pcrs_from_log))
    warn("--pcrs has no PCR " + std::to_string(pcr) + ", so its value comes from the log");
  if (x.why)
    return *x.why;
  return {};
}

result<void> explain(session& s, const explain_arguments& a) {
  return a.event_log.empty() ? explain_host(s, a) : explain_offline(s, a);
}

// ---- diff

/// A file if there is one of that name, else an image of the cluster.
result<base_image> image_called(session& s, const std::string& name) {
  std::error_code ignored;
  if (std::filesystem::exists(name, ignored)) {
    CUSTOS_TRY(auto file, open_image_file(name));
    return std::move(file.image);
  }
  CUSTOS_CHECK(cluster::check_object_name(object_kind::base_image, name));
  CUSTOS_TRY(const auto object, image_object(s, name));
  return fetch_image(s, object);
}

struct diff_arguments {
  std::string a, b;
};

result<bj::object> show_diff(session& s, const diff_arguments& a) {
  CUSTOS_TRY(const auto first, image_called(s, a.a));
  CUSTOS_TRY(const auto second, image_called(s, a.b));
  bj::object out{{"a", image_name(first) + " " + first.version},
                 {"b", image_name(second) + " " + second.version}};
  for (auto& member : attestation::json_of(attestation::diff(first, second)))
    out[member.key()] = std::move(member.value());
  return out;
}

// ---- simulate

struct simulate_arguments {
  std::vector<std::string> add, remove, settings;
};

/// "token_life_s=60": what reads as JSON is that, else a text.
result<void> take_setting(const std::string& text, bj::object& settings) {
  const auto equals = text.find('=');
  if (equals == 0 || equals == std::string::npos)
    return field_error(errc::invalid_argument, "--settings", "expected NAME=VALUE");
  const auto value = text.substr(equals + 1);
  boost::system::error_code no_json;
  auto parsed = bj::parse(value, no_json);
  settings[text.substr(0, equals)] = no_json ? bj::value(value) : std::move(parsed);
  return {};
}

/// The present settings with some changed, as the whole object that they would become.
result<bj::object> changed_settings(session& s, const std::vector<std::string>& changes) {
  CUSTOS_TRY(auto answer, s.ask("GET", below(own_trust_path(s), "settings")));
  if (!answer.is_object())
    return make_error(errc::malformed, "the coordinator answered without settings");
  auto out = answer.get_object();
  for (const auto* member : {"health", "details"})
    out.erase(member);
  for (const auto& change : changes)
    CUSTOS_CHECK(take_setting(change, out));
  auto read =
      cluster::read_object(object_kind::settings, cluster::settings_name, bj::serialize(out));
  if (!read)
    return field_error(errc::invalid_argument, "--settings",
                       read.failure().field + ": " + read.failure().message);
  return out;
}

/// Files stand beside what is there, as an import would put them; a version that is there already
/// is replaced. What is removed is what is there now.
result<void> take_images(session& s, const simulate_arguments& a,
                         std::vector<protocol::previewed_object>& put,
                         std::vector<protocol::previewed_object>& erase) {
  if (a.add.empty() && a.remove.empty())
    return {};
  std::vector<base_image> files;
  for (const auto& file : a.add) {
    CUSTOS_TRY(auto read, open_image_file(file));
    files.push_back(std::move(read.image));
  }
  CUSTOS_TRY(const auto present, present_images(s));
  auto then = present;
  std::set<std::string> added;
  for (const auto& image : files) {
    image_version one{image.name, image_name(image), image.version};
    CUSTOS_TRY(one.object, coordinator::place_of(then, one));
    put.push_back({"base-images", one.object, cluster::encode_object(image)});
    added.insert(one.object);
    then.push_back(std::move(one));
  }
  for (const auto& name : a.remove) {
    const auto meant = coordinator::versions_called(present, name);
    if (meant.empty())
      return field_error(errc::not_found, "--remove", "there is no image " + name);
    for (const auto& one : meant)
      if (!added.contains(one.object))
        erase.push_back({"base-images", one.object});
  }
  return {};
}

result<bj::object> change_of(session& s, const simulate_arguments& a) {
  protocol::preview_request out;
  CUSTOS_CHECK(take_images(s, a, out.put, out.erase.emplace()));
  if (!a.settings.empty()) {
    CUSTOS_TRY(auto settings, changed_settings(s, a.settings));
    out.put.push_back({"settings", std::string(cluster::settings_name), std::move(settings)});
  }
  return protocol::encode(out);
}

/// "accepted, web" or "refused: base-image".
std::string verdict_text(const std::optional<protocol::reappraisal>& verdict) {
  if (!verdict || !verdict->accepted)
    return {};
  const bool accepted = *verdict->accepted;
  const auto detail = (accepted ? verdict->image : verdict->check).value_or("");
  return (accepted ? "accepted" : "refused") +
         (detail.empty() ? "" : (accepted ? ", " : ": ") + detail);
}

bj::object simulated_for_people(const bj::object& answer) {
  using protocol::reappraisal;
  using protocol::simulated_host;
  bj::array hosts;
  for (const auto& item : json::array_of(answer, name_of<&simulation::hosts>)) {
    const auto* const o = item.if_object();
    if (o == nullptr)
      continue;
    bj::object row;
    take(*o, {name_of<&simulated_host::host>, name_of<&simulated_host::at>}, row);
    row["before"] = verdict_text(protocol::member_in<&simulated_host::before>(*o));
    row["after"] = verdict_text(protocol::member_in<&simulated_host::after>(*o));
    take(json::object_of(*o, name_of<&simulated_host::after>),
         {name_of<&reappraisal::pcr>, name_of<&reappraisal::event>, name_of<&reappraisal::message>},
         row);
    hosts.push_back(std::move(row));
  }
  bj::object out{{"hosts", std::move(hosts)}};
  take(answer, {name_of<&simulation::would_fail>, name_of<&simulation::without_evidence>}, out);
  return out;
}

result<void> simulate_change(session& s, const simulate_arguments& a) {
  if (a.add.empty() && a.remove.empty() && a.settings.empty())
    return field_error(errc::invalid_argument, "--add",
                       "expected a change: --add, --remove or --settings");
  CUSTOS_TRY(const auto change, change_of(s, a));
  CUSTOS_TRY(const auto answer, s.ask("POST", below(own_trust_path(s), "simulate"), change));
  const auto* const o = answer.if_object();
  if (o == nullptr)
    return make_error(errc::malformed, "the coordinator answered without hosts");
  s.show(s.options().output == "json" ? bj::value(*o) : bj::value(simulated_for_people(*o)));
  const auto failing = protocol::member_in<&simulation::would_fail>(*o);
  if (!failing)
    return make_error(errc::malformed, "the coordinator did not say how many hosts would fail");
  if (*failing > 0)
    return make_error(errc::attestation_failed,
                      "hosts that pass now would fail: " + std::to_string(*failing));
  return {};
}

} // namespace

void add_image_questions(command_set& commands, CLI::App* group) {
  const auto [why, e] = commands.command(
      group, "explain", "Explain event by event why a boot matches no image", explain);
  why->add_option("target", e.target, "Id of a host; with --event-log, an image file")->required();
  add_file(why, "--event-log", e.event_log, "Binary boot log, explained offline");
  add_file(why, "--os-log", e.os_log,
           "Log of systemd's measurements for the same boot, /run/log/systemd/tpm2-measure.log");
  add_file(why, "--pcrs", e.pcrs,
           "PCR values read with the log, {\"sha256\":{\"0\":\"<hex>\"}}; default: computed from "
           "the log");
  add_file(why, "--trusted-key", e.trusted_keys,
           "PEM file: public key or certificate that must have signed the image file")
      ->allow_extra_args(false);

  const auto [diff, d] =
      commands.command(group, "diff", "Show the differences between two base images", show_diff);
  add_file(diff, "a", d.a,
           "Image file, or an image of the cluster: NAME for the newest version, or NAME-VERSION")
      ->required();
  add_file(diff, "b", d.b, "The other image")->required();

  const auto [simulate, m] = commands.command(group, "simulate",
                                              "Show which hosts would fail after a change of "
                                              "images or settings, judged by their last evidence",
                                              simulate_change);
  add_file(simulate, "--add", m.add, "Image file to add, as `import` would")
      ->allow_extra_args(false);
  simulate
      ->add_option("--remove", m.remove,
                   "Image to remove with all its versions, or one version as NAME-VERSION")
      ->allow_extra_args(false);
  simulate
      ->add_option("--settings", m.settings, "NAME=VALUE, named as in the settings of the cluster")
      ->allow_extra_args(false);
}

} // namespace custos::cli
