#include "cluster/replica/member_change.hpp"

#include "adapters/octets/octets.hpp"
#include "adapters/text/shell_word.hpp"
#include "cluster/replica/wire.hpp"

namespace custos::cluster::replica {

error member_away(const std::string& node) {
  return make_error(errc::revision_conflict,
                    "node " + node + " does not answer and would not know the new certificate: " +
                        "start it, or remove it with \"custos cluster remove " +
                        custos::text::shell_operand(node) + "\"");
}

bytes encode(const member_change& change) {
  octet_writer out;
  out(change.action, sized(write_member_info(change.info)));
  return out.take();
}

result<member_change> decode_member_change(byte_view octets) {
  octet_reader in(octets);
  member_change out;
  std::string info;
  in(out.action, sized(info, raft::member_info_bytes_max));
  in.check(out.action >= member_action::add && out.action <= member_action::update);
  if (!in.finish())
    return make_error(errc::malformed, "expected a change of the membership");
  CUSTOS_TRY(out.info, read_member_info(info));
  return out;
}

bytes encode(const membership_answer& answer) {
  octet_writer out;
  out(answer.id, sized(encode(answer.members)));
  return out.take();
}

result<membership_answer> decode_membership_answer(byte_view octets) {
  octet_reader in(octets);
  membership_answer out;
  bytes members;
  in(out.id, sized(members));
  if (!in.finish())
    return make_error(errc::malformed, "expected a membership");
  CUSTOS_TRY(out.members, decode_members(members));
  return out;
}

} // namespace custos::cluster::replica
