// Routes that make the hosts of a trusted cluster follow the nodes of a trust authority.

#include "actors/coordinator/api/documents.hpp"
#include "actors/coordinator/rooms.hpp"

#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

result<std::string> read_followed(const rooms& in, const call& c) {
  CUSTOS_CHECK(in.known->cluster(c.at("cluster"), cluster_type::trusted));
  CUSTOS_TRY(auto body, json::parse_object(c.request.body, body_bytes_max));
  CUSTOS_TRY(auto authority, body.string("trust_authority_cluster", text_bytes_max));
  CUSTOS_CHECK(body.finish());
  if (!in.known->cluster(authority, cluster_type::trust_authority))
    return field_error(errc::not_found, "/trust_authority_cluster",
                       "the inventory has no trust authority cluster " + authority +
                           ". `custos inventory list` shows the clusters");
  return authority;
}

/// A host that does not answer is no failure, because it gets the services when it is back.
async<reply> begin_following(const rooms& in, call& c, std::string authority) {
  c.note_change("follows", nullptr, bj::string(authority));
  CUSTOS_CO_TRY(c.targets, co_await in.following.begin(c.run, c.at("cluster"), authority));
  bj::array pending;
  for (const auto& answer : c.targets)
    if (!answer.ok)
      pending.emplace_back(answer.target);
  bj::object out;
  out["trust_authority_cluster"] = authority;
  out["pending_hosts"] = std::move(pending);
  co_return out;
}

} // namespace

void add_following_operations(operations& to, const rooms& in) {
  const std::string path = "/custos/v1/clusters/{cluster}/following";
  const auto cluster_of = [&in](call& c) {
    return in.known->cluster(c.at("cluster"), cluster_type::trusted);
  };
  to.read({"GET", path, "", privilege::read_trusted_hosts,
           "The trust authority cluster whose nodes the hosts follow, or null"},
          cluster_of, [&in](call&, const cluster_info& cluster) -> async<reply> {
            const auto authority = in.known->desired(cluster.id).follows;
            bj::object out;
            out["trust_authority_cluster"] = authority.empty() ? bj::value() : bj::value(authority);
            co_return out;
          });
  to.change(
      {"PUT", path, "custos:Services.follow", privilege::manage_trusted_hosts,
       "Makes the hosts use the current nodes of a trust authority cluster from now on"},
      [&in](call& c) { return read_followed(in, c); },
      [&in](call& c, const std::string& authority) { return begin_following(in, c, authority); });
  to.change({"DELETE", path, "custos:Services.stopFollowing", privilege::manage_trusted_hosts,
             "Stops following the nodes; the hosts keep their current services"},
            cluster_of, [&in](call&, const cluster_info& cluster) -> async<> {
              co_return in.following.end(cluster.id);
            });
}

} // namespace custos::coordinator
