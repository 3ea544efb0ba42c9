#include "actors/host/client/key_line.hpp"

#include "adapters/crypto/secret_encoding.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::host {

crypto::secret_bytes key_line(const crypto::secret_bytes& key, const boost::json::object& others) {
  const auto text = crypto::base64url_of(key);
  const auto tail = (others.empty() ? "\"" : "\",") + boost::json::serialize(others).substr(1);
  constexpr std::string_view head = R"({"key":")";
  crypto::secret_bytes out(head.size() + text.size() + tail.size());
  auto* at = out.writable_secret().data();
  at = std::copy(head.begin(), head.end(), at);
  at = std::copy_n(text.reveal_secret().data(), text.size(), at);
  std::copy(tail.begin(), tail.end(), at);
  return out;
}

} // namespace custos::host
