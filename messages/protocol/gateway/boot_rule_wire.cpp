#include "messages/protocol/gateway/boot_rule_wire.hpp"

#include "adapters/crypto/crypto.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::gateway {

namespace bj = boost::json;

namespace {

constexpr std::size_t rule_digest_digits_max = 128;

bj::array hex_list(const std::vector<bytes>& digests) {
  bj::array out;
  for (const auto& one : digests)
    out.emplace_back(crypto::hex(one));
  return out;
}

bj::object entry_json(const kernel_entry& entry) {
  bj::object out{
      {"name", entry.name}, {"kernel", crypto::hex(entry.kernel)}, {"arguments", entry.arguments}};
  if (!entry.program.empty())
    out["program"] = crypto::hex(entry.program);
  if (!entry.initrds.empty())
    out["initrds"] = hex_list(entry.initrds);
  if (!entry.joined_initrds.empty())
    out["joined_initrds"] = crypto::hex(entry.joined_initrds);
  return out;
}

class rule_reader {
public:
  explicit rule_reader(std::size_t digest_bytes) : digest_bytes_(digest_bytes) {}

  [[nodiscard]] result<boot_rule> read(json::object& o) const {
    boot_rule out;
    CUSTOS_TRY(const auto chains, o.array("loaders", loader_chains_max));
    for (const auto& item : chains) {
      CUSTOS_TRY(auto chain, item.as_object());
      CUSTOS_TRY(out.loaders.emplace_back(), digests(chain, "digests", loader_chain_events_max));
      CUSTOS_CHECK(chain.finish());
    }
    CUSTOS_TRY(const auto entries, o.array("entries", kernel_entries_max));
    for (const auto& item : entries) {
      CUSTOS_TRY(auto one, item.as_object());
      CUSTOS_TRY(out.entries.emplace_back(), entry(one));
    }
    if (out.loaders.empty() || out.entries.empty())
      return field_error(errc::invalid_argument,
                         o.path() + (out.loaders.empty() ? "/loaders" : "/entries"),
                         "expected at least one");
    CUSTOS_TRY(out.files, digests(o, "files", rule_files_max));
    CUSTOS_TRY(const auto commands, o.array("commands", rule_commands_max, true));
    for (const auto& item : commands) {
      CUSTOS_TRY(out.commands.emplace_back(), item.as_string(rule_text_bytes_max));
    }
    CUSTOS_CHECK(o.finish());
    return out;
  }

private:
  [[nodiscard]] result<kernel_entry> entry(json::object& o) const {
    kernel_entry out;
    CUSTOS_TRY(out.name, o.string("name", rule_text_bytes_max));
    CUSTOS_TRY(out.arguments, o.string("arguments", rule_text_bytes_max));
    CUSTOS_TRY(out.kernel, digest(o, "kernel"));
    CUSTOS_TRY(out.initrds, digests(o, "initrds", entry_initrds_max));
    if (o.has("program")) {
      CUSTOS_TRY(out.program, digest(o, "program"));
    }
    if (o.has("joined_initrds")) {
      CUSTOS_TRY(out.joined_initrds, digest(o, "joined_initrds"));
    }
    CUSTOS_CHECK(o.finish());
    return out;
  }

  [[nodiscard]] result<bytes> digest(json::object& o, const std::string& name) const {
    CUSTOS_TRY(const auto digits, o.string(name, rule_digest_digits_max));
    return decode(digits, o.path() + "/" + name);
  }

  [[nodiscard]] result<std::vector<bytes>> digests(json::object& o, const std::string& name,
                                                   std::size_t most) const {
    std::vector<bytes> out;
    CUSTOS_TRY(const auto items, o.array(name, most, true));
    for (const auto& item : items) {
      CUSTOS_TRY(const auto digits, item.as_string(rule_digest_digits_max));
      CUSTOS_TRY(auto one, decode(digits, o.path() + "/" + name));
      out.push_back(std::move(one));
    }
    return out;
  }

  [[nodiscard]] result<bytes> decode(const std::string& digits, std::string path) const {
    auto out = crypto::from_hex(digits);
    const auto fits = [&](crypto::hash_alg alg) {
      const auto size = crypto::digest_size(alg);
      return out->size() == size && (digest_bytes_ == 0 || digest_bytes_ == size);
    };
    if (!out || std::ranges::none_of(crypto::hash_algs, fits))
      return field_error(errc::invalid_argument, std::move(path),
                         "expected a digest of the image's bank in hex");
    return out;
  }

  std::size_t digest_bytes_;
};

} // namespace

bj::object json_of(const boot_rule& rule) {
  bj::array loaders;
  for (const auto& chain : rule.loaders)
    loaders.emplace_back(bj::object{{"digests", hex_list(chain)}});
  bj::array entries;
  for (const auto& entry : rule.entries)
    entries.emplace_back(entry_json(entry));
  bj::object out;
  out["loaders"] = std::move(loaders);
  out["entries"] = std::move(entries);
  if (!rule.files.empty())
    out["files"] = hex_list(rule.files);
  if (!rule.commands.empty())
    out["commands"] = bj::array(rule.commands.begin(), rule.commands.end());
  return out;
}

result<boot_rule> read_boot_rule(json::object o, std::size_t digest_bytes) {
  return rule_reader(digest_bytes).read(o);
}

} // namespace custos::gateway
