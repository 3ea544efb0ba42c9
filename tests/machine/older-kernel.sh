#!/bin/sh
# A hook of mmdebstrap for build-disk.sh. Installs the second newest kernel of Debian 13 below $1, and leaves
# the package of the newest one in /root, where a test can install it as an update.
set -eu
export APT_CONFIG="${MMDEBSTRAP_APT_CONFIG:?}"

kernels=$(apt-cache pkgnames linux-image- | grep -E '^linux-image-[0-9.]+\+deb[0-9.]+-cloud-amd64$' | sort -V | tail -n 2)
older=$(echo "$kernels" | head -n 1)
newer=$(echo "$kernels" | tail -n 1)
if [ "$older" = "$newer" ]; then
  echo "${0##*/}: an update needs two kernels, but the mirror has only '$kernels'" >&2
  exit 1
fi
(cd "$1/root" && apt-get download "$older" "$newer")
package=$(basename "$1/root/$older"_*.deb)
env -u APT_CONFIG -u TMPDIR INITRD=No chroot "$1" dpkg --install "/root/$package"
rm "$1/root/$package"

# dracut cannot see the machine's disk from here, so the first initramfs gets crypttab and drivers by name.
version=${older#linux-image-}
env -u TMPDIR chroot "$1" dracut --no-hostonly \
  --drivers 'virtio_pci virtio_blk dm_crypt xts ecb aesni_intel ext4' \
  --install /etc/crypttab "/boot/initrd.img-$version" "$version"

# Without these marks, the first boot would rebuild caches that the packages have just made.
touch "$1/etc/.updated" "$1/var/.updated"
