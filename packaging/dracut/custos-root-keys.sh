#!/bin/sh
# Attests, and puts the keys where systemd-cryptsetup looks before it asks for a passphrase (crypttab(5)).

trap '' INT QUIT
keys=/run/custos-root/keys
found=/run/cryptsetup-keys.d

modprobe -qa tpm_crb tpm_tis
udevadm wait --timeout=10 /dev/tpmrm0
custos-host --config /etc/custos/host.toml unlock-root
unlocked=$?
# Whatever became of that, and before anybody can type or anything of a disk runs.
custos-host --config /etc/custos/host.toml leave-initramfs
[ $unlocked = 0 ] || exit 0

mkdir -p $found
for key in "$keys"/*; do
  ln -sf "$key" "$found/luks-${key##*/}.key" # as rd.luks.uuid= names it
done
[ -e /etc/crypttab ] || exit 0
while read -r name device _; do
  case $device in
    UUID=*) uuid=${device#UUID=} ;;
    PARTUUID=*) uuid=$(cryptsetup luksUUID "/dev/disk/by-partuuid/${device#PARTUUID=}") ;;
    /*) uuid=$(cryptsetup luksUUID "$device") ;;
    *) continue ;;
  esac
  [ ! -f "$keys/$uuid" ] || ln -sf "$keys/$uuid" "$found/$name.key"
done </etc/crypttab
exit 0
