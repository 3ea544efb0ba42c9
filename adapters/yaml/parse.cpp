#include "adapters/yaml/yaml.hpp"

#include "adapters/text/characters.hpp"
#include "adapters/text/text.hpp"
#include "adapters/yaml/invisible.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <sstream>
#include <vector>
#include <yaml-cpp/eventhandler.h>
#include <yaml-cpp/exceptions.h>
#include <yaml-cpp/parser.h>

namespace custos::yaml {

namespace bj = boost::json;

namespace {

constexpr std::string_view plain_tag = "?";
constexpr std::string_view quoted_tag = "!";
/// check_punctuation() allows this many extra brackets and commas for those in texts and comments.
constexpr std::size_t stray_marks_max = std::size_t{1} << 16;

position position_of(const YAML::Mark& mark) {
  return {mark.line + 1, mark.column + 1};
}

error wrong_at(position p, const std::string& message) {
  return field_error(errc::malformed, to_string(p), message);
}

error more_than(std::size_t limit, const std::string& what, position p) {
  return field_error(errc::too_large, to_string(p),
                     "expected at most " + std::to_string(limit) + " " + what);
}

/// Fails if brackets or commas show that the text is far beyond the limits. yaml-cpp scans a whole
/// collection in brackets before it reports the first value, at up to 250 bytes of memory for each
/// character, so the builder's exact checks would come too late.
result<void> check_punctuation(std::string_view text, const limits& limit) {
  std::size_t open = 0;
  std::size_t commas = 0;
  position here{1, 1};
  for (const char c : text) {
    if ((c == '[' || c == '{') && ++open > limit.depth_max + stray_marks_max)
      return more_than(limit.depth_max, "levels", here);
    if ((c == ']' || c == '}') && open > 0)
      --open;
    if (c == ',' && ++commas > 2 * limit.values_max + stray_marks_max)
      return more_than(limit.values_max, "values", here);
    here = c == '\n' ? position{here.line + 1, 1} : position{here.line, here.column + 1};
  }
  return {};
}

/// A lone carriage return ends a line (YAML 1.2, 5.4), but not for yaml-cpp.
std::string with_line_feeds(std::string_view text) {
  std::string out(text);
  for (auto at = out.find('\r'); at != std::string::npos; at = out.find('\r', at + 1))
    if (out[at + 1] != '\n')
      out[at] = '\n';
  return out;
}

/// How the builder leaves the parser: the interface of yaml-cpp has no other way out.
struct refused {
  error why;
};

/// YAML 1.2, 10.3.2, without floats.
bj::value scalar_of(std::string_view word, bool plain) {
  if (!plain)
    return bj::string(word);
  if (word == "true" || word == "True" || word == "TRUE")
    return true;
  if (word == "false" || word == "False" || word == "FALSE")
    return false;
  const auto number =
      text::number_of<std::int64_t>(word.substr(word.size() > 1 && word.front() == '+' ? 1 : 0));
  // 007 is the name of something, not seven.
  const auto first = word.find_first_not_of("+-");
  const bool padded = word.size() > 1 && first != std::string_view::npos && word[first] == '0';
  return number && !padded ? bj::value(*number) : bj::value(bj::string(word));
}

class builder : public YAML::EventHandler {
public:
  explicit builder(const limits& limit) : limit_(limit) {}

  document take() { return {std::move(root_), std::move(positions_)}; }
  [[nodiscard]] bool has_root() const { return started_; }

  void OnDocumentStart(const YAML::Mark& mark) override {
    if (documents_++ > 0)
      refuse(mark, "expected one document");
  }
  void OnDocumentEnd() override {}

  void OnNull(const YAML::Mark& mark, YAML::anchor_t anchor) override {
    judge(mark, "", anchor);
    if (wants_name())
      refuse(mark, "expected a name");
    add(mark, bj::value());
  }

  void OnAlias(const YAML::Mark& mark, YAML::anchor_t /*anchor*/) override {
    refuse(mark, "expected no alias: write the value itself");
  }

  void OnScalar(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                const std::string& value) override {
    judge(mark, tag, anchor);
    if (wants_name())
      return name(mark, value);
    add(mark, scalar_of(value, tag == plain_tag));
  }

  void OnSequenceStart(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                       YAML::EmitterStyle::value /*style*/) override {
    open(mark, tag, anchor, bj::array());
  }
  void OnSequenceEnd() override { close(); }

