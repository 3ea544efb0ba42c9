#include "messages/protocol/keyprovider/register/entry_batch.hpp"

#include <algorithm>
#include <charconv>

namespace custos::keyprovider {

namespace {

/// Takes values from the front of a text. Each function returns false for what document_of() would
/// not have written, and also for escapes and for characters outside of ASCII.
class entry_scanner {
public:
  explicit entry_scanner(std::string_view text) : rest_(text) {}

  [[nodiscard]] std::string_view rest() const { return rest_; }

  bool skip(std::string_view expected) {
    if (!rest_.starts_with(expected))
      return false;
    rest_.remove_prefix(expected.size());
    return true;
  }

  bool take(std::int64_t& number) {
    if (rest_.empty() || rest_.front() < '1' || rest_.front() > '9')
      return false;
    const auto read = std::from_chars(rest_.data(), rest_.data() + rest_.size(), number);
    rest_.remove_prefix(static_cast<std::size_t>(read.ptr - rest_.data()));
    return read.ec == std::errc();
  }

  bool take(std::string& text) {
    const auto end = skip("\"") ? rest_.find('"') : std::string_view::npos;
    if (end == std::string_view::npos)
      return false;
    text = rest_.substr(0, end);
    rest_.remove_prefix(end + 1);
    unsigned unusual =
        0; // This loop has no exit, so that the compiler can use vector instructions.
    for (const char c : text)
      unusual |= static_cast<unsigned>(static_cast<unsigned char>(c - ' ') > '~' - ' ') |
                 static_cast<unsigned>(c == '\\');
    return unusual == 0;
  }

  bool take(std::vector<std::string>& texts) {
    for (std::string_view before = "["; skip(before); before = ",")
      if (!take(texts.emplace_back()))
        return false;
    return !texts.empty() && skip("]");
  }

  bool take(register_entry& entry) {
    bool is_good = true;
    std::string_view before = "{\"";
    protocol::detail::for_each_member<register_entry>([&](auto member) {
      auto next = *this;
      if (!is_good || !next.skip(before) || !next.skip(member.name) || !next.skip("\":"))
        return;
      *this = next;
      before = ",\"";
      is_good = take(entry.*member.pointer) && !protocol::detail::is_empty(entry.*member.pointer);
    });
    return is_good && before.front() == ',' && skip("}");
  }

private:
  std::string_view rest_;
};

std::optional<entry_batch> read_usual_batch(std::string_view body) {
  constexpr std::string_view start = R"(,"entries":[)";
  const auto at = body.find(start);
  if (at == std::string_view::npos)
    return std::nullopt;
  auto others = json::parsed_object(std::string(body.substr(0, at)) + "}");
  if (!others || others->empty() || others->contains("entries"))
    return std::nullopt;
  entry_batch out{*std::move(others), {}};
  out.entries.reserve(std::min(register_page_entries_max, body.size() / sizeof(received_entry)));
  entry_scanner scanner(body.substr(at + start.size()));
  do {
    const auto text = scanner.rest();
    auto& one = out.entries.emplace_back();
    if (!scanner.take(one.entry))
      return std::nullopt;
    one.document = text.substr(0, text.size() - scanner.rest().size());
  } while (scanner.skip(","));
  return scanner.rest() == "]}" ? std::optional(std::move(out)) : std::nullopt;
}

} // namespace

std::optional<entry_batch> read_entry_batch(std::string_view body) {
  if (auto usual = read_usual_batch(body))
    return usual;
  auto document = json::parsed_object(body);
  if (!document)
    return std::nullopt;
  entry_batch out;
  for (const auto& item : json::array_of(*document, "entries"))
    out.entries.push_back({protocol::decode<register_entry>(json::object_in(item)), {}});
  document->erase("entries");
  out.others = *std::move(document);
  return out;
}

} // namespace custos::keyprovider
