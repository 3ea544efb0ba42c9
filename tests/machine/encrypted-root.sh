#!/bin/sh
# For build-disk.sh, before kernels are installed below $1: what Debian's installer sets up for a root
# on LUKS with a /boot of its own.
set -eu
: "${luks_id:?} ${boot_fs:?}"

echo "root UUID=$luks_id none luks" >"$1/etc/crypttab"
sed -i "1a UUID=$boot_fs /boot ext4 noatime 0 0" "$1/etc/fstab"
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
