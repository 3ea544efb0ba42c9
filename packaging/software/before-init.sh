#!/bin/sh
# dracut: loads the IMA policy before anything else runs. A failure must not stop the boot: the nodes report it.

export PATH=/usr/sbin:/usr/bin:/sbin:/bin
[ -e /proc/cmdline ] || mount -n -t proc -o nosuid,nodev,noexec proc /proc
[ -d /sys/kernel ] || mount -n -t sysfs -o nosuid,nodev,noexec sysfs /sys
/usr/libexec/custos-software/policy-1 || echo 'custos-host: this boot does not measure its software' >&2
