#include "cli/declarative/plan.hpp"

#include "actors/coordinator/images/image_firmware.hpp"
#include "actors/coordinator/images/image_versions.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/shell_word.hpp"
#include "adapters/text/strings.hpp"
#include "adapters/text/text.hpp"
#include "cli/declarative/documents.hpp"
#include "messages/configuration/member_name.hpp"
#include "messages/protocol/kept_members.hpp"
#include "messages/protocol/kept_refusals.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::declarative {

namespace bj = boost::json;
using cluster::member_name;

namespace {

constexpr std::size_t shown_bytes_max = 64;

/// What fits into a line; nothing for the rest.
std::string shown(const bj::value* v) {
  if (v == nullptr || v->is_null())
    return "none";
  auto text = v->is_string() ? std::string(v->get_string()) : bj::serialize(*v);
  return text.size() > shown_bytes_max || text.find('\n') != std::string::npos ? std::string()
                                                                               : text;
}

void compare(const bj::value* from, const bj::value* to, const std::string& path,
             std::vector<field_change>& out);

void compare_members(const bj::object& from, const bj::object& to, const std::string& path,
                     std::vector<field_change>& out) {
  const auto path_of = [&](std::string_view name) {
    return path.empty() ? std::string(name) : path + "." + std::string(name);
  };
  for (const auto& [name, value] : from)
    compare(&value, to.if_contains(name), path_of(name), out);
  for (const auto& [name, value] : to)
    if (!from.contains(name))
      compare(nullptr, &value, path_of(name), out);
}

void compare(const bj::value* from, const bj::value* to, const std::string& path,
             std::vector<field_change>& out) {
  static const bj::value nothing = bj::object();
  const auto* const a = from == nullptr ? &nothing : from;
  const auto* const b = to == nullptr ? &nothing : to;
  if (a->is_object() && b->is_object())
    return compare_members(a->get_object(), b->get_object(), path, out);
  if (*a != *b)
    out.push_back({path, shown(from), shown(to)});
}

bool admits_any_host(const bj::object& provider) {
  const auto rule = cluster::decode_object<key_provider>(provider).access;
  return rule.hosts.empty() && rule.host_patterns.empty() && rule.host_groups.empty();
}

/// An empty list of an access rule restricts nothing, and "none" would read as "nobody".
void name_open_lists(const bj::object& from, const bj::object& to,
                     std::vector<field_change>& fields) {
  for (auto& f : fields)
    for (const auto& [provider, text] : {std::pair{&from, &f.from}, std::pair{&to, &f.to}}) {
      if (f.path.starts_with("access.host") && admits_any_host(*provider))
        *text = "any host";
      else if (f.path == "access.images" && *text == "[]")
        *text = "any image";
      else if (f.path == "access.machines" && *text == "none")
        *text = "any key";
    }
}

bool has(const bj::object& o, std::string_view name, const bj::value& value) {
  const auto* const found = o.if_contains(name);
  return found != nullptr && *found == value;
}

error needs(const object_key& key, const std::string& what) {
  return field_error(errc::invalid_argument, to_string(key), what);
}

/// What the file leaves open stays as it is; what only the cluster knows is not compared.
void leave_open(const bj::object& wanted, bj::object& present) {
  for (const auto name :
       {member_name(&key_provider::primary_key_id), member_name(&key_provider::client_certificate),
        member_name(&key_provider::owners)})
    if (!wanted.contains(name))
      present.erase(name);
  if (auto* const owners = present.if_contains(member_name(&key_provider::owners));
      owners != nullptr && owners->is_object() &&
      !wanted.at(member_name(&key_provider::owners))
           .as_object()
           .contains(member_name(&owner_rule::new_keys))) {
    owners->get_object().erase(member_name(&owner_rule::new_keys));
    owners->get_object().erase(member_name(&owner_rule::refuse_unowned));
  }
  for (const auto name : {password_set, next_certificate, own_keys})
    present.erase(name);
}

/// A site refuses keys without an owner by itself in time, so only a file that says "open" opens
/// them again. The canonical form omits that word.
void follow_written_unowned(const bj::object& written, bj::object& wanted, bj::object& present) {
  const auto owners = member_name(&key_provider::owners);
  const auto unowned = member_name(&owner_rule::refuse_unowned);
  if (!json::object_of(wanted, owners).contains(member_name(&owner_rule::new_keys)))
    return;
  const auto* const given = json::object_of(written, owners).if_contains(unowned);
  if (given != nullptr)
    wanted[owners].get_object()[unowned] = *given;
  auto* const stored = present.if_contains(owners);
  if (stored == nullptr || !stored->is_object())
    return;
  if (given != nullptr)
    stored->get_object().emplace(unowned, "open");
  else
    stored->get_object().erase(unowned);
}

/// The parts of a provider that are written apart from its document.
result<void> plan_secrets(step& s, const provider_secrets& secrets, const bj::object* present,
                          const plan_options& options, std::vector<std::string>& notes) {
  const auto had = present == nullptr ? bj::object() : *present;
  if (secrets.password) {
    const auto* const kind = s.wanted.contains("device") ? "device" : "username";
    const auto* const login = s.wanted.if_contains(kind);
    if (login == nullptr)
      return needs(s.key, "expected a username with the password");
    s.set_password =
        options.set_passwords || !has(had, password_set, true) || !has(had, kind, *login);
    if (s.set_password)
      s.fields.push_back({"password", "", ""});
  }
  const auto* const certificate = s.wanted.if_contains("client_certificate");
  if (certificate == nullptr || has(had, "client_certificate", *certificate))
    return {};
  if (has(had, next_certificate, *certificate)) {
    std::erase_if(s.fields, [](const auto& f) { return f.path == "client_certificate"; });
    notes.push_back(s.key.name +
                    " has its new client certificate beside the old one: `custos "
                    "provider client-certificate " +
                    text::shell_word(s.key.name) + " --promote` ends that");
    return {};
  }
  if (!secrets.private_key)
    return needs(s.key, "expected private_key: the provider does not have that client_certificate");
  s.set_certificate = true;
  return {};
}

void note_what_is_left(const step& s, const provider_secrets& secrets,
                       std::vector<std::string>& notes) {
  if (has(s.wanted, "type", "native")) {
    notes.push_back(
        s.key.name +
        " gives out no keys until its primary key is in a backup. Run `custos backup create`");
    return;
  }
  if (!secrets.private_key)
    notes.push_back(s.key.name + " needs a client certificate: `custos provider csr " +
                    text::shell_word(s.key.name) + "`");
  if (!s.wanted.contains("primary_key_id") || has(s.wanted, "primary_key_id", ""))
    notes.push_back(s.key.name + " needs a primary key: `custos provider rotate " +
                    text::shell_word(s.key.name) + "` makes one");
}

/// What settings shall be: without pruning, those that the file does not name stay.
result<bj::object> wanted_settings(const bj::object& file, const bj::object* present, bool prune) {
  bj::object merged = prune || present == nullptr ? bj::object() : *present;
  // Pruning must neither open the cluster to strangers nor put a disabled one back in service.
  for (const auto name : {member_name(&attestation_settings::open_enrolment),
                          member_name(&attestation_settings::services_enabled)})
    if (const auto* const value = present == nullptr ? nullptr : present->if_contains(name))
      merged[name] = *value;
  for (const auto& [name, value] : file)
    merged[name] = value;
  return canonical(part::settings, "settings", merged);
}

class planner {
public:
  planner(const configuration& wanted, const configuration& present, const plan_options& options)
      : wanted_(wanted), present_(present), options_(options) {}

