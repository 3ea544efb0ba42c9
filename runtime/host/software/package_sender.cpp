#include "runtime/host/software/package_sender.hpp"

#include "adapters/crypto/crypto.hpp"
#include "adapters/files/descriptor.hpp"
#include "messages/checks.hpp"
#include "messages/protocol/software/index_check.hpp"

#include <boost/json.hpp>
#include <map>
#include <thread>

namespace custos::runtime {

namespace bj = boost::json;

namespace {

constexpr std::chrono::minutes upload_stall_max{5};
constexpr std::chrono::milliseconds first_upload_pause{10}, longest_upload_pause{2000};

result<bytes> part_of_file(const std::filesystem::path& path, std::uint64_t offset) {
  bytes out(protocol::upload_part_bytes_max);
  const auto file = files::open_file(path);
  const auto size = file ? files::read_into(file.get(), out, offset) : std::nullopt;
  if (!size)
    return protocol::package_refusal(path.string() + " cannot be read: " + files::reason());
  out.resize(*size);
  return out;
}

} // namespace

bool is_package_refusal(const error& e) {
  return e.check == checks::package_refused;
}

result<bj::object> package_sender::call(const char* name, bj::object body) {
  auto answer = host::ask_agent(
      agent_,
      bj::object{{"op", "upload"}, {"call", name}, {"node", node_}, {"body", std::move(body)}});
  if (!answer && answer.failure().field == "/op")
    return make_error(errc::forbidden,
                      "only root can upload packages, and only through an agent of "
                      "this release. Use sudo, or restart the agent");
  CUSTOS_CHECK(answer);
  const auto document = json::parsed_object(answer->text()).value_or(bj::object());
  node_ = json::text_of(document, "node");
  return json::object_of(document, "answer");
}

result<protocol::package_question>
package_sender::missing(const protocol::package_question& asked) {
  constexpr std::size_t step = protocol::asked_packages_max / 2;
  protocol::package_question out;
  for (std::size_t at = 0; at == 0 || at < std::max(asked.digests.size(), asked.names.size());
       at += step) {
    const auto part_of = [at](const std::vector<std::string>& all) {
      const auto rest = std::span(all).subspan(std::min(at, all.size()));
      const auto part = rest.first(std::min(std::size_t{step}, rest.size()));
      return std::vector<std::string>(part.begin(), part.end());
    };
    const protocol::package_question question{part_of(asked.digests), part_of(asked.names)};
    node_.clear();
    CUSTOS_TRY(const auto document, call("missing", protocol::encode(question)));
    auto answer = protocol::decode<protocol::package_question>(document);
    std::ranges::move(answer.digests, std::back_inserter(out.digests));
    std::ranges::move(answer.names, std::back_inserter(out.names));
    out.has_sources = answer.has_sources;
  }
  return out;
}

result<void> package_sender::send(const std::filesystem::path& file, const std::string& digest,
                                  const loaded_index& index) {
  auto sent = send_to_node(file, digest, index);
  if (sent || is_package_refusal(sent.failure()))
    return sent;
  const auto failed_node = node_;
  if (!missing({}) || node_ == failed_node)
    return sent;
  return send_to_node(file, digest, index);
}

result<void> package_sender::send_to_node(const std::filesystem::path& file,
                                          const std::string& digest, const loaded_index& index) {
  using steady = std::chrono::steady_clock;
  protocol::upload_step step;
  auto pause = first_upload_pause;
  std::map<std::string, std::uint64_t> furthest;
  for (auto progress_at = steady::now(); steady::now() - progress_at < upload_stall_max;) {
    bytes part;
    if (step.wants == digest) {
      CUSTOS_TRY(part, part_of_file(file, step.offset));
    } else if (step.wants == index.digest && step.offset < index.packages.size()) {
      part = to_bytes(
          std::string_view(index.packages).substr(step.offset, protocol::upload_part_bytes_max));
    }
    const auto answer =
        step.wants.empty()
            ? call("offer",
                   protocol::encode(protocol::package_offer{digest, index.digest, index.release}))
            : call("part", protocol::encode(protocol::upload_part{step.wants, step.offset,
                                                                  crypto::base64url(part)}));
    if (!answer && answer.failure().code != errc::overloaded)
      return answer.failure();
    step = answer ? protocol::decode<protocol::upload_step>(*answer) : protocol::upload_step();
    if (step.is_stored)
      return {};
    if (step.wants.empty()) {
      std::this_thread::sleep_for(pause);
      pause = std::min(pause * 3 / 2, longest_upload_pause);
    } else if (auto& reached = furthest[step.wants]; step.offset >= reached) {
      reached = step.offset + 1;
      progress_at = steady::now();
      pause = first_upload_pause;
    }
  }
  return make_error(errc::timeout, "the node " + node_ + " has been busy for five minutes");
}

} // namespace custos::runtime
