#!/bin/bash
# dracut: what custos-host needs to open the volumes that `custos-host bind-root` has bound.
# shellcheck disable=SC2154 # dracut sets these variables (dracut 051 does not set SYSTEMCTL)

# custos_needs PROGRAM PACKAGE: reports a missing program, because distributions install dracut without it.
custos_needs() {
  find_binary "$1" >/dev/null ||
    derror "custos-host: this initramfs will not open the bound volumes, because $1 is missing." \
      "Install the package $2, and run 'dracut --force --regenerate-all' before you reboot"
}

check() {
  # The crash kernel starts without a reset of the TPM, so it could never get a key. mkdumprd sets this.
  [ -z "${IN_KDUMP:-}" ] || return 1
  [ -e "$dracutsysrootdir/etc/custos/root/initramfs.json" ] && require_binaries custos-host || return 1
  custos_needs "$systemdutildir/systemd-cryptsetup" systemd-cryptsetup
  custos_needs cryptsetup cryptsetup
  custos_needs dmsetup "dmsetup or device-mapper"
  custos_needs ip "iproute2 or iproute"
  return 0
}

depends() {
  echo systemd crypt network
  # Later versions of dracut have moved these parts into modules of their own.
  local module
  for module in systemd-cryptsetup initqueue; do
    ! compgen -G "$dracutbasedir/modules.d/[0-9][0-9]$module" >/dev/null || echo $module
  done
}

installkernel() {
  # The initramfs may use a bond, a bridge or a VLAN that the running system does not have.
  hostonly='' instmods tpm_crb tpm_tis bonding bridge 8021q
  # hide_firmware_inputs loads these before systemd would.
  hostonly='' instmods dmi_sysfs efivarfs qemu_fw_cfg
}

# Adds a drop-in file of this module to a unit of the initramfs.
custos_drop_in() {
  inst_simple "$moddir/$1.conf" "$systemdsystemunitdir/$2.service.d/60-custos.conf"
}

# Adds a unit of this module, which starts in every boot.
custos_unit() {
  inst_simple "$moddir/$1.service" "$systemdsystemunitdir/$1.service"
  ${SYSTEMCTL:-systemctl} -q --root "$initdir" add-wants sysinit.target "$1.service"
}

custos_install_network() {
  local arguments=$dracutsysrootdir/etc/custos/initramfs-network
  if [ -e "$arguments" ]; then
    inst_simple /etc/custos/initramfs-network
    # network-legacy would copy the brackets of a name server into resolv.conf.
    sed 's/#.*//; s/nameserver=\[\([^]]*\)]/nameserver=\1/g' "$arguments" >"$initdir/etc/cmdline.d/60-custos.conf"
  fi
  inst_multiple cp ip ln mv tr
  inst_multiple -o /etc/hosts
  inst_script "$moddir/custos-network.sh" /usr/bin/custos-network
  custos_unit custos-network
  # This hook follows those of dracut's network modules, and precedes every network daemon.
  echo custos-network configure >"$initdir/lib/dracut/hooks/pre-udev/65-custos.sh"
  custos_drop_in wait-online nm-wait-online-initrd
  custos_drop_in wait-online NetworkManager-wait-online-initrd # This is its name since dracut 108.
  # dracut enables systemd-networkd for a target that an initramfs never reaches.
  if dracut_module_included systemd-networkd; then
    inst_simple "$moddir/zz-custos-dhcp.network" /usr/lib/systemd/network/zz-custos-dhcp.network
    ${SYSTEMCTL:-systemctl} -q --root "$initdir" add-wants sysinit.target systemd-networkd.service
  fi
}

# dracut's queue activates LVM and finishes the setup of network-legacy, so it must run while custos-host
# waits for a node. It must not count that time: it would start the emergency after three minutes.
custos_extend_queue() {
  local ended='[ -e /run/custos-root/ended ]' queue=$initdir/lib/dracut/hooks/initqueue
  echo "$ended" >"$queue/finished/60-custos.sh"
  echo "$ended || main_loop=0" >"$queue/settled/60-custos.sh"
}

# Puts custos-init.sh in the place of /init, which is a link to systemd.
custos_precede_systemd() {
  inst_multiple mount tr umount
  rm -f "$initdir/init"
  sed "s|@SYSTEMD@|$systemdutildir/systemd|" "$moddir/custos-init.sh" >"$initdir/init"
  chmod 755 "$initdir/init"
}

install() {
  # This may update initramfs.json, so it comes before the copy. Without a list, every mount is checked.
  local unchecked=$initdir/etc/custos/root/unchecked-mounts
  mkdir -p "${unchecked%/*}"
  custos-host prepare-initramfs --settings-dir "$dracutsysrootdir/etc/custos/root" \
    --root-dir "${dracutsysrootdir:-/}" >"$unchecked" || rm "$unchecked"
  inst_multiple custos-host cat cryptsetup dd dmsetup grep mkdir reboot rm sed sleep systemd-escape
  inst_multiple /etc/custos/host.toml /etc/custos/root/initramfs.json
  inst_libdir_file 'libtss2-tcti-device.so.*'
  inst_simple /usr/libexec/custos-initramfs/functions
  inst_script "$moddir/custos-root-keys.sh" /usr/bin/custos-root-keys
  custos_precede_systemd
  custos_drop_in open-volume systemd-cryptsetup@
  custos_drop_in before-shell emergency
  custos_drop_in before-shell dracut-emergency
  custos_drop_in before-shell rescue
  custos_drop_in before-fstab initrd-parse-etc
  custos_drop_in before-switch initrd-switch-root
  custos_drop_in before-resume systemd-hibernate-resume@
  custos_drop_in before-resume systemd-hibernate-resume # This is its name since systemd 254.
  custos_unit custos-unlock-root
  custos_unit custos-await-approval
  inst_script "$moddir/custos-missing-devices.sh" /usr/bin/custos-missing-devices
  custos_unit custos-missing-devices
  mkdir -p "$initdir"/lib/dracut/hooks/{pre-udev,initqueue/finished,initqueue/settled}
  custos_extend_queue
  custos_install_network
}
