#!/bin/sh
# dracut: the steps that the units of the initramfs run. The first argument names the step.

# shellcheck source=packaging/initramfs/functions
. /usr/libexec/custos-initramfs/functions

array_patience_s=30
tpm_patience_s=10
udev_patience_s=300

# There must be no rescue shell while there is a key or an open disk, because anyone who has the disk
# can keep it from being mounted. This is not set earlier: dracut would then restart the machine as
# soon as it stops waiting for the root, before the wait for a node has ended in a prompt.
forbid_shell() {
  ! holds_secrets || echo rd.shell=0 rd.emergency=reboot >/etc/cmdline.d/99-custos.conf
}

# wait_for_devices SECONDS PATH...: fails if a path is still missing after that time. `udevadm wait` would
# need systemd 251.
wait_for_devices() {
  left_s=$1
  shift
  for path in "$@"; do
    until [ -e "$path" ]; do
      [ "$left_s" -gt 0 ] || return 1
      left_s=$((left_s - 1))
      sleep 1
    done
  done
}

# Prints the path of each bound volume.
bound_volumes() {
  sed 's/.*"volumes"://' /etc/custos/root/initramfs.json | grep -oE '"[0-9a-fA-F-]{36}":' |
    sed 's|"\(.*\)":|/dev/disk/by-uuid/\1|'
}

# On a slow machine or one with many devices, udev reaches a disk only after custos-host has given it up.
# So the wait for a volume begins when udev has nothing more to do.
wait_for_udev() {
  unlocking_is_wanted || return 0
  for volume in $(bound_volumes); do
    [ -e "$volume" ] || udevadm settle --timeout=$udev_patience_s --exit-if-exists="$volume" || return 0
  done
}

# Starts degraded arrays if a bound volume does not appear. dracut would do so only after two minutes.
start_arrays() {
  [ -x /sbin/mdraid_start ] && unlocking_is_wanted || return 0
  # shellcheck disable=SC2046 # one word for each volume
  wait_for_devices $array_patience_s $(bound_volumes) && return 0
  udevadm settle # On a slow machine, udev may still be adding the disks of an intact array.
  /sbin/mdraid_start
  udevadm settle
}

# Opens the volume as its unit would, but with the verified header and without asking. The options
# that describe another key or header are left out.
# shellcheck disable=SC2317 # open_verified calls it
attach_with_header() {
  kept=
  rest=$options,
  while [ -n "$rest" ]; do
    option=${rest%%,*}
    rest=${rest#*,}
    case $option in
      plain | tcrypt* | bitlk) return 1 ;;
      "" | - | none | header=* | key-slot=* | keyslot=* | keyfile-* | tpm2-device=* | fido2-* | pkcs11-*) ;;
      *) kept=$kept$option, ;;
    esac
  done
  "$program" attach "$name" "$device" "$1" "${kept}luks,header=$2,key-slot=$3,tries=1,headless=true"
}

# read_unit FILE: sets program, name, device and options. Fails if FILE is no unit that opens a volume.
# systemd-cryptsetup-generator has combined crypttab and the kernel's arguments into this line:
#   ExecStart=PROGRAM attach 'NAME' 'DEVICE' 'KEY-FILE' 'OPTIONS'
read_unit() {
  [ -f "$1" ] || return 1
  while IFS="'" read -r command name _ device _ _ _ options _; do
    case $command in
      ExecStart=*" attach ")
        program=${command#ExecStart=}
        program=${program% attach }
        return 0
        ;;
    esac
  done <"$1"
  return 1
}

# The unit's own command runs next. It asks for a passphrase only if the volume is still closed.
open_unit() {
  read_unit "/run/systemd/generator/$1" || return 0
  header=$(echo ",$options" | sed -n 's/.*,header=\([^,]*\).*/\1/p')
  open_verified "$name" "${header:-$device}" attach_with_header
}

reserve_missing_volumes() {
  any_exists "$run"/missing/* || return 0
  for unit in /run/systemd/generator/systemd-cryptsetup@*.service; do
    ! read_unit "$unit" || reserve_if_missing "$name" "$device"
  done
  # With rd.auto, dracut makes a unit only when a volume appears, and names it by its UUID.
  grep -qsE '(^| )rd\.auto(=[^0n ][^ ]*)?( |$)' /proc/cmdline /etc/cmdline /etc/cmdline.d/*.conf || return 0
  for volume in "$run"/missing/*; do
    reserve_if_missing "luks-${volume##*/}" "UUID=${volume##*/}"
  done
}

# resume_device INSTANCE: prints the device that systemd resumes from. Up to systemd 253 it is the instance of
# the unit. Later versions have a single unit, which their generator binds to the device.
resume_device() {
  unit=/run/systemd/generator/systemd-hibernate-resume.service
  escaped=${1:-$(sed -n 's/^BindsTo=\(.*\)\.device$/\1/p' $unit $unit.d/*.conf 2>/dev/null)}
  # An empty name would make check-root examine the root instead.
  systemd-escape --unescape --path -- "${escaped:-unknown}" || echo /unknown
}

case $1 in
  fetch)
    modprobe -qa tpm_crb tpm_tis
    wait_for_udev
    wait_for_devices $tpm_patience_s /dev/tpmrm0
    start_arrays
    fetch_keys
    forbid_shell
    reserve_missing_volumes
    ;;
  await)
    restart_when_approved
    ;;
  end)
    mark_end
    forbid_shell
    ;;
  open)
    mark_end
    forbid_shell
    reserve_missing_volumes # The step fetch may have been killed before it did so.
    open_unit "$2"
    ;;
  resume)
    mark_end
    may_resume "$(resume_device "${2:-}")" || exit 1
    ;;
  check)
    mark_end
    # If a hook of dracut mounts the root, it does so later.
    ! grep -q " /sysroot " /proc/mounts || check_root /sysroot
    ;;
  finish)
    wipe_keys
    mark_end
    check_root /sysroot
    restore_sysrq
    ;;
  *)
    echo "custos-root-keys: unknown step $1; expected fetch, await, end, open, resume, check or finish" >&2
    exit 64
    ;;
esac
exit 0
