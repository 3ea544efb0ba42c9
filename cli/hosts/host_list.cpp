#include "cli/hosts/host_list.hpp"

#include "adapters/text/strings.hpp"
#include "cli/trust/trust_files.hpp"
#include "messages/config_commands.hpp"

#include <algorithm>
#include <map>

namespace custos::cli {

namespace {

constexpr std::string_view separators = ",;\t";
constexpr std::string_view around_cells = " \"'";
/// A heading is shorter than half a fingerprint, and says something in letters that are no digits.
constexpr std::size_t heading_bytes_max = 32;

/// Text of one octet a character: ids and digits have no others.
std::string plain(std::string text) {
  if (text.starts_with("\xEF\xBB\xBF"))
    return text.substr(3);
  const bool little = text.starts_with("\xFF\xFE");
  if (!little && !text.starts_with("\xFE\xFF"))
    return text;
  std::string out;
  for (std::size_t i = 2; i + 1 < text.size(); i += 2) {
    const char low = text[little ? i : i + 1];
    const char high = text[little ? i + 1 : i];
    out += high == '\0' ? low : '?';
  }
  return out;
}

std::string_view trimmed(std::string_view cell) {
  return text::trimmed(cell, around_cells);
}

struct cells {
  std::string_view host, key;
};

cells cells_of(std::string_view line) {
  const auto first = line.find_first_of(separators);
  if (first == std::string_view::npos)
    return {trimmed(line), {}};
  const auto rest = line.substr(first + 1);
  return {trimmed(line.substr(0, first)), trimmed(rest.substr(0, rest.find_first_of(separators)))};
}

bool is_heading(std::string_view key) {
  return key.size() < heading_bytes_max && std::any_of(key.begin(), key.end(), [](char c) {
           return (c >= 'g' && c <= 'z') || (c >= 'G' && c <= 'Z');
         });
}

result<listed_host> host_of(const cells& found, std::size_t line) {
  if (!is_host_name(found.host))
    return make_error(errc::invalid_argument,
                      "expected a host id, 1 to 128 of A-Z a-z 0-9 . _ -, in the first column");
  auto key = fingerprint_in(found.key);
  if (key)
    return listed_host{std::string(found.host), *std::move(key), line};
  const bool is_number = found.key.find("E+") != std::string_view::npos;
  return make_error(errc::invalid_argument,
                    is_number ? "the spreadsheet has made a number of the fingerprint: give that "
                                "column the format \"text\" and fill it in again"
                              : "expected the SHA-256 of an endorsement key, 64 hex digits, in the "
                                "second column");
}

/// Whose partner is another in an earlier line.
class pairs {
public:
  /// False: the very pair was there already.
  result<bool> add(const listed_host& one) {
    const auto [by_host, new_host] = hosts_.emplace(one.host, one);
    const auto [by_key, new_key] = keys_.emplace(one.ek_spki_sha256, one);
    if (by_host->second.ek_spki_sha256 != one.ek_spki_sha256)
      return make_error(errc::invalid_argument, "host " + one.host + " has another key in line " +
                                                    std::to_string(by_host->second.line));
    if (by_key->second.host != one.host)
      return make_error(errc::invalid_argument, "the key is that of host " + by_key->second.host +
                                                    " in line " +
                                                    std::to_string(by_key->second.line));
    return new_host;
  }

private:
  std::map<std::string, listed_host> hosts_, keys_;
};

} // namespace

result<std::vector<listed_host>> read_host_list(const std::string& file, std::string text) {
  text = plain(std::move(text));
  std::vector<listed_host> out;
  pairs known;
  std::size_t line = 0;
  bool may_be_heading = true;
  for (std::size_t at = 0; at < text.size();) {
    const auto end = std::min(text.find_first_of("\r\n", at), text.size());
    const auto found = cells_of(std::string_view(text).substr(at, end - at));
    at = end + (text.compare(end, 2, "\r\n") == 0 ? 2 : 1);
    ++line;
    const bool says_separator = line == 1 && found.host.starts_with("sep=");
    if ((found.host.empty() && found.key.empty()) || found.host.starts_with('#') || says_separator)
      continue;
    if (std::exchange(may_be_heading, false) && is_heading(found.key))
      continue;
    const auto in_line = [&](error e) {
      e.field = file + ":" + std::to_string(line);
      return e;
    };
    auto one = host_of(found, line);
    if (!one)
      return in_line(std::move(one).failure());
    const auto fresh = known.add(*one);
    if (!fresh)
      return in_line(fresh.failure());
    if (*fresh)
      out.push_back(*std::move(one));
  }
  if (out.empty())
    return field_error(errc::invalid_argument, file,
                       "expected lines with a host id and the SHA-256 of its endorsement key");
  return out;
}

} // namespace custos::cli
