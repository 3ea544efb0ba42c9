#include "cluster/config/config_state.hpp"

#include "adapters/octets/octets.hpp"
#include "cluster/config/consequences.hpp"
#include "cluster/config/inherited_parts.hpp"
#include "messages/causes.hpp"
#include "messages/host_identity.hpp"
#include "messages/protocol/config_batch.hpp"
#include "messages/protocol/software/catalogue.hpp"

#include <algorithm>
#include <cassert>
#include <set>
#include <tuple>

namespace custos::cluster {

namespace {

std::size_t index_of(object_kind kind) {
  return static_cast<std::size_t>(kind) - 1;
}

bool is_kind(object_kind kind) {
  return kind >= object_kind::tpm_ca && kind <= last_object_kind;
}

bool is_shared(object_kind kind) {
  return kind != object_kind::host && kind != object_kind::cluster_version &&
         kind != object_kind::host_boots && kind != object_kind::quarantine &&
         kind != object_kind::software_package && !is_of_key_list(kind);
}

/// Returns whether the change makes a new revision. A package does unless a host has uploaded it.
bool makes_revision(const planned_change& change) {
  if (change.kind != object_kind::software_package)
    return is_shared(change.kind);
  return !change.object || std::get<software_package>(change.object->value).signers.empty();
}

/// Every part with its length before it, so that no two commands have the same octets.
crypto::sha256_digest hash_of(const config_command& command) {
  std::string text;
  const auto add = [&](std::string_view part) {
    text += std::to_string(part.size());
    text += ':';
    text += part;
  };
  add(std::to_string(static_cast<unsigned>(command.action)));
  add(to_string(command.kind));
  add(command.name);
  add(command.document);
  add(command.if_revision ? std::to_string(*command.if_revision) : "any");
  return crypto::sha256(as_bytes(text));
}

bool is_administrator(const stored_object& object) {
  const auto* const p = std::get_if<principal>(&object.value);
  return p != nullptr && p->may == role::administrator;
}

} // namespace

config_state::config_state() {
  objects_[index_of(object_kind::settings)] =
      object_table({make_object(std::string(settings_name), attestation_settings{})});
  fingerprint_ = crypto::hex(fingerprint_with(nullptr));
}

const object_table& config_state::table(object_kind kind) const {
  assert(is_kind(kind));
  return objects_.at(index_of(kind));
}

const stored_object* config_state::find(object_kind kind, std::string_view name) const {
  return is_kind(kind) ? table(kind).find(name) : nullptr;
}

// ---- hashes -------------------------------------------------------------------------------------

crypto::sha256_digest config_state::fingerprint_with(const planned_change* change) const {
  octet_writer all;
  for (std::size_t i = 0; i < object_kinds; ++i) {
    const auto kind = static_cast<object_kind>(i + 1);
    const auto& objects =
        change != nullptr && change->kind == kind ? *change->objects : objects_.at(i);
    if (is_shared(kind) && !objects.empty())
      all(kind, objects.hash());
  }
  return crypto::sha256(all.take());
}

crypto::sha256_digest config_state::decisions_hash() const {
  octet_writer all;
  all(revision_);
  for (const auto kind : {object_kind::host, object_kind::quarantine, object_kind::key_policy})
    all(table(kind).hash());
  return crypto::sha256(all.take());
}

crypto::sha256_digest config_state::state_hash() const {
  const auto fingerprint = crypto::from_hex(fingerprint_);
  assert(fingerprint.ok());
  octet_writer all;
  all(revision_, *fingerprint, table(object_kind::host).hash(), memory_.hash());
  for (const auto later :
       {object_kind::cluster_version, object_kind::host_boots, object_kind::quarantine,
        object_kind::accepted_key, object_kind::key_policy, object_kind::software_package})
    if (const auto& objects = table(later); !objects.empty())
      all(objects.hash());
  return crypto::sha256(all.take());
}

// ---- judging ------------------------------------------------------------------------------------

result<void> config_state::keeps_an_administrator(const planned_change& change) const {
  const auto* const before = find(change.kind, change.name);
  if (before == nullptr || !is_administrator(*before) ||
      (change.object && is_administrator(*change.object)))
    return {};
  std::size_t administrators = 0;
  table(object_kind::principal).for_each([&](const object_ptr& object) {
    administrators += is_administrator(*object) ? 1U : 0U;
  });
  if (administrators > 1)
    return {};
  return make_error(errc::forbidden, change.name + " is the last administrator: make another one "
                                                   "first");
}

/// What members wrote under a version stays, and so does the version.
result<void> config_state::check_version(const planned_change& change) const {
  if (change.object && std::get<cluster_version>(change.object->value).number >= version())
    return {};
  return make_error(errc::forbidden, "the version of a cluster does not fall");
}

/// Another revision of the whole configuration says nothing of them, since they do not count there.
result<void> config_state::check_boots(const config_command& command,
                                       const stored_object& boots) const {
  const auto revision_of = [](const stored_object* o) {
    return o == nullptr ? 0 : std::get<host_boots>(o->value).revision;
  };
  const auto next = revision_of(find(command.kind, command.name)) + 1;
  if (revision_of(&boots) != next)
    return field_error(errc::revision_conflict, "/revision",
                       "expected " + std::to_string(next) +
                           ", the next after what is stored: read it again and repeat the change");
  return {};
}

result<planned_change> config_state::put_of(const config_command& command) const {
  CUSTOS_TRY(auto value, read_object(command.kind, command.name, command.document));
  CUSTOS_CHECK(settle_host_object(view_, value));
  planned_change out;
  out.object = make_object(command.name, std::move(value));
  if (out.object->document.size() > config_document_bytes_max)
    return make_error(errc::too_large, "expected a document of at most " +
                                           std::to_string(config_document_bytes_max) +
                                           " bytes in canonical form");
  const auto* const before = find(command.kind, command.name);

  if (command.kind == object_kind::host_boots)
    CUSTOS_CHECK(check_boots(command, *out.object));
  if (before != nullptr && command.action == config_action::create)
    return make_error(errc::already_exists,
                      described(command.kind, command.name) + " exists already");
  const auto limit = objects_max(command.kind);
  if (before == nullptr && count(command.kind) >= limit)
    return make_error(errc::too_large, "expected at most " + std::to_string(limit) +
                                           " objects of " + std::string(to_string(command.kind)));
  out.writes = before == nullptr || before->document != out.object->document;
  if (out.writes)
    out.objects = table(command.kind).with(out.object);
  return out;
}

/// Without the group nobody would pass by it, which its provider's rule does not show.
result<void> config_state::check_unused_group(const std::string& group) const {
  // A later group of that name would get the files.
  for (const auto& [name, allowance] : view_.software_allowances)
    if (const auto dot = name.find('.'); dot != name.npos && name.substr(dot + 1) == group)
      return make_error(errc::forbidden, described(object_kind::host_group, group) +
                                             " has allowed files. Run `custos software disallow " +
                                             name.substr(0, dot) + " --group " + group + "` first");
  std::string users;
  for (const auto& [name, provider] : view_.key_providers) {
    const auto& named = provider.access.host_groups;
    if (std::find(named.begin(), named.end(), group) != named.end() ||
        provider.owners.machine_group == group || provider.owners.new_keys == "group:" + group)
      users.append(users.empty() ? "" : ", ").append(name);
  }
  if (users.empty())
    return {};
  return make_error(errc::forbidden,
                    described(object_kind::host_group, group) +
                        " is named by the access rules or owner settings of these key providers, "
                        "take it out of them first: " +
                        users);
}

result<planned_change> config_state::erasure_of(const config_command& command) const {
  if (!command.document.empty())
    return field_error(errc::invalid_argument, "", "expected no document");
  if (command.kind == object_kind::settings)
    return make_error(errc::forbidden,
                      "the settings cannot be erased: put {} to have the defaults again");
  if (find(command.kind, command.name) == nullptr)
    return no_such_object("", "there is no " + described(command.kind, command.name));
  if (command.kind == object_kind::host_group)
    CUSTOS_CHECK(check_unused_group(command.name));
  if (const auto package = view_.software_packages.find(command.name);
      command.kind == object_kind::software_package && protocol::is_banned(package->second, view_))
    return make_error(
        errc::forbidden,
        package->second.package +
            " is banned, and the ban needs its digests. Run `custos software unban` first");
  planned_change out;
  out.writes = true;
  out.objects = table(command.kind).without(command.name);
  return out;
}

result<planned_change> config_state::change_of(const config_command& command) const {
  CUSTOS_CHECK(check_object_name(command.kind, command.name));
  if (command.if_revision && *command.if_revision != revision_)
    return make_error(errc::revision_conflict, "the configuration has revision " +
                                                   std::to_string(revision_) + ", not " +
                                                   std::to_string(*command.if_revision));
  return command.action == config_action::batch ? batch_of(command) : write_of(command);
}

result<planned_change> config_state::batch_of(const config_command& command) const {
  CUSTOS_TRY(const auto writes, protocol::decode_batch(command.document));
  for (const auto& one : writes) {
    const auto* const stored = find(one.kind, one.name);
    if (one.expected &&
        *one.expected != protocol::digest_of_document(stored != nullptr ? stored->document : ""))
      return make_error(errc::revision_conflict, described(one.kind, one.name) +
                                                     " has changed meanwhile. Repeat the command");
  }
  config_state next; // It does without the memory of operations, which is costly to copy.
  next.objects_ = objects_;
  next.view_ = view_;
  next.fingerprint_ = fingerprint_;
  planned_change out;
  for (const auto& one : writes) {
    CUSTOS_TRY(auto step, next.write_of(one.command()));
    next.commit(step);
    if (step.writes)
      out.further.push_back({step.kind, step.name, step.object});
    std::ranges::move(step.further, std::back_inserter(out.further));
  }
  out.writes = !out.further.empty();
  out.outcome = {revision_ + (next.revision_ == 0 ? 0 : 1), next.fingerprint_, out.writes};
  return out;
}

result<planned_change> config_state::write_of(const config_command& command) const {
  CUSTOS_TRY(auto out,
             command.action == config_action::erase ? erasure_of(command) : put_of(command));
  out.kind = command.kind;
  out.name = command.name;
  if (command.kind == object_kind::cluster_version)
    CUSTOS_CHECK(check_version(out));
  if (command.kind == object_kind::principal && out.writes)
    CUSTOS_CHECK(keeps_an_administrator(out));
  if (out.writes)
    out.further = consequences_of(view_, {out.kind, out.name, out.object});
  const bool counts = out.writes && makes_revision(out);
  out.outcome = {revision_ + (counts ? 1 : 0),
                 counts ? crypto::hex(fingerprint_with(&out)) : fingerprint_, out.writes};
  return out;
}

planned_change config_state::refused(error why) const {
  planned_change out;
  out.outcome = {revision_, fingerprint_, false};
  out.refusal = refusal_of(std::move(why));
  return out;
}

std::optional<planned_change> config_state::repetition(const config_command& command,
                                                       const crypto::sha256_digest& hash) const {
  const auto* const first = memory_.find(command.operation_id);
  if (first == nullptr)
    return std::nullopt;
  if (first->command != hash)
    return refused(field_error(errc::invalid_argument, "operation_id",
                               "expected an id that was not used for another command"));
  planned_change out;
  out.outcome = first->outcome;
  out.refusal = first->refusal;
  out.repeated = true;
  return out;
}

void config_state::remember(planned_change& change, const config_command& command,
                            const crypto::sha256_digest& hash) const {
  change.operation = std::make_shared<const remembered_operation>(
      remembered_operation{memory_.next_sequence(), command.operation_id, hash, change.outcome,
                           change.refusal, memory_.hash()});
}

planned_change config_state::judge(const replicated_command& entry, std::uint64_t index) const {
  const auto& command = entry.command;
  const auto hash = hash_of(command);
  auto out = [&]() -> planned_change {
    if (auto known = repetition(command, hash))
      return std::move(*known);
    if (entry.valid_until != 0 && index > entry.valid_until)
      return refused(field_error(errc::unavailable, "operation_id",
                                 "the change took too long to get through: ask again"));
    if (auto fit = check_replicable(command); !fit)
      return refused(std::move(fit).failure());
    auto change = change_of(command);
    auto judged = change ? *std::move(change) : refused(std::move(change).failure());
    remember(judged, command, hash);
    return judged;
  }();
  out.kind = command.kind;
  out.name = command.name;
  return out;
}

result<planned_change> config_state::plan(const config_command& command) const {
  // The log demands an id; here it may be missing.
  auto checked = command;
  if (checked.operation_id.empty())
    checked.operation_id = "none";
  CUSTOS_CHECK(check_replicable(checked));
  if (command.operation_id.empty())
    return change_of(command);
  auto out = judge({command, 0}, applied_);
  if (out.refusal)
    return *std::move(out.refusal);
  return out;
}

// ---- changing -----------------------------------------------------------------------------------

void config_state::commit(const planned_change& change) {
  if (change.repeated)
    return;
  if (change.operation)
    memory_.add(change.operation);
  if (!change.writes)
    return;
  if (change.objects) {
    objects_.at(index_of(change.kind)) = *change.objects;
    show(view_, change.kind, change.name, change.object);
  }
  for (const auto& one : change.further) {
    auto& objects = objects_.at(index_of(one.kind));
    objects = one.object ? objects.with(one.object) : objects.without(one.name);
    show(view_, one.kind, one.name, one.object);
  }
  revision_ = change.outcome.revision;
  fingerprint_ = change.outcome.fingerprint;
}

void config_state::set_applied(std::uint64_t index) {
  assert(index >= applied_);
  applied_ = index;
}

result<transition> config_state::apply(const config_command& command) const {
  CUSTOS_TRY(const auto change, plan(command));
  transition out{*this, change.outcome};
  out.next.commit(change);
  return out;
}

namespace {

/// Where a snapshot has the objects of each kind, by its number.
constexpr std::tuple shown_in{&config_snapshot::tpm_cas,
                              &config_snapshot::endorsement_keys,
                              &config_snapshot::base_images,
                              &config_snapshot::settings,
                              &config_snapshot::key_providers,
                              &config_snapshot::principals,
                              &config_snapshot::hosts,
                              &config_snapshot::token_keys,
                              &config_snapshot::denials,
                              &config_snapshot::data_keys,
                              &config_snapshot::host_groups,
                              &config_snapshot::consumer_principals,
                              &config_snapshot::version,
                              &config_snapshot::boots,
                              &config_snapshot::key_holders,
                              &config_snapshot::key_revocations,
                              &config_snapshot::withdrawals,
                              &config_snapshot::rekeys,
                              &config_snapshot::quarantines,
                              &config_snapshot::accepted_keys,
                              &config_snapshot::key_policies,
                              &config_snapshot::software_sources,
                              &config_snapshot::software_bans,
                              &config_snapshot::software_allowances,
                              &config_snapshot::software_packages};

/// The very object, not a copy.
template <class T, std::size_t Shards>
bool show_at(object_index<T, Shards>& index, const std::string& name, const object_ptr& object) {
  if (!object)
    return index.erase(name) != 0;
  index.set(name, std::shared_ptr<const T>(object, &std::get<T>(object->value)));
  return true;
}

/// There is one of its kind, which is never erased.
template <class T>
bool show_at(T& only, const std::string&, const object_ptr& object) {
  if (object)
    only = std::get<T>(object->value);
  return object != nullptr;
}

/// Also updates the other versions of the image, both under its former name and its new one.
bool show_image(object_index<base_image>& images, const std::string& name,
                const object_ptr& object) {
  std::set<std::string> families;
  if (const auto before = images.find(name); before != images.end())
    families.insert(image_name(before->second));
  if (object)
    families.insert(image_name(std::get<base_image>(object->value)));
  const bool is_shown = show_at(images, name, object);
  for (const auto& family : families)
    mark_lapsed_parts(images, family);
  return is_shown;
}

/// Files an object under its endorsement keys, in place of the one that had its name.
template <class T, std::size_t Shards>
void index_by_key(object_index<T, Shards>& by_key, const object_index<T, Shards>& by_name,
                  const std::string& name, const object_ptr& object, auto keys) {
  if (const auto before = by_name.find(name); before != by_name.end())
    for (const auto& key : std::invoke(keys, *before.shared()))
      // In a preview, a host can get its new name before it loses the old one.
      if (const auto filed = by_key.find(as_text(key));
          filed != by_key.end() && filed->second.host == name)
        by_key.erase(as_text(key));
  if (object)
    for (const auto& key : std::invoke(keys, std::get<T>(object->value)))
      show_at(by_key, std::string(as_text(key)), object);
}

} // namespace

bool show(config_snapshot& in, object_kind kind, const std::string& name,
          const object_ptr& object) {
  if (kind == object_kind::base_image)
    return show_image(in.base_images, name, object);
  if (kind == object_kind::host)
    index_by_key(in.hosts_by_key, in.hosts, name, object, &custos::keys_of);
  if (kind == object_kind::quarantine)
    index_by_key(in.quarantines_by_key, in.quarantines, name, object, &host_quarantine::keys);
  if (kind == object_kind::software_package) {
    if (const auto before = in.software_packages.find(name); before != in.software_packages.end())
      in.software.remove(*before.shared());
    if (object)
      in.software.add(std::get<software_package>(object->value));
  }
  unsigned number = 0;
  const auto show_where = [&](auto... place) {
    return ((++number == static_cast<unsigned>(kind) && show_at(in.*place, name, object)) || ...);
  };
  return std::apply(show_where, shown_in);
}

config_ptr config_state::snapshot() const {
  auto out = std::make_shared<config_snapshot>(view_);
  out->revision = revision_;
  out->fingerprint = fingerprint_;
  return out;
}

} // namespace custos::cluster
