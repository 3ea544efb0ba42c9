#pragma once
// Who may read metrics and health from another machine: whoever has a client certificate of a
// configured authority, or sends the token of a file. Thread-safe.

#include "adapters/crypto/succession.hpp"
#include "adapters/http/http.hpp"
#include "messages/error.hpp"
#include "messages/secrets/secret_bytes.hpp"

#include <memory>
#include <string>
#include <vector>

namespace custos::runtime {

class ops_access {
public:
  /// Of files; an empty name: nobody that way. Errors name the option or the file.
  static result<ops_access> read(const std::string& client_ca, const std::string& token_file);

  /// Replaces each CA with the one to which these links lead.
  void follow_rekeys(const std::vector<crypto::certificate>& links) {
    anchors_ = crypto::follow_links(std::move(anchors_), links);
  }

  /// Whether there is anybody who may.
  [[nodiscard]] bool configured() const { return !anchors_.empty() || !token_->empty(); }
  /// errc::unauthenticated.
  [[nodiscard]] result<void> check(const http::request& request, crypto::unix_seconds now) const;

private:
  std::vector<crypto::certificate> anchors_;
  std::shared_ptr<const crypto::secret_bytes> token_ =
      std::make_shared<const crypto::secret_bytes>();
};

} // namespace custos::runtime