  result<plan> run() {
    for (const auto& [key, object] : wanted_.objects)
      CUSTOS_CHECK(want(key, object));
    for (auto i = present_.objects.rbegin(); i != present_.objects.rend(); ++i)
      if (wanted_.objects.count(i->first) == 0)
        not_named(i->first);
    return std::move(out_);
  }

private:
  result<void> want(const object_key& key, const bj::object& object) {
    const auto found = present_.objects.find(key);
    const bool there = found != present_.objects.end();
    const auto* const present = there ? &found->second : nullptr;
    step s{there ? action::change : action::create, key, object, {}, false, false};
    if (key.kind == part::settings) {
      CUSTOS_TRY(s.wanted, wanted_settings(object, present, options_.prune));
    }
    if (there)
      CUSTOS_CHECK(keep_omitted(s, *present));
    else if (key.kind == part::base_image)
      CUSTOS_CHECK(keep_omitted(s, with_stored_withdrawals(key, object)));
    auto had = there ? *present : bj::object();
    if (key.kind == part::key_provider) {
      // A file that was exported before the provider had a primary key must not unset that key.
      if (has(s.wanted, member_name(&key_provider::primary_key_id), ""))
        s.wanted.erase(member_name(&key_provider::primary_key_id));
      leave_open(s.wanted, had);
      if (const auto written = wanted_.written.find(key); written != wanted_.written.end())
        follow_written_unowned(written->second, s.wanted, had);
    }
    if (there)
      compare_members(had, s.wanted, "", s.fields);
    if (key.kind == part::key_provider) {
      name_open_lists(had, s.wanted, s.fields);
      const auto secrets = wanted_.secrets.find(key);
      const auto sources = secrets == wanted_.secrets.end() ? provider_secrets() : secrets->second;
      CUSTOS_CHECK(plan_secrets(s, sources, present, options_, out_.notes));
      if (!there)
        note_what_is_left(s, sources, out_.notes);
    }
    if (!there || !s.fields.empty())
      out_.steps.push_back(std::move(s));
    return {};
  }

