#pragma once
// Every call that may change something stands in the audit log, refused or not: by its handler, who
// knows most of it, or else by what can be seen from outside. So does every caller who is not let
// in. The actor of a record is who has proved to be it; a name that is only claimed stands
// elsewhere.

#include "actors/audit/open_changes.hpp"
#include "actors/gateway/serving/router.hpp"
#include "adapters/crypto/x509.hpp"
#include "messages/local.hpp"

#include <functional>
#include <string>
#include <vector>

namespace custos::gateway {

/// Answers, and puts the call on record unless its handler said r.records_itself() before.
/// `error_of` reads an error out of an answer as this API writes it.
http::responder recorded(routed_request& r, const http::responder& respond,
                         const std::function<void(audit_record)>& audit,
                         error (*error_of)(const http::response&));

/// Opens a change for the call, and returns a responder that answers only when the call's records
/// are on disk. If `changes` is null, it returns `respond`.
http::responder after_record(routed_request& r, const http::responder& respond,
                             const std::shared_ptr<audit::open_changes>& changes);

/// Returns whether a change that has failed in this way may still take effect.
bool may_still_take_effect(const error& why);

/// Returns the record of a change with its outcome, which is unknown if it may still take effect.
audit_record ended_or_unknown(audit_record record, const result<void>& how);

/// The name in a client certificate that one of the anchors issued and that is valid now, whether
/// or not it may do anything here; else audit::nobody.
std::string proved_name(const crypto::certificate& peer,
                        const std::vector<crypto::certificate>& anchors, crypto::unix_seconds now);
/// Whom a caller asks something for, and as part of which task of the coordinator; empty: for
/// itself. Readers of the log believe it only if the caller is the coordinator.
struct on_behalf {
  std::string name;
  std::string task;
};
/// Longer names are cut.
std::vector<http::header> headers_of(const on_behalf& whom);
/// errc::invalid_argument names the header.
result<on_behalf> on_behalf_of(const http::request& request);

/// About a caller who is not let in; `who` has been proved, or is audit::nobody.
audit_record refused_call(const http::request& request, std::string who, const error& why);

} // namespace custos::gateway
