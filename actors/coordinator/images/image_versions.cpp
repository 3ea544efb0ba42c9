#include "actors/coordinator/images/image_versions.hpp"

#include "actors/coordinator/api/documents.hpp"
#include "actors/coordinator/images/image_firmware.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/characters.hpp"
#include "messages/configuration/member_name.hpp"
#include "messages/protocol/attestation/image_parts.hpp"

#include <algorithm>
#include <array>
#include <boost/json.hpp>
#include <cstring>
#include <set>

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

/// Copies a member with its unknown parts, unless `to` has its own. Returns whether it was copied.
template <class Member>
bool inherit_member(cluster::editable<base_image>& to, const cluster::editable<base_image>& from,
                    Member base_image::*member) {
  auto value = from.verbatim(member);
  if (value.is_null() || !to.verbatim(member).is_null())
    return false;
  to.set_verbatim(member, std::move(value));
  return true;
}

const image_version* find_object(const std::vector<image_version>& present,
                                 const std::string& object) {
  const auto found = std::ranges::find(present, object, &image_version::object);
  return found == present.end() ? nullptr : &*found;
}

/// Returns whether a policy requires that PCR 12 or 13 stays empty, which earlier releases did not
/// export.
bool is_empty_stub_pcr(const bj::value& policy) {
  return std::ranges::any_of(std::array{12, 13}, [&policy](int pcr) {
    return policy == bj::object{{"pcr", pcr}, {"form", "ordered"}, {"events", bj::array()}};
  });
}

/// What a boot is judged by. Whether that is enforced is switched later, and an image that brings
/// no update rule has been given one. An earlier release exported the same image without a boot
/// rule.
bj::object content_of(bj::object document, const bj::object& there, const bj::object& added) {
  for (const auto* member :
       {"version_of", "audit_only", "retire_after_days", "unmarked_initrds", "own_firmware",
        "firmware", "withdrawn_firmware", "parts", "withdrawn_parts"})
    document.erase(member);
  for (const auto* member : {"updates", "secure_boot_updates", "ima", "secure_boot"})
    if (!added.contains(member))
      document.erase(member);
  if (auto* const pcrs = document["pcrs"].if_array())
    pcrs->erase(std::remove_if(pcrs->begin(), pcrs->end(), is_empty_stub_pcr), pcrs->end());
  if (!there.contains("rule"))
    document.erase("rule");
  return document;
}

std::set<std::uint32_t> checked_pcrs(const base_image& image) {
  std::set<std::uint32_t> out;
  for (const auto& policy : image.pcrs)
    if (policy.form != pcr_form::ignored)
      out.insert(policy.pcr);
  return out;
}

void inherit_checks(cluster::editable<base_image>& image,
                    const cluster::editable<base_image>& newest, filed_version& to) {
  if (inherit_member(image, newest, &base_image::ima))
    to.inherited.emplace_back("ima");
  if (inherit_member(image, newest, &base_image::secure_boot))
    to.inherited.emplace_back("secure_boot");
  const auto own = checked_pcrs(*image);
  for (const auto pcr : checked_pcrs(*newest))
    if (!own.contains(pcr))
      to.dropped_pcrs.push_back(std::to_string(pcr));
}

std::set<std::string> golden_ids_of(const std::vector<stored_image>& all,
                                    const std::vector<image_version>& versions) {
  std::set<std::string> out;
  for (const auto& one : all)
    if (find_object(versions, one.object) != nullptr)
      attestation::add_golden_ids(cluster::decode_object<base_image>(one.document), out);
  return out;
}

error other_content(const image_version& one) {
  return field_error(errc::already_exists, "version",
                     one.name + " " + one.version +
                         " already exists with different content: choose a new version (custos "
                         "image export --image-version), or delete the existing one first");
}

} // namespace

image_version version_in(const std::string& object, const bj::object& document) {
  auto image = cluster::decode_members(document, &base_image::version, &base_image::version_of);
  image.name = object;
  return {object, image_name(image), image.version};
}

