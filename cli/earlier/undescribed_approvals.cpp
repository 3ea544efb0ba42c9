#include "cli/earlier/undescribed_approvals.hpp"

namespace custos::cli {

attestation::change_lists lists_in_sentence(std::string_view change) {
  return attestation::lists_in(attestation::split_change(change).description);
}

} // namespace custos::cli
