#include "cli/audit/audit_verify_command.hpp"

#include "actors/audit/former_signers.hpp"
#include "actors/audit/site/lost_logs.hpp"
#include "actors/audit/site/site_search.hpp"
#include "actors/audit/site_export.hpp"
#include "adapters/files/files.hpp"
#include "adapters/files/output_file.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/strings.hpp"
#include "cli/audit/audit_source.hpp"
#include "cli/commands.hpp"
#include "cli/readable.hpp"
#include "cli/setup/context.hpp"
#include "messages/clock.hpp"
#include "runtime/program/certificate_file.hpp"

#include <boost/json.hpp>

namespace custos::cli {

namespace bj = boost::json;

namespace {

struct verify_log_arguments {
  std::vector<std::string> files;
  audit_place place;
  std::string trust;
  std::string checkpoint;
  std::string save_checkpoint;
};

result<audit::verify_demands> demands_of(const session& s, const verify_log_arguments& a) {
  audit::verify_demands out;
  out.checkpoints = true;
  const auto& trust = a.trust.empty() ? s.options().ca : a.trust;
  if (trust.empty())
    return field_error(errc::invalid_argument, "--trust",
                       "expected the PEM file of the CA that issued the signers' certificates, or "
                       "of the signer's own");
  CUSTOS_TRY(auto pem, runtime::read_certificate_file(trust));
  if (const std::filesystem::path login = s.options().context;
      a.trust.empty() && !login.empty() && trust == login / "ca.crt") {
    CUSTOS_TRY(const auto former, read_former_signers(login));
    pem += "\n" + former;
  }
  auto anchors = crypto::certificates_from_pem(as_bytes(pem), audit::former_signers_max);
  if (!anchors)
    return field_error(errc::invalid_argument, trust, anchors.failure().message);
  out.anchors = *std::move(anchors);
  if (a.checkpoint.empty())
    return out;
  CUSTOS_TRY(auto text, files::read_text_file(a.checkpoint, files::pem_file_bytes_max));
  while (text.ends_with('\n') || text.ends_with('\r'))
    text.pop_back();
  auto known = audit::read_checkpoint(text);
  if (known)
    CUSTOS_CHECK(audit::check_signer(*known, out.anchors));
  else
    return field_error(errc::malformed, a.checkpoint, known.failure().message);
  out.known = *std::move(known);
  return out;
}

result<audit::chain_summary> verify_source(const audit_source& source,
                                           audit::verify_demands demands) {
  audit::verification check({}, std::move(demands));
  CUSTOS_CHECK(read_all(source, {}, [&check](const std::string& line) -> result<bool> {
    if (auto done = check.follow(line); !done) {
      auto e = std::move(done).failure();
      e.message = "record " + std::to_string(audit::sequence_of(line)) + ": " + e.message;
      return e;
    }
    return true;
  }));
  CUSTOS_TRY(auto found, check.end());
  if (!source.has_original)
    CUSTOS_CHECK(audit::check_copy_signer(source.name, found));
  return found;
}

result<void> save_newest_checkpoint(const verify_log_arguments& a,
                                    const audit::chain_summary& found) {
  if (a.save_checkpoint.empty())
    return {};
  return files::write_output(a.save_checkpoint, as_bytes(found.newest->jws + "\n"), 0644);
}

void describe_chain(const audit::chain_summary& found, bj::object& out) {
  const auto& newest = *found.newest;
  out["records"] = found.lines;
  out["first"] = found.before.sequence + 1;
  out["last"] = found.last.sequence;
  out["hash"] = crypto::hex(found.last.hash);
  out["checkpoints"] = found.checkpoints;
  out["signed_by"] = newest.signer();
  out["signed_at"] = timestamp(newest.time);
  out["not_signed_yet"] = found.last.sequence - newest.head.sequence - 1;
  if (found.unvouched != 0)
    out["unvouched"] = found.unvouched;
}

/// Collects the outcomes of several logs, so that one broken log does not hide the others.
class site_verdict {
public:
  void add(const std::string& log, const result<audit::chain_summary>& found,
           const std::vector<std::string>& keepers = {}) {
    bj::object item{{"log", log}};
    if (!keepers.empty())
      item["copies_on"] = bj::array(keepers.begin(), keepers.end());
    if (found) {
      describe_chain(*found, item);
    } else {
      item["error"] = found.failure().message;
      fail(log, found.failure());
    }
    logs_.push_back(std::move(item));
  }

  void add(const audit::trail_gap& gap) {
    gaps_.push_back(audit::json_of(gap));
    if (gap.kind == audit::gap_kind::broken)
      fail(gap.log, audit::corrupted(gap.message));
    if (gap.kind == audit::gap_kind::unreachable)
      fail(gap.log, make_error(errc::unavailable, gap.message));
  }

