#include "actors/coordinator/keys/key_operations.hpp"

#include "actors/audit/config_change.hpp"
#include "actors/coordinator/changes/guard.hpp"
#include "actors/coordinator/configuration/stored_structs.hpp"
#include "actors/coordinator/keys/key_consent.hpp"
#include "actors/coordinator/keys/key_listing.hpp"
#include "adapters/http/encoding.hpp"
#include "adapters/json/member.hpp"
#include "messages/config_commands.hpp"
#include "messages/configuration/editable.hpp"

#include <algorithm>

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

constexpr std::size_t key_id_prefix_digits_min = 8;
constexpr std::size_t revocation_reason_bytes_max = 256;
constexpr const char* key_revocations_kind = "key-revocations";

/// A context can be a second factor, so only those who manage keys see contexts and ciphertexts.
bool may_see_ciphertexts(const call& c) {
  return c.may.has(privilege::manage_kms_trust);
}

result<keyprovider::register_query> read_key_query(const call& c) {
  auto parameters = c.request.query;
  parameters.erase("vmw-task");
  CUSTOS_TRY(auto query, keyprovider::register_query_of(parameters));
  if (query.ciphertexts && !may_see_ciphertexts(c))
    return field_error(errc::forbidden, "ciphertexts",
                       "only those who may manage key providers can read ciphertexts");
  return query;
}

async<reply> list_registered_keys(call& c, const keyprovider::register_query& query) {
  CUSTOS_CO_TRY(const auto page, co_await read_key_page(c.nodes, query));
  protocol::key_page out;
  for (const auto& listed : page.entries)
    out.entries.emplace_back(protocol::encode(shown_key_entry(listed)));
  out.total = page.total;
  out.complete = page.warnings.empty();
  out.warnings = page.warnings;
  out.kinds = page.kinds;
  out.revoked = page.revoked;
  if (page.more && !page.entries.empty())
    out.next = page.entries.back().entry.position();
  co_return protocol::encode(out);
}

error unknown_key_id(const std::string& id) {
  return field_error(errc::not_found, "id",
                     "the register has no key " + id + ": see `custos key list`");
}

async<reply> show_registered_key(call& c) {
  keyprovider::register_query query;
  query.id = c.at("id");
  query.limit = keyprovider::register_page_entries_max;
  query.ciphertexts = may_see_ciphertexts(c);
  if (query.id.size() < key_id_prefix_digits_min || query.id.size() > keyprovider::key_id_digits)
    co_return field_error(errc::invalid_argument, "id",
                          "expected 8 to 32 digits of an id that `custos key list` shows");
  CUSTOS_CO_TRY(const auto page, co_await read_key_page(c.nodes, query));
  if (page.entries.empty())
    co_return unknown_key_id(query.id);
  const auto& first = page.entries.front();
  const auto is_same_key = [&first](const auto& other) { return other.entry.id == first.entry.id; };
  if (!std::ranges::all_of(page.entries, is_same_key))
    co_return field_error(errc::invalid_argument, "id",
                          "several keys begin with " + query.id + ": give more digits");
  protocol::key_details out;
  for (const auto& listed : page.entries)
    out.entries.push_back(shown_key_entry(listed));
  out.total = page.total;
  out.complete = page.warnings.empty();
  out.warnings = page.warnings;
  out.id = first.entry.id;
  if (first.revoked)
    out.revoked = shown_key_revocation(*first.revoked);
  co_return protocol::encode(out);
}

result<void> check_whole_key_id(const call& c) {
  if (!keyprovider::is_key_id(c.at("id")))
    return field_error(errc::invalid_argument, "id", "expected all 32 digits of a key's id");
  return {};
}

/// Reads the only member of a body. The member and the body are both optional.
result<std::string> read_key_change(const call& c, std::string_view member, std::size_t bytes_max) {
  CUSTOS_CHECK(check_whole_key_id(c));
  if (c.request.body.empty())
    return std::string();
  CUSTOS_TRY(auto spec, json::parse_object(c.request.body, body_bytes_max));
  CUSTOS_TRY(const auto value, spec.optional_string(member, bytes_max));
  CUSTOS_CHECK(spec.finish());
  return value.value_or("");
}

async<reply> finish_revocation_change(const rooms& in, call& c, bool is_revoked, bool changed,
                                      std::string reason) {
  if (changed) {
    std::vector<audit::member_change> changes{{"revoked", !is_revoked, is_revoked}};
    if (!reason.empty())
      changes.push_back({"reason", nullptr, bj::string(reason)});
    c.note_changes(std::move(changes));
  }
  co_await in.authorities.bring_up_to_date(c.run, c.at("cluster"), 1);
  bj::object out;
  out["id"] = c.at("id");
  out["revoked"] = is_revoked;
  out["changed"] = changed;
  co_return out;
}

/// Returns the entries of the call's key, for one host or for all.
async<keyprovider::register_page> entries_of_key(const call& c, std::string host) {
  keyprovider::register_query query;
  query.id = c.at("id");
  query.host = std::move(host);
  auto nodes = c.nodes;
  nodes.work_for(nullptr); // A task would repeat the call for a node that is away.
  co_return co_await read_key_page(nodes, query);
}

