#pragma once
// The examples of `custos key`, in the form of examples.cpp.

#include <string_view>

namespace custos::runtime::usage {

inline constexpr std::string_view key_examples = R"(
# custos key
  custos key list
  custos key show 6082d841aa0c
# custos key list
  custos key list --kind root,disk,vm
  custos key list --host db-2 --provider disk
# custos key show
  custos key show 6082d841aa0c
# custos key recover
  custos key recover 6082d841aa0c --out data.ckek
# custos key revoke
  custos key revoke 6082d841aa0c --reason "disk was sold"
# custos key unrevoke
  custos key unrevoke 6082d841aa0c
# custos key forget
  custos key forget 6082d841aa0c --host db-2
# )";

} // namespace custos::runtime::usage
