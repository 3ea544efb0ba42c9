// Pages of audit logs as a server answers them, and the lines and checkpoints in files that
// somebody may have written. The first octet chooses which.

#include "actors/audit/changes/reversal.hpp"
#include "actors/audit/changes/sentences.hpp"
#include "actors/audit/reading.hpp"
#include "actors/audit/site/site_query.hpp"
#include "actors/audit/verification.hpp"
#include "adapters/text/printable.hpp"

#include <cstdlib>

namespace {

using namespace custos;

void require(bool holds) {
  if (!holds)
    std::abort();
}

void on_page(std::string_view text) {
  const auto page = audit::page_of(text);
  if (!page)
    return;
  // What was read is written again the same, but for the end.
  const auto again = audit::page_of(audit::document_of(*page));
  require(again && again->lines == page->lines && again->next == page->next);
}

void on_record(const audit::logged_record& logged) {
  for (const auto* const node : {"", "n1"}) {
    const auto change = audit::change_of(node, logged);
    for (const auto& shown :
         {audit::sentence_of(change, logged.record), audit::reverse_command(change)})
      require(text::printable(shown) == shown);
  }
}

void on_cursor(std::string_view text) {
  if (const auto cursor = audit::site_cursor_of(text)) {
    const auto again = audit::site_cursor_of(audit::text_of(*cursor));
    require(again && *again == *cursor);
  }
}

void on_lines(std::string_view text) {
  audit::verify_demands demands;
  demands.checkpoints = true;
  audit::verification check({}, demands);
  std::uint64_t last = 0;
  while (!text.empty()) {
    const auto feed = text.find('\n');
    const auto line = text.substr(0, feed);
    text.remove_prefix(feed == std::string_view::npos ? text.size() : feed + 1);
    const auto logged = audit::record_of(line);
    const auto link = audit::read_line(line);
    if (logged)
      on_record(*logged);
    if (link && logged)
      require(logged->sequence == link->head.sequence);
    if (!check.follow(line))
      return;
    require(link.ok() && link->head.sequence > last);
    last = link->head.sequence;
  }
  const auto found = check.end();
  require(!found || found->last.sequence == last);
}

void on_checkpoint(std::string_view text) {
  const auto read = audit::read_checkpoint(text);
  if (read)
    require(!read->certificates.empty() && read->jws == text);
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0)
    return 0;
  const auto text = as_text({data + 1, size - 1});
  switch (data[0] % 3) {
  case 0:
    on_page(text);
    on_cursor(text);
    break;
  case 1:
    on_lines(text);
    break;
  default:
    on_checkpoint(text);
  }
  return 0;
}
