#pragma once
// Earlier releases gave a coordinator a client certificate that expires.

#include "actors/coordinator/rooms.hpp"
#include "runtime/coordinator/coordinator_process.hpp"

namespace custos::runtime {

/// Replaces the client certificate with its stored successor, if there is one.
result<void> use_stored_successor(const coordinator_options& options,
                                  coordinator_identities& identities);

/// Gets an undated successor for such a certificate, which is used from the next start on. A
/// restart ends all sessions, so it is forced only when the date draws near.
class dated_certificate {
public:
  /// The arguments must outlive this object.
  dated_certificate(const coordinator_options& options, const crypto::certificate& own,
                    const std::function<void()>& restart)
      : options_(options), own_(own), restart_(restart) {}

  /// Takes the next step, if the certificate is dated. Call it on the coordinator actor.
  void replace(const coordinator::rooms& in);

private:
  later<void> fetch_successor(const coordinator::rooms& in);
  void restart_if_due(std::int64_t now) const;

  const coordinator_options& options_;
  const crypto::certificate& own_;
  const std::function<void()>& restart_;
  bool has_logged_failure_ = false;
};

} // namespace custos::runtime
