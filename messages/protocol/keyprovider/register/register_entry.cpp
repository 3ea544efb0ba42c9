#include "messages/protocol/keyprovider/register/register_entry.hpp"

#include "adapters/http/encoding.hpp"
#include "adapters/json/quoted.hpp"
#include "adapters/text/characters.hpp"

#include <algorithm>
#include <array>
#include <tuple>

namespace custos::keyprovider {

namespace {

constexpr std::size_t register_filter_bytes_max = 512;

struct register_filter {
  std::string_view name;
  std::string register_query::*member;
};
constexpr std::array<register_filter, 8> register_filters{
    {{"host", &register_query::host},
     {"provider", &register_query::provider},
     {"primary_key", &register_query::primary_key},
     {"kind", &register_query::kind},
     {"id", &register_query::id},
     {"search", &register_query::search},
     {"revoked", &register_query::revoked},
     {"after", &register_query::after}}};

/// Copies a group of members if the other entry's is greater. The first member is the group's time,
/// and the others break a tie in the same way on every node.
template <class... Members>
void take_later_group(register_entry& into, const register_entry& other, Members... members) {
  if (std::tie(into.*members...) < std::tie(other.*members...))
    std::tie(into.*members...) = std::tie(other.*members...);
}

/// Keeps the shortest names if there are too many, because copies usually get a suffix.
void merge_named_files(std::vector<std::string>& into, const std::vector<std::string>& other) {
  constexpr std::size_t named_files_max = 8;
  if (into == other)
    return;
  into.insert(into.end(), other.begin(), other.end());
  std::ranges::sort(into, {}, [](std::string_view file) { return std::pair(file.size(), file); });
  into.erase(std::unique(into.begin(), into.end()), into.end());
  into.resize(std::min(into.size(), named_files_max));
}

/// A proof outweighs an earlier release's record, which outweighs a first sighting by this release.
/// An entry without a provider is empty or forgotten, and has no phase.
std::int64_t merged_root_phase(const register_entry& a, const register_entry& b) {
  if (a.provider.empty() || b.provider.empty())
    return a.provider.empty() ? b.root_phase : a.root_phase;
  const auto [low, high] = std::minmax(a.root_phase, b.root_phase);
  return high >= root_phases::proven ? high : low;
}

result<void> read_register_parameter(register_query& out, const std::string& name,
                                     const std::string& value) {
  if (name == "limit") {
    out.limit = text::number_of<std::size_t>(value).value_or(0);
    if (out.limit == 0 || out.limit > register_page_entries_max)
      return field_error(errc::invalid_argument, name,
                         "expected 1 to " + std::to_string(register_page_entries_max));
    return {};
  }
  if ((name == "revoked" || name == "ciphertexts") && value != "true" && value != "false")
    return field_error(errc::invalid_argument, name, "expected true or false");
  if (name == "ciphertexts") {
    out.ciphertexts = value == "true";
    return {};
  }
  const auto* const filter = std::ranges::find(register_filters, name, &register_filter::name);
  if (filter == register_filters.end())
    return field_error(errc::invalid_argument, name,
                       "unknown parameter: expected host, provider, primary_key, kind, id, search, "
                       "revoked, ciphertexts, limit or after");
  if (value.size() > register_filter_bytes_max)
    return field_error(errc::invalid_argument, name,
                       "expected at most " + std::to_string(register_filter_bytes_max) + " bytes");
  out.*filter->member = value;
  return {};
}

void append_entry_member(std::string& to, std::int64_t number) {
  to += std::to_string(number);
}

void append_entry_member(std::string& to, const std::string& text) {
  json::append_quoted(to, text, text.size());
}

void append_entry_member(std::string& to, const std::vector<std::string>& texts) {
  to += boost::json::serialize(boost::json::value_from(texts));
}

} // namespace

bool is_key_id(std::string_view text) {
  return text.size() == key_id_digits &&
         text.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

std::string_view register_entry::shown_kind() const {
  if (!kind.empty())
    return kind;
  return file.empty() ? "other" : "file";
}

bool register_entry::has_file(std::string_view path) const {
  return !path.empty() && (file == path || std::ranges::count(named_files, path) != 0);
}

std::string document_of(const register_entry& entry) {
  constexpr std::size_t usual_bytes = 768;
  std::string out = "{";
  out.reserve(usual_bytes);
  protocol::detail::for_each_member<register_entry>([&](auto member) {
    if (protocol::detail::is_empty(entry.*member.pointer))
      return;
    out.append(out.size() == 1 ? "\"" : ",\"").append(member.name).append("\":");
    append_entry_member(out, entry.*member.pointer);
  });
  out += '}';
  return out;
}

void merge(register_entry& into, const register_entry& other) {
  using e = register_entry;
  if (other.made_ms != 0 && (into.made_ms == 0 || other.made_ms < into.made_ms))
    into.made_ms = other.made_ms;
  into.root_phase = merged_root_phase(into, other);
  take_later_group(into, other, &e::provider);
  take_later_group(into, other, &e::opened_ms);
  take_later_group(into, other, &e::seen_ms);
  take_later_group(into, other, &e::forgotten_ms);
  take_later_group(into, other, &e::given_up_ms);
  take_later_group(into, other, &e::used_ms, &e::primary_key, &e::owner_id);
  take_later_group(into, other, &e::named_ms, &e::kind, &e::name, &e::device);
  take_later_group(into, other, &e::filed_ms, &e::file);
  merge_named_files(into.named_files, other.named_files);
  take_later_group(into, other, &e::copy_rank, &e::ciphertext, &e::context,
                   &e::ciphertext_primary_key);
  if (!into.is_forgotten())
    return;
  register_entry marker;
  marker.host = into.host;
  marker.id = into.id;
  marker.forgotten_ms = into.forgotten_ms;
  into = std::move(marker);
}

void merge(key_history& into, const key_history& other) {
  if (other.made_ms != 0 && (into.made_ms == 0 || other.made_ms < into.made_ms)) {
    into.made_ms = other.made_ms;
    into.made_by = other.made_by;
  }
  if (other.opened_ms > into.opened_ms) {
    into.opened_ms = other.opened_ms;
    into.opened_by = other.opened_by;
  }
}

result<register_query>
register_query_of(const std::map<std::string, std::string, std::less<>>& given) {
  register_query out;
  for (const auto& [name, value] : given)
    CUSTOS_CHECK(read_register_parameter(out, name, value));
  return out;
}

std::string text_of(const register_query& query) {
  std::string out = "?limit=";
  out += std::to_string(query.limit);
  for (const auto& filter : register_filters)
    if (const auto& value = query.*filter.member; !value.empty())
      out.append("&").append(filter.name).append("=").append(http::percent_encoded(value));
  if (query.ciphertexts)
    out += "&ciphertexts=true";
  return out;
}

} // namespace custos::keyprovider