  /// Shows all outcomes, and returns the first break or else the first other failure.
  [[nodiscard]] result<void> show(const session& s) const {
    s.show(bj::object{{"logs", is_for_people(s) ? short_rows() : logs_}, {"gaps", gaps_}});
    return failure_ ? *failure_ : result<void>();
  }

private:
  /// Returns the columns that fit on a terminal.
  [[nodiscard]] bj::array short_rows() const {
    bj::array rows;
    for (const auto& item : logs_) {
      const auto& log = item.get_object();
      const auto keepers = text::joined(json::texts_of(log, "copies_on"));
      bj::object row{{"log", log.at("log")},
                     {"result", log.contains("error") ? json::text_of(log, "error") : "verified"},
                     {"read_from", keepers.empty() ? "the original" : "copies on " + keepers}};
      for (const auto* const member : {"records", "signed_at", "not_signed_yet", "unvouched"})
        if (log.contains(member))
          row[member] = log.at(member);
      rows.push_back(std::move(row));
    }
    return rows;
  }

  void fail(const std::string& log, error why) {
    why.message = log + ": " + why.message;
    if (!failure_ || (why.code == errc::corrupted && failure_->code != errc::corrupted))
      failure_ = std::move(why);
  }

  bj::array logs_;
  bj::array gaps_;
  std::optional<error> failure_;
};

result<void> verify_site(session& s, const verify_log_arguments& a, const audit_place& place,
                         const audit::verify_demands& demands) {
  CUSTOS_TRY(auto sources, sources_of(s, place));
  const auto note_lost_logs = [&sources](const std::string& line) -> result<bool> {
    CUSTOS_CHECK(audit::add_lost_logs(line, sources.gaps));
    return true;
  };
  site_verdict verdict;
  std::optional<audit::chain_summary> current;
  for (const auto& source : sources.all) {
    // A checkpoint belongs to the current chain of the one log that --log names.
    auto wanted = demands;
    if (&source != &sources.all.back())
      wanted.known.reset();
    const auto found = verify_source(source, std::move(wanted));
    verdict.add(source.name, found, source.keepers);
    if (found)
      current = *found;
    if (found && place.log.empty())
      if (const auto read = read_all(source, audit::recovery_query(), note_lost_logs); !read)
        verdict.add({source.name, audit::gap_kind::unreachable, read.failure().message});
    // Each ends with a record of the chain, so an unbroken copy has the same records.
    for (const auto& copy : source.other_copies)
      if (const auto whole = verify_source({source.name, copy.read}, {}); !whole)
        verdict.add(
            {source.name,
             passes(whole.failure()) ? audit::gap_kind::unreachable : audit::gap_kind::broken,
             "the copy on " + copy.keeper + ": " + whole.failure().message});
  }
  for (const auto& gap : sources.gaps)
    verdict.add(gap);
  CUSTOS_CHECK(verdict.show(s));
  CUSTOS_CHECK(sources.check_complete());
  return current ? save_newest_checkpoint(a, *current) : result<void>();
}

result<audit::chain_summary> verify_one_log(session& s, const verify_log_arguments& a,
                                            audit::verify_demands demands) {
  if (!a.files.empty())
    return audit::verify_log({a.files.begin(), a.files.end()}, std::move(demands));
  CUSTOS_TRY(const auto sources, sources_of(s, a.place));
  return verify_source(sources.all.front(), std::move(demands));
}

result<void> verify_logs(session& s, const verify_log_arguments& a) {
  CUSTOS_TRY(auto demands, demands_of(s, a));
  const bool uses_checkpoint = !a.checkpoint.empty() || !a.save_checkpoint.empty();
  const auto place = a.files.empty() ? with_default(a.place) : a.place;
  if (uses_checkpoint && place.site)
    return field_error(errc::invalid_argument,
                       a.checkpoint.empty() ? "--save-checkpoint" : "--checkpoint",
                       "a checkpoint belongs to one log; add --log coordinator, --log NODE or "
                       "--node URL");
  if (place.uses_copies())
    return verify_site(s, a, place, demands);
  if (a.files.size() == 1 && audit::is_site_export(a.files.front())) {
    if (uses_checkpoint)
      return field_error(errc::invalid_argument, "--checkpoint",
                         "a checkpoint belongs to one log, but the file is an export of a site");
    CUSTOS_TRY(const auto chains, audit::verify_site_export(a.files.front(), demands));
    site_verdict verdict;
    for (const auto& one : chains)
      verdict.add(one.log, one.outcome);
    return verdict.show(s);
  }
  CUSTOS_TRY(const auto found, verify_one_log(s, a, std::move(demands)));
  CUSTOS_CHECK(save_newest_checkpoint(a, found));
  bj::object out;
  describe_chain(found, out);
  s.show(out);
  return {};
}

} // namespace

void add_audit_verify_command(command_set& commands, CLI::App* group) {
  const auto [c, a] = commands.command(
      group, "verify",
      "Check that logs are complete and signed; if not, show the first break and exit with code 65",
      verify_logs);
  auto* const files = add_file(c, "files", a.files,
                               "Directories and files of one log, such as its archive and its "
                               "current directory, or an export; default: all logs of the site");
  add_site_options(c, a.place);
  files->excludes("--node", "--site", "--log");
  add_file(
      c, "--trust", a.trust,
      "PEM file: issuer of the signer's certificate, or that certificate itself; default: --ca");
  add_file(c, "--checkpoint", a.checkpoint,
           "File with an earlier checkpoint, which the log must contain")
      ->excludes("--site");
  add_file(c, "--save-checkpoint", a.save_checkpoint,
           "File for the newest checkpoint, to be used with --checkpoint next time")
      ->excludes("--site");
}

} // namespace custos::cli
