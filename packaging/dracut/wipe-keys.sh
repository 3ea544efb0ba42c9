#!/bin/sh
# dracut sources this just before it starts the system, which gets /run.

for custos_key in /run/custos-root/keys/*; do
  [ ! -f "$custos_key" ] || dd if=/dev/zero of="$custos_key" bs=64 count=1 conv=notrunc 2>/dev/null
done
rm -rf /run/custos-root/keys /run/custos-root/ak.tpm*
for custos_key in /run/cryptsetup-keys.d/*.key; do
  [ -e "$custos_key" ] || rm -f "$custos_key" # our links, which lead nowhere now
done
