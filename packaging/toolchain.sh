#!/usr/bin/env bash
# Provides GCC 16, CMake 4.4 and Node.js 26, which Debian 12 and 13 do not have.
#   toolchain.sh [PROCESSOR]    installs conda-forge's builds unless they are in the cache, and prints their
#                               folder. Its bin/ is meant for the PATH. For another PROCESSOR, such as
#                               aarch64, its subfolder of that name has GCC's libraries for that processor.
#   toolchain.sh --if-outdated  does the same only if a tool in the PATH is too old or missing
# It fails with exit code 69 if it has to install something and micromamba is missing or fails.
set -euo pipefail
gcc=16 cmake=4.4 node=26
folder=${XDG_CACHE_HOME:-$HOME/.cache}/custos-toolchain/gcc$gcc-cmake$cmake-node$node
native=$(uname -m)

# Prints a line if the PROGRAM is missing, or if its OPTION prints a version before the REQUIRED one.
check_version() {
  local program=$1 option=$2 required=$3 found
  command -v "$program" >/dev/null || { echo "$program is not installed"; return 0; }
  [[ $("$program" "$option") =~ [0-9]+(\.[0-9]+)+ ]] || { echo "$program prints no version"; return 0; }
  found=${BASH_REMATCH[0]}
  printf '%s\n' "$required" "$found" | sort --version-sort --check=quiet || echo "$program is version $found"
}

outdated() {
  check_version g++ -dumpfullversion $gcc
  check_version cmake --version $cmake
  check_version node --version $node
}

# Installs packages into the subfolder NAME. Packages contain their own path, so a folder cannot be renamed
# into place. One without its marker is the remainder of an interrupted installation.
install_packages() {
  local prefix=$folder/$1
  [ ! -e "$prefix.complete" ] || return 0
  if ! command -v micromamba >/dev/null; then
    echo "dev: $reason. Install micromamba, and ./dev will fetch them from conda-forge." >&2
    exit 69
  fi
  # micromamba needs the system's CAs, which a minimal Debian lacks.
  [ -e /etc/ssl/certs/ca-certificates.crt ] ||
    "$(dirname "${BASH_SOURCE[0]}")/install-dependencies.sh" packaging/demo-packages.txt >&2 9>&-
  printf '\033[1m== installing %s from conda-forge\033[0m\n' "${*:2}" >&2
  rm -rf "$prefix"
  micromamba create --yes --quiet --root-prefix "$folder/downloads" --prefix "$prefix" --override-channels \
    --channel conda-forge "${@:2}" >&2 </dev/null 9>&- || {
    echo "dev: micromamba could not install ${*:2}. To see why, run: micromamba search --channel conda-forge cmake" >&2
    exit 69
  }
  touch "$prefix.complete"
}

# Adds the command NAME, which runs the compiler on the system's headers and libraries. conda-forge's own
# settings would make it use another C library, and write its folder into every program.
add_compiler() {
  local compiler=$folder/gcc/bin/$native-conda-linux-gnu-$1 system=$native-linux-gnu
  local command=("$compiler" "-specs=$folder/bin/specs" --sysroot=/ "-B/usr/lib/$system"
    -idirafter "/usr/include/$system" -Xlinker "-rpath-link=$folder/gcc/lib:/usr/lib/$system:/lib/$system")
  printf '#!/bin/sh\nexec %s "$@"\n' "${command[*]@Q}" >"$folder/bin/$1"
  chmod +x "$folder/bin/$1"
}

add_commands() {
  local name
  [ ! -e "$folder/bin.complete" ] || return 0
  mkdir -p "$folder/bin"
  "$folder/gcc/bin/$native-conda-linux-gnu-gcc" -dumpspecs >"$folder/bin/specs"
  for name in cc c++ gcc g++; do add_compiler $name; done
  ln --symbolic --force "$folder"/tools/bin/{cmake,ctest,node,npm} "$folder/bin"
  touch "$folder/bin.complete"
}

tools="GCC $gcc, CMake $cmake and Node.js $node"
reason="the Debian 12 root that builds these packages needs its own $tools"
if [ "${1:-}" = --if-outdated ]; then
  shift
  problems=$(outdated)
  [ -n "$problems" ] || exit 0
  reason="Custos needs $tools in the PATH, but ${problems//$'\n'/, }"
  if [ -n "${CUSTOS_NO_INSTALL:-}" ]; then
    echo "dev: $reason. Install these versions, and run the command again." >&2
    exit 69
  fi
fi
mkdir -p "$folder"
exec 9>"$folder/lock"
flock 9
# The compiler has a folder of its own, so that it cannot find the libraries that the other tools bring.
install_packages gcc "gxx_impl_linux-${native/x86_64/64}=$gcc"
install_packages tools cmake=$cmake nodejs=$node
add_commands
if [ "${1:-$native}" != "$native" ]; then
  version=$("$folder/bin/g++" -dumpfullversion)
  install_packages "$1" {libgcc,libstdcxx}"-devel_linux-${1/x86_64/64}=$version"
fi
echo "$folder"
