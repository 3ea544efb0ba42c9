#include "adapters/json/json.hpp"

#include "adapters/crypto/crypto.hpp"
#include "adapters/json/quoted.hpp"
#include "adapters/text/text.hpp"
#include "messages/causes.hpp"

#include <algorithm>
#include <boost/container/small_vector.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/stream_parser.hpp>
#include <simdjson.h>

namespace custos::json {

namespace dom = simdjson::dom;

/// What one parsed document needs to live: elements point into its tape.
struct document {
  dom::document parsed;
  simdjson::padded_string text;
  bool secret = false; ///< it holds a secret: no copy may stay behind

  document() = default;
  document(const document&) = delete;
  document& operator=(const document&) = delete;
  ~document() {
    if (!secret)
      return;
    crypto::wipe(text.data(), text.size());
    // Unescaped strings, one behind the other; they never take more room than the text and a
    // length and an end mark for each.
    if (parsed.string_buf != nullptr)
      crypto::wipe(parsed.string_buf.get(), strings_bytes());
  }

private:
  /// What simdjson allocates for strings (dom::document::allocate).
  std::size_t strings_bytes() const {
    return SIMDJSON_ROUNDUP_N(5 * parsed.capacity() / 3 + simdjson::SIMDJSON_PADDING, 64);
  }
};

namespace {

constexpr std::size_t short_text_bytes_max = 16U << 10U;

/// Of the members of an object, of which most have few.
using member_names = boost::container::small_vector<std::string_view, 12>;

/// Where a value stands. Its JSON pointer is put together only when somebody needs it.
struct place {
  const std::string& parent;
  std::optional<std::string_view> member{}; ///< none: the parent itself

  [[nodiscard]] std::string pointer() const {
    return member ? parent + "/" + pointer_step(*member) : parent;
  }
};

error expected(const place& at, const std::string& what) {
  return field_error(errc::invalid_argument, at.pointer(), "expected " + what);
}

std::string up_to(std::size_t n, std::string_view unit) {
  return "at most " + std::to_string(n) + " " + std::string(unit);
}

/// The pointer of a member whose name occurs twice, at any depth. Pointers are put together only
/// when there is one: this runs over every document.
std::optional<std::string> duplicate_in(const dom::element& e) {
  dom::array items;
  if (e.get(items) == simdjson::SUCCESS) {
    std::size_t i = 0;
    for (const auto item : items) {
      if (const auto found = duplicate_in(item))
        return "/" + std::to_string(i) + *found;
      ++i;
    }
    return std::nullopt;
  }
  dom::object members;
  if (e.get(members) != simdjson::SUCCESS)
    return std::nullopt;
  member_names names;
  for (const auto member : members) {
    names.push_back(member.key);
    if (!member.value.is_object() && !member.value.is_array())
      continue;
    if (const auto found = duplicate_in(member.value))
      return "/" + pointer_step(member.key) + *found;
  }
  std::sort(names.begin(), names.end());
  if (const auto twice = std::adjacent_find(names.begin(), names.end()); twice != names.end())
    return "/" + pointer_step(*twice);
  return std::nullopt;
}

/// Names a common mistake at the place where parsing stopped, or returns `otherwise`.
std::string mistake_between(std::string_view good, std::string_view rest,
                            const std::string& otherwise) {
  const auto last = good.find_last_not_of(" \t\r\n");
  const bool follows_comma = last != std::string_view::npos && good[last] == ',';
  if (follows_comma && (rest.starts_with('}') || rest.starts_with(']')))
    return "remove the comma before this bracket";
  if (rest.starts_with("//") || rest.starts_with("/*") || rest.starts_with('#'))
    return "remove the comment, which JSON does not allow";
  if (rest.starts_with('\'') || rest.starts_with("\xE2\x80\x9C") ||
      rest.starts_with("\xE2\x80\x9E"))
    return "use straight double quotes";
  if (rest.starts_with("\xC2\xA0"))
    return "replace the no-break space with an ordinary one";
  return otherwise;
}

/// Why it does not parse: simdjson does not say where. Of what holds a secret no further copy is
/// made.
error no_json(std::string_view text, const std::string& why, bool secret) {
  if (auto utf8 = text::check_utf8(text); !utf8)
    return std::move(utf8).failure();
  if (secret)
    return make_error(errc::malformed, "expected JSON: " + why);
  boost::json::parse_options options;
  options.max_depth = depth_max;
  boost::json::stream_parser parser({}, options);
  boost::system::error_code ignored;
  const auto good = text.substr(0, parser.write_some(text.data(), text.size(), ignored));
  const auto line = 1 + std::count(good.begin(), good.end(), '\n');
  const auto column = good.size() - (good.rfind('\n') + 1) + 1; // npos + 1 is 0
  return make_error(errc::malformed,
                    "line " + std::to_string(line) + ", column " + std::to_string(column) +
                        ": expected JSON: " + mistake_between(good, text.substr(good.size()), why));
}

/// Parses and judges size, depth and duplicates; the root may be of any type.
result<dom::element> parse_into(document& target, std::string_view text, std::size_t bytes_max) {
  if (text.size() > bytes_max)
    return make_error(errc::too_large, "expected a JSON document of " + up_to(bytes_max, "bytes"));
  target.text = simdjson::padded_string(text);
  // A parser keeps only where the tokens were. That of a long text goes with it.
  static thread_local dom::parser of_thread;
  dom::parser of_text;
  auto& parser = text.size() <= short_text_bytes_max ? of_thread : of_text;
  if (const auto needed = std::max(text.size(), short_text_bytes_max);
      parser.capacity() < needed && parser.allocate(needed, depth_max) != simdjson::SUCCESS)
    return make_error(errc::internal, "no memory for the JSON parser");
  dom::element root;
  if (const auto failed = parser.parse_into_document(target.parsed, target.text).get(root);
      failed != simdjson::SUCCESS)
    return no_json(text, simdjson::error_message(failed), target.secret);
  if (const auto twice = duplicate_in(root))
    return field_error(errc::malformed, *twice, "expected each member name once");
  return root;
}

} // namespace

struct object::state {
  std::shared_ptr<document> owner;
  dom::object element;
  std::string path;
  /// Names of members that were asked for and are there, as they stand in the document.
  member_names asked;

