#pragma once
// Reading the log by pages, as it is written: for those who look at it through the API. Files are
// never read whole. Blocking; any number of readers beside the one who writes.

#include "messages/error.hpp"

#include <cstdint>
#include <filesystem>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace custos::audit {

inline constexpr std::size_t page_records_max = 1000;
inline constexpr std::size_t page_records_usual = 100;
/// Octets of records in one page (the last one may exceed it), and octets looked through for it.
inline constexpr std::size_t page_bytes_max = 1U << 20U;
inline constexpr std::size_t page_search_bytes_max = 64U << 20U;

/// Which records. Texts are compared as a whole; one that ends in '*' with the beginning.
struct record_query {
  std::uint64_t after = 0; ///< number of a record
  std::size_t limit = page_records_usual;
  std::string actor = {}, action = {}, outcome = {}; ///< empty: any
  std::string since = {}, until = {}; ///< "2026-01-31T12:00:00Z", until not included; empty: any
};
/// Of a URL: after, limit, actor, action, outcome, since, until; times also as a day. Errors name
/// the parameter.
result<record_query> query_of(const std::map<std::string, std::string, std::less<>>& given);
/// The same back, from '?' on.
std::string text_of(const record_query& query);

struct record_page {
  std::vector<std::string> lines; ///< as they are in the file, without line feed
  std::uint64_t next = 0;         ///< `after` of the page that follows
  bool more = false;              ///< there is one already
  std::uint64_t last = 0;         ///< number of the last record on disk
};

/// Records up to number `through`: those that are on disk for good.
result<record_page> read_page(const std::filesystem::path& directory, const record_query& query,
                              std::uint64_t through);
/// Number of the last finished record in the files: of a log that nobody writes.
result<std::uint64_t> last_record(const std::filesystem::path& directory);
/// The newest checkpoint (a JWS); empty if there is none.
result<std::string> newest_checkpoint(const std::filesystem::path& directory);

/// {"records":[...],"next":N,"more":bool,"last":N}, each record on a line of its own, octet for
/// octet as it was written: its hash can be checked.
std::string document_of(const record_page& page);
/// The same back. Error: malformed.
result<record_page> page_of(std::string_view document);

} // namespace custos::audit
