#include "cli/impact/tpm_makers.hpp"

#include "adapters/text/strings.hpp"

#include <algorithm>
#include <array>
#include <string_view>

namespace custos::cli {

namespace {

struct tpm_maker {
  std::array<std::string_view, 3> names; ///< They are in lower case.
  std::array<std::string_view, 2> ids;
};

/// An id is the four bytes that the TPM reports, in hex. IBM's software TPM has its PCI vendor id.
constexpr std::array tpm_makers{
    tpm_maker{{"amd"}, {"id:414D4400"}},
    tpm_maker{{"atml", "atmel"}, {"id:41544D4C"}},
    tpm_maker{{"goog", "google"}, {"id:474F4F47"}},
    tpm_maker{{"ibm"}, {"id:49424D00", "id:00001014"}},
    tpm_maker{{"ifx", "infineon"}, {"id:49465800"}},
    tpm_maker{{"intc", "intel"}, {"id:494E5443"}},
    tpm_maker{{"msft", "microsoft"}, {"id:4D534654"}},
    tpm_maker{{"ntc", "nuvoton"}, {"id:4E544300"}},
    tpm_maker{{"ntz", "nationz"}, {"id:4E545A00"}},
    tpm_maker{{"qcom", "qualcomm"}, {"id:51434F4D"}},
    tpm_maker{{"stm", "stmicro", "stmicroelectronics"}, {"id:53544D20"}},
    tpm_maker{{"vmw", "vmware"}, {"id:564D5700"}}};

} // namespace

std::vector<std::string> ids_of_maker(const std::string& name) {
  std::vector<std::string> out;
  const auto wanted = text::lower_case(name);
  for (const auto& maker : tpm_makers)
    if (!wanted.empty() && std::ranges::find(maker.names, wanted) != maker.names.end())
      for (const auto id : maker.ids)
        if (!id.empty())
          out.emplace_back(id);
  return out;
}

} // namespace custos::cli
