#include "actors/audit/site_export.hpp"

#include "actors/audit/log_files.hpp"
#include "adapters/json/json.hpp"
#include "adapters/json/quoted.hpp"

namespace custos::audit {

namespace {

constexpr std::string_view heading_start = R"({"log":)";

class export_reader {
public:
  explicit export_reader(const verify_demands& demands) : demands_(demands) {}

  result<void> take(std::string_view line) {
    const auto where = [this] { return "line " + std::to_string(line_number_) + ": "; };
    ++line_number_;
    if (!line.starts_with(heading_start)) {
      if (chains_.empty())
        return corrupted(where() + "expected the name of a log");
      if (const auto followed = check_ ? check_->follow(line) : result<void>(); !followed) {
        chains_.back().outcome = corrupted(where() + followed.failure().message);
        check_.reset();
      }
      return {};
    }
    auto members = json::parse_object(line, line_bytes_max);
    const auto log = members ? members->string("log", field_bytes_max) : members.failure();
    if (!log)
      return corrupted(where() + log.failure().message);
    if (chains_.size() == exported_chains_max)
      return make_error(errc::too_large, where() + "an export has at most " +
                                             std::to_string(exported_chains_max) + " chains");
    end_chain();
    chains_.push_back({*log, chain_summary{}});
    check_.emplace(std::nullopt, demands_);
    return {};
  }

  std::vector<exported_chain> finish() {
    end_chain();
    return std::move(chains_);
  }

private:
  void end_chain() {
    if (check_)
      chains_.back().outcome = check_->end();
  }

  const verify_demands& demands_;
  std::vector<exported_chain> chains_;
  std::optional<verification> check_; ///< It is empty after the current chain has failed.
  std::uint64_t line_number_ = 0;
};

} // namespace

std::string export_heading(std::string_view log) {
  std::string out(heading_start);
  json::append_quoted(out, log, field_bytes_max);
  return out + "}\n";
}

bool is_site_export(const std::filesystem::path& file) {
  if (std::error_code unreadable; !std::filesystem::is_regular_file(file, unreadable))
    return false;
  const auto fd = open_for_reading(file);
  const auto start = fd ? read_at(*fd, 0, heading_start.size(), file) : fd.failure();
  return start && *start == heading_start;
}

result<std::vector<exported_chain>> verify_site_export(const std::filesystem::path& file,
                                                       const verify_demands& demands) {
  CUSTOS_TRY(const auto fd, open_for_reading(file));
  export_reader reader(demands);
  for (std::uint64_t offset = 0;;) {
    CUSTOS_TRY(const auto chunk, read_at(fd, offset, chunk_bytes, file));
    if (chunk.empty())
      return reader.finish();
    std::size_t begin = 0;
    for (std::size_t end = 0; (end = chunk.find('\n', begin)) != std::string::npos; begin = end + 1)
      CUSTOS_CHECK(reader.take(std::string_view(chunk).substr(begin, end - begin)));
    if (begin == 0)
      return corrupted(file.string() + " has a line that is too long or not finished");
    offset += begin;
  }
}

} // namespace custos::audit
