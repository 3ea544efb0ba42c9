#!/bin/sh
# dracut: the steps that the units of the initramfs run. The first argument names the step.

# shellcheck source=packaging/initramfs/functions
. /usr/libexec/custos-initramfs/functions

# There must be no rescue shell while there is a key or an open disk, because anyone who has the disk
# can keep it from being mounted. This is not set earlier: dracut would then restart the machine as
# soon as it stops waiting for the root, before the wait for a node has ended in a prompt.
forbid_shell() {
  ! holds_secrets || echo rd.shell=0 rd.emergency=reboot >/etc/cmdline.d/99-custos.conf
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

# systemd-cryptsetup-generator has combined crypttab and the kernel's arguments into this line:
#   ExecStart=PROGRAM attach 'NAME' 'DEVICE' 'KEY-FILE' 'OPTIONS'
# That command runs next. It does nothing if the volume is open, and otherwise asks for a passphrase.
open_unit() {
  while IFS="'" read -r command name _ device _ _ _ options _; do
    case $command in
      ExecStart=*" attach ")
        program=${command#ExecStart=}
        program=${program% attach }
        open_verified "$name" "$device" attach_with_header
        ;;
    esac
  done <"/run/systemd/generator/$1"
}

case $1 in
  fetch)
    modprobe -qa tpm_crb tpm_tis
    udevadm wait --timeout=10 /dev/tpmrm0
    fetch_keys
    forbid_shell
    ;;
  end)
    mark_end
    forbid_shell
    ;;
  open)
    mark_end
    forbid_shell
    [ ! -e "/run/systemd/generator/$2" ] || open_unit "$2"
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
    echo "custos-root-keys: unknown step $1; expected fetch, end, open, check or finish" >&2
    exit 64
    ;;
esac
exit 0
