#include "cli/readable.hpp"

#include "adapters/json/member.hpp"
#include "adapters/text/strings.hpp"
#include "cli/session.hpp"
#include "cli/since.hpp"
#include "cli/terminal.hpp"
#include "cli/times.hpp"
#include "messages/protocol/keyprovider/retirement.hpp"
#include "messages/subjects.hpp"
#include "runtime/usage/durations.hpp"
#include "runtime/usage/refusal_text.hpp"

#include <algorithm>
#include <array>
#include <ctime>
#include <initializer_list>
#include <map>

namespace custos::cli {

namespace bj = boost::json;

namespace {

constexpr std::size_t joined_list_chars_max = 72;
constexpr std::size_t map_table_chars_max = 100;
/// Numbers outside these Unix times (2001 to 5138) are counts or durations.
constexpr std::int64_t shown_time_min = 1'000'000'000;
constexpr std::int64_t shown_time_max = 100'000'000'000;

using name_set = std::initializer_list<std::string_view>;

bool is_one_of(std::string_view name, name_set names) {
  return std::ranges::find(names, name) != names.end();
}

bool is_internal_member(std::string_view name) {
  return is_one_of(name,
                   {"services_fingerprint", "services_revision", "reset_count", "restart_count",
                    "state_hash", "retryable", "cancelable", "custos_cause"});
}

/// An empty value is the information here, as in a change from a list to no list.
bool is_side_of_change(std::string_view name) {
  return is_one_of(name, {"from", "to", "before", "after"});
}

bool is_moment_name(std::string_view name) {
  const auto ends = [name](std::string_view end) { return name.ends_with(end); };
  return name.starts_with("last_") || name.starts_with("next_") || name.starts_with("first_") ||
         std::ranges::any_of(
             name_set{"_at", "since", "time", "expires", "until", "_from", "_after", "_before"},
             ends) ||
         is_one_of(name, {"at", "ends", "made", "as_of", "created", "exp", "iat", "nbf"});
}

std::string label_of_member(std::string_view name) {
  static const std::map<std::string_view, std::string_view> labels{
      {"ak_name", "attestation key"},
      {"bound_ak_name", "bound attestation key"},
      {"ek_spki_sha256", "endorsement key"},
      {"master_key_id", "primary key"},
      {"bound_tpm", "bound TPM"},
      {"present_tpm", "current TPM"},
      {"cert_chain", "certificates"},
      {"pcr", "PCR"},
      {"pcrs", "PCRs"},
      {"authentic", "signed by its TPM"}};
  if (const auto found = labels.find(name); found != labels.end())
    return std::string(found->second);
  std::string out(name.ends_with("_s") ? name.substr(0, name.size() - 2) : name);
  std::ranges::replace(out, '_', ' ');
  return out;
}

/// Returns whether the value fits into a cell of a table. PEM needs its lines.
bool fits_in_cell(const bj::value& v) {
  return !v.is_structured() &&
         (!v.is_string() || v.get_string().find("-----BEGIN ") == bj::string::npos);
}

bool is_flat_row(const bj::value& row) {
  return row.is_object() && std::ranges::all_of(row.get_object(), [](const auto& member) {
           return fits_in_cell(member.value());
         });
}

/// Gives all rows the same columns, with headings in capitals, and leaves out the empty ones.
bj::array with_headings(const bj::array& rows) {
  bj::object is_used;
  for (const auto& row : rows)
    for (const auto& cell : row.get_object())
      if (auto& used = is_used[cell.key()]; !cell.value().is_null())
        used = true;
  bj::array out(rows.size(), bj::object());
  for (const auto& column : is_used) {
    if (column.value().is_null())
      continue;
    std::string heading(column.key());
    for (auto& c : heading)
      c = c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
    for (std::size_t i = 0; i < rows.size(); ++i) {
      const auto& cell = json::value_of(rows[i].get_object(), column.key());
      out[i].get_object()[heading] = cell.is_null() ? bj::value("-") : cell;
    }
  }
  return out;
}

/// Returns an object without its null members, or null if it has no others.
bj::value without_nulls(bj::value v) {
  if (!v.is_object())
    return v;
  bj::object out;
  for (auto& member : v.get_object())
    if (!member.value().is_null())
      out[member.key()] = std::move(member.value());
  return out.empty() ? bj::value() : bj::value(std::move(out));
}

/// The contract has a provider's own members under "custos", and a key server even if it is native.
bj::object provider_overview(const bj::object& provider) {
  auto own = json::object_of(provider, "custos");
  const bool is_native = json::text_of(own, "type") == "native";
  bj::object out{{"type", is_native ? "native" : "KMIP"}};
  for (const auto& member : json::object_of(provider, "status"))
    out[member.key()] = member.value();
  auto access = json::object_of(own, "access");
  if (json::array_of(access, "hosts").empty() && json::array_of(access, "host_patterns").empty() &&
      json::array_of(access, "host_groups").empty())
    access["hosts"] = "any attested host";
  if (json::array_of(access, "images").empty())
    access["images"] = "any image";
  out["access"] = std::move(access);
  for (const auto& member : provider)
    if (!is_one_of(member.key(), {"custos", "status"}) &&
        !(is_native && member.key() == "key_server"))
      out[member.key()] = member.value();
  for (const auto& member : own)
    out.emplace(member.key(), member.value());
  return out;
}

/// Every function returns null for a value that has nothing to show.
class answer_rewriter {
public:
  explicit answer_rewriter(std::int64_t now) : now_(now) {}

