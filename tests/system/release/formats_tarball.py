"""Installs, upgrades and uninstalls the tarball with its script, for formats_test.py."""

INSTALL = "/opt/this/install.sh"
NEXT = "/opt/next/install.sh"
KEPT_SCRIPT = "/var/lib/custos-install/install.sh"
SERVICES = "custos-node custos-coordinator custos-host"
HOOK = "/etc/kernel/postrm.d/zzz-custos-host"
PAGE = "/usr/share/man/man1/custos.1.gz"
# This mv kills the script that calls it, instead of moving a file to the path $STOP_AT.
FATAL_MV = """mkdir -p /opt/fatal
cat >/opt/fatal/mv <<'SCRIPT'
#!/bin/sh
for target; do :; done
[ "$target" != "$STOP_AT" ] || { echo interrupted >&2; kill -KILL $PPID; exit 1; }
exec /usr/bin/mv "$@"
SCRIPT
chmod +x /opt/fatal/mv
"""


def unpack(test):
    test.run("""mkdir /opt/this /opt/next
tar --extract --file /packages/*.tar.gz --strip-components 1 --directory /opt/this
tar --extract --file /next/*.tar.gz --strip-components 1 --directory /opt/next""")


def refuses(test, script, reason):
    """The script fails for this reason, and changes no file."""
    with_times = "! -type d -printf '%p %i %C@\\n'"
    before = test.own_files(with_times)
    test.refused(script, reason)
    test.same(f"files after `{script}`", test.own_files(with_times), before)


def with_program(name, output, script):
    """Returns a script in which a program of this name prints this output."""
    return (f"mkdir -p /opt/{name}; printf '#!/bin/sh\\necho {output}\\n' >/opt/{name}/{name}\n"
            f"chmod +x /opt/{name}/{name}; env PATH=/opt/{name}:$PATH {script}")


def check_missing_libraries(test):
    """The machine must not have the dependencies of Custos yet."""
    refuses(test, f"{INSTALL} install custos-coordinator custos-host", "libtss2-esys.so.0")


def check_beside_dpkg(test):
    """The .deb files must be installed."""
    refuses(test, f"{INSTALL} install custos-host", "custos-host was installed by the package manager")
    test.contains(test.output(f"{INSTALL} uninstall custos-host"), "Skipping custos-host")
    test.run("test -x /usr/bin/custos-host; systemctl is-active custos-host")


def check_refusals(test):
    install = f"{INSTALL} install custos"
    refuses(test, with_program("getconf", "glibc 2.28", install), "but this machine has glibc 2.28")
    refuses(test, with_program("uname", "riscv64", install), "this machine is riscv64")
    refuses(test, f"setpriv --reuid nobody {install}", "as root")
    refuses(test, f"flock /run/custos-install.lock {install}", "Another install.sh is running")
    refuses(test, f"{INSTALL} install custos-nod", "there is no package 'custos-nod'")
    refuses(test, f"{INSTALL} upgrade", "has not installed any package")
    refuses(test, f"{INSTALL} install custos-host-libvirt", "needs virsh")
    test.run(f"{INSTALL} install custos-transit; test -x /usr/bin/custos-host\n"
             f"{INSTALL} uninstall custos-transit custos-host; rm -r /etc/custos")
    test.run("echo >>/opt/this/packages/custos/files/usr/bin/custos")
    refuses(test, install, "are damaged")
    test.run("truncate --size=-1 /opt/this/packages/custos/files/usr/bin/custos")
    test.run("echo mine >/usr/bin/custos-host")
    refuses(test, f"{INSTALL} install {SERVICES}", "/usr/bin/custos-host was not installed by this script")
    test.run("rm /usr/bin/custos-host")


def check_takeover(test):
    """A package that is installed over the tarball keeps its files, although they have the same content."""
    test.run(f"{INSTALL} install custos-coordinator; dpkg --install /packages/custos-coordinator_*.deb")
    test.contains(test.output(f"{INSTALL} uninstall custos-coordinator"), "has taken over")
    test.run("""custos-coordinator --version; test -e /usr/lib/systemd/system/custos-coordinator.service
dpkg --purge custos-coordinator; rm -rf /usr/share/doc/custos-coordinator""")


def interrupt(test, script, path):
    test.refused(f"env STOP_AT={path} PATH=/opt/fatal:$PATH {script}", "interrupted")


def check(test, programs):
    """`programs` are the checksums of the programs in the .deb files."""
    check_refusals(test)
    check_takeover(test)
    test.run(FATAL_MV)
    interrupt(test, f"{INSTALL} install custos-host", "/usr/bin/custos-host")
    test.run(f"{INSTALL} uninstall custos-host; rm /etc/custos/host.toml; rmdir /etc/custos")
    test.same("files after an interrupted installation was undone", test.own_files(), [])
    interrupt(test, f"{INSTALL} install custos-host", "/usr/lib/sysusers.d/custos-host.conf")
    test.install(f"umask 077; {INSTALL} install {SERVICES}")
    test.opens()
    test.same("the programs", test.sums(), programs)
    test.run(with_program("dracut", "", f"{INSTALL} install custos-host-initramfs"))
    test.same("the timer", test.state("custos-refresh-root.timer"), ["enabled", "active"])
    check_upgrade(test)
    refuses(test, f"{NEXT} uninstall custos-host", "custos-host-initramfs needs custos-host")
    test.run(f"echo mine >{PAGE}; echo mine >/usr/share/doc/custos/notes; rm -r /opt/this /opt/next")
    test.uninstalls(f"sh {KEPT_SCRIPT} uninstall", f"custos {SERVICES} custos-host-initramfs",
                    [PAGE, "/usr/share/doc/custos", "/usr/share/doc/custos/notes",
                     *(f"/etc/custos/{one}.toml" for one in ("coordinator", "host", "node"))])


def check_upgrade(test):
    upgrade = f"env PATH=/opt/dracut:$PATH {NEXT} upgrade"
    before = test.own_files()
    # No program fits into this limit, as on a full disk.
    test.refused(f"ulimit -f 1000; {upgrade}", "the installation is not complete")
    test.same("files after a failed upgrade",
              [one for one in test.own_files() if ".unfinished" not in one], before)
    test.run(f"rm {HOOK}")
    interrupt(test, f"env PATH=/opt/fatal:/opt/dracut:$PATH {NEXT} upgrade", "/usr/bin/custos-coordinator")
    test.upgrades(upgrade)
    test.same("files after the upgrade", test.own_files(),
              [one for one in before if one not in (HOOK, test.DROPPED)])
    refuses(test, f"{INSTALL} upgrade", "may not open its data")
    test.run(f"env PATH=/opt/dracut:$PATH {INSTALL} downgrade; test -e {test.DROPPED}")
