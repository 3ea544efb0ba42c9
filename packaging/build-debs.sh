#!/usr/bin/env bash
# Builds the Debian packages of ARCHITECTURE and their SBOM into FOLDER, from the files that git tracks.
# The programs are always built with Debian 12's libraries (docs/decisions/0043). On another release, or
# for another processor, the build therefore runs in a Debian 12 root. That root has no settings for npm,
# so it takes the console that is already built in the folder CONSOLE.
set -euo pipefail
usage="usage: build-debs.sh ARCHITECTURE FOLDER CONSOLE"
architecture=${1:?$usage} packages=$(realpath "${2:?$usage}") console=$(realpath -m "${3:?$usage}")
cd "$(dirname "${BASH_SOURCE[0]}")/.."
native=$(dpkg --print-architecture)
# shellcheck source=/dev/null
release=$(. /etc/os-release && echo "${VERSION_CODENAME:-}")
cache=$(ccache --get-config cache_dir)
export CUSTOS_SOURCES=${CUSTOS_SOURCES:-${XDG_CACHE_HOME:-$HOME/.cache}/custos-sources}

# dpkg-buildpackage leaves its results beside the source, so it gets a copy.
work=$packages/$architecture.build
rm -rf "$work"
mkdir -p "$work/source" "$cache" "$CUSTOS_SOURCES"
git ls-files -z | tar --null --files-from=- --create | tar --extract --directory "$work/source"

# debhelper gives the compiler and npm another home, so their caches and settings are named.
build_here() {
  cd "$work/source"
  CCACHE_DIR=$cache CCACHE_BASEDIR=$PWD npm_config_cache=$(npm config get cache) \
    npm_config_userconfig=$(npm config get userconfig) dpkg-buildpackage --build=binary --no-sign
}

build_in_root() {
  local as_root=() parts=binary toolchain
  toolchain=$(packaging/toolchain.sh "$(dpkg-architecture -a "$architecture" -q DEB_HOST_GNU_CPU)")
  [ "$(id -u)" -eq 0 ] || as_root=(sudo)
  # The packages without programs are the same for every processor, and are built once.
  [ "$architecture" = "$native" ] || parts=any
  mkdir -p "$work/source/build/package/share/custos"
  cp --recursive "$console" "$work/source/build/package/share/custos/console"
  "${as_root[@]}" unshare --mount packaging/in-debian-12.sh "$architecture" "$work" "$cache" \
    "$CUSTOS_SOURCES" "$toolchain" dpkg-buildpackage --build=$parts --host-arch "$architecture" --no-sign \
    --no-pre-clean
}

build=build_in_root
[ "$release/$architecture" != "bookworm/$native" ] || build=build_here
log=$packages/$architecture.log
echo "Building the packages for $architecture. The log is $log"
# A condition would switch off `set -e` inside the function, so a trap prints the log.
trap 'tail -40 "$log" | cut -c -300' ERR
("$build") >"$log" 2>&1
trap - ERR

rm -rf "$work/source"
# A later lintian rejects what Debian 12 requires, such as units in /lib, so there it only reports.
fail_on=none
[ "$release" != bookworm ] || fail_on=error,warning
lintian --fail-on $fail_on "$work"/*.changes
/usr/bin/python3 packaging/sbom.py "$work" >/dev/null
mv "$work"/* "$packages"
rmdir "$work"
