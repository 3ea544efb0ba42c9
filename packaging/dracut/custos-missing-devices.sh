#!/bin/sh
# dracut: ends the wait for devices that the root does not need, such as a dead volume or the ESP on the
# dead half of a mirror. dracut would wait for them until its emergency, which restarts a machine that
# has an open disk. In an ordinary boot, this script is stopped before it has done anything.

array_patience_s=30
device_patience_s=60

# shellcheck source=/dev/null
. /dracut-state.sh 2>/dev/null
: "${hookdir:=/lib/dracut/hooks}" "${root:=}"

# A passphrase may still bring up more devices, so the time starts again after each prompt.
waited_s=0
until [ $waited_s -ge $device_patience_s ] && [ -e "${root#block:}" ]; do
  sleep 1
  waited_s=$((waited_s + 1))
  for prompt in /run/systemd/ask-password/ask.*; do
    [ ! -e "$prompt" ] || waited_s=0
  done
  # These are arrays on top of encrypted volumes. Those below were started before the keys were fetched.
  [ $waited_s != $array_patience_s ] || [ ! -x /sbin/mdraid_start ] || /sbin/mdraid_start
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
