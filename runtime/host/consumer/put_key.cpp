#include "actors/host/client/agent_client.hpp"
#include "actors/host/keys/ciphertext_file.hpp"
#include "adapters/crypto/crypto.hpp"
#include "adapters/crypto/secret_encoding.hpp"
#include "adapters/files/descriptor.hpp"
#include "adapters/process/exit_codes.hpp"
#include "messages/keys.hpp"
#include "runtime/host/consumer/commands.hpp"
#include "runtime/host/consumer/labelled_question.hpp"
#include "runtime/host/consumer/taken_names.hpp"

#include <boost/json.hpp>
#include <iostream>
#include <unistd.h>

namespace custos::runtime {

namespace bj = boost::json;

namespace {

/// As hex with a line end.
constexpr std::size_t input_bytes_max = kek_bytes_max * 2 + 2;

result<crypto::secret_bytes> read_input(const std::string& in) {
  const auto file = in == "-" ? files::descriptor() : files::open_file(in);
  if (in != "-" && !file)
    return field_error(errc::not_found, in, "the file cannot be read");
  crypto::secret_bytes out(input_bytes_max + 1);
  const auto size = files::read_into(file ? file.get() : STDIN_FILENO, out.writable_secret());
  if (!size)
    return field_error(errc::not_found, in, "the key cannot be read");
  if (*size > input_bytes_max)
    return field_error(errc::too_large, in, "expected a key of 16 to 64 bytes");
  out.shrink(*size);
  return out;
}

/// Text may end its line; raw octets are what they are.
void drop_line_end(crypto::secret_bytes& text) {
  auto size = text.size();
  while (size != 0 &&
         (text.reveal_secret()[size - 1] == '\n' || text.reveal_secret()[size - 1] == '\r'))
    --size;
  text.shrink(size);
}

result<crypto::secret_bytes> read_key(const put_key_options& o) {
  CUSTOS_TRY(auto input, read_input(o.in));
  if (o.format != "raw")
    drop_line_end(input);
  auto key = o.format == "hex"      ? crypto::secret_from_hex(input)
             : o.format == "base64" ? crypto::secret_from_base64(input)
                                    : result<crypto::secret_bytes>(std::move(input));
  if (!key)
    return field_error(errc::malformed, "--in", key.failure().message);
  if (key->size() < kek_bytes_min || key->size() > kek_bytes_max)
    return field_error(errc::invalid_argument, "--in",
                       "expected a key of 16 to 64 bytes, not of " + std::to_string(key->size()));
  return key;
}

/// Succeeds if the existing ciphertext is what this command would have made.
result<int> compare_with_existing(const host::agent_address& agent, const put_key_options& o,
                                  const crypto::secret_bytes& key) {
  const auto stored = open_key(agent, o.to);
  if (!stored && exit_code_of(stored.failure()) == exit_unavailable)
    return stored.failure();
  if (!stored || !crypto::equal(stored->reveal_secret(), key.reveal_secret()))
    return field_error(errc::already_exists, o.to.ciphertext,
                       "the file exists and is not overwritten");
  CUSTOS_CHECK(check_existing_ciphertext(o.to));
  return exit_ok;
}

} // namespace

result<int> put_key(const host::agent_address& agent, const put_key_options& o) {
  CUSTOS_TRY(const auto key, read_key(o));
  if (std::error_code failed;
      std::filesystem::exists(std::filesystem::symlink_status(o.to.ciphertext, failed)))
    return compare_with_existing(agent, o, key);
  const auto context = o.to.context.value_or("");
  bj::object others{{"op", "encrypt"}, {"provider", o.to.provider}};
  if (!context.empty())
    others["context"] = crypto::base64url(as_bytes(context));
  if (!o.to.owner.empty())
    others["owner"] = o.to.owner;
  CUSTOS_TRY(auto answer, ask_with_label(agent, others, o.to.ciphertext, o.to.disk, &key));
  CUSTOS_TRY(const auto ciphertext, answer.base64url("ciphertext", kek_ciphertext_bytes_max));
  CUSTOS_CHECK(
      host::create_ciphertext(o.to.ciphertext, ciphertext, as_bytes(context), o.to.is_private));
  if (const auto marked = mark_name_taken(o.to.ciphertext); !marked)
    std::cerr << "custos-host: warning: " << marked.failure().message << "\n";
  return exit_ok;
}

} // namespace custos::runtime
