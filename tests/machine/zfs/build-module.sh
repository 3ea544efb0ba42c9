#!/usr/bin/env bash
# Compiles and signs Debian's ZFS module for a kernel of Debian 12, outside the slow virtual machine. Needs root.
#
#   build-module.sh KERNEL DIR
#
# DIR gets the folder "files", with the modules and ZFS's packages at their places in the machine, and
# "mok.der", the certificate that the firmware must trust.
set -euo pipefail

[ $# = 2 ] || { sed -n '2,7s/^# \{0,1\}//p' "$0" >&2; exit 64; }
export kernel=$1 dir=$2
# shellcheck disable=SC2016 # expanded by apt-get
mirrors=$(apt-get indextargets --format '$(REPO_URI)' 'Origin: Debian')
mirror=$(grep -m 1 -v security <<<"$mirrors") security=$(grep -m 1 security <<<"$mirrors")
mkdir -p "$dir/files/root/zfs" "$dir/files/usr/lib/modules/$kernel"

# The backports have ZFS 2.3, as Proxmox VE 9 has.
# shellcheck disable=SC2016 # expanded by mmdebstrap's shell
unshare --mount mmdebstrap --mode=root --variant=apt --format=null \
  --include="linux-headers-$kernel,dkms,kmod,openssl" \
  --customize-hook='chroot "$1" apt-get install --yes --no-install-recommends zfs-dkms/bookworm-backports' \
  --customize-hook='chroot "$1" dkms autoinstall -k "$kernel"' \
  --customize-hook='cp -r "$1/lib/modules/$kernel/updates" "$dir/files/usr/lib/modules/$kernel"' \
  --customize-hook='cp "$1/var/lib/dkms/mok.pub" "$dir/mok.der"' \
  --customize-hook='chroot "$1" apt-get clean' \
  --customize-hook='chroot "$1" apt-get install --yes --no-install-recommends --download-only \
    --target-release bookworm-backports zfsutils-linux' \
  --customize-hook='cp "$1"/var/cache/apt/archives/*bpo*.deb "$dir/files/root/zfs"' \
  bookworm /dev/null "deb $mirror bookworm main contrib" "deb $mirror bookworm-backports main contrib" \
  "deb $security bookworm-security main"
