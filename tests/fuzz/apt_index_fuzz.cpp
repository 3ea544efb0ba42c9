// InRelease, Packages and keyrings, as hosts and administrators send them.

#include "adapters/debian/control.hpp"
#include "adapters/debian/openpgp.hpp"

#include <algorithm>
#include <cstdlib>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace custos;
  const auto text = as_text(byte_view(data, size));
  if (const auto release = debian::read_release(text); release && release->date < 0)
    std::abort();
  if (!std::ranges::is_sorted(debian::files_in_index(text), {}, &debian::listed_file::digest))
    std::abort();
  if (debian::check_clearsigned(text) && text.find("-----END PGP SIGNATURE-----") == text.npos)
    std::abort();
  if (const auto keys = debian::read_keyring(as_bytes(text)); keys && keys->fingerprints.empty())
    std::abort();
  if (!debian::good_signers(text).empty() && text.find("GOODSIG") == text.npos)
    std::abort();
  return 0;
}