  state(std::shared_ptr<document> o, dom::object e, std::string p)
      : owner(std::move(o)), element(e), path(std::move(p)) {}

  [[nodiscard]] place at(std::string_view name) const { return {path, name}; }

  /// The member, or nothing; null counts as absent.
  std::optional<dom::element> find(std::string_view name) {
    for (const auto member : element) {
      if (member.key != name)
        continue;
      asked.push_back(member.key);
      return member.value.is_null() ? std::nullopt : std::optional(member.value);
    }
    return std::nullopt;
  }
};

struct value::state {
  std::shared_ptr<document> owner;
  dom::element element;
  std::string path;
};

namespace {

result<std::string_view> view_of(const dom::element& e, const place& at, std::size_t bytes_max) {
  std::string_view text;
  if (e.get(text) != simdjson::SUCCESS)
    return expected(at, "a string");
  if (text.size() > bytes_max)
    return expected(at, "a string of " + up_to(bytes_max, "bytes"));
  return text;
}

result<std::string> string_of(const dom::element& e, const place& at, std::size_t bytes_max) {
  CUSTOS_TRY(const auto text, view_of(e, at, bytes_max));
  return std::string(text);
}

result<std::int64_t> integer_of(const dom::element& e, const place& at, std::int64_t min,
                                std::int64_t max) {
  std::int64_t number = 0;
  if (e.get(number) != simdjson::SUCCESS || number < min || number > max)
    return caused_by(cause::not_an_integer, expected(at, "an integer from " + std::to_string(min) +
                                                             " to " + std::to_string(max)));
  return number;
}

result<bytes> base64url_of(const dom::element& e, const place& at, std::size_t bytes_max) {
  std::string_view text;
  if (e.get(text) != simdjson::SUCCESS)
    return expected(at, "a base64url string");
  if (text.size() > bytes_max / 3 * 4 + 4)
    return field_error(errc::too_large, at.pointer(),
                       "expected base64url of " + up_to(bytes_max, "bytes"));
  auto decoded = crypto::from_base64url(text);
  if (!decoded)
    return field_error(errc::invalid_argument, at.pointer(), decoded.failure().message);
  if (decoded->size() > bytes_max)
    return field_error(errc::too_large, at.pointer(),
                       "expected base64url of " + up_to(bytes_max, "bytes"));
  return decoded;
}

result<object> object_of(const std::shared_ptr<document>& owner, const dom::element& e,
                         const place& at) {
  dom::object members;
  if (e.get(members) != simdjson::SUCCESS)
    return expected(at, "an object");
  return object(std::make_shared<object::state>(owner, members, at.pointer()));
}

} // namespace

const std::string& object::path() const {
  return state_->path;
}

std::string object::text() const {
  return simdjson::minify(state_->element);
}

bool object::has(std::string_view name) const {
  dom::element found;
  return state_->element.at_key(name).get(found) == simdjson::SUCCESS && !found.is_null();
}

std::vector<std::string> object::names() const {
  std::vector<std::string> out;
  for (const auto member : state_->element)
    out.emplace_back(member.key);
  return out;
}

result<std::optional<std::string>> object::optional_string(std::string_view name,
                                                           std::size_t bytes_max) {
  const auto found = state_->find(name);
  if (!found)
    return std::optional<std::string>{};
  CUSTOS_TRY(auto text, string_of(*found, state_->at(name), bytes_max));
  return std::optional<std::string>{std::move(text)};
}

result<std::string> object::string(std::string_view name, std::size_t bytes_max) {
  const auto found = state_->find(name);
  if (!found)
    return expected(state_->at(name), "a string; it is missing");
  return string_of(*found, state_->at(name), bytes_max);
}

result<crypto::secret_bytes> object::secret_string(std::string_view name, std::size_t bytes_max) {
  const auto found = state_->find(name);
  state_->owner->secret = true;
  std::string_view text;
  if (!found || found->get(text) != simdjson::SUCCESS || text.size() > bytes_max)
    return expected(state_->at(name), "a string of " + up_to(bytes_max, "bytes"));
  return crypto::secret_bytes(as_bytes(text));
}

result<std::optional<std::int64_t>> object::optional_integer(std::string_view name,
                                                             std::int64_t min, std::int64_t max) {
  const auto found = state_->find(name);
  if (!found)
    return std::optional<std::int64_t>{};
  CUSTOS_TRY(const auto number, integer_of(*found, state_->at(name), min, max));
  return std::optional<std::int64_t>{number};
}

result<std::int64_t> object::integer(std::string_view name, std::int64_t min, std::int64_t max) {
  const auto found = state_->find(name);
  if (!found)
    return expected(state_->at(name), "an integer from " + std::to_string(min) + " to " +
                                          std::to_string(max) + "; it is missing");
  return integer_of(*found, state_->at(name), min, max);
}

result<std::optional<bool>> object::optional_boolean(std::string_view name) {
  const auto found = state_->find(name);
  if (!found)
    return std::optional<bool>{};
  bool flag = false;
  if (found->get(flag) != simdjson::SUCCESS)
    return expected(state_->at(name), "true or false");
  return std::optional<bool>{flag};
}

result<bool> object::boolean(std::string_view name) {
  CUSTOS_TRY(const auto flag, optional_boolean(name));
  if (!flag)
    return expected(state_->at(name), "true or false; it is missing");
  return *flag;
}

result<std::optional<bytes>> object::optional_base64url(std::string_view name,
                                                        std::size_t bytes_max) {
  const auto found = state_->find(name);
  if (!found)
    return std::optional<bytes>{};
  CUSTOS_TRY(auto decoded, base64url_of(*found, state_->at(name), bytes_max));
  return std::optional<bytes>{std::move(decoded)};
}

result<bytes> object::base64url(std::string_view name, std::size_t bytes_max) {
  const auto found = state_->find(name);
  if (!found)
    return expected(state_->at(name), "a base64url string; it is missing");
  return base64url_of(*found, state_->at(name), bytes_max);
}

result<bytes> object::hex(std::string_view name, std::size_t bytes_max) {
  const auto found = state_->find(name);
  if (!found)
    return expected(state_->at(name), "a string; it is missing");
  CUSTOS_TRY(const auto text, view_of(*found, state_->at(name), bytes_max * 2));
  auto decoded = crypto::from_hex(text);
  if (!decoded)
    return field_error(errc::invalid_argument, state_->at(name).pointer(),
                       decoded.failure().message);
  return decoded;
}

result<std::optional<object>> object::optional_child(std::string_view name) {
  const auto found = state_->find(name);
  if (!found)
    return std::optional<object>{};
  CUSTOS_TRY(auto member, object_of(state_->owner, *found, state_->at(name)));
  return std::optional<object>{std::move(member)};
}

result<object> object::child(std::string_view name) {
  const auto found = state_->find(name);
  if (!found)
    return expected(state_->at(name), "an object; it is missing");
  return object_of(state_->owner, *found, state_->at(name));
}

result<std::vector<value>> object::array(std::string_view name, std::size_t elements_max,
                                         bool optional) {
  const auto found = state_->find(name);
  const auto at = state_->at(name);
  if (!found) {
    if (optional)
      return std::vector<value>{};
    return expected(at, "an array; it is missing");
  }
  dom::array items;
  if (found->get(items) != simdjson::SUCCESS)
    return expected(at, "an array");
  const auto path = at.pointer();
  std::vector<value> out;
  out.reserve(std::min(items.size(), elements_max));
  for (const auto item : items) {
    if (out.size() == elements_max)
      return field_error(errc::too_large, path,
                         "expected an array of " + up_to(elements_max, "elements"));
    out.emplace_back(std::make_shared<value::state>(
        value::state{state_->owner, item, path + "/" + std::to_string(out.size())}));
  }
  return out;
}

result<void> object::finish() const {
  for (const auto member : state_->element)
    if (std::ranges::none_of(state_->asked,
                             [&](auto name) { return name.data() == member.key.data(); }))
      return expected(state_->at(member.key), "no such member");
  return {};
}

result<object> value::as_object() const {
  return object_of(state_->owner, state_->element, {state_->path});
}
result<std::string> value::as_string(std::size_t bytes_max) const {
  return string_of(state_->element, {state_->path}, bytes_max);
}
result<std::int64_t> value::as_integer(std::int64_t min, std::int64_t max) const {
  return integer_of(state_->element, {state_->path}, min, max);
}

namespace {

result<object> parse_object_into(const std::shared_ptr<document>& owner, std::string_view text,
                                 std::size_t bytes_max) {
  CUSTOS_TRY(const auto root, parse_into(*owner, text, bytes_max));
  if (!root.is_object())
    return make_error(errc::malformed, "expected a JSON object");
  return object_of(owner, root, {std::string()});
}

} // namespace

result<object> parse_object(std::string_view text, std::size_t bytes_max) {
  return parse_object_into(std::make_shared<document>(), text, bytes_max);
}

result<object> parse_secret_object(std::string_view text, std::size_t bytes_max) {
  auto owner = std::make_shared<document>();
  owner->secret = true;
  return parse_object_into(owner, text, bytes_max);
}

result<object> reader_of(const boost::json::value& v) {
  return parse_object(boost::json::serialize(v));
}

result<boost::json::value> parse_any(std::string_view text, std::size_t bytes_max) {
  // Judged by the same parser as every document, because Boost.JSON keeps the last of two members
  // of one name without a word.
  document judged;
  CUSTOS_CHECK(parse_into(judged, text, bytes_max));
  boost::json::parse_options options;
  options.max_depth = depth_max;
  boost::system::error_code failed;
  auto parsed = boost::json::parse(text, failed, {}, options);
  if (failed)
    return make_error(errc::malformed, "expected JSON: " + failed.message());
  return parsed;
}

bool is_utf8(std::string_view text) {
  return simdjson::validate_utf8(text);
}

} // namespace custos::json
