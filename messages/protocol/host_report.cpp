#include "messages/protocol/host_report.hpp"

namespace custos::protocol {

host_report report_of(const host_status& s) {
  host_report out{.host = s.host,
                  .state = s.state,
                  .image = {s.image, s.image_version},
                  .token_expires = s.token_expires,
                  .last_attested = s.last_attested,
                  .next_attempt = s.next_attempt,
                  .services_revision = s.services_revision,
                  .services_fingerprint = s.services_fingerprint,
                  .error = s.error,
                  .check = s.check,
                  .retryable = s.retryable,
                  .ak_name = s.ak_name,
                  .pcr = s.pcr,
                  .event = s.event};
  if (!s.notice.empty())
    out.notice = s.notice;
  if (!s.tpm_fingerprint.empty())
    out.tpm_fingerprint = s.tpm_fingerprint;
  out.cause = s.cause;
  out.software = s.software;
  if (out.software)
    keep_first_files(*out.software, reported_files_max);
  if (s.boot)
    out.boot = reported_boot{s.boot->reset_count, s.boot->restart_count};
  return out;
}

} // namespace custos::protocol
