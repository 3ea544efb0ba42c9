#include "actors/attestation/tools/image_build.hpp"

#include "actors/attestation/boot/accepted_boots.hpp"
#include "actors/attestation/boot/firmware.hpp"
#include "actors/attestation/boot/measured_boot.hpp"
#include "actors/attestation/boot/pcr_policies.hpp"
#include "actors/attestation/boot/secure_boot.hpp"
#include "actors/attestation/rule/rule_build.hpp"
#include "adapters/eventlog/event_types.hpp"
#include "messages/protocol/attestation/pcrs.hpp"
#include "messages/protocol/attestation/stub_pcrs.hpp"

#include <algorithm>
#include <array>
#include <map>
#include <set>

namespace custos::attestation {

namespace {

struct seen_boot {
  const golden_boot* boot = nullptr;
  measured_boot measured;
  quoted_bank quoted; ///< values looking into `boot` and `measured`
  std::uint32_t known = 0;

  [[nodiscard]] bool logged(std::uint32_t pcr) const {
    return has(measured.replayed().banks.front().touched, pcr);
  }
  /// Its value was read, or follows from events.
  [[nodiscard]] bool knows(std::uint32_t pcr) const { return has(known, pcr); }
};

error pcr_error(const golden_boot& boot, std::uint32_t pcr, const std::string& what) {
  auto e =
      field_error(errc::invalid_argument, boot.source, "PCR " + std::to_string(pcr) + ": " + what);
  e.pcr = pcr;
  return e;
}

error in_source(const golden_boot& boot, error e) {
  e.field = boot.source;
  return e;
}

/// "sha1", "sha1, sha256"
std::string names_of(const eventlog::parsed_log& log) {
  std::string out;
  for (const auto alg : log.known_banks())
    if (log.has_events_of(alg))
      out += (out.empty() ? "" : ", ") + std::string(crypto::to_string(alg));
  return out;
}

result<seen_boot> look_at(const golden_boot& boot, crypto::hash_alg bank) {
  quoted_bank given{bank, 0, {}};
  for (const auto& v : boot.values)
    if (v.bank == static_cast<std::uint16_t>(bank) && v.pcr < eventlog::pcrs_max) {
      given.values.at(v.pcr) = v.value;
      given.mask |= 1U << v.pcr;
    }
  auto measured = measured_boot::read(boot.event_log, boot.os_log, std::array{given});
  if (!measured)
    return in_source(boot, std::move(measured).failure());
  if (measured->replayed().banks.empty() ||
      (measured->log().measures() && !measured->log().has_events_of(bank)))
    return field_error(errc::invalid_argument, boot.source,
                       "the event log has no bank " + std::string(crypto::to_string(bank)) +
                           "; it has " + names_of(measured->log()) +
                           ". Choose a bank with --bank; sha1 also needs the setting allow_sha1");
  seen_boot out{&boot, *std::move(measured), given, given.mask};
  const auto& claimed = out.measured.replayed().banks.front();
  out.known |= claimed.touched;
  for (const auto pcr : pcrs_in(~given.mask))
    out.quoted.values.at(pcr) = claimed.value(pcr);
  out.quoted.mask = (1U << eventlog::pcrs_max) - 1;
  return out;
}

using seen_boots = std::vector<seen_boot>;

/// Counts what all share of what there is.
template <class Key>
varying_pcr counted(std::uint32_t pcr, pcr_form form, const std::vector<std::set<Key>>& seen) {
  varying_pcr out{pcr, form, 0, 0};
  std::map<Key, std::size_t> count;
  for (const auto& boot : seen)
    for (const auto& key : boot)
      ++count[key];
  out.all = count.size();
  out.shared = static_cast<std::size_t>(
      std::ranges::count_if(count, [&](const auto& one) { return one.second == seen.size(); }));
  return out;
}

class builder {
public:
  builder(const seen_boots& boots, const build_options& options)
      : boots_(boots), options_(options) {}

