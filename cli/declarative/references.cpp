#include "cli/declarative/references.hpp"

#include "adapters/crypto/bundle.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::declarative {

namespace bj = boost::json;

namespace {

constexpr std::size_t text_file_bytes_max = std::size_t{4} << 20;
constexpr std::string_view pem_begin = "-----BEGIN ";

/// One text a PEM block; the whole text if it is none, or only one.
std::vector<std::string> blocks_of(const std::string& text) {
  std::vector<std::string> out;
  auto begin = text.find(pem_begin);
  while (begin != std::string::npos) {
    const auto next = text.find(pem_begin, begin + 1);
    out.push_back(text.substr(begin, next == std::string::npos ? next : next - begin));
    begin = next;
  }
  return out.size() < 2 ? std::vector{text} : out;
}

/// Returns a bundle of certificates in plain PEM, and any other text unchanged. Fails rather than
/// dropping a certificate that cannot be read.
result<std::string> with_plain_certificates(std::string text) {
  if (text.find("CERTIFICATE-----") == std::string::npos ||
      text.find("PUBLIC KEY-----") != std::string::npos)
    return text;
  CUSTOS_TRY(const auto all, crypto::certificates_from_bundle(as_bytes(text), SIZE_MAX));
  return crypto::bundle_pem(all);
}

/// Adds a step to the front of the error's pointer.
error under_step(const std::string& step, error e) {
  e.field = "/" + step + e.field;
  return e;
}

/// Records the value unless it and everything in it have kept their steps.
void note_move(std::vector<moved_value>& moved, moved_value one) {
  if (one.step != one.origin || !one.inner.empty())
    moved.push_back(std::move(one));
}

/// It never builds whole pointers, because a long name would be copied for every value below it.
class resolver {
public:
  explicit resolver(const file_reader& files) : files_(files) {}

  result<resolved> any(const bj::value& v) {
    if (const auto name = file_named_in(v)) {
      CUSTOS_TRY(const auto text, read(*name));
      return resolved{bj::value(text), {}};
    }
    if (const auto* const o = v.if_object(); o != nullptr)
      return members(*o);
    if (const auto* const a = v.if_array(); a != nullptr)
      return list(*a);
    if (const auto* const s = v.if_string();
        s != nullptr && s->find(pem_begin) != s->rfind(pem_begin)) {
      CUSTOS_TRY(const auto bundle, with_plain_certificates(std::string(*s)));
      return resolved{bj::value(bundle), {}};
    }
    return resolved{v, {}};
  }

private:
  result<std::string> read(const std::string& name) {
    auto text = files_(name, text_file_bytes_max);
    if (text)
      text = with_plain_certificates(*text);
    if (text)
      return text;
    auto e = std::move(text).failure();
    e.field.clear();
    e.message = name + ": " + e.message;
    return e;
  }

  result<resolved> members(const bj::object& o) {
    bj::object out;
    std::vector<moved_value> moved;
    for (const auto& [name, value] : o) {
      const auto step = yaml::pointer_step(name);
      auto one = any(value);
      if (!one)
        return under_step(step, std::move(one).failure());
      out[name] = std::move(one->value);
      note_move(moved, {step, step, std::move(one->moved)});
    }
    return resolved{std::move(out), std::move(moved)};
  }

  result<resolved> list(const bj::array& a) {
    bj::array out;
    std::vector<moved_value> moved;
    for (std::size_t i = 0; i < a.size(); ++i) {
      const auto origin = std::to_string(i);
      if (const auto name = file_named_in(a[i])) {
        auto text = read(*name);
        if (!text)
          return under_step(origin, std::move(text).failure());
        for (const auto& block : blocks_of(*text)) {
          note_move(moved, {std::to_string(out.size()), origin, {}});
          out.emplace_back(block);
        }
        continue;
      }
      auto one = any(a[i]);
      if (!one)
        return under_step(origin, std::move(one).failure());
      note_move(moved, {std::to_string(out.size()), origin, std::move(one->moved)});
      out.push_back(std::move(one->value));
    }
    return resolved{std::move(out), std::move(moved)};
  }

  const file_reader& files_;
};

} // namespace

std::string resolved::origin_of(std::string_view pointer) const {
  std::string out;
  for (const auto* level = &moved; pointer.starts_with('/');) {
    const auto step = pointer.substr(1, pointer.find('/', 1) - 1);
    const auto found = std::ranges::find(*level, step, &moved_value::step);
    if (found == level->end())
      break;
    out.append("/").append(found->origin);
    pointer.remove_prefix(step.size() + 1);
    level = &found->inner;
  }
  return out.append(pointer);
}

std::optional<std::string> file_named_in(const bj::value& v) {
  const auto* const o = v.if_object();
  const auto* const name = o == nullptr || o->size() != 1 ? nullptr : o->if_contains("file");
  if (name == nullptr || !name->is_string())
    return std::nullopt;
  return std::string(name->get_string());
}

result<resolved> resolve(const bj::value& v, const file_reader& files) {
  return resolver(files).any(v);
}

} // namespace custos::declarative
