#include "cluster/replica/frames.hpp"

#include "adapters/octets/octets.hpp"
#include "cluster/replica/wire.hpp"

namespace custos::cluster::replica {

namespace {

constexpr std::size_t part_header_bytes = 9;
constexpr std::size_t parcel_bytes_max = message_bytes_max + 64;
constexpr std::size_t error_text_bytes_max = 4096;
constexpr std::size_t body_bytes_max = 256U << 10U;
constexpr std::size_t version_text_bytes_max = 64;

enum class frame_kind : std::uint8_t { whole = 1, part };

void parts(auto& v, like<raft_parcel> auto& p) {
  v(p.from, p.to);
  v.rest(p.message);
}

void parts(auto& v, like<proposal_parcel> auto& p) {
  v.rest(p.command);
}

void parts(auto& v, like<question_parcel> auto& p) {
  v(p.id, p.kind, p.patience_ms, sized(p.body, body_bytes_max));
}

void parts(octet_writer& out, const answer_parcel& p) {
  out(p.id, p.failure ? p.failure->code : errc{});
  if (!p.failure)
    return out(sized(p.body));
  out(sized(p.failure->field.substr(0, error_text_bytes_max)),
      sized(p.failure->message.substr(0, error_text_bytes_max)));
}

void parts(octet_reader& in, answer_parcel& p) {
  errc code{};
  in(p.id, code);
  if (code == errc{}) {
    in(sized(p.body, body_bytes_max));
    return;
  }
  // A code of a later version is told as a failure all the same.
  auto& e = p.failure.emplace(make_error(std::min(code, errc::internal), {}));
  in(sized(e.field, error_text_bytes_max), sized(e.message, error_text_bytes_max));
}

void parts(auto& v, like<pulse_parcel> auto& p) {
  v(p.from, p.applied, p.state_hash, p.revision, p.members_index,
    sized(p.program_version, version_text_bytes_max));
}

void parts(auto& v, like<members_parcel> auto& p) {
  v(p.index);
  v.rest(p.members);
}

void parts(auto& v, like<report_parcel> auto& p) {
  v(p.from, p.version_newest, p.unix_ms);
  v.ignore_rest();
}

void parts(auto& v, like<applied_parcel> auto& p) {
  v(p.from, p.applied);
}

void parts(auto& v, like<memory_parcel> auto& p) {
  v(p.from, p.seen, p.end.term, p.end.index);
}

result<std::optional<parcel>> read_parcel(byte_view octets) {
  octet_reader in(octets);
  std::uint8_t kind = 0;
  in(kind);
  parcel out;
  if (!emplace_number(out, kind))
    return make_error(errc::unsupported, "a peer sent something of a kind not known here");
  std::visit([&](auto& p) { parts(in, p); }, out);
  if (!in.finish())
    return make_error(errc::malformed, "what a peer sent does not have its form");
  return std::optional(std::move(out));
}

} // namespace

std::vector<bytes> to_frames(const parcel& p, std::size_t frame_bytes_max) {
  octet_writer whole;
  whole(frame_kind::whole, static_cast<std::uint8_t>(p.index() + 1));
  std::visit([&](const auto& one) { parts(whole, one); }, p);
  auto octets = whole.take();
  std::vector<bytes> out;
  if (octets.size() <= frame_bytes_max) {
    out.push_back(std::move(octets));
    return out;
  }
  const auto rest = byte_view(octets).subspan(1);
  const auto size = frame_bytes_max - part_header_bytes;
  const auto count = static_cast<std::uint32_t>((rest.size() + size - 1) / size);
  for (std::uint32_t i = 0; i < count; ++i) {
    octet_writer part;
    part(frame_kind::part, i, count,
         rest.subspan(i * size, std::min(size, rest.size() - i * size)));
    out.push_back(part.take());
  }
  return out;
}

bytes encode_index(raft::log_index index) {
  octet_writer out;
  out(index);
  return out.take();
}

result<raft::log_index> decode_index(byte_view octets) {
  octet_reader in(octets);
  raft::log_index index = 0;
  in(index);
  if (!in.finish())
    return make_error(errc::malformed, "expected an index of the log");
  return index;
}

result<std::optional<parcel>> assembler::take(byte_view frame) {
  octet_reader in(frame);
  frame_kind kind{};
  in(kind);
  if (kind == frame_kind::whole) {
    waiting_ = {};
    parts_ = 0;
    return read_parcel(in.take(in.left()));
  }
  if (kind != frame_kind::part)
    return make_error(errc::unsupported, "a peer sent a frame of a kind not known here");
  std::uint32_t part = 0;
  std::uint32_t parts = 0;
  in(part, parts);
  const auto octets = in.take(in.left());
  if (!in.finish() || part >= parts)
    return make_error(errc::malformed, "a part of a parcel does not have its form");
  if (part == 0) {
    waiting_ = {};
    next_part_ = 0;
    parts_ = parts;
  }
  // The parts before it may have been lost with their connection: then it is no use.
  if (parts != parts_ || part != next_part_)
    return std::optional<parcel>{};
  if (octets.size() > parcel_bytes_max - waiting_.size()) {
    parts_ = 0;
    return make_error(errc::too_large, "a parcel of a peer is too long");
  }
  waiting_.insert(waiting_.end(), octets.begin(), octets.end());
  if (++next_part_ < parts_)
    return std::optional<parcel>{};
  parts_ = 0;
  return read_parcel(std::exchange(waiting_, {}));
}

} // namespace custos::cluster::replica
