#include "actors/audit/chain.hpp"

#include "adapters/json/json.hpp"
#include "adapters/json/quoted.hpp"
#include "messages/clock.hpp"

#include <array>
#include <charconv>
#include <limits>

namespace custos::audit {

namespace {

constexpr std::string_view line_start = R"({"sequence":)";
constexpr std::string_view previous_start = R"(,"previous":")";
constexpr std::string_view hash_start = R"(","hash":")";
constexpr std::string_view line_end = "\"}";
constexpr std::size_t hex_bytes = 64;

/// The value of each lower-case hexadecimal digit, and 0xFF for every other byte.
constexpr auto lower_hex_values = [] {
  constexpr std::string_view digits = "0123456789abcdef";
  std::array<std::uint8_t, 256> values{};
  values.fill(0xFF);
  for (std::size_t i = 0; i < digits.size(); ++i)
    values[static_cast<std::uint8_t>(digits[i])] = static_cast<std::uint8_t>(i);
  return values;
}();

/// Reads 64 digits. It allocates nothing, because a node calls it for every record that it copies.
result<crypto::sha256_digest> digest_of_hex(std::string_view text) {
  crypto::sha256_digest digest{};
  const auto* from = as_bytes(text).data();
  unsigned all = 0;
  for (auto& byte : digest) {
    const unsigned high = lower_hex_values[*from++];
    const unsigned low = lower_hex_values[*from++];
    all |= high | low;
    byte = static_cast<std::uint8_t>(high << 4U | low);
  }
  if (all > 0xFU)
    return corrupted("a hash is not written in lower-case hexadecimal digits");
  return digest;
}

} // namespace

std::string next_line(const audit_record& record, std::int64_t time, chain_head& head,
                      std::size_t detail_max) {
  std::string line;
  line.reserve(512);
  line += line_start;
  line += std::to_string(head.sequence + 1);
  line += R"(,"time":")" + timestamp(time) + '"';
  const auto member = [&line](std::string_view name, std::string_view text, std::size_t max) {
    line += ",\"";
    line += name;
    line += "\":";
    json::append_quoted(line, text, max);
  };
  member("actor", record.actor, field_bytes_max);
  member("remote", record.remote, field_bytes_max);
  member("action", record.action, field_bytes_max);
  member("object", record.object, field_bytes_max);
  member("outcome", record.outcome, field_bytes_max);
  member("detail", record.detail, detail_max);
  line += previous_start;
  line += crypto::hex(head.hash);
  line += '"';
  head.hash = crypto::sha256(as_bytes(line));
  ++head.sequence;
  line += hash_start.substr(1); // the quote is there already
  line += crypto::hex(head.hash);
  line += line_end;
  line += '\n';
  return line;
}

result<chain_link> read_line(std::string_view line) {
  constexpr std::size_t tail = hash_start.size() + hex_bytes + line_end.size();
  constexpr std::size_t whole_tail = previous_start.size() + hex_bytes + tail;
  if (line.size() < line_start.size() + 1 + whole_tail || line.size() > line_bytes_max)
    return corrupted("the line is too short or too long for a record");
  const auto end = line.substr(line.size() - whole_tail);
  if (!line.starts_with(line_start) || !end.starts_with(previous_start) ||
      end.substr(previous_start.size() + hex_bytes, hash_start.size()) != hash_start ||
      !end.ends_with(line_end))
    return corrupted("the line does not have the form of a record");
  chain_link link;
  CUSTOS_TRY(link.previous, digest_of_hex(end.substr(previous_start.size(), hex_bytes)));
  CUSTOS_TRY(link.head.hash,
             digest_of_hex(end.substr(end.size() - line_end.size() - hex_bytes, hex_bytes)));
  link.head.sequence = sequence_of(line);
  if (link.head.sequence == 0)
    return corrupted("the line has no sequence number");
  // The hash covers everything up to, not including, the comma in front of "hash".
  const auto covered = line.substr(0, line.size() - tail + 1);
  if (crypto::sha256(as_bytes(covered)) != link.head.hash)
    return corrupted("the hash is not that of the line: it was changed");
  return link;
}

std::uint64_t sequence_of(std::string_view line) {
  if (!line.starts_with(line_start))
    return 0;
  line.remove_prefix(line_start.size());
  std::uint64_t number = 0;
  const auto* const end = line.data() + line.size();
  const auto [stop, failed] = std::from_chars(line.data(), end, number);
  return failed == std::errc{} && stop != end && *stop == ',' && line.front() != '0' ? number : 0;
}

result<logged_record> record_of(std::string_view line) {
  const auto read = [line]() -> result<logged_record> {
    // What is cut ends in "...", and every octet that is not UTF-8 has become three.
    constexpr std::size_t text_max = 3 * (field_bytes_max + 3);
    CUSTOS_TRY(auto members, json::parse_object(line, line_bytes_max));
    logged_record out;
    CUSTOS_TRY(const auto number,
               members.integer("sequence", 1, std::numeric_limits<std::int64_t>::max()));
    out.sequence = static_cast<std::uint64_t>(number);
    CUSTOS_TRY(out.time, members.string("time", 32));
    CUSTOS_TRY(out.record.actor, members.string("actor", text_max));
    CUSTOS_TRY(out.record.remote, members.string("remote", text_max));
    CUSTOS_TRY(out.record.action, members.string("action", text_max));
    CUSTOS_TRY(out.record.object, members.string("object", text_max));
    CUSTOS_TRY(out.record.outcome, members.string("outcome", text_max));
    CUSTOS_TRY(out.record.detail, members.string("detail", line_bytes_max));
    CUSTOS_CHECK(members.string("previous", hex_bytes));
    CUSTOS_CHECK(members.string("hash", hex_bytes));
    CUSTOS_CHECK(members.finish());
    return out;
  };
  auto record = read();
  if (!record)
    return corrupted("the line is no record: " + record.failure().message);
  return record;
}

} // namespace custos::audit
