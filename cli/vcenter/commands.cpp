// custos vcenter import: from VMware's vSphere Trust Authority to a file for `custos apply`.

#include "cli/vcenter/commands.hpp"

#include "adapters/files/files.hpp"
#include "adapters/files/output_file.hpp"
#include "adapters/process/output.hpp"
#include "adapters/text/shell_word.hpp"
#include "cli/session.hpp"
#include "cli/vcenter/conversion.hpp"
#include "messages/config_commands.hpp"

namespace custos::vcenter {

namespace bj = boost::json;

namespace {

struct import_arguments {
  access from;
  std::string cluster; ///< vCenter's id of it
  std::string out = "-";
  bool replace = false;
};

/// The cluster of Custos that gets the settings.
result<std::string> cluster_here(cli::session& s) {
  const auto& o = s.options();
  if (o.cluster.empty() && o.coordinator.empty())
    return field_error(errc::invalid_argument, "--cluster",
                       "expected the name of the Custos cluster that gets the settings, or "
                       "--coordinator, which knows it");
  CUSTOS_TRY(auto name, s.cluster(cli::cluster_kind::trust_authority));
  if (!is_object_name(name))
    return field_error(errc::invalid_argument, "--cluster",
                       "expected a name of 1-128 characters of A-Z a-z 0-9 . _ -");
  return name;
}

error exists_already(const std::string& file) {
  return field_error(errc::already_exists, file, "the file exists; --replace replaces it");
}

result<void> write_out(const import_arguments& a, const std::string& text) {
  if (a.replace)
    return files::write_output(a.out, as_bytes(text), 0644);
  const byte_view whole = as_bytes(text);
  auto written = files::write_new_output(a.out, {&whole, 1}, 0644);
  if (written || written.failure().code != errc::already_exists)
    return written;
  const auto existing = files::read_text_file(a.out, text.size());
  return existing && *existing == text ? result<void>() : exists_already(a.out);
}

/// How many objects each section has, and what no file can do.
bj::object report_of(const conversion& what) {
  bj::object out;
  const auto count = [&out](const bj::value& cluster) {
    for (const auto& [section, objects] : cluster.get_object())
      if (section != "settings")
        out[section] = objects.get_object().size();
  };
  if (const auto* const deciding = what.file.if_contains("trust_authority_clusters"))
    count(deciding->get_object().begin()->value());
  if (const auto* const trusted = what.file.if_contains("trusted_clusters"))
    out["trusted_clusters"] = trusted->get_object().size();
  const auto put = [&out](const char* name, const std::vector<std::string>& lines) {
    if (!lines.empty())
      out[name] = bj::array(lines.begin(), lines.end());
  };
  put("changed", what.changed);
  put("left_out", what.left_out);
  bj::array next;
  for (const auto& [command, why] : what.next)
    next.push_back(bj::object{{"command", command}, {"why", why}});
  out["next"] = std::move(next);
  return out;
}

result<void> import_settings(cli::session& s, const import_arguments& a) {
  if (a.out == "-" && a.replace)
    return field_error(errc::invalid_argument, "--replace",
                       "expected --out with a file to replace");
  CUSTOS_TRY(const auto from, log_in(a.from, std::chrono::seconds(s.options().timeout_s)));
  CUSTOS_TRY(const auto authority, enabled_authority(*from, a.cluster));
  std::string cluster;
  if (!authority.empty()) {
    CUSTOS_TRY(cluster, cluster_here(s));
  }
  CUSTOS_TRY(const auto settings, read_trust_settings(*from, authority));
  auto what = convert(settings, cluster);
  const auto text = write_file_text(what, a.from.url);
  if (a.out == "-") {
    runtime::print_document(text);
    return {};
  }
  CUSTOS_CHECK(write_out(a, text));
  what.next.insert(what.next.begin(),
                   {"custos apply -f " + text::shell_word(a.out), "first with --dry-run"});
  s.show(report_of(what));
  s.say("wrote " + a.out + ", which says the same at its beginning");
  return {};
}

} // namespace

void add_commands(cli::command_set& commands) {
  auto* const group = commands.group("vcenter", "Move from VMware's vSphere Trust Authority");
  const auto [c, a] = commands.command(
      group, "import",
      "Write the trust settings of a vCenter as a file for `custos apply` (from-vsphere.md)",
      import_settings);
  c->add_option("--from", a.from.url, "The vCenter, https://host")->required();
  auto* const ca =
      cli::add_file(c, "--from-ca", a.from.ca,
                    "PEM file: issuer of vCenter's certificate, or the certificate itself");
  c->add_option("--from-fingerprint", a.from.fingerprint,
                "SHA-256 in hex of vCenter's certificate, instead of --from-ca")
      ->excludes(ca);
  c->add_option("--from-user", a.from.user,
                "Name of a vCenter user who can read the trust settings")
      ->required();
  cli::add_file(c, "--from-password-file", a.from.password_file,
                "File with the user's password; -: standard input. Default: prompt for it");
  c->add_option("--from-cluster", a.cluster,
                "Id of the Trust Authority cluster; needed only if several are enabled");
  cli::add_file(c, "-o,--out", a.out, "File to write; default: standard output");
  c->add_flag("--replace", a.replace, "Replace the file if it exists");
}

} // namespace custos::vcenter
