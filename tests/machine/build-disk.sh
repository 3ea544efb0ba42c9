#!/usr/bin/env bash
# Makes a disk that boots with UEFI Secure Boot and is measured, from Debian's packages alone.
# Mounts no image and needs no loop device; needs root, for mmdebstrap.
#
#   build-disk.sh grub|luks|uki DIR bookworm|trixie
#
# grub  Debian 12 as its installer leaves it: shim, GRUB, two signed kernels
# luks  the same with its root on LUKS2, passphrase "typed by a person", and what Custos' packages need.
#       With the release "trixie" it is Debian 13 with dracut, and the package of a newer kernel is in /root.
# uki   Debian 13 with systemd-boot and a unified kernel image, which has PCR 11 and the log of
#       systemd; signed with a key of its own, which systemd-boot enrols when it first starts
#
# Leaves DIR/disk.img (sparse) and DIR/ssh.key, which lets root in. "grub" and "luks" have to be
# started once more: on Debian 12, disks.py installs GRUB from within.
set -euo pipefail

[ $# = 3 ] || { sed -n '2,14s/^# \{0,1\}//p' "$0" >&2; exit 64; }
if [ "$(id -u)" != 0 ]; then
  echo "${0##*/}: making a disk takes root: mmdebstrap keeps the owners of files" >&2
  exit 77
fi
kind=$1 suite=$3
here=$(cd "$(dirname "$0")" && pwd)
mkdir -p "$2"
dir=$(cd "$2" && pwd)
root=$dir/root
packages=(systemd-sysv udev kmod zstd openssh-server libtss2-tcti-device0 tpm-udev)
grub=(shim-signed grub-efi-amd64 grub-efi-amd64-signed efibootmgr)
case "$kind $suite" in
  "grub bookworm" | "luks bookworm")
    # Two packages that always name the newest of their kind: mirrors drop old kernels.
    packages+=(initramfs-tools "${grub[@]}" linux-image-cloud-amd64 linux-image-6.12-cloud-amd64)
    [ "$kind" != luks ] || packages+=(cryptsetup-initramfs isc-dhcp-client iputils-arping gawk) ;;
  "luks trixie")
    # older-kernel.sh adds the kernel. The machine has no mirror, so it gets dbus for the manual's commands.
    packages+=(dracut "${grub[@]}" cryptsetup systemd-cryptsetup dbus) ;;
  "uki trixie")
    packages+=(dracut tpm2-tools systemd-boot systemd-boot-efi systemd-ukify systemd-cryptsetup
      sbsigntool openssl linux-image-cloud-amd64) ;;
  *) echo "${0##*/}: there is no disk $kind of $suite; run it without arguments for the list" >&2; exit 64 ;;
esac
[ "$kind" != luks ] || packages+=(dracut-network iproute2 procps libtss2-esys-3.0.2-0 libtss2-rc0
  libtss2-tctildr0)

# Fixed: two disks of the same packages have the same partition table, which PCR 5 measures.
disk_id=c0570500-0000-4000-8000-000000000000
esp_id=c0570500-0000-4000-8000-000000000001
root_id=c0570500-0000-4000-8000-000000000002
export root_fs=c0570500-0000-4000-8000-000000000003 esp_fs=C057-0500
export kind suite luks_id=c0570500-0000-4000-8000-000000000004 boot_fs=c0570500-0000-4000-8000-000000000005
mib=$((1024 * 1024))
esp_mib=128
root_mib=2048
boot_mib=0
# Every octet of it is encrypted, and takes room.
[ "$kind" != luks ] || { root_mib=1280; boot_mib=384; }

rm -f "$dir"/ssh.key*
ssh-keygen -q -t ed25519 -N '' -C custos-machine -f "$dir/ssh.key"

# The root file system. Its configuration comes first: a kernel's installation makes the initrd.
# What mmdebstrap mounts is gone with it, however it ends.
export guest=$here/guest ssh_key=$dir/ssh.key.pub
# shellcheck disable=SC2016 # expanded by mmdebstrap's shell
unshare --mount mmdebstrap --mode=root --variant=minbase --format=directory \
  --include="$(IFS=,; echo "${packages[*]}")" \
  --dpkgopt='path-exclude=/usr/share/doc/*' --dpkgopt='path-exclude=/usr/share/man/*' \
  --dpkgopt='path-exclude=/usr/share/locale/*' --dpkgopt='path-exclude=/usr/share/info/*' \
  --essential-hook='cp -r "$guest/." "$1/"' \
  --essential-hook='printf "UUID=%s / ext4 noatime 0 0\nUUID=%s /boot/efi vfat noauto 0 0\n" \
    "$root_fs" "$esp_fs" >"$1/etc/fstab"' \
  --essential-hook='[ "$kind" != luks ] || "$guest/../encrypted-root.sh" "$1"' \
  --customize-hook='[ "$kind $suite" != "luks trixie" ] || "$guest/../older-kernel.sh" "$1"' \
  --customize-hook='install -D -m 600 "$ssh_key" "$1/root/.ssh/authorized_keys"' \
  --customize-hook='chroot "$1" systemctl enable systemd-networkd ssh serial-getty@ttyS0' \
  --customize-hook='chroot "$1" systemctl mask apt-daily.timer apt-daily-upgrade.timer' \
  "$suite" "$root"