  result<built_image> build() {
    out_.image.name = options_.name;
    out_.image.version = options_.version;
    out_.image.bank = crypto::to_string(options_.bank);
    for (const auto pcr : pcrs_in(options_.pcrs | options_.exact | options_.ignored))
      CUSTOS_CHECK(add(pcr));
    if (std::ranges::all_of(out_.image.pcrs,
                            [](const auto& p) { return p.form == pcr_form::ignored; }))
      return make_error(errc::invalid_argument,
                        "the event log has no events in the PCRs asked for, and no PCR values were "
                        "given: nothing would be judged");
    return std::move(out_);
  }

private:
  result<void> add(std::uint32_t pcr) {
    const bool logged =
        std::ranges::any_of(boots_, [pcr](const seen_boot& b) { return b.logged(pcr); });
    const bool known =
        std::ranges::any_of(boots_, [pcr](const seen_boot& b) { return b.knows(pcr); });
    pcr_policy policy;
    policy.pcr = pcr;
    if (has(options_.ignored, pcr))
      policy.form = pcr_form::ignored;
    else if (has(stub_pcrs, pcr) && !has(options_.exact, pcr) && !logged && is_unused(pcr))
      policy.form = pcr_form::ordered; // It must stay empty.
    else if (has(options_.exact, pcr) || (!logged && known))
      CUSTOS_CHECK(take_values(policy));
    else if (logged)
      CUSTOS_CHECK(take_events(policy));
    else
      return {};
    out_.image.pcrs.push_back(std::move(policy));
    return {};
  }

  [[nodiscard]] bool is_unused(std::uint32_t pcr) const {
    const bytes reset(crypto::digest_size(options_.bank));
    return judged_pcrs(out_.image) != 0 && std::ranges::all_of(boots_, [&](const seen_boot& b) {
             return leads_to(reset, b.quoted.values.at(pcr), options_.bank);
           });
  }

  result<void> take_values(pcr_policy& policy) {
    policy.form = pcr_form::exact;
    std::vector<std::set<bytes>> seen;
    for (const auto& b : boots_) {
      auto value = to_bytes(b.quoted.values.at(policy.pcr));
      if (!b.knows(policy.pcr))
        return pcr_error(
            *b.boot, policy.pcr,
            "its value is not known: the log has no event of it and no values are given");
      seen.push_back({value});
      if (std::ranges::find(policy.values, value) == policy.values.end())
        policy.values.push_back(std::move(value));
    }
    if (policy.values.size() > 1)
      out_.varying.push_back(counted(policy.pcr, policy.form, seen));
    return {};
  }

  result<void> take_events(pcr_policy& policy) {
    using key = std::pair<std::uint32_t, bytes>;
    std::vector<std::set<key>> seen;
    std::vector<std::vector<key>> orders;
    std::set<key> taken;
    for (const auto& b : boots_) {
      auto& order = orders.emplace_back();
      auto& set = seen.emplace_back();
      for (const auto& e : b.measured.log().events) {
        if (!eventlog::is_judged(e, policy.pcr))
          continue;
        auto digest = to_bytes(b.measured.log().digest(e, options_.bank));
        order.emplace_back(e.type, digest);
        set.emplace(e.type, digest);
        // In order every event counts, in a set each once.
        if (taken.emplace(e.type, digest).second || orders.size() == 1)
          policy.events.push_back({e.type, std::move(digest), eventlog::describe(e)});
      }
    }
    const bool is_set = has(options_.as_set, policy.pcr);
    if (!is_set &&
        std::ranges::all_of(orders, [&](const auto& one) { return one == orders.front(); }))
      return {};
    if (!is_set && options_.varying == varying_pcrs::refuse)
      return differs(policy.pcr, orders);
    policy.form =
        is_set || options_.varying == varying_pcrs::set ? pcr_form::set : pcr_form::ignored;
    out_.varying.push_back(counted(policy.pcr, policy.form, seen));
    if (policy.form == pcr_form::ignored)
      policy.events.clear();
    std::set<key> once;
    std::erase_if(policy.events,
                  [&](const image_event& e) { return !once.emplace(e.type, e.digest).second; });
    return {};
  }

  template <class Orders>
  error differs(std::uint32_t pcr, const Orders& orders) const {
    for (std::size_t i = 1; i < orders.size(); ++i)
      if (orders[i] != orders.front()) {
        const auto at = std::mismatch(orders.front().begin(), orders.front().end(),
                                      orders[i].begin(), orders[i].end());
        return pcr_error(*boots_[i].boot, pcr,
                         "its measurement " + std::to_string(at.first - orders.front().begin()) +
                             " is not that of " + boots_.front().boot->source);
      }
    return pcr_error(*boots_.front().boot, pcr, "varies");
  }

