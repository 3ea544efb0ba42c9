#include "actors/gateway/routes/preconditions.hpp"

#include "actors/gateway/serving/page_query.hpp"

#include <algorithm>
#include <strings.h>

namespace custos::gateway {

namespace {

bool has_object(const config_snapshot& in, object_kind kind, std::string_view name) {
  switch (kind) {
  case object_kind::tpm_ca:
    return in.tpm_cas.contains(name);
  case object_kind::endorsement_key:
    return in.endorsement_keys.contains(name);
  case object_kind::base_image:
    return in.base_images.contains(name);
  case object_kind::settings:
  case object_kind::cluster_version:
    return true; // every cluster has them
  case object_kind::key_provider:
    return in.key_providers.contains(name);
  case object_kind::principal:
    return in.principals.contains(name);
  case object_kind::host:
    return in.hosts.contains(name);
  case object_kind::token_key:
    return in.token_keys.contains(name);
  case object_kind::denial:
    return in.denials.contains(name);
  case object_kind::data_key:
    return in.data_keys.contains(name);
  case object_kind::host_group:
    return in.host_groups.contains(name);
  case object_kind::consumer_principal:
    return in.consumer_principals.contains(name);
  case object_kind::host_boots:
    return in.boots.contains(name);
  case object_kind::key_holder:
    return in.key_holders.contains(name);
  case object_kind::quarantine:
    return in.quarantines.contains(name);
  case object_kind::accepted_key:
    return in.accepted_keys.contains(name);
  case object_kind::key_policy:
    return in.key_policies.contains(name);
  case object_kind::software_source:
    return in.software_sources.contains(name);
  case object_kind::software_ban:
    return in.software_bans.contains(name);
  case object_kind::software_allowance:
    return in.software_allowances.contains(name);
  case object_kind::software_package:
    return in.software_packages.contains(name);
  case object_kind::rekey:
    return in.rekeys.contains(name);
  case object_kind::withdrawal:
    return in.withdrawals.contains(name);
  case object_kind::key_revocation:
    return in.key_revocations.contains(name);
  }
  return false;
}

/// All fields of that name as one list (RFC 9110, 5.3); none: there is no such field.
std::optional<std::string> list_field(const http::request& request, const char* name) {
  std::optional<std::string> out;
  for (const auto& h : request.headers)
    if (strcasecmp(h.name.c_str(), name) == 0)
      out = out ? *out + "," + h.value : h.value;
  return out;
}

std::string_view trimmed(std::string_view text) {
  const auto first = text.find_first_not_of(" \t");
  if (first == std::string_view::npos)
    return {};
  return text.substr(first, text.find_last_not_of(" \t") - first + 1);
}

/// Revisions that a list of entity tags names.
struct named_revisions {
  bool present = false;
  std::optional<std::uint64_t> newest;
};

/// Nothing: it is no list of entity tags. Weak ones match nothing, nor do those that are no
/// revisions (RFC 9110, 13.1.1); a revision counts without its quotes, too.
std::optional<named_revisions> revisions_in(std::string_view list, std::uint64_t present) {
  named_revisions out;
  bool any = false;
  while (!list.empty()) {
    const auto end = std::min(list.find(','), list.size());
    auto tag = trimmed(list.substr(0, end));
    list.remove_prefix(std::min(end + 1, list.size()));
    if (tag.empty())
      continue;
    const bool weak = tag.starts_with("W/");
    if (weak)
      tag.remove_prefix(2);
    const bool quoted = tag.size() > 1 && tag.front() == '"' && tag.back() == '"';
    const auto revision = number_in<std::uint64_t>(quoted ? tag.substr(1, tag.size() - 2) : tag);
    if (!quoted && (weak || !revision))
      return std::nullopt;
    any = true;
    if (weak || !revision)
      continue;
    out.present = out.present || *revision == present;
    out.newest = std::max(out.newest, revision);
  }
  return any ? std::optional(out) : std::nullopt;
}

} // namespace

result<std::optional<std::uint64_t>> if_match_of(const http::request& request,
                                                 const config_snapshot& present, object_kind kind,
                                                 std::string_view name) {
  const auto list = list_field(request, "If-Match");
  if (!list)
    return std::optional<std::uint64_t>{};
  if (trimmed(*list) == "*") {
    // With the revision, so that a removal in between is noticed.
    if (has_object(present, kind, name))
      return std::optional(present.revision);
    return make_error(errc::revision_conflict, "there is no such object to change");
  }
  const auto named = revisions_in(*list, present.revision);
  if (!named)
    return field_error(errc::invalid_argument, "If-Match",
                       "expected revisions of the configuration in double quotes, or *");
  if (named->present)
    return std::optional(present.revision);
  if (!named->newest)
    return make_error(errc::revision_conflict, "the configuration has revision " +
                                                   std::to_string(present.revision) +
                                                   ", which If-Match does not name");
  return named->newest; // revisions only grow: if the store is ahead of this node, it is there
}

} // namespace custos::gateway