  /// The null members of an object are kept, because a table needs the order of all columns.
  [[nodiscard]] bj::value rewrite(const bj::value& v, std::string_view name) const {
    if (v.is_object())
      return rewrite_object(v.get_object(), name);
    if (v.is_array())
      return rewrite_list(v.get_array(), name);
    if (v.is_bool())
      return v.get_bool() ? "yes" : "no";
    if (v.is_string()) {
      const auto at = unix_time_of(std::string(v.get_string()));
      return at ? bj::value(readable_time(*at, now_)) : v.get_string().empty() ? bj::value() : v;
    }
    boost::system::error_code no_integer;
    const auto number = v.to_number<std::int64_t>(no_integer);
    return no_integer ? v : rewrite_number(number, name);
  }

private:
  [[nodiscard]] bj::value rewrite_number(std::int64_t number, std::string_view name) const {
    if (name.ends_with("_s"))
      return bj::value(runtime::usage::exact_duration(number));
    if (number == 0 && is_moment_name(name))
      return {};
    // A name such as "revoked" is a time, and one such as "failed" is a small count.
    const bool is_time = (is_moment_name(name) || name.ends_with("ed")) &&
                         number > shown_time_min && number < shown_time_max;
    return is_time ? bj::value(readable_time(number, now_)) : bj::value(number);
  }

  [[nodiscard]] bj::value rewrite_list(const bj::array& list, std::string_view name) const {
    bj::array items;
    for (const auto& item : list)
      if (auto shown = rewrite(item, name); !shown.is_null())
        items.push_back(std::move(shown));
    if (items.empty())
      return {};
    if (std::ranges::all_of(items, is_flat_row))
      return with_headings(items);
    const auto is_word = [](const bj::value& item) {
      return item.is_number() ||
             (item.is_string() && item.get_string().find_first_of(" ,\n") == bj::string::npos);
    };
    if (!name.empty() && std::ranges::all_of(items, is_word)) {
      const auto line = text::joined(items, ", ", [](const bj::value& item) {
        return item.is_string() ? std::string(item.get_string()) : bj::serialize(item);
      });
      if (line.size() <= joined_list_chars_max)
        return bj::value(line);
    }
    bj::array out;
    for (auto& item : items)
      if (auto shown = without_nulls(std::move(item)); !shown.is_null())
        out.push_back(std::move(shown));
    return out;
  }

