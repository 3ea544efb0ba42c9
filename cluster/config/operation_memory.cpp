#include "cluster/config/operation_memory.hpp"

#include "adapters/octets/octets.hpp"

#include <atomic>
#include <cassert>

namespace custos::cluster {

namespace {

enum class outcome_kind : std::uint8_t { unchanged = 0, changed, refused };

/// Cut where no character is.
std::string cut(std::string text, std::size_t bytes_max) {
  if (text.size() <= bytes_max)
    return text;
  auto end = bytes_max;
  while (end > 0 && (static_cast<unsigned char>(text[end]) & 0xC0U) == 0x80U)
    --end;
  text.resize(end);
  return text;
}

bytes write(const remembered_operation& o, std::string_view message) {
  const auto fingerprint = crypto::from_hex(o.outcome.fingerprint);
  assert(fingerprint && fingerprint->size() == sizeof(crypto::sha256_digest));
  const auto kind = o.refusal           ? outcome_kind::refused
                    : o.outcome.changed ? outcome_kind::changed
                                        : outcome_kind::unchanged;
  octet_writer out(operation_bytes_max);
  out(o.sequence, sized<std::uint8_t>(o.operation_id), o.command, o.before, kind,
      o.outcome.revision, *fingerprint);
  if (o.refusal)
    out(o.refusal->code, sized<std::uint16_t>(o.refusal->field), sized<std::uint16_t>(message),
        sized<std::uint8_t>(o.refusal->check));
  return out.take();
}

crypto::sha256_digest hash_after(const remembered_operation& o) {
  return crypto::sha256(write(o, {}));
}

void read_refusal(octet_reader& in, error& out) {
  in.field("code", out.code);
  in.check(out.code >= errc::invalid_argument && out.code <= errc::internal,
           "the code of an error");
  in.field("field", sized<std::uint16_t>(out.field, refusal_text_bytes_max));
  in.field("message", sized<std::uint16_t>(out.message, refusal_text_bytes_max));
  in.field("check", sized<std::uint8_t>(out.check, refusal_check_bytes_max));
}

} // namespace

bytes octets_of(const remembered_operation& operation) {
  return write(operation, operation.refusal ? operation.refusal->message : std::string());
}

result<remembered_operation> read_operation(byte_view octets) {
  octet_reader in(octets, "remembered operation");
  remembered_operation out;
  outcome_kind kind{};
  crypto::sha256_digest fingerprint{};
  in.field("sequence", out.sequence);
  in.check(out.sequence != 0, "a number from 1");
  in.field("operation_id", sized<std::uint8_t>(out.operation_id, operation_id_bytes_max));
  in.check(is_operation_id(out.operation_id), "printable ASCII characters");
  in.field("command", out.command);
  in.field("before", out.before);
  in.field("outcome", kind);
  in.check(kind <= outcome_kind::refused, "0, 1 or 2");
  in.field("revision", out.outcome.revision);
  in.field("fingerprint", fingerprint);
  if (kind == outcome_kind::refused)
    read_refusal(in, out.refusal.emplace());
  CUSTOS_CHECK(in.finish());
  out.outcome.changed = kind == outcome_kind::changed;
  out.outcome.fingerprint = crypto::hex(fingerprint);
  return out;
}

error refusal_of(error failure) {
  error out;
  out.code = failure.code;
  out.field = cut(std::move(failure.field), refusal_text_bytes_max);
  out.message = cut(std::move(failure.message), refusal_text_bytes_max);
  out.check = cut(std::move(failure.check), refusal_check_bytes_max);
  return out;
}

operation_memory::operation_memory() : content_(std::make_shared<content>()) {}

const remembered_operation* operation_memory::find(std::string_view operation_id) const {
  const auto found = content_->by_id.find(operation_id);
  return found == content_->by_id.end() ? nullptr : found->second;
}

std::uint64_t operation_memory::next_sequence() const {
  return all().empty() ? 1 : all().back()->sequence + 1;
}

bool operation_memory::is_whole() const {
  return all().empty() || all().size() == operations_remembered_max ||
         (all().front()->sequence == 1 && all().front()->before == crypto::sha256_digest{});
}

operation_memory::content& operation_memory::writable() {
  if (content_.use_count() > 1)
    content_ = std::make_shared<content>(*content_);
  else // whoever shared it until now has done with reading it
    std::atomic_thread_fence(std::memory_order_acquire);
  return *content_;
}

void operation_memory::append(operation_ptr operation) {
  auto& mine = writable();
  const auto [at, added] = mine.by_id.emplace(operation->operation_id, operation.get());
  assert(added);
  static_cast<void>(at);
  mine.hash = hash_after(*operation);
  mine.order.push_back(std::move(operation));
  if (mine.order.size() <= operations_remembered_max)
    return;
  mine.by_id.erase(mine.order.front()->operation_id);
  mine.order.pop_front();
}

void operation_memory::add(operation_ptr operation) {
  assert(operation->sequence == next_sequence() && operation->before == hash());
  append(std::move(operation));
}

result<void> operation_memory::load(remembered_operation operation) {
  const auto bad = [&](const std::string& how) {
    return make_error(errc::corrupted,
                      "remembered operation " + std::to_string(operation.sequence) + ": " + how);
  };
  if (all().size() >= operations_remembered_max)
    return bad("there are too many");
  if (!all().empty() && (operation.sequence != next_sequence() || operation.before != hash()))
    return bad("it does not follow the one before");
  if (find(operation.operation_id) != nullptr)
    return bad("its id is that of another one");
  append(std::make_shared<const remembered_operation>(std::move(operation)));
  return {};
}

} // namespace custos::cluster
