#!/bin/sh
# For build-disk.sh, before kernels are installed below $1: what Debian's installer sets up for a root
# on LUKS with a /boot of its own.
set -eu
: "${luks_id:?} ${boot_fs:?} ${suite:?}"

echo "root UUID=$luks_id none luks" >"$1/etc/crypttab"
sed -i "1a UUID=$boot_fs /boot ext4 noatime 0 0" "$1/etc/fstab"

if [ "$suite" = trixie ]; then
  # dracut gets Debian's settings, apart from faster compression. It must not find the system's own network
  # settings, because Debian's installer leaves those to ifupdown.
  echo 'compress="zstd -1"' >"$1/etc/dracut.conf.d/machine.conf"
  mkdir -p "$1/usr/lib/systemd/network"
  mv "$1/etc/systemd/network/machine.network" "$1/usr/lib/systemd/network"
  # GRUB keeps Debian's graphical terminal, whose font and modules are part of what it measures.
  sed -i /^GRUB_TERMINAL=/d "$1/etc/default/grub.d/machine.cfg"
  # The rest spares the emulated processor.
  sed -i '/^GRUB_CMDLINE_LINUX_DEFAULT=/s/"$/ lsm=lockdown"/' "$1/etc/default/grub.d/machine.cfg"
  # The kernel needs minutes to verify the BPF program with which systemd-networkd watches sysctl.
  mkdir -p "$1/etc/systemd/system/systemd-networkd.service.d"
  printf '[Service]\nSystemCallFilter=~bpf\n' >"$1/etc/systemd/system/systemd-networkd.service.d/machine.conf"
  echo 'PerSourcePenalties no' >"$1/etc/ssh/sshd_config.d/machine.conf"
  exit 0
fi

printf '%s\n' dm_crypt xts ecb aesni_intel >>"$1/etc/initramfs-tools/modules"
echo COMPRESSLEVEL=1 >>"$1/etc/initramfs-tools/conf.d/machine.conf"
# cryptsetup's hook finds no such device where the disk is made. This one goes after the first initrds.
mkdir -p "$1/etc/initramfs-tools/hooks"
cat >"$1/etc/initramfs-tools/hooks/first-crypttab" <<'HOOK'
#!/bin/sh
[ "${1:-}" != prereqs ] || exit 0
mkdir -p "$DESTDIR/cryptroot"
cp /etc/crypttab "$DESTDIR/cryptroot/crypttab"
HOOK
chmod +x "$1/etc/initramfs-tools/hooks/first-crypttab"
