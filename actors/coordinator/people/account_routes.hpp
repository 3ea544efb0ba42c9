#pragma once
// Helpers that are shared by the routes for users, passwords and second factors.

#include "actors/coordinator/rooms.hpp"

namespace custos::coordinator {

inline constexpr std::size_t account_body_bytes_max = 16384;
inline const std::string users_path = "/custos/v1/users";

/// Returns the record of a new password. Fails if too many are waiting to be hashed.
/// Fails if too many passwords are waiting.
async<password_record> make_password_record(const rooms& in, const crypto::secret_bytes& password);

/// Removes the password and the sessions of the person with this certificate name, if there are
/// any. Fails if the store does.
result<void> remove_password_of_login(const rooms& in, const std::string& name);

} // namespace custos::coordinator
