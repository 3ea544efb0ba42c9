"""A chroot in which the real scripts of an initramfs run, with the real custos-host, cryptsetup, BusyBox
and the libraries of initramfs-tools and dracut. The caller must be root in a mount namespace of its own.

Build machines have no device-mapper, so that part of the kernel is modelled: opening a volume makes
cryptsetup test the same header, key and slot, and adds the mapping to a /sys made of plain files."""

import os
import pathlib
import shutil
import signal
import stat
import subprocess
import tempfile

PACKAGING = pathlib.Path(__file__).resolve().parents[3] / "packaging"
SCRIPTS = {"local-top/custos": "local-top", "local-top/custos-end": "before-prompt",
           "panic/custos-end": "before-prompt", "local-bottom/custos": "local-bottom",
           "init-bottom/custos": "init-bottom", "init-top/custos": "init-top",
           "init-bottom/custos-network": "stop-network"}
STEP_SECONDS_MAX = 120
BLOCK = "sys/devices/virtual/block"
LOCAL_MAJOR = 60  # Linux reserves it for experiments.

# add-mapping NAME HEADER [options of cryptsetup]
ADD_MAPPING = f"""name=$1 header=$2
shift 2
[ ! -e /run/before-open ] || . /run/before-open
[ ! -e "/{BLOCK}/$name" ] && cryptsetup.real open --test-passphrase "$@" "$header" || exit
mkdir -p "/{BLOCK}/$name/dm" && cd "/{BLOCK}/$name" || exit
echo "$name" >dm/name
echo "CRYPT-LUKS2-$(cryptsetup.real luksUUID "$header" | tr -d -)-$name" >dm/uuid
cryptsetup.real luksDump "$header" >header
"""
CRYPTSETUP = f"""case " $* " in
  " status "*) [ -e "/{BLOCK}/$2" ]; exit ;;
  *" open -- "*) ;;
  *) exec cryptsetup.real "$@" ;;
esac
echo "$@" >>/run/options
while [ "$1" != open ]; do
  case $1 in
    --header=*) header=${{1#*=}} ;;
    --key*) key="$key $1" ;;
  esac
  shift
done
exec add-mapping "$4" "${{header:-$3}}" $key
"""
SYSTEMD_CRYPTSETUP = """echo "$5" >>/run/options
for option in $(echo "$5" | tr , ' '); do
  case $option in
    header=*) header=${option#*=} ;;
    key-slot=* | keyslot=* | keyfile-*) key="$key --$option" ;;
  esac
done
exec add-mapping "$2" "${header:-$3}" --key-file "$4" $key
"""
# dmsetup info|create [options] NAME
DMSETUP = f"""for name; do :; done
case $1 in
  info) [ -e "/{BLOCK}/$name" ] ;;
  create) mkdir "/{BLOCK}/$name" && echo "$*" >"/{BLOCK}/$name/table" ;;
  *) exit 1 ;;
esac
"""
# mdadm --quiet --run /dev/NAME. The array's file on-start has the commands that show what it holds.
MDADM = """cd "/sys/block/${3#/dev/}" && echo clean >md/array_state && . ./on-start"""
UDEVADM = """[ "$1" != settle ] || [ ! -e /run/udev-queue ] || . /run/udev-queue
[ "$1" != wait ] # systemd 249 does not have that command."""
SLEEP = """[ ! -e /run/during-sleep ] || . /run/during-sleep
exec busybox sleep 0.1"""
# The hooks that make an initramfs look at /, whereas the running system of a test is at /sysroot.
CUSTOS_HOST = """#!/bin/sh
[ "$1" != prepare-initramfs ] || set -- "$1" --root-dir /sysroot
exec {binaries}/custos-host "$@"
"""
PROGRAMS = {"sbin/add-mapping": ADD_MAPPING, "sbin/cryptsetup": CRYPTSETUP,
            "lib/systemd/systemd-cryptsetup": SYSTEMD_CRYPTSETUP,
            "sbin/modprobe": "", "bin/udevadm": UDEVADM, "bin/sleep": SLEEP,
            "sbin/dmsetup": DMSETUP, "sbin/mdadm": MDADM,
            "sbin/reboot": ": >/run/restarted; kill -KILL 0"}


class Restarted(Exception):
    """A script has restarted the machine. The argument is the text on the screen."""


def mount(*arguments):
    subprocess.run(["mount", *map(str, arguments)], check=True)


def unmount(folder):
    subprocess.run(["umount", "--recursive", "--lazy", folder], check=True)


