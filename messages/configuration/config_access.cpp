// Documents of who may use a provider: access rules, and the host groups that they name.

#include "messages/configuration/config_rules.hpp"
#include "messages/configuration/tolerant_codec.hpp"
#include "messages/key_owner.hpp"
#include "messages/protocol/gateway/login_wire.hpp"

#include <algorithm>

namespace custos::cluster::codec {

namespace {

constexpr std::size_t host_patterns_max = 64;
constexpr std::size_t claim_values_max = 64;
constexpr std::size_t claim_bytes_max = 128;

bool is_host_pattern(std::string_view given) {
  return given.find('*') != std::string_view::npos && is_spelled_with(".-_*", given);
}

bool is_truth(std::string_view given) {
  return given == "true" || given == "false";
}

bool is_status(std::string_view given) {
  return given == "affirming" || given == "warning";
}

bool is_tpm_trust(std::string_view given) {
  return given == "maker" || given == "listed" || given == "token";
}

bool is_packaged(std::string_view given) {
  return given == "packaged";
}

bool is_phase(std::string_view given) {
  return given == "initramfs" || given == "system";
}

/// libvirt takes every name without a slash.
bool is_machine_pattern(std::string_view given) {
  return !given.empty() && std::ranges::none_of(given, [](char c) {
    return c == '/' || static_cast<unsigned char>(c) < ' ';
  });
}

struct known_claim {
  std::string_view name;
  text value;
};
constexpr known_claim known_claims[] = {
    {"image_version", {claim_bytes_max, is_not_empty, "a value of 1-128 bytes"}},
    {"secure_boot", {claim_bytes_max, is_truth, R"("true" or "false")"}},
    {"ima", {claim_bytes_max, is_truth, R"("true" or "false")"}},
    {"phase", {claim_bytes_max, is_phase, R"("initramfs" or "system")"}},
    {"software", {claim_bytes_max, is_packaged, R"("packaged")"}},
    {"tpm", {claim_bytes_max, is_tpm_trust, R"("maker", "listed" or "token")"}},
    {"status", {claim_bytes_max, is_status, R"("affirming" or "warning")"}}};

struct accepted_claims {
  using claims = std::map<std::string, std::vector<std::string>>;

  static result<void> read(json::object& o, std::string_view name, claims& out) {
    CUSTOS_TRY(auto given, o.child(name));
    reader v(given);
    for (const auto& claim : known_claims)
      if (given.has(claim.name))
        v.required(claim.name, out[std::string(claim.name)],
                   texts<text>{claim_values_max,
                               "at least one value; leave the claim out if any will do",
                               "each value once", claim.value});
    for (const auto& claim : given.names())
      v.check(out.contains(claim), "/" + claim,
              R"("image_version", "secure_boot", "ima", "phase", "software", "tpm" or "status")");
    return std::move(v).outcome();
  }
  static bj::value write(const claims& x) { return bj::value_from(x); }
};

/// Documents have hosts and patterns in one list. Its order says nothing, so both are sorted: equal
/// groups have equal documents.
struct hosts_and_patterns {
  static result<void> read(json::object& o, host_group& out) {
    constexpr auto is_either = [](std::string_view given) {
      return is_host_pattern(given) || is_host_name(given);
    };
    std::vector<std::string> all;
    CUSTOS_CHECK(texts<text>{access_entries_max,
                             {},
                             "each host and each pattern once",
                             {object_name_bytes_max, is_either,
                              "a host id, 1-128 characters of A-Z a-z 0-9 . _ -, or a pattern, in "
                              "which * stands for any characters"}}
                     .read(o, "hosts", all));
    std::sort(all.begin(), all.end());
    std::partition_copy(all.begin(), all.end(), std::back_inserter(out.host_patterns),
                        std::back_inserter(out.hosts), is_host_pattern);
    if (out.host_patterns.size() > host_patterns_max)
      return bad("/hosts", "at most " + std::to_string(host_patterns_max) + " patterns");
    return {};
  }
  static void name_members(name_finder& v, const host_group& x) { v("hosts", x.hosts, text{}); }
  static void read_tolerantly(const bj::object& from, host_group& out) {
    for (auto& one : json::texts_of(from, "hosts"))
      (one.find('*') == std::string::npos ? out.hosts : out.host_patterns)
          .push_back(std::move(one));
  }
  static void write(bj::object& out, const host_group& x) {
    bj::array all(x.hosts.begin(), x.hosts.end());
    all.insert(all.end(), x.host_patterns.begin(), x.host_patterns.end());
    out["hosts"] = std::move(all);
  }
};

/// The audiences are sorted, so that equal groups have equal documents.
struct sorted_audiences {
  static constexpr std::size_t audiences_max = 64;

