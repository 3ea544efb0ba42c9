#include "adapters/debian/control.hpp"

#include "adapters/crypto/crypto.hpp"
#include "adapters/text/characters.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/text/strings.hpp"

#include <chrono>

namespace custos::debian {

namespace {

constexpr std::string_view blanks = " \t\r\n";

/// Removes the text up to the first of the separators from `rest`, and returns it.
std::string_view take_until(std::string_view& rest, std::string_view separators) {
  const auto end =
      separators.size() == 1 ? rest.find(separators[0]) : rest.find_first_of(separators);
  const auto out = rest.substr(0, end);
  rest.remove_prefix(std::min(out.size() + 1, rest.size()));
  return out;
}

std::string_view take_word(std::string_view& rest) {
  rest = text::trimmed(rest, blanks);
  return take_until(rest, blanks);
}

std::optional<listed_file> file_of(std::string_view hex, std::string_view size) {
  listed_file out;
  const auto digest = crypto::from_hex(hex.substr(0, 4 * out.digest.size()));
  const auto bytes_count = text::number_of<std::uint64_t>(size);
  if (!digest || digest->size() != out.digest.size() || !bytes_count)
    return std::nullopt;
  std::ranges::copy(*digest, out.digest.begin());
  out.size = *bytes_count;
  return out;
}

/// Reads a date such as "Sat, 07 Sep 2024 09:44:20 UTC". Like apt, it accepts no other zone.
result<std::int64_t> read_date(const char* field, std::string_view value) {
  constexpr std::string_view months = "JanFebMarAprMayJunJulAugSepOctNovDec";
  auto rest = value.substr(value.find(',') + 1);
  const auto day = text::number_of<std::uint8_t>(take_word(rest));
  const auto name = take_word(rest);
  const auto month = name.size() == 3 ? months.find(name) : months.npos;
  const auto year = text::number_of<std::int16_t>(take_word(rest));
  auto time = take_word(rest);
  std::int64_t seconds = 0;
  bool has_time = true;
  for (int i = 0; i < 3; ++i) {
    const auto part = text::number_of<std::uint8_t>(take_until(time, ":"));
    has_time = has_time && part && *part <= 60;
    seconds = seconds * 60 + part.value_or(0);
  }
  const auto zone = take_word(rest);
  const std::chrono::year_month_day date{
      std::chrono::year(year.value_or(0)),
      std::chrono::month(
          month % 3 == 0 && month < months.size() ? static_cast<unsigned>(month / 3 + 1) : 0),
      std::chrono::day(day.value_or(0))};
  if (!has_time || year < 1970 || !date.ok() ||
      (zone != "UTC" && zone != "GMT" && zone != "Z" && zone != "+0000" && zone != "-0000"))
    return make_error(errc::malformed, std::string("the index has the ") + field + " \"" +
                                           text::printable(value, 64) +
                                           "\", which is no time in UTC");
  return std::chrono::sys_seconds(std::chrono::sys_days(date)).time_since_epoch().count() + seconds;
}

} // namespace

std::string_view take_paragraph(std::string_view& rest) {
  rest.remove_prefix(std::min(rest.find_first_not_of(blanks), rest.size()));
  const auto all = rest;
  std::size_t size = 0;
  while (!text::trimmed(take_until(rest, "\n"), blanks).empty())
    size = all.size() - rest.size();
  return all.substr(0, size);
}

std::string_view field_of(std::string_view paragraph, std::string_view name) {
  const auto is_same = [](char a, char b) { return text::lower_case(a) == text::lower_case(b); };
  for (auto rest = paragraph; !rest.empty(); take_until(rest, "\n")) {
    if (rest.size() <= name.size() || rest[name.size()] != ':' ||
        !std::ranges::equal(rest.substr(0, name.size()), name, is_same))
      continue;
    const auto value = rest.substr(name.size() + 1);
    take_until(rest, "\n");
    while (rest.starts_with(' ') || rest.starts_with('\t'))
      take_until(rest, "\n");
    return text::trimmed(value.substr(0, value.size() - rest.size()), blanks);
  }
  return {};
}

std::string full_name_in(std::string_view paragraph) {
  std::string out(field_of(paragraph, "Package"));
  for (const auto* const name : {"Version", "Architecture"})
    out.append(" ").append(field_of(paragraph, name));
  return out;
}

std::optional<listed_file> file_in(std::string_view paragraph) {
  return file_of(field_of(paragraph, "SHA256"), field_of(paragraph, "Size"));
}

std::vector<listed_file> files_in_index(std::string_view packages) {
  std::vector<listed_file> out;
  while (!packages.empty())
    if (const auto file = file_in(take_paragraph(packages)))
      out.push_back(*file);
  std::ranges::sort(out, {}, &listed_file::digest);
  out.shrink_to_fit();
  return out;
}

result<release> read_release(std::string_view text) {
  const auto fields = take_paragraph(text);
  release out;
  out.origin = field_of(fields, "Origin");
  out.codename = field_of(fields, field_of(fields, "Codename").empty() ? "Suite" : "Codename");
  if (out.codename.empty())
    return make_error(errc::malformed, "the index has neither a Codename nor a Suite");
  CUSTOS_TRY(out.date, read_date("Date", field_of(fields, "Date")));
  if (const auto end = field_of(fields, "Valid-Until"); !end.empty()) {
    CUSTOS_TRY(out.valid_until, read_date("Valid-Until", end));
  }
  for (auto lines = field_of(fields, "SHA256"); !lines.empty();) {
    auto line = take_until(lines, "\n");
    const auto digest = take_word(line);
    const auto file = file_of(digest, take_word(line));
    if (const auto path = take_word(line); file && path.substr(path.rfind('/') + 1) == "Packages")
      out.indexes.push_back(*file);
  }
  return out;
}

} // namespace custos::debian
