// Steps at a coordinator.

#include "adapters/files/files.hpp"
#include "adapters/json/json.hpp"
#include "cli/coordinator/consumer_principals.hpp"
#include "cli/declarative/coordinator.hpp"
#include "cli/declarative/documents.hpp"
#include "cli/providers/provider_paths.hpp"
#include "messages/configuration/member_name.hpp"
#include "messages/protocol/kept_members.hpp"
#include "messages/secrets/secret_bytes.hpp"

#include <boost/json.hpp>
#include <cstdlib>

namespace custos::declarative {

namespace bj = boost::json;
using cluster::member_name;

namespace {

/// The text is the caller's to wipe.
result<std::string> reveal(const secret_source& source, const std::string& folder) {
  if (source.environment.empty())
    return files::read_text_file(path_in(folder, source.file), files::pem_file_bytes_max);
  const char* const value = std::getenv(source.environment.c_str());
  if (value == nullptr || *value == '\0')
    return field_error(errc::not_found, source.environment,
                       "expected the secret in this environment variable; it is not set");
  return std::string(value);
}

class performer {
public:
  performer(cli::session& s, const step& what, const provider_secrets& secrets,
            const std::string& folder, configuration& present)
      : session_(s), step_(what), secrets_(secrets), folder_(folder), present_(present) {}

  result<void> run() {
    switch (step_.key.kind) {
    case part::cluster:
      return cluster();
    case part::node:
    case part::host:
      return member();
    case part::consumer_principal:
      return principal();
    case part::service:
      return service();
    case part::used_service:
      return used_service();
    default:
      return document();
    }
  }

private:
  result<void> call(const std::string& method, const std::string& path,
                    const bj::value& body = {}) {
    CUSTOS_CHECK(session_.ask(method, path, body));
    return {};
  }

  result<void> cluster() {
    if (step_.what != action::create)
      return field_error(errc::invalid_argument, to_string(step_.key),
                         "expected another name: the cluster there is of the other type");
    return call("POST", "/api/custos/v1/clusters",
                bj::object{{"id", step_.key.name}, {"type", step_.wanted.at(type_member)}});
  }

  result<void> member() {
    const auto base = "/api/custos/v1/clusters/" + cli::segment(step_.key.cluster);
    const auto name = cli::segment(step_.key.name);
    if (step_.what == action::remove)
      return call("DELETE", base + "/members/" + name);
    if (step_.what == action::change)
      return call("PUT", base + "/configuration/members/" + name, step_.wanted);
    auto body = step_.wanted;
    body["id"] = step_.key.name;
    return call("POST", base + "/members", body);
  }

  /// The plan has decided what stays, so the coordinator must keep nothing else.
  [[nodiscard]] bj::object whole_document() const {
    auto out = step_.wanted;
    const auto kind = object_kind_of(kind_name(step_.key.kind));
    if (const auto stored = present_.objects.find(step_.key);
        kind && stored != present_.objects.end())
      protocol::mention_all(*kind, stored->second, out);
    return out;
  }

  result<void> document() {
    const auto path = "/api/custos/v1/trust-authority-clusters/" + cli::segment(step_.key.cluster) +
                      "/configuration/" + std::string(kind_name(step_.key.kind)) + "/" +
                      cli::segment(step_.key.name);
    if (step_.what == action::remove)
      return call("DELETE", path);
    if (step_.key.kind == part::base_image) // The whole plan has been checked for this.
      return call("PUT", path + "?unchecked-kernel=true", whole_document());
    return step_.key.kind == part::key_provider ? provider(path)
                                                : call("PUT", path, whole_document());
  }

  /// Writes a provider and then its secrets. The password is read first, because a second run would
  /// not notice that a new user name still has the old password.
  result<void> provider(const std::string& document_path) {
    std::string password;
    if (step_.set_password) {
      CUSTOS_TRY(password, reveal(*secrets_.password, folder_));
    }
    auto body = whole_document();
    body.erase(member_name(&key_provider::client_certificate));
    if (auto written = call("PUT", document_path, body); !written) {
      crypto::wipe(password.data(), password.size());
      return written;
    }
    const auto path = "/api/vcenter/trusted-infrastructure/trust-authority-clusters/" +
                      cli::segment(step_.key.cluster) + "/kms/providers/" +
                      cli::segment(step_.key.name);
    if (step_.set_password)
      CUSTOS_CHECK(cli::set_provider_password(session_, path, password));
    if (step_.set_certificate) {
      CUSTOS_TRY(auto key, reveal(*secrets_.private_key, folder_));
      const std::string pem(
          step_.wanted.at(member_name(&key_provider::client_certificate)).as_string());
      CUSTOS_CHECK(cli::set_client_certificate(session_, path, pem, key));
    }
    return {};
  }

  result<void> principal() {
    const auto cluster = cli::segment(step_.key.cluster);
    // The contract has no change.
    if (step_.what != action::create)
      CUSTOS_CHECK(cli::delete_principal(session_, cluster, present_.ids[step_.key]));
    if (step_.what == action::remove)
      return {};
    auto document = step_.wanted;
    document["issuer_alias"] = step_.key.name;
    CUSTOS_TRY(auto o, json::reader_of(document));
    CUSTOS_TRY(const auto spec, cli::read_principal_spec(o));
    CUSTOS_TRY(present_.ids[step_.key], cli::create_principal(session_, cluster, spec));
    return {};
  }

  result<void> service() {
    CUSTOS_TRY(auto named, service_of(step_.key));
    auto& id = present_.ids[step_.key];
    if (step_.what == action::remove)
      return cli::forget_service(session_, named.kind, id);
    read_document(step_.wanted, named.entry);
    CUSTOS_TRY(id, step_.what == action::create
                       ? cli::ensure_service(session_, named.kind, named.entry)
                       : cli::replace_service(session_, named.kind, id, named.entry));
    return {};
  }

  result<void> used_service() {
    CUSTOS_TRY(const auto named, service_of(step_.key));
    if (step_.what == action::remove)
      return cli::leave_service(session_, named.kind, step_.key.cluster, present_.ids[step_.key]);
    const auto found = present_.ids.find(service_key(named.kind, named.entry, ""));
    if (found == present_.ids.end())
      return field_error(errc::not_found, to_string(step_.key),
                         "expected a registered service: add it to `services`");
    return cli::use_service(session_, named.kind, step_.key.cluster, found->second);
  }

  cli::session& session_;
  const step& step_;
  const provider_secrets& secrets_;
  const std::string& folder_;
  configuration& present_;
};

} // namespace

std::string path_in(const std::string& folder, const std::string& name) {
  return name.starts_with('/') || folder.empty() ? name : folder + "/" + name;
}

result<void> check_secrets(const plan& all, const configuration& wanted,
                           const std::string& folder) {
  const auto check = [&folder](const std::optional<secret_source>& source) -> result<void> {
    CUSTOS_TRY(auto secret, reveal(*source, folder));
    crypto::wipe(secret.data(), secret.size());
    return {};
  };
  for (const auto& one : all.steps) {
    if (one.set_password)
      CUSTOS_CHECK(check(wanted.secrets.at(one.key).password));
    if (one.set_certificate)
      CUSTOS_CHECK(check(wanted.secrets.at(one.key).private_key));
  }
  return {};
}

result<void> perform(cli::session& s, const step& what, const provider_secrets& secrets,
                     const std::string& folder, configuration& present) {
  s.allow_only_harmless(what.only_if_harmless);
  auto outcome = performer(s, what, secrets, folder, present).run();
  s.allow_only_harmless(false);
  return outcome;
}

} // namespace custos::declarative
