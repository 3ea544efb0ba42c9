# Shortens the build of an earlier release for `./dev upgrade`, which includes this file in that release's
# project and sets RELEASE to its commit.

set(CMAKE_UNITY_BUILD_BATCH_SIZE 32)
if(RELEASE STREQUAL 93fd6dd)
  # This release cannot be compiled in batches, so its files share the headers that most of them read.
  cmake_language(DEFER CALL target_precompile_headers custos_options INTERFACE <algorithm> <chrono>
    <filesystem> <functional> <map> <memory> <set> <string> <variant> <vector> <boost/json.hpp>)
elseif(RELEASE MATCHES "^(4cbb865|eaccdbe1)$")
  # Files of the command line use the same names, which clash in a larger batch.
  cmake_language(DEFER CALL set_property TARGET custos_cli PROPERTY UNITY_BUILD_BATCH_SIZE 8)
endif()
