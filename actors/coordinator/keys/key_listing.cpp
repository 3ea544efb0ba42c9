#include "actors/coordinator/keys/key_listing.hpp"

#include <algorithm>

namespace custos::coordinator {

using keyprovider::listed_entry;
using keyprovider::register_page;

namespace {

void add_warning_once(std::vector<std::string>& warnings, std::string warning) {
  if (std::ranges::find(warnings, warning) == warnings.end())
    warnings.push_back(std::move(warning));
}

void join_listed_entry(listed_entry& into, listed_entry other) {
  if (other.entry.used_ms > into.entry.used_ms) {
    into.owner = std::move(other.owner);
    into.current = other.current;
  }
  merge(into.entry, other.entry);
  merge(into.history, other.history);
}

std::string timestamp_of_ms(std::int64_t unix_ms) {
  return timestamp(unix_ms / 1000);
}

/// Returns nullopt if the node did not answer with a page.
std::optional<register_page> register_page_in(const target_outcome& outcome) {
  const auto answer = answered_object(outcome);
  if (!answer || !answer->contains("entries"))
    return std::nullopt;
  return protocol::decode<register_page>(*answer);
}

} // namespace

async<register_page> read_key_page(cluster_nodes nodes, keyprovider::register_query query) {
  nodes.wait_at_most(register_patience);
  const http::call call{"GET", keyprovider::register_path + text_of(query)};
  const auto outcomes = co_await nodes.ask_all(call);
  std::vector<register_page> pages;
  std::vector<std::string> warnings;
  bool are_all_old = !outcomes.empty();
  for (const auto& outcome : outcomes) {
    are_all_old = are_all_old && outcome.status == 404;
    if (auto page = register_page_in(outcome)) {
      pages.push_back(*std::move(page));
      continue;
    }
    warnings.push_back("node " + outcome.target +
                       (outcome.status == 404
                            ? " has no register until it is upgraded, so keys may be missing"
                            : " did not answer, so its newest keys may be missing"));
  }
  if (are_all_old)
    co_return make_error(errc::unsupported, "no node has a register of keys: upgrade the nodes");
  if (pages.empty())
    co_return failure_of(outcomes).value_or(
        make_error(errc::unavailable, "no node has answered with its register of keys"));
  auto out = join_register_pages(std::move(pages), query.limit);
  out.warnings.insert(out.warnings.end(), warnings.begin(), warnings.end());
  co_return out;
}

register_page join_register_pages(std::vector<register_page> pages, std::size_t limit) {
  register_page out;
  std::map<std::string, listed_entry> joined;
  std::optional<std::string> end; // After this position, some node has not listed its entries yet.
  for (auto& page : pages) {
    if (page.more && !page.entries.empty()) {
      auto last = page.entries.back().entry.position();
      if (!end || last < *end)
        end = std::move(last);
    }
    if (page.total > out.total) {
      out.total = page.total;
      out.kinds = std::move(page.kinds);
      out.revoked = page.revoked;
    }
    for (auto& warning : page.warnings)
      add_warning_once(out.warnings, std::move(warning));
    for (auto& listed : page.entries) {
      const auto [place, is_new] = joined.try_emplace(listed.entry.position());
      if (is_new)
        place->second = std::move(listed);
      else
        join_listed_entry(place->second, std::move(listed));
    }
  }
  // Two hosts may have used one key at different nodes, which have not exchanged that yet.
  std::map<std::string, keyprovider::key_history> histories;
  for (const auto& [position, listed] : joined)
    merge(histories[listed.entry.id], listed.history);
  for (auto& [position, listed] : joined) {
    listed.history = histories[listed.entry.id];
    if (out.entries.size() < limit && (!end || position <= *end))
      out.entries.push_back(std::move(listed));
  }
  out.more = end || out.entries.size() < joined.size();
  out.total = std::max(out.total, static_cast<std::int64_t>(joined.size()));
  return out;
}

protocol::key_row_revocation
shown_key_revocation(const keyprovider::listed_revocation& revocation) {
  return {timestamp(revocation.since), revocation.by, revocation.reason};
}

protocol::key_row shown_key_entry(const listed_entry& listed) {
  const auto& e = listed.entry;
  protocol::key_row out;
  out.id = e.id;
  out.host = e.host;
  out.kind = e.shown_kind();
  out.name = e.name;
  out.device = e.device;
  out.file = e.file;
  out.owner = listed.owner;
  out.owner_id = e.owner_id;
  out.provider = e.provider;
  out.primary_key = e.primary_key;
  out.current = listed.current;
  if (listed.history.made_ms != 0) {
    out.made = timestamp_of_ms(listed.history.made_ms);
    out.made_by = listed.history.made_by;
  }
  if (listed.history.opened_ms != 0) {
    out.last_opened = timestamp_of_ms(listed.history.opened_ms);
    out.last_opened_by = listed.history.opened_by;
  }
  if (e.opened_ms != 0)
    out.opened_here = timestamp_of_ms(e.opened_ms);
  out.last_seen = timestamp_of_ms(e.seen_ms);
  if (e.is_given_up())
    out.given_up = timestamp_of_ms(e.given_up_ms);
  if (listed.revoked)
    out.revoked = shown_key_revocation(*listed.revoked);
  if (!e.ciphertext.empty()) {
    out.ciphertext = e.ciphertext;
    out.context = e.context;
    out.ciphertext_primary_key = e.ciphertext_primary_key;
  }
  return out;
}

async<key_listing> all_key_entries(cluster_nodes nodes, keyprovider::register_query filter) {
  key_listing out;
  filter.limit = keyprovider::register_page_entries_max;
  for (;;) {
    CUSTOS_CO_TRY(auto page, co_await read_key_page(nodes, filter));
    for (const auto& listed : page.entries)
      out.entries.emplace_back(protocol::encode(shown_key_entry(listed)));
    for (auto& warning : page.warnings)
      add_warning_once(out.warnings, std::move(warning));
    if (!page.more || page.entries.empty() || page.entries.back().entry.position() <= filter.after)
      co_return out;
    filter.after = page.entries.back().entry.position();
  }
}

} // namespace custos::coordinator
