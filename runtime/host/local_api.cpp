#include "runtime/host/local_api.hpp"

#include "actors/host/client/boot_digest.hpp"
#include "actors/host/client/key_line.hpp"
#include "actors/host/keys/kept_key.hpp"
#include "adapters/crypto/crypto.hpp"
#include "adapters/crypto/secret_encoding.hpp"
#include "messages/config_commands.hpp"
#include "messages/key_owner.hpp"
#include "messages/keys.hpp"
#include "messages/protocol/gateway/key_wire.hpp"
#include "messages/protocol/gateway/login_wire.hpp"
#include "messages/protocol/gateway/next_boot_wire.hpp"
#include "messages/protocol/host_report.hpp"
#include "messages/protocol/keyprovider/register/key_label.hpp"
#include "messages/protocol/keyprovider/register/own_keys.hpp"
#include "messages/protocol/software/upload.hpp"
#include "runtime/host/boot_records.hpp"
#include "runtime/host/machine_report.hpp"
#include "runtime/program/log.hpp"

#include <boost/json.hpp>

namespace custos::runtime {

namespace bj = boost::json;

namespace {

constexpr std::size_t provider_bytes_max = 128;
constexpr std::size_t key_chars_max = (kek_bytes_max + 2) / 3 * 4;
/// A node may have to ask a key server for each of many files.
constexpr std::chrono::milliseconds rewrap_budget{90000};

crypto::secret_bytes line_of(const bj::object& o) {
  return crypto::secret_bytes(as_bytes(bj::serialize(o)));
}

/// The modes of the files decide which user may open which key, so the register's copies are for
/// root.
crypto::secret_bytes without_ciphertexts(std::string_view answer) {
  auto found =
      protocol::decode<keyprovider::own_keys>(json::parsed_object(answer).value_or(bj::object()));
  for (auto& key : found.keys)
    key.ciphertext.clear();
  return line_of(protocol::encode(found));
}

/// Returns the request's label in the form that a node takes, or an empty text if it has none.
result<std::string> label_in_request(json::object& o, unsigned uid) {
  CUSTOS_TRY(auto given, o.optional_child("label"));
  if (!given)
    return std::string();
  CUSTOS_TRY(auto label, keyprovider::read_key_label(*std::move(given)));
  // Otherwise a user could plant a key that root's `get-key NAME` then restores. The agent reports
  // the real files.
  if (!is_owner(uid) && keyprovider::is_named_key(label.file))
    label.file.clear();
  return keyprovider::encode_key_label(label);
}

} // namespace

void local_api::status(bool attest_first, std::function<void(result<bj::object>)> finish) {
  auto next = [this, finish = std::move(finish)](result<host_status> s) {
    if (!s)
      return finish(s.failure());
    auto report = protocol::report_of(*s);
    report.model = machine_model();
    if (auto volumes = open_volumes(); !volumes.empty())
      report.volumes = std::move(volumes);
    auto files = held_ ? held_->read(std::time(nullptr)) : held_file_keys::scan();
    if (files.unreadable != 0)
      report.unreadable_key_files = files.unreadable;
    auto& held = files.keys;
    if (boots_)
      held.merge(boots_->keys_of_volumes());
    if (!held.empty()) {
      report.held_keys.emplace(held.begin(), held.end());
      report.held_keys->resize(std::min(held.size(), protocol::reported_volumes_max));
    }
    auto document = protocol::encode(report);
    if (auto check = boots_ ? boots_->check() : bj::object(); !check.empty())
      document[protocol::name_of<&protocol::host_report::boot_check>] = std::move(check);
    calls_.ask<rewrap_status>(
        keys_, agent_budget, get_rewrap_status{},
        [this, finish, told = std::move(document)](result<rewrap_status> r) mutable {
          if (!r)
            return finish(r.failure());
          if (r->configured || r->files != 0)
            told[protocol::name_of<&protocol::host_report::rewrap>] = protocol::encode(*r);
          if (r->rekey != 0 && boots_) {
            auto moved = boots_->volumes_after(r->rekey);
            moved.old_files = r->has_old_files;
            told[protocol::name_of<&protocol::host_report::rekey>] = protocol::encode(moved);
          }
          finish(std::move(told));
        });
  };
  if (attest_first)
    calls_.ask<host_status>(agent_, attest_budget, attest_now{}, std::move(next));
  else
    calls_.ask<host_status>(agent_, agent_budget, get_host_status{}, std::move(next));
}

void local_api::answer(std::string_view line, unsigned uid, const local_responder& respond) {
  auto o = json::parse_object(line, line_bytes_max_of(uid));
  auto op = o ? o->string("op", 32) : result<std::string>(o.failure());
  if (!op)
    return respond(error_line(op.failure()));
  if (*op == "generate" || *op == "decrypt")
    return release(*o, *op, uid, respond);
  if (*op == "encrypt")
    return encrypt(*o, uid, respond);
  if (*op == "rewrap-key" || *op == "providers" || *op == "login-token" || *op == "own-keys") {
    const auto asked =
        *op == "rewrap-key" ? rewrap_key(*o, uid, respond) : forward(*o, *op, uid, respond);
    if (!asked)
      respond(error_line(asked.failure()));
    return;
  }
  if (*op == "give-up-key" && is_owner(uid)) {
    if (const auto asked = give_up_key(*o, respond); !asked)
      respond(error_line(asked.failure()));
    return;
  }
  if (*op == "upload" && is_owner(uid)) {
    if (const auto asked = upload(*o, respond); !asked)
      respond(error_line(asked.failure()));
    return;
  }
  if (*op == "identity" && identity_ && is_owner(uid)) {
    const auto told = identity_();
    return respond(told ? line_of(*told) : error_line(told.failure()));
  }
  if (*op == "rehearse-boot" && tpm_ && is_owner(uid))
    return rehearse(respond);
  if (*op == "standing" && standing_)
    return respond(line_of(standing_()));
  if (*op == "last-announcement" && boots_ && is_owner(uid))
    return respond(line_of(boots_->announcement()));
  if ((*op == "report-boot" || *op == "report-volumes") && boots_ && is_owner(uid)) {
    const auto kept = *op == "report-boot" ? boots_->set_check(*o) : boots_->set_volumes(*o);
    return respond(kept ? line_of({}) : error_line(kept.failure()));
  }
  const bool joins = *op == "join" && join_;
  if (joins || *op == "announce") {
    if (!is_owner(uid))
      return respond(error_line(make_error(
          errc::forbidden, std::string("only root and the agent's own user may ") +
                               (joins ? "let the host join" : "announce its next boot"))));
    return joins ? join_(*o, respond) : announce(*std::move(o), respond);
  }
  if (*op != "status" && *op != "attest" && *op != "rewrap")
    return respond(
        error_line(field_error(errc::invalid_argument, "/op",
                               "expected generate, decrypt, encrypt, rewrap, rewrap-key, attest, "
                               "announce, join, providers, login-token or status")));
  if (auto all = o->finish(); !all)
    return respond(error_line(all.failure()));
  if (*op == "rewrap")
    return rewrap(respond);
  status(*op == "attest", [respond](const result<bj::object>& s) {
    respond(s ? line_of(*s) : error_line(s.failure()));
  });
}

void local_api::release(json::object& o, const std::string& op, unsigned uid,
                        const local_responder& respond) {
  bool may_keep = true;
  const auto read = [&o, &op, &may_keep, uid]() -> result<request_key> {
    request_key r;
    CUSTOS_TRY(const auto keep, o.optional_boolean("keep"));
    may_keep = keep.value_or(true);
    CUSTOS_TRY(r.provider, o.string("provider", provider_bytes_max));
    CUSTOS_TRY(auto context, o.optional_base64url("context", context_bytes_max));
    r.context = std::move(context).value_or(bytes{});
    CUSTOS_TRY(r.label, label_in_request(o, uid));
    if (op == "generate") {
      CUSTOS_TRY(const auto n, o.optional_integer("bytes", kek_bytes_min, kek_bytes_max));
      r.key_bytes = static_cast<std::uint32_t>(n.value_or(32));
      CUSTOS_TRY(const auto owner, o.optional_string("owner", owner_choice_bytes_max));
      r.owner = owner.value_or("");
    } else {
      CUSTOS_TRY(r.ciphertext, o.base64url("ciphertext", kek_ciphertext_bytes_max));
      if (r.ciphertext.empty())
        return field_error(errc::invalid_argument, "/ciphertext",
                           "expected the ciphertext of a key");
    }
    CUSTOS_CHECK(o.finish());
    return r;
  };
  auto request = read();
  if (!request)
    return respond(error_line(request.failure()));
  log_info("local.key",
           {{"op", op}, {"provider", request->provider}, {"uid", std::to_string(uid)}});
  const auto finish = [respond](result<key_ready> k) {
    if (!k)
      return respond(error_line(k.failure()));
    bj::object others;
    if (!k->ciphertext.empty())
      others["ciphertext"] = crypto::base64url(k->ciphertext);
    respond(host::key_line(*k->key, others));
  };
  if (may_keep)
    calls_.ask<key_ready>(kept_keys_, agent_budget, *std::move(request), finish);
  else
    calls_.ask<key_ready>(agent_, agent_budget, *std::move(request), finish);
}

void local_api::encrypt(json::object& o, unsigned uid, const local_responder& respond) {
  const auto read = [&o, uid]() -> result<custos::put_key> {
    custos::put_key p;
    CUSTOS_TRY(p.provider, o.string("provider", provider_bytes_max));
    CUSTOS_TRY(auto context, o.optional_base64url("context", context_bytes_max));
    p.context = std::move(context).value_or(bytes{});
    CUSTOS_TRY(const auto owner, o.optional_string("owner", owner_choice_bytes_max));
    p.owner = owner.value_or("");
    CUSTOS_TRY(p.label, label_in_request(o, uid));
    CUSTOS_TRY(const auto text, o.secret_string("key", key_chars_max));
    auto key = crypto::secret_from_base64url(text);
    if (!key)
      return field_error(errc::invalid_argument, "/key", key.failure().message);
    p.key = std::make_shared<const crypto::secret_bytes>(*std::move(key));
    CUSTOS_CHECK(o.finish());
    return p;
  };
  auto request = read();
  if (!request)
    return respond(error_line(request.failure()));
  log_info("local.key",
           {{"op", "encrypt"}, {"provider", request->provider}, {"uid", std::to_string(uid)}});
  calls_.ask<key_put>(keys_, attest_budget, *std::move(request), [respond](result<key_put> k) {
    respond(k ? line_of({{"ciphertext", crypto::base64url(k->ciphertext)}})
              : error_line(k.failure()));
  });
}

void local_api::announce(json::object o, const local_responder& respond) {
  auto next = gateway::read_predicted_boot(std::move(o));
  if (!next)
    return respond(error_line(next.failure()));
  auto digest = host::digest_of_boot(*next);
  calls_.ask<next_boot_answer>(
      agent_, attest_budget, announce_boot{*std::move(next)},
      [respond, boots = boots_, digest = std::move(digest)](const result<next_boot_answer>& a) {
        if (!a)
          return respond(error_line(a.failure()));
        if (boots)
          boots->set_announcement(digest, *a);
        log_info("host.next_boot",
                 {{"accepted", a->accepted ? "true" : "false"}, {"detail", a->detail}});
        std::string line;
        json::writer w(line);
        gateway::write(w, *a);
        respond(crypto::secret_bytes(as_bytes(line)));
      });
}

namespace {

struct asked_item {
  std::string provider_path; ///< The provider's path at a node.
  rewrap_item item;
};

/// Reads the members of "rewrap-key" and "give-up-key". Fails if one is invalid or unknown.
result<asked_item> read_asked_item(json::object& o) {
  CUSTOS_TRY(const auto provider, o.string("provider", provider_bytes_max));
  if (!is_object_name(provider)) // It becomes part of a path.
    return field_error(errc::invalid_argument, "/provider",
                       "expected the name of a trusted key provider");
  CUSTOS_TRY(auto item, gateway::read_rewrap_item(o));
  CUSTOS_CHECK(o.finish());
  return asked_item{"/keys/v1/providers/" + provider, std::move(item)};
}

/// Returns the failure of one key, with a check if the caller should not try again.
error lasting_if_dead(error why) {
  if (why.check.empty() && host::is_dead_key(why))
    why.check = "key-unusable";
  return why;
}

} // namespace

result<void> local_api::rewrap_key(json::object& o, unsigned uid, const local_responder& respond) {
  CUSTOS_TRY(auto asked, read_asked_item(o));
  auto& item = asked.item;
  if (!is_owner(uid))
    item.label.clear();
  if (!item.events.empty() && !is_owner(uid))
    return make_error(errc::forbidden, "only root and the agent's own user may report events");
  const auto answer_of = [clock = clock_](result<key_service_answer> a) -> result<bj::object> {
    CUSTOS_TRY(const auto told, std::move(a));
    CUSTOS_TRY(const auto all, gateway::decode_rewrapped(told.body));
    if (all.keys.size() != 1)
      return make_error(errc::malformed, "the node answered with another number of keys");
    const auto& key = all.keys.front();
    if (key.failure && key.ciphertext.empty())
      return lasting_if_dead(*key.failure);
    bj::object out{{"ciphertext", crypto::base64url(key.ciphertext)},
                   {"days_without_node", all.days_without_node}};
    if (key.failure)
      out["not_opened"] = key.failure->message;
    if (told.is_unsure)
      out["unsure"] = true;
    host::add_clock(out, clock->read());
    return out;
  };
  calls_.ask<key_service_answer>(agent_, agent_budget,
                                 call_key_service{"POST", asked.provider_path + "/rewrap",
                                                  gateway::encode_rewrap({std::move(item)})},
                                 [respond, answer_of](result<key_service_answer> a) {
                                   const auto answer = answer_of(std::move(a));
                                   respond(answer ? line_of(*answer)
                                                  : error_line(answer.failure()));
                                 });
  return {};
}

result<void> local_api::give_up_key(json::object& o, const local_responder& respond) {
  CUSTOS_TRY(auto asked, read_asked_item(o));
  auto& item = asked.item;
  keyprovider::key_label label;
  label.is_given_up = true;
  item.label = keyprovider::encode_key_label(label);
  const auto outcome_of = [](result<key_service_answer> a) -> result<void> {
    CUSTOS_TRY(const auto answer, std::move(a));
    CUSTOS_TRY(const auto all, gateway::decode_rewrapped(answer.body));
    if (all.keys.size() != 1)
      return make_error(errc::malformed, "the node answered with another number of keys");
    return all.keys.front().failure ? lasting_if_dead(*all.keys.front().failure) : result<void>();
  };
  calls_.ask<key_service_answer>(agent_, agent_budget,
                                 call_key_service{"POST", asked.provider_path + "/report",
                                                  gateway::encode_report({std::move(item)})},
                                 [respond, outcome_of](result<key_service_answer> a) {
                                   const auto outcome = outcome_of(std::move(a));
                                   respond(outcome ? line_of(bj::object())
                                                   : error_line(outcome.failure()));
                                 });
  return {};
}

result<void> local_api::forward(json::object& o, const std::string& op, unsigned uid,
                                const local_responder& respond) {
  call_key_service call{"GET", "/keys/v1/providers", ""};
  if (op == "login-token") {
    if (!is_owner(uid))
      return make_error(errc::forbidden,
                        "only root and the agent's own user may get tokens for other services");
    CUSTOS_TRY(const auto audience, o.string("audience", gateway::login_audience_bytes_max));
    call = {"POST", gateway::login_tokens_path, bj::serialize(bj::object{{"audience", audience}})};
  }
  if (op == "own-keys") {
    CUSTOS_TRY(const auto query, o.child("query"));
    call = {"POST", keyprovider::own_keys_path, query.text()};
  }
  CUSTOS_CHECK(o.finish());
  const bool hides_ciphertexts = op == "own-keys" && !is_owner(uid);
  calls_.ask<key_service_answer>(
      agent_, agent_budget, std::move(call),
      [respond, hides_ciphertexts](const result<key_service_answer>& a) {
        if (!a && a.failure().code == errc::not_found)
          return respond(error_line(make_error(
              errc::unsupported, "the node does not support this request; upgrade the nodes")));
        if (a && hides_ciphertexts)
          return respond(without_ciphertexts(a->body));
        respond(a ? crypto::secret_bytes(as_bytes(a->body)) : error_line(a.failure()));
      });
  return {};
}

result<void> local_api::upload(json::object& o, const local_responder& respond) {
  CUSTOS_TRY(const auto name, o.string("call", 32));
  if (!is_object_name(name)) // It becomes part of a path.
    return field_error(errc::invalid_argument, "/call", "expected missing, offer or part");
  CUSTOS_TRY(const auto body, o.child("body"));
  call_key_service call{"POST", std::string(protocol::uploads_path) + name, body.text()};
  CUSTOS_TRY(call.node, o.string("node", 1024));
  CUSTOS_CHECK(o.finish());
  calls_.ask<key_service_answer>(
      agent_, agent_budget, std::move(call), [respond](const result<key_service_answer>& a) {
        respond(a ? line_of({{"node", a->node},
                             {"answer", json::parsed_object(a->body).value_or(bj::object())}})
                  : error_line(a.failure()));
      });
  return {};
}

void local_api::rewrap(const local_responder& respond) {
  calls_.ask<rewrap_status>(keys_, rewrap_budget, rewrap_now{}, [respond](result<rewrap_status> r) {
    respond(r ? line_of(protocol::encode(*r)) : error_line(r.failure()));
  });
}

void local_api::rehearse(const local_responder& respond) {
  calls_.ask<boot_rehearsal>(
      tpm_, attest_budget, rehearse_boot{}, [respond](const result<boot_rehearsal>& r) {
        respond(r ? line_of({{"problem", r->problem}, {"needs_certificate", r->needs_certificate}})
                  : error_line(r.failure()));
      });
}

} // namespace custos::runtime
