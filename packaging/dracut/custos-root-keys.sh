#!/bin/sh
# Attests, and puts the keys where systemd-cryptsetup looks before it asks for a passphrase (crypttab(5)).

trap '' INT QUIT
keys=/run/custos-root/keys
found=/run/cryptsetup-keys.d

modprobe -qa tpm_crb tpm_tis
udevadm wait --timeout=10 /dev/tpmrm0
/usr/libexec/custos-initramfs/fetch-root-keys || exit 0
# No rescue shell beside an open disk: anybody who has the disk can keep it from being mounted.
echo rd.shell=0 rd.emergency=reboot >/etc/cmdline.d/99-custos.conf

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
