#include "cli/declarative/review.hpp"

#include "adapters/json/member.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/text/strings.hpp"
#include "adapters/text/text.hpp"
#include "messages/configuration/editable.hpp"

namespace custos::declarative {

namespace bj = boost::json;

namespace {

using review_lines = std::set<std::string>;
using line_writer = void (*)(review_lines&, const std::string& name, const bj::object&);

void add_approvals(review_lines& to, const std::string& host, const bj::object& document) {
  const auto all = cluster::decode_object<host_boots>(document);
  for (const auto& boot : all.boots)
    if (!boot.by.empty())
      to.insert(host + ": boot " + boot.id + " of " + boot.image + ": " + boot.change);
}

void add_quarantine(review_lines& to, const std::string& host, const bj::object& document) {
  const auto quarantine = cluster::decode_object<host_quarantine>(document);
  auto line = host + (quarantine.removed ? " (removed)" : "");
  if (!quarantine.by.empty())
    line.append(", by ").append(quarantine.by);
  if (!quarantine.reason.empty())
    line.append(": ").append(quarantine.reason);
  to.insert(std::move(line));
}

void add_revoked_key(review_lines& to, const std::string& id, const bj::object& document) {
  const auto revocation = cluster::decode_object<key_revocation>(document);
  to.insert(id + ", by " + revocation.by + ": " + revocation.reason);
}

/// Adds a line for each name, and one for each of its rights, so that a diff shows the one that
/// changed.
result<void> add_rights(cli::session& s, review_lines& to, const std::string& list,
                        const char* member) {
  CUSTOS_TRY(const auto all, s.ask("GET", "/api/custos/v1/" + list));
  if (!all.is_array())
    return make_error(errc::malformed, "the coordinator's answer is not a list of " + list);
  for (const auto& item : all.get_array()) {
    const auto& one = json::object_in(item);
    auto rights = json::texts_of(one, member);
    if (auto only = json::text_of(one, member); !only.empty())
      rights.push_back(std::move(only));
    if (rights.empty())
      to.insert(json::text_of(one, "name"));
    for (const auto& right : rights)
      to.insert(json::text_of(one, "name") + ": " + right);
  }
  return {};
}

result<void> append_list(std::string& to, const std::string& title, const result<void>& read,
                         const review_lines& lines) {
  if (!read && read.failure().code != errc::forbidden && read.failure().code != errc::not_found)
    return read;
  const auto* const if_empty = read ? " none" : " not readable with these rights or this release";
  to += "# " + title + ":" + (lines.empty() ? if_empty : "") + "\n";
  for (const auto& line : lines)
    to += "#   " + text::printable(line) + "\n";
  return {};
}

} // namespace

result<std::string> review_of(cli::session& s, const configuration& all) {
  struct reviewed_kind {
    const char* title;
    const char* kind;
    line_writer write;
  };
  constexpr auto kinds =
      std::to_array<reviewed_kind>({{"Approved boots", "host-boots", add_approvals},
                                    {"Quarantines", "quarantines", add_quarantine},
                                    {"Revoked keys", "key-revocations", add_revoked_key}});
  std::string out = "\n# The rest is for review. `custos apply` does not change it.\n";
  for (const auto& part_of : all.sections) {
    if (part_of.kind != part::settings)
      continue;
    for (const auto& one : kinds) {
      review_lines lines;
      const auto read =
          for_documents(s, part_of.cluster, one.kind, [&](const auto& name, const auto& document) {
            one.write(lines, name, document);
            return result<void>();
          });
      CUSTOS_CHECK(append_list(out, one.title + (" in " + part_of.cluster), read, lines));
    }
  }
  for (const auto& [title, member] :
       {std::pair{"Administrators", "role"}, {"Users", "roles"}, {"Roles", "privileges"}}) {
    review_lines lines;
    const auto read = add_rights(s, lines, text::lower_case(title), member);
    CUSTOS_CHECK(append_list(out, title, read, lines));
  }
  return out;
}

} // namespace custos::declarative
