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

install() {
  inst_multiple custos-host cryptsetup dd reboot sleep /etc/custos/host.toml /etc/custos/root/initramfs.json
  inst_multiple -o /etc/hosts
  inst_libdir_file 'libtss2-tcti-device.so.*'
  inst_script /usr/libexec/custos-initramfs/fetch-root-keys
  inst_script "$moddir/custos-root-keys.sh" /usr/bin/custos-root-keys
  inst_hook cleanup 60 "$moddir/wipe-keys.sh"
  inst_simple "$moddir/custos-unlock-root.service" "$systemdsystemunitdir/custos-unlock-root.service"
  $SYSTEMCTL -q --root "$initdir" add-wants sysinit.target custos-unlock-root.service
  echo rd.neednet=1 >"$initdir/etc/cmdline.d/60-custos.conf"
}
