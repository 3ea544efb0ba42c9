#include "cli/declarative/read.hpp"

#include "adapters/json/json.hpp"
#include "adapters/text/characters.hpp"
#include "adapters/yaml/invisible.hpp"
#include "cli/coordinator/consumer_principals.hpp"
#include "cli/declarative/access_lists.hpp"
#include "cli/declarative/documents.hpp"
#include "cli/declarative/json_escapes.hpp"
#include "cli/declarative/references.hpp"
#include "cli/hosts/service_registry.hpp"
#include "cluster/config/image_file.hpp"
#include "messages/causes.hpp"
#include "messages/configuration/config_codec.hpp"
#include "messages/configuration/member_name.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::declarative {

namespace bj = boost::json;

namespace {

constexpr std::size_t file_depth_max = 24;
/// Of 262,144 endorsement keys each has two: itself and its certificate.
constexpr std::size_t file_values_max = 2'000'000;

error expected(const std::string& what) {
  return make_error(errc::invalid_argument, "expected " + what);
}

/// Errors of what is within a value get the way to it.
error below(const std::string& pointer, error e) {
  const bool is_pointer = e.field.empty() || e.field.front() == '/';
  if (!is_pointer)
    e.message = e.field + ": " + e.message;
  e.field = pointer + (is_pointer ? e.field : "");
  return e;
}

/// Returns canonical(). YAML keeps 03600 as a text, since it may be a name; where the object does
/// not accept that text, it becomes a decimal number in `document`.
result<bj::object> canonical_with_numbers(const object_key& key, bj::value& document) {
  for (;;) {
    auto normal = canonical(key.kind, key.name, document.get_object());
    if (normal)
      return normal;
    boost::system::error_code missing;
    auto* const refused = document.find_pointer(normal.failure().field, missing);
    const auto* const digits = refused == nullptr ? nullptr : refused->if_string();
    const auto number = digits != nullptr && digits->starts_with('0')
                            ? text::number_of<std::int64_t>(*digits)
                            : std::nullopt;
    if (!number || normal.failure().reason != cause::not_an_integer)
      return normal;
    *refused = *number;
  }
}

class reader {
public:
  reader(std::string_view source, yaml::document document, const file_reader& files)
      : source_(source), document_(std::move(document)), files_(files) {}

  result<configuration> run() {
    auto read = root();
    if (read)
      return std::move(out_);
    auto e = std::move(read).failure();
    const auto position = document_.at(e.field);
    const auto place = yaml::to_string(position);
    // A member is at the position of its name, and its value may begin in the next line.
    e.message += yaml::invisible_cause(source_, position.line + 1);
    e.field = e.field.empty() ? place : place + ", " + e.field;
    return e;
  }

private:
  result<void> root() {
    CUSTOS_TRY(const auto* const all, object_at(document_.root, ""));
    const auto* const version = all->if_contains("custos");
    if (version != nullptr && version->is_string())
      return below("/custos", expected("the number 1, without quotes or leading zeros"));
    if (version == nullptr || !version->is_int64())
      return below("", expected("custos: 1, the version of the file's form"));
    if (version->get_int64() != file_version)
      return below("/custos", expected("1: the file is of a later version of custos"));
    for (const auto& [name, value] : *all) {
      const auto pointer = "/" + yaml::pointer_step(name);
      if (name == "trust_authority_clusters")
        CUSTOS_CHECK(clusters(value, pointer, trust_authority_type, trust_authority_sections));
      else if (name == "trusted_clusters")
        CUSTOS_CHECK(clusters(value, pointer, trusted_type, trusted_sections));
      else if (name == "services")
        CUSTOS_CHECK(services(value, pointer));
      else if (name != "custos")
        return below(pointer, expected("custos, trust_authority_clusters, services or "
                                       "trusted_clusters"));
    }
    return {};
  }

  /// Names and what they stand for; an empty value is more likely forgotten than meant.
  static result<const bj::object*> object_at(const bj::value& v, const std::string& pointer) {
    if (const auto* const o = v.if_object(); o != nullptr)
      return o;
    return below(pointer, expected("names with their values, or {} for none"));
  }

