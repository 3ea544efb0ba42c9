#pragma once
// The calls with which a host gives a node a package. It repeats an offer, and sends the parts that
// each answer asks for, until the node has stored the package or refuses it.

#include "messages/protocol/document.hpp"

namespace custos::protocol {

inline constexpr std::string_view uploads_path = "/software/v1/uploads/";
inline constexpr std::size_t upload_part_bytes_max = 512U << 10U;
inline constexpr std::size_t upload_body_bytes_max = 1U << 20U;
inline constexpr std::size_t signed_release_bytes_max = 640U << 10U;
inline constexpr std::size_t package_index_bytes_max = 256U << 20U;
inline constexpr std::uint64_t package_bytes_max = std::uint64_t{2} << 30U;
inline constexpr std::size_t asked_packages_max = 2000;

/// The question and the answer of "missing". The answer keeps those that the site lacks.
struct package_question {
  std::vector<std::string> digests = {};
  std::vector<std::string> names = {}; ///< Each is "PACKAGE VERSION ARCHITECTURE".
  bool has_sources = false;            ///< This is only set in the answer.
};
BOOST_DESCRIBE_STRUCT(package_question, (), (digests, names, has_sources))

struct package_offer {
  std::string package; ///< The digest of its file.
  std::string index;   ///< The digest of the index that lists it.
  std::string release; ///< The signed list of indexes, in base64url.
};
BOOST_DESCRIBE_STRUCT(package_offer, (), (package, index, release))

/// The answer to "offer" and "part". If it has no member set, the host offers again in a moment.
struct upload_step {
  bool is_stored = false;
  std::string wants = {};   ///< The digest of the file that the node needs.
  std::uint64_t offset = 0; ///< The number of its bytes that the node has.
};
BOOST_DESCRIBE_STRUCT(upload_step, (), (is_stored, wants, offset))

struct upload_part {
  std::string file; ///< Its digest.
  std::uint64_t offset = 0;
  std::string data = {}; ///< base64url
};
BOOST_DESCRIBE_STRUCT(upload_part, (), (file, offset, data))

} // namespace custos::protocol
