#!/bin/bash
# dracut: what custos-host needs to open the volumes that `custos-host bind-root` has bound.
# shellcheck disable=SC2154 # dracut sets these variables

check() {
  [ -e "$dracutsysrootdir/etc/custos/root/initramfs.json" ] && require_binaries custos-host
}

depends() {
  echo systemd crypt network
}

installkernel() {
  hostonly='' instmods tpm_crb tpm_tis
}

# Adds a drop-in file of this module to a unit of the initramfs.
custos_drop_in() {
  inst_simple "$moddir/$1.conf" "$systemdsystemunitdir/$2.service.d/60-custos.conf"
}

install() {
  # This may update initramfs.json, so it comes before the copy. Without a list, every mount is checked.
  local unchecked=$initdir/etc/custos/root/unchecked-mounts
  mkdir -p "${unchecked%/*}"
  custos-host prepare-initramfs --settings-dir "$dracutsysrootdir/etc/custos/root" \
    --root-dir "${dracutsysrootdir:-/}" >"$unchecked" || rm "$unchecked"
  inst_multiple custos-host cat cryptsetup dd grep mkdir reboot rm sleep
  inst_multiple /etc/custos/host.toml /etc/custos/root/initramfs.json
  inst_multiple -o /etc/hosts
  inst_libdir_file 'libtss2-tcti-device.so.*'
  inst_simple /usr/libexec/custos-initramfs/functions
  inst_script "$moddir/custos-root-keys.sh" /usr/bin/custos-root-keys
  custos_drop_in open-volume systemd-cryptsetup@
  custos_drop_in before-shell emergency
  custos_drop_in before-shell dracut-emergency
  custos_drop_in before-shell rescue
  custos_drop_in before-fstab initrd-parse-etc
  custos_drop_in before-switch initrd-switch-root
  inst_simple "$moddir/custos-unlock-root.service" "$systemdsystemunitdir/custos-unlock-root.service"
  $SYSTEMCTL -q --root "$initdir" add-wants sysinit.target custos-unlock-root.service
  echo rd.neednet=1 >"$initdir/etc/cmdline.d/60-custos.conf"
}
