// custos services export, import; custos principal export, import: what the coordinators of the
// trust authority and of the trusted clusters have to know of each other, as a file or at once.

#include "adapters/files/output_file.hpp"
#include "adapters/process/output.hpp"
#include "cli/confirm.hpp"
#include "cli/coordinator/consumer_principals.hpp"
#include "cli/hosts/service_registry.hpp"
#include "cli/inputs.hpp"
#include "cli/render.hpp"

#include <algorithm>
#include <boost/algorithm/string/join.hpp>
#include <boost/json.hpp>

namespace custos::cli {

namespace bj = boost::json;

namespace {

struct exchange_arguments {
  std::string file = "-";
  global_options from; ///< import: the coordinator that is asked instead of a file
  std::string alias;
  bool replace = false;
};

/// Where an import takes from.
void add_source_options(CLI::App* c, exchange_arguments& a) {
  auto* const file =
      add_file(c, "--file", a.file, "File that `export` wrote; default: standard input");
  auto* const from =
      c->add_option("--from-coordinator", a.from.coordinator,
                    "Get it from the other coordinator, https://host:port, instead of a file");
  from->excludes(file);
  add_file(c, "--from-ca", a.from.ca,
           "PEM file: issuer of that coordinator's certificate, or the certificate itself; "
           "default: --ca")
      ->needs(from);
  add_file(c, "--from-cert", a.from.certificate,
           "PEM file: your certificate for that coordinator; default: --cert")
      ->needs(from);
  add_file(c, "--from-key", a.from.key, "PEM file: its private key; default: --key")->needs(from);
  c->add_flag("--replace", a.replace, "Replace existing entries that have different content");
}

/// The options for the other coordinator; what was not said is as for this one.
global_options options_there(const session& s, const exchange_arguments& a) {
  auto out = s.options();
  out.coordinator = a.from.coordinator;
  out.cluster = a.from.cluster;
  out.context.clear(); // The remembered standbys and nodes belong to this site.
  if (!a.from.ca.empty())
    out.ca = a.from.ca;
  if (!a.from.certificate.empty() || !a.from.key.empty()) {
    out.certificate = a.from.certificate;
    out.key = a.from.key;
  }
  return out;
}

result<void> write_out(session& s, const std::string& file, const bj::value& content) {
  if (file == "-") {
    runtime::print_document(as_indented_json(content));
    return {};
  }
  CUSTOS_CHECK(files::write_output(file, as_bytes(as_indented_json(content)), 0644));
  s.say("wrote " + file);
  return {};
}

/// What reads badly is said to be wrong in that file.
template <class T>
result<T> read_in(const std::string& file, result<T> read) {
  if (read)
    return read;
  auto e = std::move(read).failure();
  e.field = file + (e.field.empty() ? "" : ": " + e.field);
  return e;
}

/// One line of the report, and what it comes to.
class import_report {
public:
  void add(bj::object row, const std::string& outcome, const std::vector<std::string>& differs) {
    row["outcome"] = outcome;
    row["differs"] = boost::join(differs, ", ");
    differing_ += outcome == "differs" ? 1 : 0;
    rows_.push_back(std::move(row));
  }
  /// Shows what has been done before a step failed.
  template <class T>
  result<T> show_on_failure(session& s, result<T> step) const {
    if (!step && !rows_.empty())
      s.show(rows_);
    return step;
  }
  /// Shows it; an error if something was left as it is.
  result<void> finish(session& s) const {
    s.show(rows_);
    if (differing_ == 0)
      return {};
    return make_error(errc::already_exists,
                      std::to_string(differing_) +
                          " with another content left as they are: --replace replaces them");
  }

private:
  bj::array rows_;
  std::size_t differing_ = 0;
};

// ---- services -----------------------------------------------------------------------------------

result<void> export_services(session& s, const exchange_arguments& a) {
  CUSTOS_TRY(const auto offered, offered_services(s, s.options().cluster));
  if (offered.attestation.empty() && offered.kms.empty())
    return make_error(errc::not_found, s.options().cluster.empty()
                                           ? "the coordinator knows no node of a trust authority"
                                           : "the coordinator knows no node of that cluster");
  return write_out(s, a.file, services_file(offered));
}

result<service_entries> services_to_import(const session& s, const exchange_arguments& a) {
  if (a.from.coordinator.empty()) {
    CUSTOS_TRY(const auto text, read_text(a.file, services_file_bytes_max));
    return read_in(a.file, read_services_file(text));
  }
  const auto there = options_there(s, a);
  session other(there);
  return read_in(a.from.coordinator, offered_services(other, there.cluster));
}

result<void> import_services(session& s, const exchange_arguments& a) {
  CUSTOS_CHECK(s.without_task());
  CUSTOS_TRY(const auto wanted, services_to_import(s, a));
  import_report report;
  for (const auto kind : service_kinds) {
    CUSTOS_TRY(const auto present, registered_services(s, kind));
    for (const auto& entry : wanted.of(kind)) {
      bj::object row{{"kind", to_string(kind)}, {"address", address_of(entry)}};
      const auto found = std::find_if(present.begin(), present.end(), [&](const auto& p) {
        return address_of(p.entry) == address_of(entry);
      });
      if (found == present.end()) {
        CUSTOS_TRY(row["service"], report.show_on_failure(s, ensure_service(s, kind, entry)));
        report.add(std::move(row), "registered", {});
        continue;
      }
      row["service"] = found->id;
      const auto differs = differences(found->entry, entry);
      if (!differs.empty() && a.replace) {
        CUSTOS_TRY(row["service"],
                   report.show_on_failure(s, replace_service(s, kind, found->id, entry)));
        report.add(std::move(row), "replaced", differs);
      } else {
        report.add(std::move(row), differs.empty() ? "unchanged" : "differs", differs);
      }
    }
  }
  return report.finish(s);
}

// ---- principals ---------------------------------------------------------------------------------

result<void> export_principal(session& s, const exchange_arguments& a) {
  CUSTOS_TRY(const auto own, own_principal(s));
  return write_out(s, a.file, principal_file(own));
}

result<consumer_principal> principal_to_import(const session& s, const exchange_arguments& a) {
  if (a.from.coordinator.empty()) {
    CUSTOS_TRY(const auto text, read_text(a.file, principal_file_bytes_max));
    return read_in(a.file, read_principal_file(text));
  }
  const auto there = options_there(s, a);
  session other(there);
  return read_in(a.from.coordinator, own_principal(other));
}

result<void> import_principal(session& s, const exchange_arguments& a) {
  CUSTOS_CHECK(s.without_task());
  CUSTOS_TRY(auto wanted, principal_to_import(s, a));
  if (!a.alias.empty())
    wanted.alias = a.alias;
  CUSTOS_TRY(const auto cluster, s.cluster(cluster_kind::trust_authority));
  CUSTOS_TRY(const auto present, consumer_principals(s, cluster));
  import_report report;
  bj::object row{{"issuer", wanted.issuer}};
  const auto found = std::find_if(present.begin(), present.end(),
                                  [&](const auto& p) { return p.content.issuer == wanted.issuer; });
  if (found == present.end()) {
    CUSTOS_TRY(row["id"], create_principal(s, cluster, wanted));
    report.add(std::move(row), "created", {});
    return report.finish(s);
  }
  row["id"] = found->id;
  const auto differs = differences(found->content, wanted);
  if (differs.empty() || !a.replace) {
    report.add(std::move(row), differs.empty() ? "unchanged" : "differs", differs);
    return report.finish(s);
  }
  if (!std::ranges::all_of(found->content.chains, [&wanted](const auto& chain) {
        return std::ranges::contains(wanted.chains, chain);
      }))
    CUSTOS_CHECK(require_consent(s, "The current key of " + wanted.issuer + " stops working."));
  // vCenter's API cannot replace a principal in one step.
  CUSTOS_CHECK(delete_principal(s, cluster, found->id));
  auto id = create_principal(s, cluster, wanted);
  if (!id)
    id.failure().message += create_principal(s, cluster, found->content)
                                ? ". The former principal was put back"
                                : ". The former principal is deleted, so repeat the import";
  CUSTOS_TRY(row["id"], std::move(id));
  report.add(std::move(row), "replaced", differs);
  return report.finish(s);
}

// ---- commands -----------------------------------------------------------------------------------

void add_export(command_set& commands, CLI::App* group, const std::string& description,
                result<void> (*what)(session&, const exchange_arguments&)) {
  const auto [c, a] = commands.command(group, "export", description, what);
  add_file(c, "--file", a.file, "File to write; default: standard output");
}

} // namespace

void add_exchange_commands(command_set& commands) {
  auto* const services =
      commands.group("services", "Attestation and key services, and the clusters that use them");
  add_export(
      commands, services,
      "Export the services of the trust authority, for the coordinator of the trusted clusters",
      export_services);
  const auto [take, a] = commands.command(
      services, "import",
      "Register services that `export` wrote; the same services can be imported again",
      import_services);
  add_source_options(take, a);
  take->add_option("--from-cluster", a.from.cluster, "Only the services of this cluster")
      ->needs("--from-coordinator");

  auto* const principal =
      commands.group("principal", "Coordinators that may read the status of the trust authority");
  add_export(commands, principal,
             "Export the identity of this coordinator, for the trust authority's coordinator",
             export_principal);
  const auto [admit, p] = commands.command(
      principal, "import", "Let another coordinator read the status of the trust authority cluster",
      import_principal);
  add_source_options(admit, p);
  admit->add_option("--alias", p.alias, "Name for the issuer; default: the exported one");
}

} // namespace custos::cli
