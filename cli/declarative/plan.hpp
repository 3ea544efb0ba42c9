#pragma once
// What has to be done so that a coordinator has what a file wants. Pure.

#include "cli/declarative/objects.hpp"
#include "messages/error.hpp"

#include <boost/json/value.hpp>
#include <vector>

namespace custos::declarative {

enum class action : std::uint8_t { create, change, remove };
std::string_view to_string(action a);

/// A member that differs; `from` and `to` where they are short enough to be shown.
struct field_change {
  std::string path; ///< "access.images"
  std::string from;
  std::string to;
};

struct step {
  action what = action::create;
  object_key key;
  boost::json::object wanted; ///< what it shall be; empty if it goes
  std::vector<field_change> fields;
  bool set_password = false;     ///< of a key provider
  bool set_certificate = false;  ///< of a key provider
  bool only_if_harmless = false; ///< The deletion is left out if it would affect a host.
};

struct plan {
  std::vector<step> steps; ///< in the order in which they are taken
  /// There, in sections that the file has, and left there.
  std::vector<object_key> unnamed;
  std::vector<std::string> notes; ///< for people
  std::vector<std::string> kept;  ///< These sentences name what stays although the file omits it.
};

struct plan_options {
  bool prune = false; ///< what the file does not name goes
  bool set_passwords =
      false;                 ///< also those that are set: nobody can tell whether they are the same
  bool is_confirmed = false; ///< With `prune`, nothing that the file omits stays.
};

/// Errors (invalid_argument) name the object: a key provider that lacks a secret it would need.
result<plan> plan_of(const configuration& wanted, const configuration& present,
                     const plan_options& options);

/// Keys are lost for good with what this step deletes, or may be.
bool may_lose_keys(const step& s);

/// A step as a row of the report.
boost::json::object row_of(const step& s);

} // namespace custos::declarative
