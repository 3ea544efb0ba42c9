#include "actors/audit/config_change.hpp"

#include "actors/audit/chain.hpp"
#include "adapters/json/json.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/characters.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/text/shortened.hpp"
#include "adapters/text/strings.hpp"
#include "adapters/text/text.hpp"

#include <algorithm>
#include <set>

namespace custos::audit {

namespace bj = boost::json;

namespace {

constexpr std::string_view detail_start = "revision ";
constexpr std::size_t document_bytes_max = 16U << 20U;
constexpr std::size_t shown_text_bytes_max = 60;
constexpr std::size_t shown_reason_bytes_max = 256;
constexpr std::size_t key_digest_digits = 64;
constexpr std::size_t shown_items_max = 8;
constexpr std::string_view object_start = "{\"";
constexpr std::string_view task_detail_start = "task ";
/// With these limits two URLs fit into a record, and so do two lists of a user's 16 roles.
constexpr std::size_t appended_text_bytes_max = 512;
constexpr std::size_t appended_item_bytes_max = 50;

/// Octets of these are sealed under the cluster's data key: nobody has to see that, either.
bool is_secret(std::string_view name) {
  // A request may have a secret where the configuration would refuse it.
  return name.starts_with("sealed_") || name == "password" || name.ends_with("private_key");
}

/// The first line, without the end of what is long: of a certificate only that it is one.
std::string short_text(std::string_view text) {
  auto shown = text.substr(0, text.find('\n')).substr(0, shown_text_bytes_max);
  shown = shown.substr(0, text::plain_bytes(shown));
  return std::string(shown) + (shown.size() < text.size() ? "..." : "");
}

/// What an item of a list is known by; nothing: by its number only.
const bj::string* name_of(const bj::value& item) {
  if (item.is_string())
    return &item.get_string();
  if (const auto* const o = item.if_object(); o != nullptr)
    for (const auto* member : {"name", "id", "version"})
      if (const auto* const name = o->if_contains(member); name != nullptr && name->is_string())
        return &name->get_string();
  return nullptr;
}

/// Returns the kind of an item and a space, if the item is known only by an id.
std::string kind_before(const bj::value& item) {
  const auto& members = json::object_in(item);
  const auto kind = members.contains("name") ? std::string() : json::text_of(members, "kind");
  return kind.empty() ? kind : kind + " ";
}

bj::value short_list(const bj::array& all) {
  bj::array names;
  for (const auto& item : all)
    if (const auto* const name = name_of(item); name != nullptr && names.size() < shown_items_max)
      // A restore takes the ids of withdrawn keys from here.
      names.emplace_back(item.is_string() && text::is_lower_hex(*name, key_digest_digits)
                             ? std::string(*name)
                             : short_text(kind_before(item) + std::string(*name)));
  if (names.size() == all.size())
    return names;
  return bj::string(std::to_string(all.size()) + " entries");
}

bj::value short_value(std::string_view name, const bj::value* value) {
  if (value == nullptr)
    return nullptr;
  if (is_secret(name))
    return "(secret)";
  if (name == "reason" && value->is_string()) // A restore takes a quarantine's reason from here.
    return bj::string(text::printable(value->get_string(), shown_reason_bytes_max));
  if (name == "ek_spki_sha256" && value->is_string() &&
      text::is_lower_hex(value->get_string(), key_digest_digits))
    return *value; // A restore quarantines the TPM with this digest.
  if (const auto* const text = value->if_string(); text != nullptr)
    return bj::string(short_text(*text));
  if (const auto* const list = value->if_array(); list != nullptr)
    return short_list(*list);
  return *value;
}

const bj::object& object_or_empty(const bj::value* value) {
  static const bj::object empty;
  return value != nullptr && value->is_object() ? value->get_object() : empty;
}

/// Returns the named items of `list` that `other` does not have.
bj::array texts_missing_in(const bj::array& other, const bj::array& list) {
  std::set<std::string_view> known;
  for (const auto& item : other)
    if (const auto* const name = name_of(item))
      known.insert(*name);
  bj::array out;
  for (const auto& item : list)
    if (const auto* const name = name_of(item); name != nullptr && !known.contains(*name))
      out.push_back(item);
  return out;
}

/// A long list is shown only as a count, so this adds the entries that it gained and lost.
void add_list_changes(const std::string& member, const bj::array& before, const bj::array& after,
                      std::vector<member_change>& out) {
  if (std::max(before.size(), after.size()) <= shown_items_max)
    return;
  if (const auto added = texts_missing_in(before, after); !added.empty())
    out.push_back({member + ".added", nullptr, short_list(added)});
  if (const auto removed = texts_missing_in(after, before); !removed.empty())
    out.push_back({member + ".removed", short_list(removed), nullptr});
}

void compare(const std::string& path, const bj::object& before, const bj::object& after,
             std::vector<member_change>& out) {
  const auto compare_member = [&](std::string_view name, const bj::value* from,
                                  const bj::value* to) {
    if (from != nullptr && to != nullptr && *from == *to)
      return;
    const auto member = path + std::string(name);
    if (!is_secret(name) &&
        ((from != nullptr && from->is_object()) || (to != nullptr && to->is_object())))
      compare(member + ".", object_or_empty(from), object_or_empty(to), out);
    else
      out.push_back({member, short_value(name, from), short_value(name, to)});
    if (!is_secret(name) && from != nullptr && to != nullptr && from->is_array() && to->is_array())
      add_list_changes(member, from->get_array(), to->get_array(), out);
  };
  for (const auto& [name, value] : before)
    compare_member(name, &value, after.if_contains(name));
  for (const auto& [name, value] : after)
    if (!before.contains(name))
      compare_member(name, nullptr, &value);
}

bj::value parsed(std::string_view document) {
  auto read = json::parse_any(document, document_bytes_max);
  return read ? *std::move(read) : bj::value();
}

/// Returns the object in a text. Earlier releases wrote one object for each change of a record,
/// with spaces between them, so it joins the changes of those.
bj::object joined_objects(std::string_view text) {
  bj::object out;
  for (bj::parser reader; text.starts_with('{'); reader.reset()) {
    boost::system::error_code failed;
    text.remove_prefix(reader.write_some(text.data(), text.size(), failed));
    if (failed)
      break;
    const auto next = reader.release();
    for (const auto& [name, value] : next.get_object())
      if (auto& known = out[name]; known.is_object() && value.is_object())
        known.get_object().insert(value.get_object().begin(), value.get_object().end());
      else
        known = value;
  }
  return out;
}

/// Appends the JSON object of a change to `out`, within the size of a record's detail.
void append_object(std::string& out, const config_change& change) {
  bj::object more;
  if (!change.on_behalf_of.empty())
    more["for"] = change.on_behalf_of;
  if (!change.task.empty())
    more["task"] = change.task;
  if (change.era != 0)
    more["era"] = change.era;
  if (change.created)
    more["created"] = true;
  if (change.is_request)
    more["requested"] = true;
  bj::object members;
  // With room for what is said of those that have none.
  const auto taken = out.size() + bj::serialize(more).size() + 70;
  auto room = detail_bytes_max - std::min(detail_bytes_max, taken);
  std::uint64_t left_out = 0;
  for (const auto& one : change.members) {
    const bj::object values{{"from", one.from}, {"to", one.to}};
    const auto size = bj::serialize(values).size() + bj::serialize(bj::string(one.member)).size();
    if (left_out > 0 || size + 2 > room) {
      ++left_out;
      continue;
    }
    room -= size + 2;
    members[one.member] = values;
  }
  if (!members.empty())
    more["changes"] = std::move(members);
  if (left_out + change.left_out > 0)
    more["left_out"] = left_out + change.left_out;
  if (!more.empty())
    out += (out.empty() ? "" : " ") + bj::serialize(more);
}

void shorten_value(bj::value& value, std::size_t bytes_max) {
  if (value.is_string())
    value = text::shortened(value.get_string(), bytes_max);
  else if (value.is_array())
    for (auto& item : value.get_array())
      shorten_value(item, appended_item_bytes_max);
}

} // namespace

std::vector<member_change> difference(std::string_view before, std::string_view after) {
  const auto from = parsed(before);
  const auto to = parsed(after);
  std::vector<member_change> out;
  compare("", object_or_empty(&from), object_or_empty(&to), out);
  return out;
}

std::string detail_of(const config_change& change) {
  auto out = std::string(detail_start) + std::to_string(change.revision);
  append_object(out, change);
  return out;
}

record_details& record_details::add(std::vector<member_change> members) {
  for (auto& one : members) {
    if (one.from == one.to)
      continue;
    shorten_value(one.from, appended_text_bytes_max);
    shorten_value(one.to, appended_text_bytes_max);
    values.members.push_back(std::move(one));
  }
  return *this;
}

record_details& record_details::add(std::string member, bj::value from, bj::value to) {
  std::vector<member_change> one;
  one.push_back({std::move(member), std::move(from), std::move(to)});
  return add(std::move(one));
}

std::string record_details::text() const {
  // A long note must leave room for the person and the task.
  constexpr std::size_t note_bytes_max = detail_bytes_max * 3 / 4;
  auto out = note;
  for (auto at = out.find(object_start); at != std::string::npos; at = out.find(object_start, at))
    out.insert(at + 1, " ");
  if (out.size() > note_bytes_max)
    out = text::shortened(out, note_bytes_max);
  append_object(out, values);
  return out;
}

config_change config_change_of(std::string_view detail) {
  const auto word_after = [detail](std::string_view start) {
    const auto tail = detail.starts_with(start) ? detail.substr(start.size()) : std::string_view();
    return tail.substr(0, tail.find(' '));
  };
  config_change out;
  out.revision = text::number_of<std::uint64_t>(word_after(detail_start)).value_or(0);
  const auto more =
      joined_objects(detail.substr(std::min(detail.find(object_start), detail.size())));
  out.on_behalf_of = json::text_of(more, "for");
  out.task = more.contains("task") ? json::text_of(more, "task")
                                   : std::string(word_after(task_detail_start));
  out.era = json::number_of(more, "era");
  out.created = more.contains("created");
  out.is_request = more.contains("requested");
  out.left_out = static_cast<std::uint64_t>(json::number_of(more, "left_out"));
  for (const auto& [member, values] : object_or_empty(more.if_contains("changes"))) {
    const auto& both = object_or_empty(&values);
    const auto* const from = both.if_contains("from");
    const auto* const to = both.if_contains("to");
    if (from != nullptr && to != nullptr)
      out.members.push_back({std::string(member), *from, *to});
  }
  return out;
}

} // namespace custos::audit
