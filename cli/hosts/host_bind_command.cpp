// custos host bind: which TPM a host has, said before the host first comes.

#include "cli/commands.hpp"
#include "cli/hosts/host_list.hpp"
#include "cli/inputs.hpp"
#include "cli/trust/trust_files.hpp"
#include "messages/checks.hpp"

#include <boost/json.hpp>

namespace custos::cli {

namespace bj = boost::json;

namespace {

struct bind_arguments {
  std::string host;
  std::string ek;
  std::string list;
};

result<bj::value> bind(session& s, const std::string& path, const listed_host& one) {
  auto answer = s.ask("PUT", path + segment(one.host) + "/binding",
                      bj::object{{"ek_spki_sha256", one.ek_spki_sha256}});
  if (!answer && answer.failure().check == checks::host_binding)
    answer.failure().message += "; `custos host forget` takes a binding back";
  return answer;
}

/// One that is refused keeps no other from being bound.
result<void> bind_all(session& s, const std::string& path, const std::vector<listed_host>& hosts) {
  std::size_t bound = 0;
  std::size_t unchanged = 0;
  bj::array refused;
  for (const auto& one : hosts) {
    const auto answer = bind(s, path, one);
    if (answer) {
      const bool fresh = text_in(*answer, "outcome") == "bound";
      ++(fresh ? bound : unchanged);
    } else if (answer.failure().check == checks::host_binding) {
      refused.push_back(
          bj::object{{"line", one.line}, {"host", one.host}, {"reason", answer.failure().message}});
    } else {
      auto why = answer.failure();
      why.message += " (at " + one.host + ", line " + std::to_string(one.line) +
                     "; what came before it is done, and the command may be repeated)";
      return why;
    }
  }
  const auto left = refused.size();
  s.show(bj::object{{"bound", bound}, {"unchanged", unchanged}, {"refused", std::move(refused)}});
  if (left == 0)
    return {};
  return make_error(errc::attestation_failed, std::to_string(left) + " of " +
                                                  std::to_string(hosts.size()) +
                                                  " hosts were not bound");
}

result<void> bind_hosts(session& s, const bind_arguments& a) {
  const bool one = !a.host.empty() && !a.ek.empty() && a.list.empty();
  const bool many = a.host.empty() && a.ek.empty() && !a.list.empty();
  if (!one && !many)
    return field_error(errc::invalid_argument, "--ek",
                       "expected a host and its --ek, or only a --list of them");
  CUSTOS_TRY(const auto path, below(own_trust_path(s), "hosts/"));
  if (one) {
    CUSTOS_TRY(auto ek, ek_fingerprint(a.ek));
    CUSTOS_TRY(const auto answer, bind(s, path, {a.host, std::move(ek), 0}));
    s.show(answer);
    return {};
  }
  CUSTOS_CHECK(s.without_task());
  CUSTOS_TRY(auto text, read_text(a.list, host_list_bytes_max));
  CUSTOS_TRY(const auto hosts, read_host_list(a.list, std::move(text)));
  return bind_all(s, path, hosts);
}

} // namespace

void add_host_bind_command(command_set& commands, CLI::App* group) {
  const auto [c, a] = commands.command(
      group, "bind",
      "Bind a host to its TPM before it first attests; no other TPM can then use the host's id",
      bind_hosts);
  c->add_option("host", a.host, "Its id");
  c->add_option("--ek", a.ek,
                "Endorsement key of the host: a file with its certificate or public key, or the "
                "SHA-256 of its SubjectPublicKeyInfo in hex")
      ->type_name("FILE|SHA256");
  add_file(c, "--list", a.list,
           "Many hosts at once: a CSV or TSV file with host id and SHA-256 in each line; -: "
           "standard input");
}

} // namespace custos::cli
