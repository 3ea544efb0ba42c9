#include "messages/protocol/era/era_client.hpp"

#include "adapters/text/strings.hpp"

#include <algorithm>
#include <set>

namespace custos::protocol {

namespace {

/// What a call needs after its client may be gone.
struct era_judge {
  std::shared_ptr<era_memory> memory;
  std::set<std::string> signers_of_nodes;

  [[nodiscard]] result<http::response> judge(result<http::response> answer) const {
    if (!answer)
      return answer;
    if (const auto era = memory->learn(era_header_of(*answer))) {
      const auto successor = memory->successor_of(era->signer, era->id);
      return successor ? result<http::response>(ended_by(*successor)) : std::move(answer);
    }
    // The HTTP server itself answers a request that is too large or too slow.
    if (answer->status < 500 && !signers_of_nodes.empty() && answer->status != 408 &&
        answer->status != 413)
      for (const auto& one : memory->all())
        if (!one->facts.ended.empty() && signers_of_nodes.contains(one->signer))
          return ended_by(*one);
    return answer;
  }
};

class era_client final : public http::client {
public:
  era_client(std::shared_ptr<http::client> plain, era_judge judge)
      : plain_(std::move(plain)), judge_(std::make_shared<const era_judge>(std::move(judge))) {}

  void send(http::call c, callback done) override {
    plain_->send(with_proofs(std::move(c)),
                 [by = judge_, done = std::move(done)](result<http::response> answer) {
                   done(by->judge(std::move(answer)));
                 });
  }

  result<http::response> send_wait(http::call c) override {
    return judge_->judge(plain_->send_wait(with_proofs(std::move(c))));
  }

private:
  [[nodiscard]] http::call with_proofs(http::call c) const {
    if (auto proofs = judge_->memory->request_header(); !proofs.empty())
      c.headers.push_back({era_header, std::move(proofs)});
    return c;
  }

  const std::shared_ptr<http::client> plain_;
  const std::shared_ptr<const era_judge> judge_;
};

} // namespace

std::string_view era_header_of(const http::response& answer) {
  const auto found = std::ranges::find_if(answer.headers, [](const http::header& one) {
    return std::ranges::equal(one.name, std::string_view(era_header), [](char a, char b) {
      return text::lower_case(a) == text::lower_case(b);
    });
  });
  return found == answer.headers.end() ? std::string_view() : found->value;
}

std::shared_ptr<http::client> with_eras(std::shared_ptr<http::client> plain,
                                        std::shared_ptr<era_memory> memory,
                                        const std::string& nodes_ca_pem) {
  era_judge judge{std::move(memory), {}};
  // Without any certificate in the text, there is no such CA.
  if (const auto anchors = crypto::certificates_from_pem(as_bytes(nodes_ca_pem)))
    for (const auto& one : *anchors)
      judge.signers_of_nodes.insert(era_signer_of(one));
  return std::make_shared<era_client>(std::move(plain), std::move(judge));
}

} // namespace custos::protocol
