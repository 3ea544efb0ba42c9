"""Makes an initramfs with initramfs-tools or dracut in a Sandbox, and runs its steps in their order."""

import re


class InitramfsTools:
    """Runs the stages in the order of /init, with its own function run_scripts."""
    MAKE = """export DESTDIR=/made/tools version=none verbose=n __MODULES_TO_ADD=/tmp/modules
rm -rf $DESTDIR/etc $DESTDIR/usr/libexec
mkdir -p $DESTDIR/usr/{bin,sbin,lib,lib64}
/usr/share/initramfs-tools/hooks/custos || exit
. /usr/share/initramfs-tools/hook-functions
for stage in /scripts/*/; do cache_run_scripts "" "${stage%/}"; done
"""
    INIT = """export quiet=y panic= rootmnt=/sysroot starttime=0
. /scripts/functions
[ ! -e /conf/param.conf ] || . /conf/param.conf
"""
    made = "made/tools"
    crypttab = "cryptroot/crypttab"

    def __init__(self, box):
        self.box = box

    def stages(self, *names):
        return self.INIT + "".join(f"run_scripts /scripts/{name}\n" for name in names) + "true"

    def start_fetching(self):
        return self.box.start(self.stages("local-top"))

    def await_approval(self):
        """The stage local-top has started that, too."""

    def open_volumes(self):
        """The stage local-top has done that, too."""

    def start_system(self):
        self.box.run(self.stages("local-bottom", "init-bottom"))

    def start_without_local_disks(self):
        self.box.run(self.stages("init-bottom"))

    def precede_systemd(self):
        """Runs the last step before the first systemd."""
        self.start_without_local_disks()

    def offers_shell(self):
        return "shell" in self.box.run(
            self.INIT + '[ -n "$panic" ] || { run_scripts /scripts/panic; echo shell; }')


class Dracut:
    """Runs the commands of the units that the module installs, in the order of bootup(7)."""
    MAKE = """export initdir=/made/dracut dracutbasedir=/usr/lib/dracut no_kernel=yes DRACUT_TMPDIR=/tmp
moddir=$dracutbasedir/modules.d/60custos systemdsystemunitdir=/usr/lib/systemd/system SYSTEMCTL=systemctl
systemdutildir=/usr/lib/systemd stdloglvl=3
rm -rf $initdir/etc
mkdir -p $initdir/etc/cmdline.d $initdir$systemdsystemunitdir
cp $systemdsystemunitdir/sysinit.target $initdir$systemdsystemunitdir
. $dracutbasedir/dracut-init.sh
. $moddir/module-setup.sh
check && install
"""
    made = "made/dracut"
    crypttab = "etc/crypttab"

    def __init__(self, box):
        self.box = box

    def command_of(self, unit):
        template = re.sub(r"@.*", "@.service", unit)
        name = unit if unit.startswith("custos-") else f"{template}.d/60-custos.conf"
        text = self.box.read(f"{self.made}/usr/lib/systemd/system/{name}")
        command, = re.findall(r"(?m)^Exec(?:Start|StartPre|Condition)=(.*)", text)
        return f"/{self.made}" + command.replace("%n", f"'{unit}'")

    def start_fetching(self):
        return self.box.start(self.command_of("custos-unlock-root.service") + "; true")

    def await_approval(self):
        self.box.run(self.command_of("custos-await-approval.service") + " >/dev/console 2>&1 &")

    def open_volumes(self):
        self.box.run("""mkdir -p /run/systemd/generator
/usr/lib/systemd/system-generators/systemd-cryptsetup-generator /run/systemd/generator{,,}""")
        for unit in sorted(self.box.root.glob("run/systemd/generator/systemd-cryptsetup@*.service")):
            self.box.run(self.command_of(unit.name))

    def start_system(self):
        self.box.run(self.command_of("initrd-parse-etc.service"))
        self.start_without_local_disks()

    def start_without_local_disks(self):
        self.box.run(self.command_of("initrd-switch-root.service"))

    def precede_systemd(self):
        steps, last = self.box.read(f"{self.made}/init").split("\nexec ")
        assert last == '/usr/lib/systemd/systemd "$@"\n', last
        self.box.write("tmp/init", steps)
        self.box.run("sh /tmp/init")

    def offers_shell(self):
        self.box.run(self.command_of("emergency.service"))
        self.box.run(self.command_of("dracut-emergency.service"))
        return not any("rd.shell=0" in file.read_text() for file in self.box.root.glob("etc/cmdline.d/*"))
