// Documents of the cluster itself: who may call it, what its members read, and its data keys.

#include "messages/configuration/config_rules.hpp"
#include "messages/configuration/tolerant_codec.hpp"

#include <algorithm>
#include <limits>

namespace custos::cluster::codec {

namespace {

constexpr words<role, 2> roles{
    {{"administrator", role::administrator}, {"auditor", role::auditor}}};

/// Base64url and the four dots of a JWE (RFC 7516, 3.1). Only the node it is for can tell more.
bool is_jwe(std::string_view given) {
  return std::count(given.begin(), given.end(), '.') == 4 && is_spelled_with("-_.", given);
}

constexpr std::size_t key_digest_chars = 64;
constexpr range exact_number{0, std::int64_t{1} << 53U};

bool is_key_digest(std::string_view given) {
  return given.size() == key_digest_chars &&
         given.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}
const text key_digest{key_digest_chars, is_key_digest, "a SHA-256 digest in lower-case hex"};

struct wrapped_keys {
  static result<void> read(json::object& o, std::string_view name,
                           std::map<std::string, std::string>& out) {
    CUSTOS_TRY(auto wrapped, o.child(name));
    const auto nodes = wrapped.names();
    if (nodes.empty() || nodes.size() > data_key_recipients_max)
      return bad(wrapped.path(), "1-" + std::to_string(data_key_recipients_max) + " nodes");
    if (!std::all_of(nodes.begin(), nodes.end(), is_object_name))
      return bad(wrapped.path(), "names of nodes: 1-128 characters of A-Z a-z 0-9 . _ -");
    reader v(wrapped);
    for (const auto& node : nodes)
      v.required(node, out[node], text{data_key_jwe_bytes_max, is_jwe, "a JWE in compact form"});
    return std::move(v).outcome();
  }
  static bj::value write(const std::map<std::string, std::string>& x) { return bj::value_from(x); }
};

} // namespace

void members(auto& v, like<principal> auto& x) {
  v.required("role", x.may, roles);
}

void members(auto& v, like<withdrawal> auto& x) {
  v.always("generation", x.generation, exact_number);
  const texts<text> digests{withdrawn_keys_max, {}, "each key once", key_digest};
  v("keys", x.keys, digests);
  v("dated_keys", x.dated_keys, digests);
}

void members(auto& v, like<accepted_key> auto& x) {
  constexpr std::size_t maker_bytes_max = 256;
  const text plain_name{object_name_bytes_max, is_object_name, "a name"};
  v.required("owner", x.owner, plain_name);
  v.required("key_id", x.key_id, key_digest);
  v("generation", x.generation, exact_number);
  v("by", x.by, text{maker_bytes_max});
  v("since", x.since, exact_number);
  v("used", x.used, exact_number);
  v("server", x.server, plain_name);
  v("unlocked_until", x.unlocked_until, exact_number);
}

void members(auto& v, like<key_policy> auto& x) {
  v.always("closed", x.closed, flag{});
  v("lapse_days", x.lapse_days, range{0, lapse_days_max});
  v("requires_code", x.requires_code, flag{});
}

void members(auto& v, like<rekey_grant> auto& x) {
  v.required("key_id", x.key_id, text{object_name_bytes_max});
  v.required("document", x.document, text{config_document_bytes_max});
}

void members(auto& v, like<rekey_record> auto& x) {
  constexpr std::size_t list_max = 65536;
  constexpr range whole{0, std::int64_t{1} << 53U};
  v.required("number", x.number, whole);
  v.required("began", x.began, whole);
  v.required("finished", x.is_finished, flag{});
  v.required("sealed_keys", x.keys, sealed{});
  v.required("data_key_created", x.data_key_created, whole);
  v("old_primary_keys", x.old_primary_keys, texts<text>{list_max, {}, {}, {object_name_bytes_max}});
  v("former_signers", x.former_signers, texts<certificate_pem>{list_max});
  v("grants", x.grants, parts<>{list_max});
}

void members(auto& v, like<cluster_version> auto& x) {
  v.required("number", x.number, range{1, UINT16_MAX});
}

void members(auto& v, like<data_key> auto& x) {
  v.required("created", x.created, range{1, std::numeric_limits<std::int64_t>::max()});
  v.required("wrapped", x.wrapped, wrapped_keys{});
}

template struct kind<principal>;
template struct kind<withdrawal>;
template struct kind<accepted_key>;
template struct kind<key_policy>;
template struct kind<rekey_record>;
template struct kind<cluster_version>;
template struct kind<data_key>;

template struct tolerant<principal>;
template struct tolerant<withdrawal>;
template struct tolerant<accepted_key>;
template struct tolerant<key_policy>;
template struct tolerant<rekey_record>;
template struct tolerant<cluster_version>;
template struct tolerant<data_key>;

} // namespace custos::cluster::codec
