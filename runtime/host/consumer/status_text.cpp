#include "runtime/host/consumer/status_text.hpp"

#include "adapters/text/printable.hpp"
#include "adapters/text/shell_word.hpp"
#include "adapters/text/strings.hpp"
#include "messages/checks.hpp"
#include "messages/protocol/host_report.hpp"
#include "runtime/usage/durations.hpp"
#include "runtime/usage/refusal_text.hpp"

#include <array>

namespace custos::runtime {

namespace {

std::string sentence_line(const std::string& words) {
  return text::printable(words) + (words.ends_with('.') ? "\n" : ".\n");
}

std::string time_between(std::int64_t from, std::int64_t to) {
  return usage::rough_duration(std::max<std::int64_t>(to - from, 0));
}

std::string attested_lines(const protocol::host_report& r, std::int64_t now) {
  // Later versions of an image are stored under a name such as "web-12.9".
  auto name = r.image.name;
  if (const auto suffix = "-" + r.image.version; name.ends_with(suffix))
    name.resize(name.size() - suffix.size());
  auto out = sentence_line(r.host + " is attested (" +
                           text::joined(std::array{name, r.image.version}, " ") + ")");
  out += sentence_line("It attested " + time_between(r.last_attested, now) +
                       " ago, and its token expires in " + time_between(now, r.token_expires));
  if (r.software)
    out += sentence_line("Software: it " + protocol::software_in_words(*r.software));
  if (!r.error.empty())
    out += sentence_line("Its last attempt failed: " + usage::plain_refusal(r.error));
  return out;
}

std::string unattested_lines(const protocol::host_report& r, std::int64_t now) {
  if (r.state == "unconfigured")
    return sentence_line(r.host + " is not configured: it knows no node to attest to") +
           sentence_line(
               "Run `custos-host join TOKEN` with a token from `custos host join-token`") +
           sentence_line(
               "If it has joined, an administrator runs `custos services follow AUTHORITY`");
  auto out =
      sentence_line(r.host + (r.state == "attesting" ? " is attesting" : " is not attested") +
                    (r.error.empty() ? "" : ": " + usage::plain_refusal(r.error)));
  const auto approve = "`custos host approve " + text::shell_operand(r.host);
  if (r.check == checks::base_image)
    out += sentence_line("If this boot is expected, an administrator runs " + approve + "`");
  else if (r.check == checks::ek_not_trusted || r.check == checks::host_not_admitted)
    out += sentence_line("If this machine is expected, an administrator runs " + approve + "`") +
           sentence_line("For the first host of a hardware model, they add `--as-image NAME`");
  else if (!r.check.empty())
    out += sentence_line("The manual explains the check " + r.check + " under Troubleshooting");
  if (r.next_attempt > now)
    out += sentence_line("It tries again in " + time_between(now, r.next_attempt));
  return out;
}

std::string rewrap_lines(const rewrap_status& r) {
  std::string out = "Ciphertext files: " + std::to_string(r.files) + " found, ";
  out += std::to_string(r.rewrapped) + " rewrapped, " + std::to_string(r.pending) + " waiting, ";
  out += std::to_string(r.failed) + " failed.\n";
  if (!r.error.empty())
    out += sentence_line("The last check failed: " + r.error);
  for (const auto& problem : r.problems)
    out += sentence_line(problem.file + ": " + problem.message);
  return out;
}

} // namespace

std::string status_in_words(const boost::json::object& status, std::int64_t now) {
  const auto r = protocol::decode<protocol::host_report>(status);
  auto out = r.state == "attested" ? attested_lines(r, now) : unattested_lines(r, now);
  if (r.tpm_fingerprint)
    out += sentence_line("Its TPM has the fingerprint " + *r.tpm_fingerprint);
  if (r.notice && !r.notice->empty())
    out += sentence_line("Note: " + *r.notice);
  if (r.boot_check && !r.boot_check->problem.empty())
    out += sentence_line("`custos-host check-boot` found a problem: " + r.boot_check->problem);
  if (r.rewrap && (r.rewrap->files != 0 || !r.rewrap->error.empty()))
    out += rewrap_lines(*r.rewrap);
  return out;
}

std::string rewrap_in_words(const boost::json::object& rewrap) {
  return rewrap_lines(protocol::decode<rewrap_status>(rewrap)) +
         "This covers /etc/custos/keys and /etc/custos/credentials. For other files,\n"
         "set `rewrap` in /etc/custos/host.toml and restart the agent.\n";
}

} // namespace custos::runtime