  /// Returns a version that is not stored, with the withdrawals of its image's stored versions.
  [[nodiscard]] bj::object with_stored_withdrawals(const object_key& key,
                                                   const bj::object& version) const {
    const auto name = coordinator::version_in(key.name, version).name;
    cluster::editable<base_image> out(version);
    for (auto one = present_.objects.lower_bound({key.kind, key.cluster, ""});
         one != present_.objects.end() && one->first.kind == key.kind; ++one)
      if (one->first.cluster == key.cluster &&
          coordinator::version_in(one->first.name, one->second).name == name)
        coordinator::take_withdrawals(out, cluster::editable<base_image>(one->second));
    return out.document();
  }

  result<void> keep_omitted(step& s, const bj::object& stored) {
    const auto kind = object_kind_of(kind_name(s.key.kind));
    const auto found = wanted_.written.find(s.key);
    if (!kind || found == wanted_.written.end())
      return {};
    auto written = found->second;
    const bool keeps_nothing = options_.prune && options_.is_confirmed;
    if (keeps_nothing)
      protocol::mention_all(*kind, stored, written);
    const auto before = s.wanted;
    auto members = protocol::keep_unmentioned(*kind, stored, written, s.wanted);
    if (!keeps_nothing) {
      CUSTOS_TRY(const auto entries, protocol::keep_refusals(*kind, stored, s.wanted));
      members.append_range(entries);
    }
    if (s.wanted == before)
      return {};
    CUSTOS_TRY(s.wanted, canonical(s.key.kind, s.key.name, s.wanted));
    if (!members.empty())
      out_.kept.push_back(to_string(s.key) + " keeps " + text::joined(members) +
                          ", which the file omits");
    if (s.key.kind == part::key_provider) {
      const auto provider = cluster::decode_object<key_provider>(s.wanted);
      for (const auto& group : provider.access.host_groups)
        needed_.insert({part::host_group, s.key.cluster, group});
    }
    return {};
  }

  /// Returns whether this is the address of a node that the file does not have.
  [[nodiscard]] bool is_newer_node(const std::string& address) const {
    for (auto one = present_.objects.lower_bound({part::node, "", ""});
         one != present_.objects.end() && one->first.kind == part::node; ++one)
      if (!wanted_.objects.contains(one->first) &&
          json::text_of(one->second, "url") == "https://" + address)
        return true;
    return false;
  }

  /// Returns why only a confirmed --prune deletes the object, or an empty text.
  [[nodiscard]] std::string why_needed(const object_key& key) const {
    if (key.kind == part::host)
      return "it may have joined after the file was written, and would be quarantined";
    if (is_service(key) && is_newer_node(key.name.substr(key.name.find(' ') + 1)))
      return "its node has joined the cluster";
    return needed_.contains(key) ? "a provider's rule names it" : "";
  }

  /// Returns whether the file lists only `kms` services and this is none, or the other way round.
  [[nodiscard]] bool lists_only_other_kind(const object_key& service) const {
    const auto lists = [&](const char* kind) {
      return wanted_.service_kinds.contains({service.cluster, kind});
    };
    return lists("kms") != lists("attestation") && lists("kms") != service.name.starts_with("kms ");
  }

  static bool is_service(const object_key& key) {
    return key.kind == part::service || key.kind == part::used_service;
  }

  void not_named(const object_key& key) {
    const bool spoken_of = wanted_.sections.count({key.kind, key.cluster}) != 0;
    // Nodes belong to a cluster by joining it, whatever a file says.
    if (!spoken_of || key.kind == part::cluster || key.kind == part::settings ||
        key.kind == part::node)
      return;
    if (is_service(key) && lists_only_other_kind(key))
      return;
    if (!options_.prune)
      return out_.unnamed.push_back(key);
    if (const auto why = why_needed(key); !why.empty() && !options_.is_confirmed)
      return out_.kept.push_back(to_string(key) + " stays, because " + why);
    auto& added = out_.steps.emplace_back(step{action::remove, key, {}, {}, false, false});
    added.only_if_harmless = !options_.is_confirmed && !may_lose_keys(added);
  }

  const configuration& wanted_;
  const configuration& present_;
  const plan_options& options_;
  plan out_;
  std::set<object_key> needed_;
};

} // namespace

std::string_view to_string(action a) {
  return a == action::create ? "create" : a == action::change ? "change" : "delete";
}

result<plan> plan_of(const configuration& wanted, const configuration& present,
                     const plan_options& options) {
  return planner(wanted, present, options).run();
}

bool may_lose_keys(const step& s) {
  return s.what == action::remove && s.key.kind == part::key_provider;
}

bj::object row_of(const step& s) {
  std::string fields;
  for (const auto& f : s.fields) {
    fields.append(fields.empty() ? "" : ", ").append(f.path);
    if (!f.from.empty() && !f.to.empty())
      fields.append(": ").append(f.from).append(" -> ").append(f.to);
  }
  return {{"action", to_string(s.what)},
          {"kind", to_string(s.key.kind)},
          {"name", s.key.name},
          {"cluster", s.key.cluster},
          {"fields", fields}};
}

} // namespace custos::declarative