  template <std::size_t N>
  result<void> clusters(const bj::value& v, const std::string& pointer, std::string_view type,
                        const std::array<section_name, N>& sections) {
    CUSTOS_TRY(const auto* const all, object_at(v, pointer));
    for (const auto& [name, value] : *all) {
      const auto here = pointer + "/" + yaml::pointer_step(name);
      const std::string cluster(name);
      if (!is_object_name(cluster))
        return below(here, expected("a name of 1-128 characters of A-Z a-z 0-9 . _ -"));
      if (!out_.objects
               .emplace(object_key{part::cluster, "", cluster}, bj::object{{type_member, type}})
               .second)
        return below(here, expected("another name: there is a cluster of that name above"));
      CUSTOS_TRY(const auto* const content, object_at(value, here));
      for (const auto& [section, items] : *content) {
        const auto place = here + "/" + yaml::pointer_step(section);
        const auto* const found =
            std::find_if(sections.begin(), sections.end(),
                         [&name = section](const auto& s) { return s.text == name; });
        if (found == sections.end())
          return below(place, expected("one of " + names_of(sections)));
        out_.sections.insert({found->kind, cluster});
        CUSTOS_CHECK(one_section(found->kind, cluster, items, place));
      }
    }
    return {};
  }

  template <std::size_t N>
  static std::string names_of(const std::array<section_name, N>& sections) {
    std::string out;
    for (const auto& s : sections)
      out.append(out.empty() ? "" : ", ").append(s.text);
    return out;
  }

  result<void> one_section(part kind, const std::string& cluster, const bj::value& v,
                           const std::string& pointer) {
    if (kind == part::settings)
      return add({kind, cluster, "settings"}, v, pointer);
    if (kind == part::used_service)
      return used_services(cluster, v, pointer);
    CUSTOS_TRY(const auto* const all, object_at(v, pointer));
    for (const auto& [name, value] : *all) {
      const auto here = pointer + "/" + yaml::pointer_step(name);
      const object_key key{kind, cluster, std::string(name)};
      const bool endorses = kind == part::tpm_ca || kind == part::endorsement_key;
      if (kind != part::consumer_principal &&
          !(endorses ? is_endorsement_name(name) : is_object_name(name)))
        return below(here, expected("a name of 1-128 characters of A-Z a-z 0-9 . _ -, the first a "
                                    "letter or digit"));
      if (kind == part::base_image)
        CUSTOS_CHECK(image(key, value, here));
      else if (kind == part::key_provider)
        CUSTOS_CHECK(provider(key, value, here));
      else if (kind == part::consumer_principal)
        CUSTOS_CHECK(principal(key, value, here));
      else
        CUSTOS_CHECK(add(key, value, here));
    }
    return {};
  }

  /// An object whose document stands in the file, perhaps with files for its longer texts.
  result<void> add(const object_key& key, const bj::value& v, const std::string& pointer) {
    CUSTOS_TRY(const auto* const document, object_at(v, pointer));
    auto whole = resolve(*document, files_);
    if (!whole)
      return below(pointer, std::move(whole).failure());
    auto normal = canonical_with_numbers(key, whole->value);
    if (!normal) {
      auto e = std::move(normal).failure();
      e.field = whole->origin_of(e.field);
      return below(pointer, std::move(e));
    }
    if (key.kind != part::endorsement_key)
      out_.written[key] = whole->value.get_object();
    // Of settings it counts which of them the file names.
    out_.objects[key] = key.kind == part::settings ? whole->value.get_object() : *std::move(normal);
    return {};
  }

  // ---- what has more than a document ------------------------------------------------------------

