#!/bin/sh
# dracut: the first process, which then becomes systemd. A unit would come too late, because systemd reads
# its inputs from the firmware before it starts any.

# The subshell keeps its variables from systemd. It is repeated if someone kills it from the keyboard.
until (
  export PATH=/usr/sbin:/usr/bin:/sbin:/bin
  [ -e /proc/cmdline ] || mount -n -t proc -o nosuid,nodev,noexec proc /proc || exit
  [ -d /sys/kernel ] || mount -n -t sysfs -o nosuid,nodev,noexec sysfs /sys || exit
  # shellcheck source=packaging/initramfs/functions
  . /usr/libexec/custos-initramfs/functions
  hide_firmware_inputs
); do :; done
exec @SYSTEMD@ "$@"
