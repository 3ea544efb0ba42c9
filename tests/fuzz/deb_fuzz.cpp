// Debian packages, as nodes unpack them.

#include "adapters/files/descriptor.hpp"
#include "cluster/config/deb_record.hpp"
#include "messages/configuration/config_codec.hpp"

#include <cstdlib>
#include <sys/mman.h>
#include <unistd.h>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace custos;
  const files::descriptor file(::memfd_create("deb", 0));
  if (!files::write_all(file.get(), byte_view(data, size)) || ::lseek(file.get(), 0, SEEK_SET) != 0)
    std::abort();
  const auto package = cluster::record_of_deb(file.get(), {.unpacked_bytes_max = 1U << 20U});
  if (package && !cluster::read_object(object_kind::software_package, std::string(64, 'a'),
                                       cluster::write_object(*package)))
    std::abort();
  return 0;
}
