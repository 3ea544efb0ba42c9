#include "messages/protocol/era/era_memory.hpp"

#include "adapters/files/files.hpp"
#include "adapters/text/strings.hpp"

#include <algorithm>
#include <sstream>

namespace custos::protocol {

namespace {

constexpr std::size_t remembered_eras_max = 32;
/// Each start of a node makes another signature.
constexpr std::size_t verified_proofs_max = 256;
constexpr std::size_t era_file_bytes_max = 128U << 10U;

/// Returns whether `known` is the same era, and lacks nothing that `other` has.
bool covers_era(const signed_era& known, const signed_era& other) {
  return known.signer == other.signer && known.id == other.id &&
         known.facts.number >= other.facts.number &&
         std::ranges::all_of(other.facts.ended,
                             [&known](const auto& id) { return known.facts.has_ended(id); });
}

} // namespace

era_memory::era_memory(std::filesystem::path file, complaint complain)
    : file_(std::move(file)), complain_(std::move(complain)) {
  if (const auto loaded = load(); !loaded && complain_)
    complain_(loaded.failure());
}

result<void> era_memory::load() {
  if (std::error_code unreadable; file_.empty() || !std::filesystem::exists(file_, unreadable))
    return {};
  CUSTOS_TRY(const auto text, files::read_text_file(file_, era_file_bytes_max));
  result<void> out;
  std::istringstream lines(text);
  for (std::string line; lines >> line;)
    if (auto era = parse_era(line); era && has_valid_signature(*era))
      keep(verified_[line] = std::make_shared<const signed_era>(*std::move(era)));
    else
      out = field_error(errc::corrupted, file_, "a line is no proof of an era, and is ignored");
  return out;
}

result<void> era_memory::store() const {
  if (file_.empty())
    return {};
  std::string text;
  for (const auto& one : eras_)
    text.append(one->proof).append("\n");
  return files::replace_file(file_, as_bytes(text), 0644);
}

bool era_memory::keep(const era_ptr& era) {
  if (std::ranges::any_of(eras_, [&era](const auto& one) { return covers_era(*one, *era); }))
    return false;
  std::erase_if(eras_, [&era](const auto& one) { return covers_era(*era, *one); });
  eras_.push_back(era);
  if (eras_.size() > remembered_eras_max) {
    const auto ended = std::ranges::find_if(
        eras_, [this](const auto& one) { return find_successor(one->signer, one->id) != nullptr; });
    eras_.erase(ended == eras_.end() ? eras_.begin() : ended);
  }
  update_request_header();
  ++changes_;
  return true;
}

void era_memory::update_request_header() {
  std::vector<std::string> proofs;
  for (auto at = eras_.rbegin(); at != eras_.rend(); ++at) {
    const auto& one = **at;
    const bool has_rival = std::ranges::any_of(eras_, [&one](const auto& other) {
      return other->signer == one.signer && other->id != one.id;
    });
    // If two eras have ended each other, the servers of both must stop.
    const auto successor = find_successor(one.signer, one.id);
    if ((has_rival || !one.facts.ended.empty()) && proofs.size() < era_proofs_in_header_max &&
        (!successor || one.facts.has_ended(successor->id)))
      proofs.push_back(one.proof);
  }
  request_header_ = text::joined(proofs, ",");
}

era_ptr era_memory::learn_one(std::string_view proof, const filter& is_wanted) {
  {
    const std::lock_guard guard(mutex_);
    if (const auto found = verified_.find(proof); found != verified_.end())
      return found->second;
  }
  auto read = parse_era(proof);
  if (!read || (is_wanted && !is_wanted(*read)) || !has_valid_signature(*read))
    return nullptr;
  auto era = std::make_shared<const signed_era>(*std::move(read));
  const std::lock_guard guard(mutex_);
  if (verified_.size() >= verified_proofs_max)
    verified_.clear();
  verified_[era->proof] = era;
  if (keep(era))
    if (const auto stored = store(); !stored && complain_)
      complain_(stored.failure());
  return era;
}

era_ptr era_memory::learn(std::string_view header, const filter& is_wanted) {
  era_ptr first;
  for (std::size_t i = 0; i < era_proofs_in_header_max && !header.empty(); ++i) {
    const auto proof = header.substr(0, header.find(','));
    header.remove_prefix(std::min(header.size(), proof.size() + 1));
    auto era = learn_one(proof, is_wanted);
    if (i == 0)
      first = std::move(era);
  }
  return first;
}

result<void> era_memory::add(signed_era era) {
  const std::lock_guard guard(mutex_);
  keep(std::make_shared<const signed_era>(std::move(era)));
  return store();
}

std::vector<era_ptr> era_memory::all() const {
  const std::lock_guard guard(mutex_);
  return eras_;
}

era_ptr era_memory::find_successor(std::string_view signer, std::string_view id) const {
  const auto found = std::find_if(eras_.rbegin(), eras_.rend(), [&](const auto& one) {
    return one->facts.has_ended(id) && one->signer == signer;
  });
  return found == eras_.rend() ? nullptr : *found;
}

era_ptr era_memory::successor_of(std::string_view signer, std::string_view id) const {
  const std::lock_guard guard(mutex_);
  return find_successor(signer, id);
}

era_facts era_memory::facts_of(std::string_view id) const {
  era_facts out;
  for (const auto& one : all())
    if (one->id == id)
      out.merge(one->facts);
  return out;
}

std::string era_memory::request_header() const {
  const std::lock_guard guard(mutex_);
  return request_header_;
}

} // namespace custos::protocol
