#include "runtime/replication/etcd_runner.hpp"

#include "cluster/log/etcd_store.hpp"
#include "runtime/program/certificate_file.hpp"
#include "runtime/program/identity.hpp"

namespace custos::runtime {

std::string etcd_folder(const etcd_options& options) {
  return options.prefix + (options.prefix.ends_with('/') ? "" : "/");
}

result<std::unique_ptr<cluster::store_runner>>
open_etcd(const etcd_options& options, const std::string& log_name, byte_view secret) {
  if (options.members.empty())
    return std::unique_ptr<cluster::store_runner>();
  etcd::client_options client;
  for (const auto& member : options.members) {
    const auto url = http::parse_url(member);
    if (!url || url->scheme != "https" || url->path != "/")
      return field_error(errc::invalid_argument, "--etcd", member + " is not https://host:port");
    client.members.push_back(*url);
  }
  for (const auto& [name, file] :
       {std::pair("--etcd-ca", &options.ca), std::pair("--etcd-certificate", &options.certificate),
        std::pair("--etcd-key", &options.key)})
    if (file->empty())
      return field_error(errc::invalid_argument, name, "--etcd is set, so this needs a PEM file");
  CUSTOS_TRY(client.trusted_pem, read_certificate_file(options.ca));
  if (const auto read = crypto::certificates_from_pem(as_bytes(client.trusted_pem)); !read)
    return field_error(errc::invalid_argument, options.ca, read.failure().message);
  client.identity = [options] { return load_identity(options.certificate, options.key); };
  CUSTOS_CHECK(client.identity());
  CUSTOS_TRY(auto key, crypto::hkdf_sha256(secret, as_bytes(log_name), as_bytes("custos log"), 32));
  const auto prefix = etcd_folder(options) + log_name;
  return std::make_unique<cluster::store_runner>(
      cluster::sealed_log(cluster::make_etcd_store(std::move(client), prefix), std::move(key)));
}

} // namespace custos::runtime