  void OnMapStart(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                  YAML::EmitterStyle::value /*style*/) override {
    open(mark, tag, anchor, bj::object());
  }
  void OnMapEnd() override { close(); }

private:
  /// An object or array that is being read.
  struct frame {
    bj::value value;
    position_tree positions;
    std::string name; ///< of the member whose value comes next
    position name_start;
    bool named = false;
  };

  [[noreturn]] static void refuse(const YAML::Mark& mark, const std::string& message) {
    throw refused{wrong_at(position_of(mark), message)};
  }

  void judge(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor) {
    if (anchor != YAML::NullAnchor)
      refuse(mark, "expected no anchor: write the value itself");
    if (!tag.empty() && tag != plain_tag && tag != quoted_tag)
      refuse(mark, "expected no tag");
    if (++values_ > limit_.values_max)
      throw refused{more_than(limit_.values_max, "values", position_of(mark))};
  }

  [[nodiscard]] bool wants_name() const {
    return !open_.empty() && open_.back().value.is_object() && !open_.back().named;
  }

  void name(const YAML::Mark& mark, const std::string& text) {
    auto& in = open_.back();
    if (in.value.get_object().contains(text))
      refuse(mark, "expected each name once: " + text);
    in.name = text;
    in.named = true;
    in.name_start = position_of(mark);
  }

  /// Returns the step and the position of the value that begins at `mark`.
  [[nodiscard]] position_tree place_of(const YAML::Mark& mark) const {
    if (open_.empty())
      return {"", position_of(mark), {}};
    const auto& in = open_.back();
    if (in.value.is_object())
      return {pointer_step(in.name), in.name_start, {}};
    return {std::to_string(in.value.get_array().size()), position_of(mark), {}};
  }

  void open(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor, bj::value kind) {
    judge(mark, tag, anchor);
    if (wants_name())
      refuse(mark, "expected a name");
    if (open_.size() >= limit_.depth_max)
      throw refused{more_than(limit_.depth_max, "levels", position_of(mark))};
    open_.push_back({std::move(kind), place_of(mark), "", {}, false});
  }

  void close() {
    auto done = std::move(open_.back());
    open_.pop_back();
    put(std::move(done.value), std::move(done.positions));
  }

  void add(const YAML::Mark& mark, bj::value v) { put(std::move(v), place_of(mark)); }

  void put(bj::value v, position_tree place) {
    started_ = true;
    if (open_.empty()) {
      root_ = std::move(v);
      positions_ = std::move(place);
      return;
    }
    auto& in = open_.back();
    in.positions.inner.push_back(std::move(place));
    if (in.value.is_object()) {
      in.value.get_object()[in.name] = std::move(v);
      in.named = false;
    } else {
      in.value.get_array().push_back(std::move(v));
    }
  }

  const limits& limit_;
  bj::value root_;
  position_tree positions_;
  std::vector<frame> open_;
  std::size_t values_ = 0;
  unsigned documents_ = 0;
  bool started_ = false;
};

} // namespace

std::string to_string(position p) {
  return "line " + std::to_string(p.line) + ", column " + std::to_string(p.column);
}

position document::at(std::string_view pointer) const {
  if (!pointer.empty() && !pointer.starts_with('/'))
    return {1, 1};
  const auto* place = &positions;
  while (!pointer.empty()) {
    const auto step = pointer.substr(1, pointer.find('/', 1) - 1);
    const auto found = std::ranges::find(place->inner, step, &position_tree::step);
    if (found == place->inner.end())
      break;
    place = &*found;
    pointer.remove_prefix(step.size() + 1);
  }
  return place->start;
}

result<document> parse(std::string_view text, const limits& limit) {
  if (text.size() > limit.bytes_max)
    return make_error(errc::too_large,
                      "expected at most " + std::to_string(limit.bytes_max) + " bytes");
  // yaml-cpp would guess another encoding, or put something in the place of what it cannot read.
  CUSTOS_CHECK(text::check_utf8(text));
  CUSTOS_CHECK(check_punctuation(text, limit));
  builder out(limit);
  try {
    std::istringstream in{with_line_feeds(text)};
    YAML::Parser parser(in);
    while (parser.HandleNextDocument(out)) {
    }
  } catch (refused& r) {
    return std::move(r.why);
  } catch (const YAML::Exception& e) {
    return wrong_at(position_of(e.mark), e.msg + invisible_cause(text, e.mark.line + 1));
  }
  if (!out.has_root())
    return make_error(errc::malformed, "expected a document; there is nothing in it");
  return out.take();
}

} // namespace custos::yaml