  /// {file: FILE, version_of: NAME, audit_only: BOOL, signed_by: [KEYS]}, or the image's document.
  result<void> image(const object_key& key, const bj::value& v, const std::string& pointer) {
    CUSTOS_TRY(const auto* const entry, object_at(v, pointer));
    const auto* const file = entry->if_contains("file");
    if (file == nullptr)
      return add(key, v, pointer);
    if (!file->is_string())
      return below(pointer + "/file", expected("the name of an image file"));
    for (const auto& [name, value] : *entry)
      if (name != "file" && name != "version_of" && name != "audit_only" && name != "signed_by")
        return below(pointer + "/" + yaml::pointer_step(name),
                     expected("beside file only version_of, audit_only and signed_by"));
    CUSTOS_TRY(const auto signers, signers_of(*entry, pointer));
    const std::string name(file->get_string());
    auto content = files_(name, cluster::image_file_bytes_max);
    if (!content)
      return below(pointer + "/file", std::move(content).failure());
    auto read = cluster::read_image_file(as_bytes(*content), signers);
    if (!read)
      return below(pointer + "/file",
                   make_error(read.failure().code,
                              name + ": " + read.failure().field + " " + read.failure().message));
    if (const auto* const audit = entry->if_contains("audit_only"); audit != nullptr) {
      if (!audit->is_bool())
        return below(pointer + "/audit_only", expected("true or false"));
      read->image.audit_only = audit->get_bool();
    }
    if (const auto* const of = entry->if_contains("version_of"); of != nullptr) {
      if (!of->is_string() || !is_object_name(of->get_string()))
        return below(pointer + "/version_of", expected("the name of an image"));
      read->image.version_of = of->get_string();
    }
    read->image.name = key.name;
    CUSTOS_TRY(auto document, json::parse_any(cluster::write_object(read->image)));
    auto& written = out_.written[key] = document.as_object();
    if (entry->contains("audit_only"))
      written[cluster::member_name(&base_image::audit_only)] = read->image.audit_only;
    out_.objects[key] = std::move(document.as_object());
    return {};
  }

  result<std::vector<crypto::key>> signers_of(const bj::object& entry, const std::string& pointer) {
    std::vector<crypto::key> out;
    const auto* const given = entry.if_contains("signed_by");
    if (given == nullptr)
      return out;
    const auto here = pointer + "/signed_by";
    auto texts = resolve(*given, files_);
    if (!texts)
      return below(here, std::move(texts).failure());
    const auto* const list = texts->value.if_array();
    // An empty list would let any file pass.
    if (list == nullptr || list->empty())
      return below(here, expected("a list of PEM public keys"));
    for (const auto& item : *list) {
      const auto* const pem = item.if_string();
      auto key = pem == nullptr ? result<crypto::key>(expected("a PEM public key"))
                                : crypto::public_key_from_pem(as_bytes(std::string_view(*pem)));
      if (!key)
        return below(here, std::move(key).failure());
      out.push_back(*std::move(key));
    }
    return out;
  }

  result<void> provider(const object_key& key, const bj::value& v, const std::string& pointer) {
    CUSTOS_TRY(const auto* const entry, object_at(v, pointer));
    auto document = *entry;
    provider_secrets secrets;
    CUSTOS_TRY(secrets.password, secret(document, "password", pointer));
    CUSTOS_TRY(secrets.private_key, secret(document, "private_key", pointer));
    if (secrets.private_key && !document.contains("client_certificate"))
      return below(pointer + "/private_key", expected("client_certificate with it"));
    for (const auto name : {password_set, next_certificate, own_keys})
      if (document.contains(name))
        return below(pointer + "/" + std::string(name),
                     make_error(errc::invalid_argument,
                                "this member is not allowed, because only the cluster sets it"));
    if (auto lists = read_access_lists(document); !lists)
      return below(pointer, std::move(lists).failure());
    out_.secrets[key] = std::move(secrets);
    return add(key, document, pointer);
  }

  /// Takes {file: F} or {environment: NAME} out of a provider; a secret itself is refused.
  static result<std::optional<secret_source>> secret(bj::object& document, std::string_view name,
                                                     const std::string& pointer) {
    const auto* const given = document.if_contains(name);
    if (given == nullptr)
      return std::optional<secret_source>();
    const auto* const o = given->if_object();
    secret_source out;
    if (o != nullptr && o->size() == 1 && o->begin()->value().is_string()) {
      const std::string value(o->begin()->value().get_string());
      (o->begin()->key() == "file" ? out.file : out.environment) = value;
      if (!value.empty() && (o->begin()->key() == "file" || o->begin()->key() == "environment")) {
        document.erase(name);
        return std::optional(std::move(out));
      }
    }
    return below(
        pointer + "/" + std::string(name),
        expected("{file: NAME} or {environment: NAME}: secrets do not belong in this file"));
  }