/// Returns " (disk UUID=... on db-2 and 1 other host)", or nothing for a page without entries.
std::string holders_of_key(const keyprovider::register_page& page) {
  if (page.entries.empty())
    return {};
  const auto& first = page.entries.front().entry;
  const auto& name = first.name.empty() ? first.file : first.name;
  std::string out = " (";
  out.append(first.shown_kind()).append(name.empty() ? "" : " ").append(name);
  out.append(" on ").append(first.host);
  if (const auto others = page.total - 1; others > 0)
    out.append(" and ")
        .append(std::to_string(others))
        .append(others == 1 ? " other host" : " other hosts");
  return out.append(")");
}

/// The key need not be in the register: its id may come from the audit log.
async<reply> revoke_registered_key(const rooms& in, call& c, const std::string& reason) {
  const auto id = c.at("id");
  CUSTOS_CO_TRY(const auto stored, co_await c.nodes.read_document(key_revocations_kind, id));
  if (stored) {
    if (const auto former = json::text_of(*stored, "reason"); !reason.empty() && reason != former) {
      CUSTOS_CO_CHECK(co_await edit_stored<key_revocation>(
          c.nodes, id, [&reason](auto& edited) { edited->reason = reason; }));
      c.note_change("reason", bj::string(former), bj::string(reason));
    }
    co_return co_await finish_revocation_change(in, c, true, false, std::string());
  }
  const auto page = co_await entries_of_key(c, std::string());
  std::string effect = "No node will release the key " + id;
  if (page)
    effect += page->entries.empty() ? " (not in the register)" : holders_of_key(*page);
  const key_revocation revocation{id, reason, c.principal, in.now()};
  const auto document = bj::serialize(cluster::encode_object(revocation));
  const protocol::config_writes writes{{object_kind::key_revocation, id, document}};
  CUSTOS_CO_CHECK(co_await require_consent_to_loss(c.nodes, writes, effect + " any more."));
  const auto made = co_await c.nodes.create(key_revocations_kind, id, document);
  if (!made && made.failure().code != errc::already_exists)
    co_return made.failure();
  co_return co_await finish_revocation_change(in, c, true, made.ok(), reason);
}

async<reply> unrevoke_registered_key(const rooms& in, call& c) {
  const auto erased = co_await c.nodes.erase(key_revocations_kind, c.at("id"));
  if (!erased && erased.failure().code != errc::not_found)
    co_return erased.failure();
  co_return co_await finish_revocation_change(in, c, false, erased.ok(), std::string());
}

/// One node is enough, because it passes the change on to those that are away now.
async<reply> forget_registered_key(call& c, const std::string& host) {
  if (!host.empty() && !is_host_name(host))
    co_return bad_object_name("/host");
  CUSTOS_CO_TRY(const auto page, co_await entries_of_key(c, host));
  bj::object out;
  out["id"] = c.at("id");
  out["forgotten"] = 0;
  if (page.entries.empty())
    co_return out;
  CUSTOS_CO_CHECK(co_await require_consent(
      c.nodes, "This deletes the register's copy of the ciphertext of the key " + c.at("id") +
                   holders_of_key(page) + ", and cannot be reversed."));
  std::string path = keyprovider::register_path;
  path.append("/").append(c.at("id")).append("?host=").append(http::percent_encoded(host));
  const http::call request{"DELETE", path};
  auto nodes = c.nodes;
  nodes.work_for(nullptr); // A task would repeat the call for a node that is away.
  nodes.wait_at_most(register_patience);
  const auto outcomes = co_await nodes.ask_all(request);
  std::optional<std::int64_t> forgotten;
  for (const auto& outcome : outcomes)
    if (const auto answer = answered_object(outcome))
      forgotten = std::max(forgotten.value_or(0), json::number_of(*answer, "forgotten"));
  if (!forgotten)
    co_return failure_of(outcomes).value_or(make_error(errc::unavailable, "no node has answered"));
  if (*forgotten != 0)
    c.note_change("forgotten_at", bj::value(), bj::value(host.empty() ? "all hosts" : host));
  out["forgotten"] = *forgotten;
  co_return out;
}

} // namespace

void add_key_register_operations(operations& to, const rooms& in) {
  const std::string keys = "/custos/v1/trust-authority-clusters/{cluster}/kms/keys";
  to.read({"GET", keys, "", privilege::read_kms_trust, "One page of the register of keys"},
          read_key_query, list_registered_keys);
  to.read({"GET", keys + "/{id}", "", privilege::read_kms_trust,
           "One key, with each host that has made, opened or reported it"},
          show_registered_key);
  to.change(
      {"POST", keys + "/{id}/revoke", "custos:Keys.revoke", privilege::manage_kms_trust,
       R"(Makes the nodes refuse one key; {"reason": TEXT} is optional)", 200, false},
      [](const call& c) { return read_key_change(c, "reason", revocation_reason_bytes_max); },
      [&in](call& c, const std::string& reason) { return revoke_registered_key(in, c, reason); });
  to.change({"POST", keys + "/{id}/unrevoke", "custos:Keys.unrevoke", privilege::manage_kms_trust,
             "Lets the nodes release a revoked key again", 200, false},
            check_whole_key_id, [&in](call& c) { return unrevoke_registered_key(in, c); });
  to.change(
      {"POST", keys + "/{id}/forget", "custos:Keys.forget", privilege::manage_kms_trust,
       R"(Deletes a key's entries and their ciphertexts from the register; {"host": HOST} limits )"
       "that to one host",
       200, false},
      [](const call& c) { return read_key_change(c, "host", object_name_bytes_max); },
      forget_registered_key);
}

} // namespace custos::coordinator
