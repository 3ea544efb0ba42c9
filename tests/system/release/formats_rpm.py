"""Installs, verifies, upgrades and erases the rpm packages with the real rpm, for formats_test.py."""

import platform

from kernel_install import announcements
from package_test import PROGRAMS

MACHINE = platform.machine()
# rpm does not know what dpkg installed. The package "system" provides the machine's libraries with their
# symbol versions, and the names of Red Hat's packages. The package "shim" stands for a boot loader.
OTHER_PACKAGES = """
make_rpm() {
  { printf '%s\\n' "Name: $1" "Version: 1" "Release: 1" "Summary: $1" "License: none"; cat; } >$1.spec
  rpmbuild --quiet -bb --define "_rpmdir $PWD" $1.spec
}
{
  ldconfig -p | sed -n 's/.* => //p' | /usr/lib/rpm/elfdeps --provides | sort -u | sed 's/^/Provides: /'
  echo 'Provides: rtld(GNU_HASH), /bin/sh, /bin/bash, /usr/bin/python3, /usr/bin/systemd-sysusers'
  echo 'Provides: cryptsetup, device-mapper, dracut, dracut-network, iproute, systemd-udev'
  echo 'Provides: python3-libvirt, qemu-img, swtpm-tools'
  echo 'Provides: libvirt-client, libvirt-daemon-driver-qemu, libvirt-daemon-driver-secret'
  printf '%s\\n' %description %files
} | make_rpm system
printf '%s\\n' %description %install 'install -D /dev/null %{buildroot}/boot/efi/EFI/redhat/shim.efi' \\
  %files /boot/efi/EFI/redhat/shim.efi | make_rpm shim
"""
PLUG_IN = "99-zz-custos-host.install"


def check(test, programs):
    """`programs` are the checksums of the programs in the .deb files."""
    test.run(OTHER_PACKAGES)
    test.refused("rpm --install /packages/*.rpm", "libcrypto.so.3(OPENSSL_3.0.0)(64bit) is needed by custos")
    test.run("rpm --install */system-*.rpm")
    test.refused("rpm --install /packages/custos-node-*.rpm", "is needed by custos-node")
    test.install("rpm --install /packages/*.rpm")
    test.opens()
    test.same("the programs", test.sums(), programs)
    # The first steps have changed two files.
    changed = test.run("rpm --verify --all 'custos*'", check=False).stdout.splitlines()
    test.same("rpm --verify", sorted(line.split(maxsplit=1)[1] for line in changed),
              ["c /etc/custos/coordinator.toml", "c /etc/custos/host.toml"])
    test.same("files that only Debian reads",
              [one for one in test.own_files() if one.startswith(("/etc/kernel", "/etc/initramfs"))
               or "initramfs-tools" in one or "vendor-completions" in one], [])
    test.same("the timer", test.state("custos-refresh-root.timer"), ["enabled", "active"])
    test.same("the service for virtual machines", test.state("custos-vm")[0], "enabled")
    test.same("it starts libvirtd", "libvirtd" in test.output("systemctl show -P Wants custos-vm"), False)
    # It cannot work without libvirt, and would start again and again.
    test.run("systemctl stop custos-vm")
    check_trigger(test)
    test.upgrades("rpm --upgrade /next/*.rpm")
    test.same("after the upgrade", [test.state(f"custos-{one}")[0] for one in PROGRAMS], ["enabled"] * 3)
    test.uninstalls("rpm --erase", "$(rpm --query --all 'custos*')",
                    ["/etc/custos/coordinator.toml.rpmsave", "/etc/custos/host.toml.rpmsave"])


def check_trigger(test):
    test.same("announcements after a new shim", announcements(test, "rpm --install */shim-*.rpm"), 1)
    test.run(f"rpm --erase shim; ln -s /dev/null /etc/kernel/install.d/{PLUG_IN}")
    test.same("announcements with a masked plug-in", announcements(test, "rpm --install */shim-*.rpm"), 0)
    test.run(f"rpm --erase shim; rm /etc/kernel/install.d/{PLUG_IN}")