bool comes_before(const image_version& a, const image_version& b) {
  if (a.name != b.name)
    return a.name < b.name;
  return ::strverscmp(a.version.c_str(), b.version.c_str()) > 0;
}

std::string object_name_of(const std::string& name, const std::string& version) {
  auto out = name + "-" + version;
  std::replace_if(
      out.begin(), out.end(), [](char c) { return !text::is_name_character(c); }, '_');
  return out;
}

std::vector<image_version> versions_called(const std::vector<image_version>& present,
                                           const std::string& called) {
  std::vector<image_version> out;
  const auto take = [&](const auto& is_meant) {
    if (out.empty())
      std::ranges::copy_if(present, std::back_inserter(out), is_meant);
  };
  take([&](const image_version& one) { return one.name == called; });
  take([&](const image_version& one) { return one.object == called; });
  take([&](const image_version& one) { return object_name_of(one.name, one.version) == called; });
  std::ranges::stable_sort(out, comes_before);
  return out;
}

result<std::string> place_of(const std::vector<image_version>& present,
                             const image_version& added) {
  const auto same = std::ranges::find_if(present, [&](const image_version& one) {
    return one.version == added.version && (one.name == added.name || one.object == added.object);
  });
  if (same != present.end())
    return same->object;
  const auto* const of_that_name = find_object(present, added.object);
  auto out = object_name_of(added.name, added.version);
  if (of_that_name == nullptr) {
    // The plain name may have belonged to a deleted version, whose approved boots still refer to
    // it.
    const bool may_be_reused = added.object == added.name &&
                               std::ranges::count(present, added.name, &image_version::name) > 0;
    const bool is_free = out.size() <= name_bytes_max && find_object(present, out) == nullptr;
    return may_be_reused && is_free ? out : added.object;
  }
  if (of_that_name->name != added.name)
    return field_error(errc::already_exists, "name",
                       added.object + " is version " + of_that_name->version + " of " +
                           of_that_name->name + ": choose another name");
  if (out.size() > name_bytes_max)
    return field_error(errc::invalid_argument, "version",
                       "expected an image whose name and version have at most " +
                           std::to_string(name_bytes_max - 1) + " characters together");
  if (find_object(present, out) != nullptr)
    return field_error(errc::already_exists, "version",
                       "there is another image named " + out +
                           ": delete it first, or choose another name or version");
  return out;
}

result<filed_version> file_version(const std::vector<stored_image>& present, stored_image added,
                                   bool inherits_checks, bool lists_parts) {
  std::vector<image_version> known;
  for (const auto& one : present)
    known.push_back(version_in(one.object, one.document));
  filed_version out;
  out.which = version_in(added.object, added.document);
  CUSTOS_TRY(out.which.object, place_of(known, out.which));
  const auto document_of = [&](const std::string& object) {
    return std::ranges::find(present, object, &stored_image::object);
  };
  if (const auto there = document_of(out.which.object); there != present.end()) {
    out.is_there = true;
    out.which = version_in(there->object, there->document);
    if (content_of(there->document, there->document, added.document) !=
        content_of(added.document, there->document, added.document))
      return other_content(out.which);
  }
  out.others = versions_called(known, out.which.name);
  std::erase_if(out.others, [&](const auto& one) { return one.object == out.which.object; });
  cluster::editable<base_image> image(std::move(added.document));
  image->version_of = out.which.object == out.which.name ? "" : out.which.name;
  if (!out.others.empty()) {
    const cluster::editable<base_image> newest(document_of(out.others.front().object)->document);
    if (inherits_checks && !out.is_there) {
      inherit_checks(image, newest, out);
      inherit_firmware(image, newest, !lists_parts);
      if (lists_parts)
        inherit_parts(image, newest, golden_ids_of(present, out.others));
    }
    inherit_member(image, newest, &base_image::updates);
    inherit_member(image, newest, &base_image::allowed_updates);
    // An older version is imported in order to go back to it, so its last use does not count.
    if (comes_before(out.which, out.others.front()))
      inherit_member(image, newest, &base_image::retire_after_days);
  }
  out.image = {out.which.object, image.document()};
  return out;
}

} // namespace custos::coordinator