# The files named slow.conf in guest/ raise the other timeouts. This file belongs to a package.
echo event_timeout=1800 >>"$root/etc/udev/udev.conf"
# systemd's generators share a time limit that has no setting. On a busy emulated processor this one can use
# it up, and systemd then ignores fstab. With GRUB it has nothing to mount.
if [ "$kind" != uki ]; then
  mkdir -p "$root/etc/systemd/system-generators"
  ln -s /dev/null "$root/etc/systemd/system-generators/systemd-gpt-auto-generator"
fi

esp=$dir/esp
mkdir -p "$esp/EFI/BOOT" "$root/boot/efi"
case $kind in
  grub | luks)
    # Only for the first boot, in which GRUB is installed properly.
    mkdir -p "$esp/EFI/debian" "$root/boot/grub"
    cp "$root/usr/lib/shim/shimx64.efi.signed" "$esp/EFI/BOOT/BOOTX64.EFI"
    cp "$root/usr/lib/grub/x86_64-efi-signed/grubx64.efi.signed" "$esp/EFI/BOOT/grubx64.efi"
    kernel=$(basename "$(readlink "$root/vmlinuz")")
    kernels_fs=$root_fs kernels=/boot
    [ "$kind" != luks ] || kernels_fs=$boot_fs kernels=
    cat >"$esp/EFI/debian/grub.cfg" <<CFG
search.fs_uuid $kernels_fs root
linux $kernels/$kernel root=UUID=$root_fs ro console=ttyS0 norandmaps mitigations=off
initrd $kernels/initrd.img-${kernel#vmlinuz-}
boot
CFG
    [ "$suite" = bookworm ] || unshare --mount "$here/install-grub.sh" "$root" "$esp"
    ;;
  uki)
    kernel=$(basename "$root"/lib/modules/*)
    boot=usr/lib/systemd/boot/efi/systemd-bootx64.efi
    # In the machine's own setup mode systemd-boot enrols this key as PK, KEK and db.
    openssl req -x509 -newkey rsa:2048 -nodes -days 3650 -subj "/CN=Secure Boot of a test machine" \
      -keyout "$root/root/db.key" -out "$root/root/db.crt"
    mkdir "$root/esp"
    chroot "$root" sbsign --key /root/db.key --cert /root/db.crt --output "/$boot.signed" "/$boot"
    # bootctl wants /proc, and a file system of its own for the ESP: mounts that only it sees.
    # shellcheck disable=SC2016 # expanded by the inner shell
    SYSTEMD_RELAX_ESP_CHECKS=1 unshare --mount sh -euc 'mount -t proc proc "$1/proc"
      mount --bind "$1/esp" "$1/esp"
      chroot "$1" bootctl install --esp-path=/esp --no-variables --secure-boot-auto-enroll=yes \
        --private-key=/root/db.key --certificate=/root/db.crt' bootctl "$root"
    printf 'timeout 0\nsecure-boot-enroll force\n' >"$root/esp/loader/loader.conf"
    chroot "$root" ukify build --linux="/boot/vmlinuz-$kernel" --initrd="/boot/initrd.img-$kernel" \
      --uname="$kernel" --os-release=@/etc/os-release \
      --cmdline="root=UUID=$root_fs rw console=ttyS0" \
      --secureboot-private-key=/root/db.key --secureboot-certificate=/root/db.crt \
      --output="/esp/EFI/Linux/$kernel.efi"
    rm -r "$esp"
    mv "$root/esp" "$esp"
    cp /usr/share/OVMF/OVMF_VARS_4M.fd "$dir/vars.fd"
    ;;
esac

# The partitions, written in place.
disk=$dir/disk.img
truncate -s $(((1 + esp_mib + root_mib + boot_mib + 1) * mib)) "$disk"
sgdisk --disk-guid="$disk_id" \
  --new="1:1MiB:+${esp_mib}MiB" --typecode=1:ef00 --partition-guid="1:$esp_id" \
  --new="2:$((1 + esp_mib))MiB:+${root_mib}MiB" --typecode=2:8304 --partition-guid="2:$root_id" "$disk"
mkfs.vfat -F 32 -s 1 -i "${esp_fs/-/}" --offset 2048 "$disk" $((esp_mib * 1024))
mcopy -s -i "$disk@@1M" "$esp"/* ::/
if [ "$kind" = luks ]; then
  [ "$suite" != bookworm ] || rm "$root/etc/initramfs-tools/hooks/first-crypttab"
  boot_at=$((1 + esp_mib + root_mib))
  sgdisk --new="3:${boot_at}MiB:+${boot_mib}MiB" --partition-guid="3:$boot_fs" "$disk"
  mke2fs -q -t ext4 -U "$boot_fs" -E "offset=$((boot_at * mib))" -d "$root/boot" "$disk" "${boot_mib}M"
  find "$root/boot" -mindepth 1 -delete
  truncate -s "${root_mib}M" "$dir/root.img"
  mke2fs -q -t ext4 -U "$root_fs" -d "$root" "$dir/root.img" "$((root_mib - 32))M"
  # The quickest derivation, to spare the emulated processor.
  printf 'typed by a person' | cryptsetup reencrypt --batch-mode --encrypt --reduce-device-size 32M \
    --uuid "$luks_id" --sector-size 512 --pbkdf pbkdf2 --pbkdf-force-iterations 1000 --key-file - \
    --force-offline-reencrypt "$dir/root.img"
  dd if="$dir/root.img" of="$disk" bs=1M seek=$((1 + esp_mib)) conv=notrunc status=none
  rm "$dir/root.img"
else
  mke2fs -q -t ext4 -U "$root_fs" -E "offset=$(((1 + esp_mib) * mib))" -d "$root" "$disk" "${root_mib}M"
fi
rm -r "$esp" "$root"
