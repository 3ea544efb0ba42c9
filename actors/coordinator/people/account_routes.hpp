#pragma once
// Helpers that are shared by the routes for users, passwords and second factors.

#include "actors/coordinator/rooms.hpp"

namespace custos::coordinator {

inline constexpr std::size_t account_body_bytes_max = 16384;
inline const std::string users_path = "/custos/v1/users";

/// Returns the record of a new password. Fails if too many are waiting to be hashed.
async<password_record> make_password_record(const rooms& in, const crypto::secret_bytes& password);

/// Returns false, and notes in the call that it changes nothing, if the user has this password and
/// gets no new factor. Fails without the caller's consent if a password or factor would end, or a
/// lock.
async<bool> confirm_credentials(const rooms& in, call& c, const local_user& user,
                                const crypto::secret_bytes& password, bool has_new_factor);

/// Parses the body of the call, and wipes it.
result<json::object> take_secret_body(call& c);
/// Reads "secret". Fails if there is also a "code" that does not fit it. That code is used up.
result<second_factor> read_new_factor(json::object& body, std::int64_t now);

/// Returns the address and the browser from which the request comes.
session_origin origin_of(const http::request& request);
/// Checks the password and the code in `Authorization: Basic`, and returns the id of a new session.
/// It sets `user` even if it fails, which it also does after too many wrong passwords.
async<std::string> make_session(const rooms& in, http::request& request, std::string& user);

/// Removes the password and the sessions of the person with this certificate name, if there are
/// any. Fails if the store does.
result<void> remove_password_of_login(const rooms& in, const std::string& name);

} // namespace custos::coordinator