  /// Its members, or {file: FILE} of `custos principal export`.
  result<void> principal(const object_key& key, const bj::value& v, const std::string& pointer) {
    const auto name = file_named_in(v);
    if (!name)
      return add(key, v, pointer);
    CUSTOS_TRY(const auto text, named_file(*name, cli::principal_file_bytes_max, pointer));
    auto read = cli::read_principal_file(text);
    if (!read)
      return below(pointer, wrong_in(*name, read.failure()));
    auto document = cli::principal_spec(*read);
    document.erase("issuer_alias");
    out_.objects[key] = std::move(document);
    return {};
  }

  // ---- services ---------------------------------------------------------------------------------

  result<std::string> named_file(const std::string& name, std::size_t max,
                                 const std::string& pointer) {
    auto text = files_(name, max);
    if (!text)
      return below(pointer, wrong_in(name, text.failure()));
    return text;
  }

  static error wrong_in(const std::string& name, const error& e) {
    return make_error(e.code, name + ": " + (e.field.empty() ? "" : e.field + ": ") + e.message);
  }

  /// By kind and address, or {file: FILE} of `custos services export`.
  result<void> services(const bj::value& v, const std::string& pointer) {
    out_.sections.insert({part::service, ""});
    if (const auto name = file_named_in(v)) {
      CUSTOS_TRY(const auto text, named_file(*name, cli::services_file_bytes_max, pointer));
      const auto read = cli::read_services_file(text);
      if (!read)
        return below(pointer, wrong_in(*name, read.failure()));
      for (const auto kind : cli::service_kinds) {
        out_.service_kinds.emplace("", cli::to_string(kind));
        for (const auto& entry : read->of(kind))
          out_.objects[service_key(kind, entry, "")] = document_of(entry);
      }
      return {};
    }
    CUSTOS_TRY(const auto* const all, object_at(v, pointer));
    for (const auto& [kind_name, entries] : *all) {
      const auto here = pointer + "/" + yaml::pointer_step(kind_name);
      CUSTOS_TRY(const auto kind, service_kind_at(kind_name, here));
      CUSTOS_TRY(const auto* const list, object_at(entries, here));
      out_.service_kinds.emplace("", kind_name);
      for (const auto& [address, value] : *list) {
        const auto place = here + "/" + yaml::pointer_step(address);
        const auto entry = cli::entry_at(address);
        if (!entry)
          return below(place, entry.failure());
        CUSTOS_CHECK(add(service_key(kind, *entry, ""), value, place));
      }
    }
    return {};
  }

  /// {attestation: [ADDRESS], kms: [ADDRESS]}
  result<void> used_services(const std::string& cluster, const bj::value& v,
                             const std::string& pointer) {
    CUSTOS_TRY(const auto* const all, object_at(v, pointer));
    for (const auto& [kind_name, addresses] : *all) {
      const auto here = pointer + "/" + yaml::pointer_step(kind_name);
      CUSTOS_TRY(const auto kind, service_kind_at(kind_name, here));
      out_.service_kinds.emplace(cluster, kind_name);
      const auto* const list = addresses.if_array();
      if (list == nullptr)
        return below(here, expected("a list of addresses, or [] for none"));
      for (std::size_t i = 0; i < list->size(); ++i) {
        const auto* const text = (*list)[i].if_string();
        const auto entry = text == nullptr ? result<cli::service_entry>(expected("host:port"))
                                           : cli::entry_at(*text);
        if (!entry)
          return below(here + "/" + std::to_string(i), entry.failure());
        out_.objects[service_key(kind, *entry, cluster)] = {};
      }
    }
    return {};
  }

  static result<cli::service_kind> service_kind_at(std::string_view name,
                                                   const std::string& pointer) {
    for (const auto kind : cli::service_kinds)
      if (cli::to_string(kind) == name)
        return kind;
    return below(pointer, expected("attestation or kms"));
  }

  std::string_view source_;
  yaml::document document_;
  const file_reader& files_;
  configuration out_;
};

} // namespace

result<configuration> read_configuration(std::string_view text, const file_reader& files) {
  const auto as_yaml = with_yaml_escapes(text);
  CUSTOS_TRY(auto document,
             yaml::parse(as_yaml, {file_bytes_max, file_depth_max, file_values_max}));
  return reader(as_yaml, std::move(document), files).run();
}

} // namespace custos::declarative
