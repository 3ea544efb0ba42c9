#include "bench/load/result.hpp"

#include "adapters/json/json.hpp"
#include "adapters/json/quoted.hpp"

#include <boost/json.hpp>
#include <cmath>

namespace custos::load {

namespace {

constexpr std::size_t document_bytes_max = 64U << 20U; // more than a day of seconds
constexpr std::int64_t whole_max = INT64_MAX / 2;

/// Text that people will see in a terminal: no control characters, neither ASCII's nor, as UTF-8
/// writes them, those from U+0080 to U+009F.
bool is_harmless(std::string_view text) {
  for (std::size_t i = 0; i < text.size(); ++i) {
    const auto c = static_cast<unsigned char>(text[i]);
    const auto next = i + 1 < text.size() ? static_cast<unsigned char>(text[i + 1]) : 0U;
    if (c < 0x20 || c == 0x7F || (c == 0xC2 && next < 0xA0))
      return false;
  }
  return true;
}

/// A value and where it is, for errors that name it. The reader of adapters/json knows neither
/// numbers with decimals nor arrays in arrays.
class field {
public:
  field(const boost::json::value& v, std::string path) : value_(&v), path_(std::move(path)) {}

  [[nodiscard]] error expected(const std::string& what) const {
    return field_error(errc::invalid_argument, path_, "expected " + what);
  }
  /// A member of an object.
  [[nodiscard]] result<field> at(std::string_view name) const {
    if (!value_->is_object())
      return expected("an object");
    const auto path = path_ + "/" + std::string(name);
    const auto* const found = value_->get_object().if_contains(name);
    if (found == nullptr)
      return field_error(errc::invalid_argument, path, "expected a value; it is missing");
    return field(*found, path);
  }
  [[nodiscard]] result<std::vector<field>> elements() const {
    if (!value_->is_array())
      return expected("an array");
    std::vector<field> out;
    for (const auto& v : value_->get_array())
      out.emplace_back(v, path_ + "/" + std::to_string(out.size()));
    return out;
  }
  /// Names of an object that has a member for each thing counted or chosen.
  [[nodiscard]] result<std::vector<std::string>> names() const {
    if (!value_->is_object())
      return expected("an object");
    std::vector<std::string> out;
    for (const auto& member : value_->get_object()) {
      out.emplace_back(member.key());
      if (!json::is_plain(out.back()))
        return expected("names of printable ASCII without quote and backslash");
    }
    return out;
  }
  [[nodiscard]] result<std::string> text() const {
    if (!value_->is_string() || !is_harmless(value_->get_string()))
      return expected("text without control characters");
    return std::string(value_->get_string());
  }
  [[nodiscard]] result<std::int64_t> whole(std::int64_t min, std::int64_t max) const {
    if (!value_->is_int64() || value_->get_int64() < min || value_->get_int64() > max)
      return expected("an integer from " + std::to_string(min) + " to " + std::to_string(max));
    return value_->get_int64();
  }
  /// No figure of a run is negative.
  [[nodiscard]] result<double> number() const {
    boost::system::error_code failed;
    const auto n = value_->to_number<double>(failed);
    if (failed || !std::isfinite(n) || n < 0)
      return expected("a number from 0");
    return n;
  }
  [[nodiscard]] result<bool> flag() const {
    if (!value_->is_bool())
      return expected("true or false");
    return value_->get_bool();
  }
  /// The same for what may be null or missing.
  [[nodiscard]] result<std::optional<double>> number_if_any(std::string_view name) const {
    const auto* const found = value_->get_object().if_contains(name);
    if (found == nullptr || found->is_null())
      return std::optional<double>{};
    CUSTOS_TRY(const auto n, field(*found, path_ + "/" + std::string(name)).number());
    return std::optional<double>{n};
  }

private:
  const boost::json::value* value_;
  std::string path_;
};

result<std::string> text_at(const field& from, std::string_view name) {
  CUSTOS_TRY(const auto f, from.at(name));
  return f.text();
}
result<std::int64_t> whole_at(const field& from, std::string_view name) {
  CUSTOS_TRY(const auto f, from.at(name));
  return f.whole(0, whole_max);
}
result<double> number_at(const field& from, std::string_view name) {
  CUSTOS_TRY(const auto f, from.at(name));
  return f.number();
}

/// Every element of an array member.
template <class T>
result<std::vector<T>> each_at(const field& from, std::string_view name,
                               result<T> (*read)(const field&)) {
  CUSTOS_TRY(const auto list, from.at(name));
  CUSTOS_TRY(const auto items, list.elements());
  std::vector<T> out;
  out.reserve(items.size());
  for (const auto& item : items) {
    CUSTOS_TRY(auto element, read(item));
    out.push_back(std::move(element));
  }
  return out;
}

result<histogram::bucket> read_bucket(const field& from) {
  CUSTOS_TRY(const auto pair, from.elements());
  if (pair.size() != 2)
    return from.expected("a latency in microseconds and a count");
  CUSTOS_TRY(const auto bound, pair[0].whole(1, histogram::longest.count()));
  CUSTOS_TRY(const auto count, pair[1].whole(1, whole_max));
  return histogram::bucket{histogram::duration{bound}, static_cast<std::uint64_t>(count)};
}

result<tally> read_operation(const field& from) {
  tally out;
  CUSTOS_TRY(const auto buckets, each_at(from, "histogram", read_bucket));
  auto latency = histogram::of(buckets);
  if (!latency) {
    CUSTOS_TRY(const auto at, from.at("histogram"));
    return at.expected(latency.failure().message.substr(std::string_view("expected ").size()));
  }
  out.latency = *std::move(latency);
  // The other figures follow from the histogram; the count tells whether it is whole.
  CUSTOS_TRY(const auto count, from.at("count"));
  const auto sum = static_cast<std::int64_t>(out.latency.count());
  if (const auto stated = count.whole(0, whole_max); !stated || *stated != sum)
    return count.expected(std::to_string(sum) + ", the sum of the histogram");
  CUSTOS_TRY(const auto errors, from.at("errors"));
  CUSTOS_TRY(const auto reasons, errors.names());
  for (const auto& reason : reasons) {
    CUSTOS_TRY(const auto n, whole_at(errors, reason));
    out.errors[reason] = static_cast<std::uint64_t>(n);
  }
  return out;
}

result<server_result> read_server(const field& from) {
  server_result out;
  CUSTOS_TRY(out.pid, whole_at(from, "pid"));
  CUSTOS_TRY(out.cpu_seconds, number_at(from, "cpu_seconds"));
  CUSTOS_TRY(const auto resident, from.at("resident_kib"));
  CUSTOS_TRY(out.resident_kib.begin, whole_at(resident, "begin"));
  CUSTOS_TRY(out.resident_kib.end, whole_at(resident, "end"));
  CUSTOS_TRY(out.resident_kib.max, whole_at(resident, "max"));
  CUSTOS_TRY(const auto ended, from.at("ended"));
  CUSTOS_TRY(out.ended, ended.flag());
  return out;
}

result<second_result> read_second(const field& from) {
  second_result out;
  CUSTOS_TRY(out.second, number_at(from, "second"));
  CUSTOS_TRY(out.per_second, number_at(from, "per_second"));
  CUSTOS_TRY(out.errors, whole_at(from, "errors"));
  CUSTOS_TRY(out.p50_ms, number_at(from, "p50_ms"));
  CUSTOS_TRY(out.p99_ms, number_at(from, "p99_ms"));
  CUSTOS_TRY(out.max_ms, number_at(from, "max_ms"));
  CUSTOS_TRY(out.server_cpu, from.number_if_any("server_cpu"));
  CUSTOS_TRY(out.server_resident_mib, from.number_if_any("server_resident_mib"));
  return out;
}

/// What was asked for: the members beside the figures.
result<run_result> read_about(const field& from) {
  run_result out;
  CUSTOS_TRY(const auto program, from.at("program"));
  if (const auto name = program.text(); !name || *name != "custos-load")
    return program.expected("custos-load, whose results these are");
  CUSTOS_TRY(out.version, text_at(from, "version"));
  CUSTOS_TRY(out.mix, text_at(from, "mix"));
  CUSTOS_TRY(const auto loop, from.at("loop"));
  const auto kind = loop.text();
  if (!kind || (*kind != "open" && *kind != "closed"))
    return loop.expected("open or closed");
  out.loop = *kind == "open" ? loop_kind::open : loop_kind::closed;
  CUSTOS_TRY(out.began, text_at(from, "began"));
  CUSTOS_TRY(out.seconds, number_at(from, "seconds"));
  CUSTOS_TRY(out.targets,
             each_at<std::string>(from, "targets", [](const field& f) { return f.text(); }));
  CUSTOS_TRY(out.hosts, whole_at(from, "hosts"));
  CUSTOS_TRY(out.rate, from.number_if_any("rate"));
  CUSTOS_TRY(const auto options, from.at("options"));
  CUSTOS_TRY(const auto names, options.names());
  for (const auto& name : names) {
    CUSTOS_TRY(out.options[name], text_at(options, name));
  }
  return out;
}

} // namespace

result<run_result> from_json(std::string_view text) {
  CUSTOS_TRY(const auto document, json::parse_any(text, document_bytes_max));
  const field root(document, "");
  CUSTOS_TRY(auto out, read_about(root));
  CUSTOS_TRY(const auto operations, root.at("operations"));
  CUSTOS_TRY(const auto names, operations.names());
  for (const auto& name : names) {
    CUSTOS_TRY(const auto of, operations.at(name));
    CUSTOS_TRY(out.operations[name], read_operation(of));
  }
  CUSTOS_TRY(const auto client, root.at("client"));
  CUSTOS_TRY(out.client_cores, whole_at(client, "cores"));
  CUSTOS_TRY(out.client_cpu_seconds, number_at(client, "cpu_seconds"));
  CUSTOS_TRY(out.servers, each_at(root, "servers", read_server));
  CUSTOS_TRY(out.series, each_at(root, "series", read_second));
  return out;
}

} // namespace custos::load
