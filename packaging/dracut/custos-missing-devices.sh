#!/bin/sh
# dracut: ends the wait for devices that the root does not need, such as a dead volume or the ESP on the
# dead half of a mirror. dracut would wait for them until its emergency, which restarts a machine that
# has an open disk. In an ordinary boot, this script is stopped before it has done anything.

array_patience_s=30
device_patience_s=60
root_patience_s=180

# shellcheck source=/dev/null
. /dracut-state.sh 2>/dev/null
: "${hookdir:=/lib/dracut/hooks}" "${root:=}"

# Succeeds if the root's device exists but systemd still waits for it, as it does without a file system.
root_is_unusable() {
  [ -e "${root#block:}" ] && systemctl list-jobs --no-legend --full |
    grep -qF " $(systemd-escape --path --suffix=device "${root#block:}") "
}

# A passphrase may still bring up more devices, so the time starts again after each prompt.
waited_s=0
until [ $waited_s -ge $device_patience_s ] && [ -e "${root#block:}" ] && ! root_is_unusable; do
  sleep 1
  waited_s=$((waited_s + 1))
  for prompt in /run/systemd/ask-password/ask.*; do
    [ ! -e "$prompt" ] || waited_s=0
  done
  # These are arrays on top of encrypted volumes. Those below were started before the keys were fetched.
  [ $waited_s != $array_patience_s ] || [ ! -x /sbin/mdraid_start ] || /sbin/mdraid_start
  # dracut sets no limit for such a root, and the disks that Custos has opened would stay open.
  if [ $waited_s = $root_patience_s ] && [ -e /etc/cmdline.d/99-custos.conf ] && root_is_unusable; then
    exec systemctl --no-block start emergency.target
  fi
done

rm -f "$hookdir"/initqueue/finished/*.sh
systemctl list-jobs --no-legend --full | while read -r _ unit _; do
  case $unit in
    *.device)
      printf 'custos-host: the boot continues without %s\n' "$unit" >&2
      systemctl --no-block stop "$unit"
      ;;
  esac
done