  static result<void> read(json::object& o, std::string_view name, std::vector<std::string>& out) {
    const text audience{gateway::login_audience_bytes_max, gateway::is_login_audience,
                        gateway::login_audience_form};
    CUSTOS_CHECK(texts<text>{audiences_max, {}, "each audience once", audience}.read(o, name, out));
    std::sort(out.begin(), out.end());
    return {};
  }
  static bj::value write(const std::vector<std::string>& x) { return texts<text>{}.write(x); }
};

/// A list of objects or hosts by name.
texts<text> names(std::size_t most, bool (*valid)(std::string_view)) {
  return {most,
          {},
          "each name once",
          {object_name_bytes_max, valid, "1-128 characters of A-Z a-z 0-9 . _ -"}};
}

} // namespace

void members(auto& v, like<access_rule> auto& x) {
  v.always("images", x.images, names(access_entries_max, is_object_name));
  v.always("hosts", x.hosts, names(access_entries_max, is_host_name));
  v("host_patterns", x.host_patterns,
    texts<text>{host_patterns_max,
                {},
                "each pattern once",
                {object_name_bytes_max, is_host_pattern,
                 "1-128 characters of A-Z a-z 0-9 . _ - and *, at least one of them *"}});
  v("host_groups", x.host_groups, names(64, is_object_name));
  v("machines", x.machines,
    texts<text>{access_entries_max,
                {},
                "each name once",
                {object_name_bytes_max, is_machine_pattern,
                 "the name of a virtual machine, 1-128 bytes without a slash, in which * stands "
                 "for any characters"}});
  v("claims", x.claims, accepted_claims{});
}

void members(auto& v, like<host_group> auto& x) {
  v("description", x.description, text{reason_bytes_max});
  v.own(x, hosts_and_patterns{});
  v("login_audiences", x.login_audiences, sorted_audiences{});
  v("joined", x.joined, newer{names(access_entries_max, is_host_name)});
}

void members(auto& v, like<owner_rule> auto& x) {
  constexpr auto is_choice = [](std::string_view given) {
    return parse_owner_choice(given).has_value();
  };
  constexpr words<bool, 2> treatments{{{"open", false}, {"refuse", true}}};
  v("new_keys", x.new_keys, text{owner_choice_bytes_max, is_choice, owner_choices});
  v("machine_group", x.machine_group,
    text{object_name_bytes_max, is_object_name, "the name of a host group"});
  v("unowned", x.refuse_unowned, treatments);
  v.check(!x.refuse_unowned || !x.new_keys.empty(), "/new_keys",
          "an owner for new keys (--owner), because keys without one are refused");
}

void members(auto& v, like<key_holder> auto& x) {
  constexpr auto is_owner = [](std::string_view given) {
    return parse_host_owner(given.substr(0, given.find(' '))).has_value();
  };
  v("generation", x.generation, range{0, UINT16_MAX});
  v("first_generation", x.first_generation, range{0, UINT16_MAX});
  v.check(x.first_generation <= x.generation, "/first_generation",
          "at most the generation, so that the host can open its new keys");
  v("received", x.received,
    texts<text>{received_owners_max,
                {},
                "each entry once",
                {object_name_bytes_max, is_owner,
                 "24 hex digits, a hyphen and a generation, and then any note after a space"}});
}

void members(auto& v, like<key_revocation> auto& x) {
  constexpr std::int64_t end_of_9999 = 253402300799;
  v("reason", x.reason, text{reason_bytes_max});
  v("by", x.by, text{reason_bytes_max});
  v("since", x.since, range{0, end_of_9999});
}

template struct kind<access_rule>;
template struct kind<key_revocation>;
template struct kind<owner_rule>;
template struct kind<key_holder>;
template struct kind<host_group>;

template struct tolerant<access_rule>;
template struct tolerant<key_revocation>;
template struct tolerant<owner_rule>;
template struct tolerant<key_holder>;
template struct tolerant<host_group>;

} // namespace custos::cluster::codec