  [[nodiscard]] bj::value rewrite_object(const bj::object& o, std::string_view name) const {
    if (o.contains("default_message"))
      return rewrite(o.at("default_message"), name);
    if (o.size() == 2 && o.contains("hostname") && o.contains("port"))
      return bj::value(text::host_and_port(json::text_of(o, "hostname"),
                                           static_cast<unsigned>(json::number_of(o, "port"))));
    if (name == "image" && o.size() == 2 && o.contains("name") && o.contains("version"))
      return rewrite(bj::value(text::joined(
                         std::array{json::text_of(o, "name"), json::text_of(o, "version")}, " ")),
                     name);
    if (o.contains("master_key_id") && o.contains("custos"))
      return rewrite_object(provider_overview(o), name);
    if (o.size() == 1 && o.begin()->key() == name)
      return rewrite(o.begin()->value(), name);
    const bool is_map = !o.contains("bound_tpm") && std::ranges::all_of(o, [](const auto& member) {
      return member.value().is_object();
    });
    if (auto table = is_map && name.empty() ? table_of_map(o) : bj::array(); !table.empty())
      return table;
    // The keys of a map are ids, and those of claims are typed into rules, so both must stay exact.
    const bool keeps_names = is_map || name == "claims";
    bj::object out;
    for (const auto& member : o) {
      if (!keeps_names && is_internal_member(member.key()))
        continue;
      auto shown = without_nulls(rewrite(member.value(), member.key()));
      if (shown.is_null() && (is_map || is_side_of_change(member.key())))
        shown = "none";
      // Two names can have the same label, and then the second one keeps its name.
      const auto label = label_of_member(member.key());
      out[keeps_names || out.contains(label) ? std::string(member.key()) : label] =
          std::move(shown);
    }
    return out;
  }

  /// Returns one row for each member, or no rows if the table would be nested or too wide.
  [[nodiscard]] bj::array table_of_map(const bj::object& map) const {
    bj::array rows;
    for (const auto& member : map) {
      const auto shown = rewrite(member.value(), member.key());
      if (!is_flat_row(shown) || shown.get_object().contains("name") ||
          bj::serialize(without_nulls(shown)).size() > map_table_chars_max)
        return {};
      bj::object row{{"name", member.key()}};
      row.insert(shown.get_object().begin(), shown.get_object().end());
      rows.push_back(std::move(row));
    }
    return with_headings(rows);
  }

  std::int64_t now_;
};

/// Turns a leading JSON pointer into words: "/limits/burst: …" becomes "limits burst: …".
std::string without_pointer(const std::string& message) {
  const std::string pointer(leading_subject(message));
  if (!pointer.starts_with('/') ||
      pointer.find_first_not_of("/_0123456789abcdefghijklmnopqrstuvwxyz") != std::string::npos)
    return message;
  const auto end = pointer.size();
  std::vector<std::string> words;
  for (std::size_t at = 1; at < end;) {
    const auto next = std::min(pointer.find('/', at), end);
    if (const auto word = pointer.substr(at, next - at);
        word.find_first_not_of("0123456789") != std::string::npos)
      words.push_back(label_of_member(word));
    at = next + 1;
  }
  return text::joined(words, " ") + message.substr(end);
}

} // namespace

bool is_for_people(const session& s) {
  return s.options().output != "json" && this_terminal().is_attached;
}

bj::value readable_answer(const bj::value& answer, std::int64_t now) {
  if (answer.is_string())
    return bj::value(runtime::usage::plain_refusal(answer.get_string()));
  auto shown = without_nulls(answer_rewriter(now).rewrite(answer, ""));
  const bool has_members = answer.is_object() && !answer.get_object().empty();
  if (shown.is_null() && (answer.is_array() || has_members))
    return "None.";
  return shown;
}

error readable_error(error e) {
  if (e.check == differs_check || e.check == keyprovider::not_yet_check)
    e.check.clear();
  e.message = runtime::usage::plain_refusal(e.message);
  if (e.field.empty()) // The coordinator puts the field into its message.
    e.message = without_pointer(e.message);
  if (e.field == "/secret")
    e.field = "token";
  if (e.field == "--reason")
    e.field = "reason";
  // These errors are sentences, which need no name of an argument before them.
  if (e.code == errc::not_found || e.code == errc::already_exists || e.code == errc::forbidden ||
      e.code == errc::unauthenticated) {
    const name_set arguments{"name", "NAME", "number", "secret", "token", "client certificate"};
    if (const auto subject = leading_subject(e.message);
        e.field.empty() && is_one_of(subject, arguments))
      e.message.erase(0, subject.size() + 2);
    else if (is_one_of(e.field, arguments))
      e.field.clear();
  }
  return e;
}

std::string readable_operation(std::string_view name) {
  std::string out;
  for (const char c : name.substr(name.find(':') + 1)) {
    if (c != text::lower_case(c) && !out.empty() && out.back() != ' ')
      out += ' ';
    out += c == '.' ? std::string(": ") : std::string(1, text::lower_case(c));
  }
  return out;
}

} // namespace custos::cli