  const seen_boots& boots_;
  const build_options& options_;
  built_image out_;
};

/// What the golden hosts' logs say of Secure Boot, where it is asked for.
result<secure_boot_demand> demand_of(const seen_boots& boots, const secure_boot_request& wanted,
                                     crypto::hash_alg bank) {
  auto enabled = wanted.enabled;
  std::set<bytes> authorities;
  for (const auto& b : boots) {
    const auto facts = read_secure_boot(b.measured.log(), bank);
    if (!facts)
      return in_source(*b.boot, facts.failure());
    if (!enabled)
      enabled = facts->enabled;
    if (facts->enabled != *enabled)
      return field_error(errc::invalid_argument, b.boot->source,
                         std::string("Secure Boot is ") + (facts->enabled ? "on" : "off") +
                             " there, against the other hosts or --secure-boot");
    for (const auto& one : facts->authorities)
      if (one.origin != authority_origin::setting)
        authorities.emplace(one.id.begin(), one.id.end());
  }
  secure_boot_demand out;
  out.enabled = *enabled;
  out.strict = wanted.strict;
  if (wanted.authorities && out.enabled)
    out.authorities.assign(authorities.begin(), authorities.end());
  return out;
}

result<boot_rule> rule_of_boots(const seen_boots& boots, const base_image& image,
                                crypto::hash_alg bank) {
  if ((pcrs_by_events(image) & loader_pcrs) != loader_pcrs)
    return make_error(errc::unsupported, "PCRs 4, 8 and 9 are not all compared event by event");
  boot_rule out;
  for (const auto& b : boots) {
    CUSTOS_TRY(const auto one, rule_of_boot(b.measured.log(), bank));
    CUSTOS_CHECK(merge_into(out, one));
  }
  return out;
}

void list_own_firmware(base_image& image, const seen_boots& boots) {
  const auto settings = pcrs_by_events(image) & (1U << settings_pcr | 1U << boot_manager_pcr);
  for (const auto& b : boots) {
    const auto& m = b.measured;
    auto entry = firmware_of(
        image, {b.quoted, m.log(), m.replayed().banks.front(), &m.before_os().banks.front()},
        settings);
    const auto is_same = [&entry](const firmware_entry& other) {
      return other.pcrs == entry.pcrs && other.settings == entry.settings;
    };
    if (std::ranges::none_of(image.own_firmware, is_same))
      image.own_firmware.push_back(std::move(entry));
  }
}

/// An image that refuses its own golden host is of no use to anybody.
result<void> check_against(const seen_boot& b, const base_image& image, crypto::hash_alg bank) {
  if (auto m = match_image(image, b.quoted, b.measured.log(), b.measured.replayed().banks.front()))
    return in_source(*b.boot, std::move(m->why));
  if (!image.secure_boot)
    return {};
  const auto facts = read_secure_boot(b.measured.log(), bank);
  auto met = facts ? check_secure_boot(*image.secure_boot, *facts) : result<void>(facts.failure());
  if (!met)
    return in_source(*b.boot, std::move(met).failure());
  return {};
}

} // namespace

result<built_image> build_image(std::span<const golden_boot> boots, const build_options& options) {
  if (boots.empty() || boots.size() > golden_boots_max)
    return make_error(errc::invalid_argument, "expected 1 to " + std::to_string(golden_boots_max) +
                                                  " event logs of golden hosts");
  seen_boots seen;
  for (const auto& b : boots) {
    CUSTOS_TRY(auto one, look_at(b, options.bank));
    seen.push_back(std::move(one));
  }
  CUSTOS_TRY(auto out, builder(seen, options).build());
  if (options.secure_boot) {
    CUSTOS_TRY(out.image.secure_boot, demand_of(seen, *options.secure_boot, options.bank));
  }
  if (options.with_rule) {
    if (auto rule = rule_of_boots(seen, out.image, options.bank))
      out.image.rule = std::make_shared<const boot_rule>(*std::move(rule));
    else
      out.why_no_rule = rule.failure().message;
  }
  for (const auto& b : seen)
    CUSTOS_CHECK(check_against(b, out.image, options.bank));
  if (options.with_parts)
    list_own_firmware(out.image, seen);
  return out;
}

} // namespace custos::attestation
