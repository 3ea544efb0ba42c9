#include "cli/images/image_listing.hpp"

#include "adapters/text/strings.hpp"
#include "cli/commands.hpp"
#include "cli/hosts/host_answers.hpp"
#include "cli/hosts/host_pages.hpp"
#include "cli/images/image_commands.hpp"
#include "messages/protocol/attestation/image_parts.hpp"
#include "messages/protocol/impact/impact_text.hpp"

#include <iostream>

namespace custos::cli {
namespace bj = boost::json;
namespace {

void note_version(std::vector<std::string>& versions, const base_image& image) {
  if (std::ranges::count(versions, image.version) == 0)
    versions.push_back(image.version);
}

void add_listed_firmware(image_listing& out, const base_image& image) {
  for (const auto* const list : {&image.own_firmware, &image.firmware, &image.withdrawn_firmware})
    for (const auto& entry : *list) {
      auto& in = out.firmware.try_emplace(entry.id, listed_firmware{entry}).first->second.in;
      in.bank = image.bank;
      if (list == &image.own_firmware)
        note_version(in.golden, image);
      if (std::ranges::count(image.withdrawn_firmware, entry.id, &firmware_entry::id) == 0)
        note_version(in.accepting, image);
      else
        note_version(in.withdrawing, image);
    }
}

void add_listed_parts(image_listing& out, const base_image& image) {
  const auto versions_of = [&](const image_part& part) -> listed_versions& {
    auto& in = out.parts.try_emplace(part.id, listed_part{part}).first->second.in;
    in.bank = image.bank;
    return in;
  };
  for (const auto& part : attestation::accepted_parts(image)) {
    auto& in = versions_of(part);
    note_version(in.accepting, image);
    in.is_approved = in.is_approved || !part.inherited;
  }
  for (const auto& part : image.withdrawn_parts)
    note_version(versions_of(part).withdrawing, image);
}

/// Returns all versions of the image, because one can inherit from any other.
result<std::vector<base_image>> read_family(session& s, const std::vector<image_version>& all,
                                            const std::string& object) {
  const auto found = std::ranges::find(all, object, &image_version::object);
  std::vector<base_image> out;
  for (const auto& one : objects_called(all, found == all.end() ? object : found->name)) {
    CUSTOS_TRY(out.emplace_back(), fetch_image(s, one));
    out.back().name = one;
  }
  return out;
}

std::string origin_in_words(const listed_versions& in, const char* otherwise) {
  if (in.golden.empty())
    return in.accepting.empty() ? "-" : otherwise;
  return "version " + text::joined(in.golden) + (in.is_approved ? " and approval" : "");
}

std::string state_in_words(const listed_versions& in, bool is_json) {
  if (in.accepting.empty() || in.withdrawing.empty())
    return in.accepting.empty() ? "withdrawn" : "accepted";
  return is_json ? "mixed"
                 : "withdrawn in " + text::joined(in.withdrawing) + "; accepted in " +
                       text::joined(in.accepting);
}

void add_version_lists(bj::object& row, const listed_versions& in) {
  row["versions"] = bj::array(in.accepting.begin(), in.accepting.end());
  row["golden_versions"] = bj::array(in.golden.begin(), in.golden.end());
  row["withdrawn_versions"] = bj::array(in.withdrawing.begin(), in.withdrawing.end());
}

bj::array rows_of_parts(const image_listing& listing, bool is_json) {
  std::multimap<part_kind, const listed_part*> by_kind;
  for (const auto& [id, one] : listing.parts)
    by_kind.emplace(one.part.kind, &one);
  bj::array out;
  for (const auto& [kind, one] : by_kind) {
    bj::object row{{"id", one->part.id},
                   {"kind", attestation::kind_name(kind)},
                   {"state", state_in_words(one->in, is_json)}};
    if (is_json) {
      add_version_lists(row, one->in);
      row["approved"] = one->in.is_approved;
    } else {
      row["from"] = origin_in_words(one->in, "approval");
    }
    row["label"] = one->part.label;
    out.push_back(std::move(row));
  }
  return out;
}

result<bj::array> rows_of_firmware(session& s, const image_listing& listing, bool is_json) {
  CUSTOS_TRY(const auto hosts, read_hosts(s, {}));
  std::map<std::string, protocol::host_sample> users;
  for (const auto& host : hosts)
    if (std::ranges::count(listing.objects, host.image.substr(0, host.image.find(' '))) != 0)
      users[host.firmware.substr(0, host.firmware.find(' '))].add(host.host);
  bj::array out;
  for (const auto& [id, one] : listing.firmware) {
    bj::object row{
        {"id", id}, {"label", one.entry.label}, {"state", state_in_words(one.in, is_json)}};
    if (is_json) {
      row["hosts"] = users[id].count;
      row["kind"] = "firmware";
      add_version_lists(row, one.in);
    } else {
      row["hosts"] = users[id].count == 0 ? "none" : protocol::counted_hosts(users[id]);
      row["from"] = origin_in_words(one.in, "approval or former version");
    }
    out.push_back(std::move(row));
  }
  return out;
}

} // namespace

result<image_listing> read_listing(session& s, const std::string& name) {
  CUSTOS_TRY(const auto all, present_images(s));
  image_listing out;
  out.objects = objects_called(all, name);
  CUSTOS_TRY(auto family, read_family(s, all, out.objects.front()));
  std::map<std::string, std::vector<std::string>> golden;
  for (const auto& image : family)
    for (const auto& part : attestation::golden_parts(image))
      note_version(golden[part.id], image);
  for (auto& image : family) {
    if (std::ranges::count(out.objects, image.name) == 0)
      continue;
    for (auto& part : image.parts)
      part.has_lapsed = part.inherited && !golden.contains(part.id);
    add_listed_firmware(out, image);
    add_listed_parts(out, image);
  }
  for (auto& [id, one] : out.parts)
    one.in.golden = golden[id];
  return out;
}

result<void> show_listing(session& s, const image_listing& listing, bool is_flat) {
  const bool is_json = s.options().output == "json";
  CUSTOS_TRY(auto rows, rows_of_firmware(s, listing, is_json));
  if (rows.empty())
    s.say("This image lists no firmware, so it accepts only that of its golden hosts. Add one with "
          "--from HOST.");
  if (!is_json) {
    s.show(rows);
    show_parts(s, listing);
    return {};
  }
  const auto parts = rows_of_parts(listing, true);
  if (is_flat)
    rows.insert(rows.end(), parts.begin(), parts.end());
  else
    for (auto& row : rows)
      row.get_object()["parts"] = parts;
  s.show(rows);
  return {};
}

void show_parts(const session& s, const image_listing& listing) {
  if (listing.parts.empty())
    return;
  std::cout << "\n";
  s.show(rows_of_parts(listing, false));
}

} // namespace custos::cli
