#include "actors/keyprovider/gate/unmatched_names.hpp"

#include "actors/keyprovider/gate/access.hpp"
#include "adapters/text/nearest.hpp"
#include "adapters/text/text.hpp"

#include <algorithm>
#include <optional>

namespace custos::keyprovider {

namespace {

/// The nearest host is looked for this often, because each search compares all hosts.
constexpr std::size_t host_searches_max = 4;

class name_checker {
public:
  explicit name_checker(const config_snapshot& config) : config_(config) {
    for (const auto& [name, image] : config.base_images) {
      images_.push_back(image_name(image));
      if (!image.version_of.empty())
        images_.push_back(name);
      images_.push_back(numbered_name(image));
      versions_.push_back(image.version);
    }
    for (const auto& [name, group] : config.host_groups)
      groups_.push_back(name);
  }

  void check_objects(const key_provider& provider) {
    object_ = "key-providers/" + provider.name;
    check_among("image", "image", provider.access.images, images_);
    check_among("host_group", "host group", provider.access.host_groups, groups_);
  }

  void check_all(const key_provider& provider) {
    check_objects(provider);
    const auto& rule = provider.access;
    if (const auto versions = rule.claims.find("image_version"); versions != rule.claims.end())
      check_among("image_version", "image version", versions->second, versions_);
    check_hosts(rule.hosts, rule.host_patterns);
  }

  void check_all(const host_group& group) {
    object_ = "host-groups/" + group.name;
    check_hosts(group.hosts, group.host_patterns);
  }

  void check_free_names(const std::string& object, const std::vector<std::string>& hosts) {
    object_ = object;
    for (const auto& host : hosts)
      if (!is_full() && !config_.hosts.contains(host))
        add("host", host,
            "there is no host " + host +
                ", so the next machine that joins under this name is admitted",
            std::nullopt);
  }

  unmatched_names found() && { return std::move(found_); }

private:
  [[nodiscard]] bool is_full() const { return found_.size() >= protocol::unmatched_names_max; }

  void add(const char* kind, const std::string& name, std::string message,
           const std::optional<std::string>& meant) {
    if (meant)
      message.append(": did you mean ").append(*meant).append("?");
    found_.push_back({object_, kind, name, meant.value_or(""), std::move(message)});
  }

  void check_among(const char* kind, const std::string& noun, const std::vector<std::string>& names,
                   const std::vector<std::string>& known) {
    const auto opening = "there is no " + noun + " ";
    for (const auto& name : names)
      if (!is_full() && std::ranges::find(known, name) == known.end())
        add(kind, name, opening + name, text::nearest(name, known));
  }

  const std::vector<std::string>& all_hosts() {
    if (hosts_.empty())
      for (const auto& [name, binding] : config_.hosts)
        hosts_.push_back(name);
    return hosts_;
  }

  void check_hosts(const std::vector<std::string>& hosts,
                   const std::vector<std::string>& patterns) {
    for (const auto& host : hosts)
      if (!is_full() && !config_.hosts.contains(host))
        add("host", host, "there is no host " + host,
            host_searches_++ < host_searches_max ? text::nearest(host, all_hosts()) : std::nullopt);
    for (const auto& pattern : patterns) {
      const auto matches = [&pattern](const std::string& host) {
        return text::matches_pattern(host, pattern);
      };
      if (!is_full() && std::ranges::none_of(all_hosts(), matches))
        add("host_pattern", pattern, "no host matches " + pattern, std::nullopt);
    }
  }

  const config_snapshot& config_;
  std::vector<std::string> images_, versions_, groups_, hosts_;
  std::size_t host_searches_ = 0;
  std::string object_;
  unmatched_names found_;
};

} // namespace

unmatched_names missing_objects(const key_provider& provider, const config_snapshot& config) {
  name_checker checker(config);
  checker.check_objects(provider);
  return std::move(checker).found();
}

unmatched_names missing_objects(const config_snapshot& config) {
  name_checker checker(config);
  for (const auto& [name, provider] : config.key_providers)
    checker.check_objects(provider);
  for (const auto& [name, provider] : config.key_providers)
    checker.check_free_names("key-providers/" + name, provider.access.hosts);
  for (const auto& [name, group] : config.host_groups)
    checker.check_free_names("host-groups/" + name, group.hosts);
  return std::move(checker).found();
}

unmatched_names unmatched_in(const std::vector<config_command>& changes,
                             const config_snapshot& after) {
  name_checker checker(after);
  for (const auto& change : changes) {
    if (const auto provider = after.key_providers.find(change.name);
        change.kind == object_kind::key_provider && provider != after.key_providers.end())
      checker.check_all(provider->second);
    if (const auto group = after.host_groups.find(change.name);
        change.kind == object_kind::host_group && group != after.host_groups.end())
      checker.check_all(group->second);
  }
  return std::move(checker).found();
}

} // namespace custos::keyprovider
