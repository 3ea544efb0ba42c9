// Documents of key providers. A native provider has none of the members of a connection.

#include "adapters/kmip/protocol.hpp"
#include "messages/configuration/config_rules.hpp"
#include "messages/configuration/sealed_form.hpp"
#include "messages/configuration/tolerant_codec.hpp"

#include <algorithm>
#include <limits>

namespace custos::cluster::codec {

namespace {

constexpr std::size_t host_bytes_max = 253; // RFC 1035, 2.3.4, as text
constexpr std::size_t key_id_bytes_max = 256;
constexpr std::size_t username_bytes_max = 256;
constexpr std::size_t native_key_id_chars = 32;
constexpr std::size_t native_key_bytes = 32; // AES-256
constexpr std::int64_t day_s = 24 * 3600;
constexpr std::int64_t latest_creation_s = std::numeric_limits<std::int64_t>::max() / 2;

constexpr words<provider_type, 2> types{
    {{"kmip", provider_type::kmip}, {"native", provider_type::native}}};
constexpr words<primary_key_mode, 3> modes{{{"auto", primary_key_mode::automatic},
                                            {"local", primary_key_mode::local},
                                            {"remote", primary_key_mode::remote}}};

bool is_address(std::string_view given) {
  return !given.empty() && is_spelled_with(".-_:", given);
}

bool is_native_key_id(std::string_view given) {
  return given.size() == native_key_id_chars &&
         given.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

/// PEM certificates, the client's own first. The text is empty until there is one.
struct certificate_chain {
  static constexpr std::size_t bytes_max = pem_bytes_max;
  static result<std::string> parse(const std::string& given) {
    if (given.empty())
      return given;
    const auto chain = crypto::certificates_from_pem(as_bytes(given));
    if (!chain)
      return bad("", "PEM certificates: " + chain.failure().message);
    std::string out;
    for (const auto& certificate : *chain)
      out += certificate.pem();
    return out;
  }
  static const std::string& print(const std::string& x) { return x; }
};

struct peer_certificate {
  static constexpr std::size_t bytes_max = pem_bytes_max;
  static result<std::string> parse(const std::string& given) {
    CUSTOS_TRY(const auto certificate, read_certificate(given));
    return certificate.pem();
  }
  static const std::string& print(const std::string& x) { return x; }
};

struct signing_request {
  static constexpr std::size_t bytes_max = pem_bytes_max;
  static result<std::string> parse(std::string given) {
    if (!given.empty())
      if (const auto request = crypto::read_csr_pem(as_bytes(given)); !request)
        return bad("", "a PEM request: " + request.failure().message);
    return given;
  }
  static const std::string& print(const std::string& x) { return x; }
};

struct device_fields {
  using device = std::map<std::string, std::string>;

  static result<void> read(json::object& o, std::string_view name, device& out) {
    CUSTOS_TRY(auto given, o.child(name));
    for (const auto& [field, tag] : kmip::device_fields) {
      CUSTOS_TRY(auto value, given.optional_string(field, username_bytes_max));
      if (value && !value->empty())
        out.emplace(field, *std::move(value));
    }
    return given.finish();
  }
  static bj::value write(const device& x) { return bj::value_from(x); }
};

/// A native provider can only be local. A document may say so, but the mode is never written.
struct native_mode {
  static result<void> read(json::object& o, primary_key_mode& out) {
    reader v(o);
    v("mode", out, modes);
    v.check(out != primary_key_mode::remote, "/mode",
            "\"local\": a native provider has no key server");
    out = primary_key_mode::local;
    return std::move(v).outcome();
  }
  static void write(bj::object&, primary_key_mode) {}
};

/// One of the servers of a provider, all of which have different names.
struct server_members {
  const std::vector<key_server>& all;

  void operator()(auto& v, like<key_server> auto& x) const {
    v.required(
        "name", x.name,
        text{object_name_bytes_max, is_object_name, "1-128 characters of A-Z a-z 0-9 . _ -"});
    v.check(std::none_of(all.begin(), all.end(),
                         [&x](const auto& other) { return &other != &x && other.name == x.name; }),
            "/name", "a name that no other server of the provider has");
    v.required("host", x.host, text{host_bytes_max, is_address, "a host name or an IP address"});
    v.always("port", x.port, range{1, 65535});
  }
};

} // namespace

void members(auto& v, like<native_key> auto& x) {
  v.required("id", x.id, text{native_key_id_chars, is_native_key_id, "32 hex digits"});
  v.required("sealed_key", x.key, sealed{});
  v.check(x.key.sealed.size() == sealed_overhead_bytes + native_key_bytes, "/sealed_key",
          "32 octets sealed by a node of this cluster");
  v.required("created", x.created, range{1, latest_creation_s});
  v("backed_up", x.backed_up, flag{});
}

void members(auto& v, like<call_limits> auto& x) {
  v("calls_per_second", x.calls_per_second, range{1, 100000});
  v("burst", x.burst, range{1, 1000000});
  v("days_without_node", x.days_without_node, range{0, days_without_node_max});
}

void members(auto& v, like<cache_policy> auto& x) {
  v("primary_key_age_s", x.primary_key_age_s, range{0, day_s});
  v("grace_s", x.grace_s, range{0, 7 * day_s});
}

void members(auto& v, like<rotation_schedule> auto& x) {
  v("interval_days", x.interval_days, range{0, 3650});
  v("key", x.key, text{key_id_bytes_max});
  v("since", x.since, range{1, latest_creation_s});
  v.check(x.key.empty() == (x.since == 0), "/since",
          "the time that the interval is counted from, with the key that it is counted for");
}

void native_members(auto& v, like<key_provider> auto& x) {
  v.without({"servers", "client_certificate", "sealed_client_private_key",
             "next_client_certificate", "sealed_next_client_private_key",
             "trusted_peer_certificates", "username", "device", "sealed_password", "timeout_ms",
             "legacy_ciphers", "cache", "client_certificate_request"},
            "a native provider holds its primary keys itself");
  v.own(x.mode, native_mode{});
  v.required("primary_keys", x.primary_keys,
             parts<>{native_keys_max, "at least one primary key, made by a node of this cluster"});
  v.distinct("primary_keys", x.primary_keys, &native_key::id, "/id", "each key once");
  v.always("primary_key_id", x.primary_key_id, text{key_id_bytes_max});
  v.check(std::any_of(x.primary_keys.begin(), x.primary_keys.end(),
                      [&x](const auto& key) { return key.id == x.primary_key_id; }),
          "/primary_key_id", "the id of one of primary_keys");
}

/// A private key without a certificate waits for one to be issued; the reverse is of no use.
void client_members(auto& v, like<key_provider> auto& x) {
  v("client_certificate", x.client_certificate, certificate_chain{});
  v("sealed_client_private_key", x.client_private_key, sealed{});
  v.check(x.client_certificate.empty() || !x.client_private_key.sealed.empty(),
          "/sealed_client_private_key", "the sealed private key of client_certificate");
  v("next_client_certificate", x.next_client_certificate, certificate_chain{});
  v("sealed_next_client_private_key", x.next_client_private_key, sealed{});
  v.check(x.next_client_certificate.empty() || !x.next_client_private_key.sealed.empty(),
          "/sealed_next_client_private_key", "the sealed private key of next_client_certificate");
  v.check(x.next_client_private_key.sealed.empty() || !x.client_certificate.empty(),
          "/client_certificate", "the certificate that the next one follows");
  v("client_certificate_request", x.client_certificate_request, signing_request{});
}

void kmip_members(auto& v, like<key_provider> auto& x) {
  v.without({"primary_keys"}, "the primary keys are on the key servers");
  v.always("primary_key_id", x.primary_key_id, text{key_id_bytes_max});
  v.always("mode", x.mode, modes);
  v.required(
      "servers", x.servers,
      parts<server_members>{servers_per_provider_max, "at least one key server", {x.servers}});
  client_members(v, x);
  v("trusted_peer_certificates", x.trusted_peer_certificates,
    texts<peer_certificate>{certificates_per_object_max});
  // Some servers want a user or a device besides the certificate, with or without a password.
  v("username", x.username, text{username_bytes_max});
  v("device", x.device, device_fields{});
  v.check(x.username.empty() || x.device.empty(), "/device", "no device where there is a username");
  v("sealed_password", x.password, sealed{});
  v.check(!x.username.empty() || !x.device.empty() || x.password.sealed.empty(), "/username",
          "a user name, because the provider has a password");
  v.always("timeout_ms", x.timeout_ms, range{100, 60000});
  v.always("legacy_ciphers", x.legacy_ciphers, flag{});
  v("cache", x.cache, part<>{});
}

void members(auto& v, like<key_provider> auto& x) {
  v("type", x.type, types);
  if (x.type == provider_type::native)
    native_members(v, x);
  else
    kmip_members(v, x);
  v.always("access", x.access, part<>{});
  v("owners", x.owners, part<>{});
  v("limits", x.limits, part<>{});
  if (x.access.claims.contains("software")) {
    const auto phases = x.access.claims.find("phase");
    v.check(phases == x.access.claims.end() || std::ranges::count(phases->second, "initramfs") == 0,
            "/access/claims/software",
            "no claim about software on a provider for root disks (phase=initramfs), because a "
            "host could not boot to be repaired. Use another provider for the other keys");
    v.check(x.limits.days_without_node == 0, "/access/claims/software",
            "no claim about software on a provider whose keys hosts keep, because a kept key "
            "opens whatever the host runs. Set --days-without-node 0");
  }
  v("rotation", x.rotation, part<>{});
  v("description", x.description, text{reason_bytes_max});
}

/// An edit may set a member of the other type of provider. It is sent, so that the nodes refuse it.
void members_of_all_types(auto& v, const key_provider& x) {
  native_members(v, x);
  kmip_members(v, x);
  members(v, x);
}

template struct kind<key_provider>;
template struct tolerant<key_provider>;
template struct tolerant<call_limits>;
template struct tolerant<cache_policy>;
template struct tolerant<rotation_schedule>;
template native_key tolerant<native_key>::read(const bj::object&);

} // namespace custos::cluster::codec
