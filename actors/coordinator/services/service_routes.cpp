// The registries: which attestation and key provider services trusted clusters can use.

#include "actors/coordinator/rooms.hpp"
#include "actors/coordinator/services/service_documents.hpp"

#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;
using p = privilege;

namespace {

bj::string recorded_address(const service_info& s) {
  return bj::string(s.hostname + ":" + std::to_string(s.port));
}

async<reply> register_service(const rooms& in, call& c, const service_info& s) {
  c.about.object = s.id;
  c.note_change("address", nullptr, recorded_address(s));
  const auto added = in.known->add_service(s);
  const auto there = in.known->service(s.type, s.id);
  if (!added && !(c.runs_again() && there && service_details(*there) == service_details(s)))
    co_return added.failure();
  co_return reply(s.id);
}

} // namespace

void add_service_operations(operations& to, const rooms& in) {
  for (const auto type : service_types) {
    const auto path = "/vcenter/trusted-infrastructure/" + to_string(type) + "/services";
    const auto name = "ti." + to_string(type) + ":Services";
    to.change(
        {"POST", path, name + ".create", p::manage_trusted_hosts, "Registers a service", 201},
        [type](std::string_view body) { return read_service(body, type); },
        [&in](call& c, const service_info& s) -> async<reply> {
          co_return co_await register_service(in, c, s);
        });
    to.read({"POST", path + "?action=query", "", p::read_trusted_hosts, "All registered services"},
            read_service_filter, [&in, type](call&, const service_filter& filter) -> async<reply> {
              co_return summaries_of(in.known->services(type), filter);
            });
    to.read({"GET", path + "/{service}", "", p::read_trusted_hosts, "One registered service"},
            [&in, type](call& c) -> async<reply> {
              CUSTOS_CO_TRY(const auto s, in.known->service(type, c.at("service")));
              co_return service_details(s);
            });
    to.change({"DELETE", path + "/{service}", name + ".delete", p::manage_trusted_hosts,
               "Forgets a registered service"},
              [&in, type](call& c) -> async<reply> {
                if (const auto before = in.known->service(type, c.at("service")))
                  c.note_change("address", recorded_address(*before), nullptr);
                const auto removed = in.known->remove_service(type, c.at("service"));
                if (!removed && !(c.runs_again() && removed.failure().code == errc::not_found))
                  co_return removed.failure();
                co_return reply();
              });
  }
}

} // namespace custos::coordinator
