#!/usr/bin/env bash
# Runs COMMAND in WORK/source, inside a Debian 12 root that can build Custos for ARCHITECTURE. The command
# runs as the owner of WORK, with the compiler cache CCACHE, the cache of library sources SOURCES, and the
# folder TOOLCHAIN that toolchain.sh has filled.
# build-debs.sh starts this script as root, in a mount namespace of its own. The root is kept in
# /var/cache/custos-build, and may be deleted at any time between two builds.
set -euo pipefail
if [ $# -lt 6 ]; then
  echo "usage: in-debian-12.sh ARCHITECTURE WORK CCACHE SOURCES TOOLCHAIN COMMAND..." >&2
  exit 64
fi
architecture=$1 work=$2 ccache=$3 sources=$4 toolchain=$5
shift 5
native=$(dpkg --print-architecture)
root=/var/cache/custos-build/$architecture
tools=(build-essential ccache python3)
[ "$architecture" = "$native" ] || tools+=("crossbuild-essential-$architecture" clang-22 lld-22 qemu-user)

# The root has setuid programs that are updated only by a build, so other users must not reach it.
install -d -m 700 "${root%/*}"
exec 9>"$root.lock"
flock 9
# The marker is missing while apt works, so a root that was interrupted is replaced.
if [ ! -e "$root.complete" ] || [ ! -d "$root" ]; then
  rm -rf --one-file-system "$root"
  mmdebstrap --mode=root --variant=apt --dpkgopt=force-unsafe-io bookworm "$root"
fi
rm -f "$root.complete"

attach() {
  mkdir -p "$root$2"
  mount --rbind "$1" "$root$2"
}
attach /proc /proc
attach /dev /dev
attach "$work" /build
attach "$ccache" /var/cache/ccache
attach "$sources" /var/cache/sources
# The programs of the toolchain contain their own path.
attach "$toolchain" "$toolchain"
cp --dereference /etc/resolv.conf /etc/hosts "$root/etc/"

# The libraries end up inside the programs, so every build takes their current versions.
chroot "$root" dpkg --add-architecture "$architecture"
apt=(chroot "$root" env DEBIAN_FRONTEND=noninteractive LC_ALL=C.UTF-8 apt-get --quiet --yes
  --no-install-recommends)
"${apt[@]}" update
"${apt[@]}" dist-upgrade
"${apt[@]}" install "${tools[@]}"
"${apt[@]}" build-dep --host-architecture "$architecture" /build/source
"${apt[@]}" clean
touch "$root.complete"

chroot --userspec="$(stat --format %u:%g "$work")" "$root" env --chdir=/build/source --unset=TMPDIR \
  LC_ALL=C.UTF-8 HOME=/nonexistent CUSTOS_SOURCES=/var/cache/sources CCACHE_DIR=/var/cache/ccache \
  CCACHE_BASEDIR=/build/source CCACHE_NOHASHDIR=1 CUSTOS_TOOLCHAIN="$toolchain" \
  PATH="$toolchain/bin:/usr/sbin:/usr/bin:/sbin:/bin" \
  CCACHE_SLOPPINESS=pch_defines,time_macros,include_file_mtime,include_file_ctime,locale "$@"