class Sandbox:
    def __init__(self, binaries, shared):
        """`binaries` and the folder `shared` have the same paths inside."""
        self.root = pathlib.Path(tempfile.mkdtemp(prefix="custos-initramfs-"))
        mount("-t", "tmpfs", "sandbox", self.root)
        self.screen = ""
        for folder in ("usr", "proc", "kernel", "dev/disk/by-uuid", "etc/custos/root", "tmp", "made",
                       "sysroot"):
            (self.root / folder).mkdir(parents=True)
        for folder in ("bin", "sbin", "lib", "lib64"):
            (self.root / folder).symlink_to(f"usr/{folder}")
        self.install(binaries)
        mount("-t", "overlay", "-o", f"lowerdir={self.root}/added:/usr", "overlay", self.root / "usr")
        mount("-t", "proc", "proc", self.root / "proc")
        mount("--bind", self.root / "kernel", self.root / "proc/sys/kernel")
        mount("--bind", self.write("cmdline", "\n"), self.root / "proc/cmdline")
        for device in ("dev/null", "dev/zero", "dev/random", "dev/urandom"):
            mount("--bind", f"/{device}", self.write(device, ""))
        self.write("dev/tpmrm0", "")  # Scripts wait for it. custos-host uses the TPM in its settings.
        (self.root / "dev/fd").symlink_to("/proc/self/fd")
        for folder in (binaries, shared):
            inside = self.root / folder.relative_to("/")
            inside.mkdir(parents=True)
            mount("--bind", "-o", "ro" if folder == binaries else "rw", folder, inside)

    def install(self, binaries):
        """Adds the files of the package custos-host-initramfs to /usr, and the modelled programs."""
        for name, text in PROGRAMS.items():
            self.write(f"added/{name}", f"#!/bin/sh\n{text}\n").chmod(0o755)
        self.write("added/sbin/mdraid_start", "")  # It is not executable. A test may mount a script over it.
        added = self.root / "added"
        shutil.copy("/usr/sbin/cryptsetup", added / "sbin/cryptsetup.real")
        for program in "sh", "tr":
            shutil.copy("/usr/bin/busybox", added / "bin" / program)
        self.write("added/bin/custos-host", CUSTOS_HOST.format(binaries=binaries)).chmod(0o755)
        shutil.copytree(PACKAGING / "dracut", added / "lib/dracut/modules.d/60custos")
        files = {"added/libexec/custos-initramfs/functions": "functions",
                 "added/libexec/custos-initramfs/fetch-root-keys": "fetch-root-keys",
                 "added/share/initramfs-tools/hooks/custos": "hook",
                 **{f"scripts/{place}": name for place, name in SCRIPTS.items()}}
        for place, name in files.items():
            shutil.copy(PACKAGING / "initramfs" / name, self.write(place, ""))
        shutil.copy("/usr/share/initramfs-tools/scripts/functions", self.root / "scripts")

    def close(self):
        (self.root / "run/custos-root/refused").unlink(missing_ok=True)  # This ends the wait for an approval.
        unmount(self.root)
        self.root.rmdir()

    def write(self, name, text):
        file = self.root / name
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)
        return file

    def read(self, name):
        return (self.root / name).read_text()

    def power_on(self, arguments=""):
        self.unmount_system()
        for folder in ("run", "sys", "conf", "etc/cmdline.d"):
            shutil.rmtree(self.root / folder, ignore_errors=True)
            (self.root / folder).mkdir()
        self.write("run/net-eth0.conf", "")  # The scripts leave a configured network alone.
        self.write("cmdline", f"{arguments}\n")
        self.write("kernel/sysrq", "438\n")
        self.screen = ""

    def start(self, script):
        # pylint: disable-next=consider-using-with
        return subprocess.Popen(["/usr/sbin/chroot", self.root, "/bin/bash", "-c", script], text=True,
                                env={"PATH": "/usr/sbin:/usr/bin"}, stdin=subprocess.DEVNULL,
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, start_new_session=True)

    def finish(self, process):
        """Returns what the script has printed. It must succeed or restart the machine."""
        try:
            printed = process.communicate(timeout=STEP_SECONDS_MAX)[0]
        except subprocess.TimeoutExpired:
            os.killpg(process.pid, signal.SIGKILL)
            raise
        self.screen += printed
        if (self.root / "run/restarted").exists():
            raise Restarted(self.screen)
        assert process.returncode == 0, self.screen
        return printed

    def run(self, script):
        return self.finish(self.start(script))

    # ---- block devices ------------------------------------------------------------------------

    def is_open(self, name):
        return (self.root / BLOCK / name / "dm").exists()

    def add_device(self, name, *lower):
        """Adds a disk, or a logical volume or array on the devices `lower`. Returns its name."""
        slaves = self.root / BLOCK / name / "slaves"
        slaves.mkdir(parents=True, exist_ok=True)
        for device in lower:
            (slaves / pathlib.Path(device).name).symlink_to(f"../../{device}")
        return name

    def add_mirror(self, name, *lower):
        self.write(f"{BLOCK}/{name}/md/level", "raid1\n")
        return self.add_device(name, *lower)

    def add_node(self, device):
        """Gives the device a node in /dev, which no driver serves. Returns its path."""
        node = self.root / "dev" / device
        node.unlink(missing_ok=True)
        minor = len(list(self.root.glob(f"sys/dev/block/{LOCAL_MAJOR}:*")))
        os.mknod(node, stat.S_IFBLK, os.makedev(LOCAL_MAJOR, minor))
        self.link_device(f"sys/dev/block/{LOCAL_MAJOR}:{minor}", device)
        return f"/dev/{device}"

    def add_partition(self, device):
        self.write(f"{BLOCK}/{device}/{device}p1/partition", "1\n")
        return f"{device}/{device}p1"

    def link_device(self, link, device):
        (self.root / link).parent.mkdir(parents=True, exist_ok=True)
        (self.root / link).symlink_to(f"/{BLOCK}/{device}")

    def mount_system(self, device, below=""):
        """Mounts a file system at /sysroot or below it, which /sys shows as stored on `device`."""
        folder = self.root / "sysroot" / below
        folder.mkdir(exist_ok=True)
        mount("-t", "tmpfs", "system", folder)
        (folder / "usr").mkdir()
        number = folder.stat().st_dev
        self.link_device(f"sys/dev/block/{os.major(number)}:{os.minor(number)}", device)

    def unmount_system(self):
        while (self.root / "sysroot").is_mount():
            unmount(self.root / "sysroot")
