"""Makes an initramfs with the real dracut, and runs its hooks and network daemons in namespaces of their own.
The caller must be root, and plays the router inside `own_network`.

There is neither udev nor systemd as process 1, so the commands of the units are started directly."""

import contextlib
import ctypes
import os
import pathlib
import re
import shutil
import subprocess

from stack import wait_for

PACKAGING = pathlib.Path(__file__).resolve().parents[3] / "packaging"
PATH = {"PATH": "/usr/sbin:/usr/bin"}
COMMAND_SECONDS_MAX = 300
WAIT_SECONDS_MAX = 60
CLONE_NEWNET = 0x40000000
# /sys is read-only, from which the network daemons conclude that there is no udev to wait for.
POWER_ON = """mount -t tmpfs changes changes
mkdir changes/upper changes/work
mount -t overlay -o lowerdir=$1,upperdir=changes/upper,workdir=changes/work initramfs root
mount -t proc proc root/proc
mount -t sysfs -o ro sysfs root/sys
mount --bind cmdline root/proc/cmdline
mount -t tmpfs -o mode=755 dev root/dev
for device in null zero random urandom; do
  touch root/dev/$device
  mount --bind /dev/$device root/dev/$device
done
ln -s /proc/self/fd root/dev/fd
echo c0570500000040008000000000000000 >root/etc/machine-id # systemd would make one up.
exec chroot root sh -c 'ip link set lo up; echo ready; exec sleep infinity'
"""
# systemd prints its units and first jobs without starting any. It does so only for a user other than root.
PLAN = """mkdir -p /run/systemd/system
for generator in /usr/lib/systemd/system-generators/*; do $generator /run/systemd/system{,,}; done
chmod 1777 /tmp
unshare --cgroup sh -c 'mount -t cgroup2 -o ro none /sys/fs/cgroup &&
  setpriv --reuid 65534 /usr/lib/systemd/systemd --test --system --unit=initrd.target' 2>&1
"""


def run(*command, **options):
    return subprocess.run(list(map(str, command)), check=True, timeout=COMMAND_SECONDS_MAX,
                          env={**os.environ, **PATH}, **options)


@contextlib.contextmanager
def own_network():
    """Moves this thread into a new network namespace, and back afterwards."""
    libc = ctypes.CDLL(None, use_errno=True)

    def check(result):
        if result != 0:
            raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    with open("/proc/thread-self/ns/net", "rb") as outside:
        check(libc.unshare(CLONE_NEWNET))
        try:
            run("ip", "link", "set", "lo", "up")
            yield
        finally:
            check(libc.setns(outside.fileno(), CLONE_NEWNET))


def make_initramfs(folder, binaries, network_module, files):
    """Returns the unpacked initramfs of a host that has the packages of Custos and the folder `files`."""
    for name, source in {"usr/bin/custos-host": binaries / "custos-host",
                         "usr/libexec/custos-initramfs/functions": PACKAGING / "initramfs/functions",
                         "etc/custos/host.toml": PACKAGING / "config/custos-host.toml"}.items():
        (files / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(source, files / name)
    shutil.copytree(PACKAGING / "dracut", files / "usr/lib/dracut/modules.d/60custos")
    tree = folder / "tree"
    tree.mkdir()
    run("unshare", "--mount", "sh", "-ec", f"""
        for top in etc usr; do mount -t overlay -o lowerdir={files}/$top:/$top packages /$top; done
        dracut -q --no-kernel --no-compress --nostrip --nohardlink --add {network_module} \\
          --install "bash setpriv unshare" --tmpdir {folder} {folder}/initrd any
        cpio --quiet --extract --make-directories --directory {tree} <{folder}/initrd""")
    return tree


class Boot:
    """One boot of an unpacked initramfs. Its card eth0 is connected to the caller's interface `port`."""

    def __init__(self, folder, tree, arguments, port):
        for name in ("changes", "root"):
            (folder / name).mkdir()
        (folder / "cmdline").write_text(f"root=/dev/mapper/root {arguments}\n")
        self.screen = folder / "screen"
        self.started = []
        # pylint: disable-next=consider-using-with
        self.holder = subprocess.Popen(["unshare", "--mount", "--net", "--uts", "--pid", "--kill-child", "sh",
                                        "-ec", POWER_ON, "sh", tree], cwd=folder, env=PATH,
                                       stdout=subprocess.PIPE)
        with self.holder.stdout as printed:
            assert printed.readline() == b"ready\n"
        pid = self.holder.pid
        self.first = int(pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text(encoding="ascii"))
        self.root = pathlib.Path(f"/proc/{self.first}/root")
        run("ip", "link", "add", "name", port, "type", "veth", "peer", "name", "eth0", "netns", self.first)

    def close(self):
        self.holder.kill()
        for process in (self.holder, *self.started):
            process.wait()

    def write(self, name, text):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text)

    def _inside(self, script):
        return ["nsenter", "--target", str(self.first), "--mount", "--net", "--uts", "--pid", "--root",
                "--wd", "bash", "-c", script]

    def start(self, script):
        with open(self.screen, "ab") as screen:
            # pylint: disable-next=consider-using-with
            self.started.append(subprocess.Popen(self._inside(script), stdin=subprocess.DEVNULL, env=PATH,
                                                 stdout=screen, stderr=screen))
        return self.started[-1]

    def run(self, script):
        assert self.start(script).wait(COMMAND_SECONDS_MAX) == 0, f"{script}\n{self.screen.read_text()}"

    def output(self, script):
        return subprocess.run(self._inside(script), check=False, env=PATH, capture_output=True, text=True,
                              timeout=COMMAND_SECONDS_MAX).stdout

    def command_of(self, unit, key="ExecStart"):
        text = (self.root / "usr/lib/systemd/system" / f"{unit}.service").read_text()
        return re.search(rf"(?m)^{key}=[-!]*(.*)", text)[1]

    def plan(self):
        """Maps each unit that systemd would start to all units that it waits for, directly or not."""
        printed = self.output(PLAN)
        assert "Queued start job" in printed and "cycle" not in printed, printed[:3000]
        after = {part.partition(":\n")[0]: re.findall(r"\tAfter: (\S+)", part)
                 for part in printed.split("\t-> Unit ")}
        plan = {}
        for unit in re.findall(r"Action: (\S+) -> start", printed):
            plan[unit], waiting = set(), [unit]
            while waiting:
                found = set(after.get(waiting.pop(), ())) - plan[unit]
                plan[unit] |= found
                waiting += found
        return plan

    def wait_until(self, what, holds):
        try:
            wait_for(what, holds, WAIT_SECONDS_MAX)
        except Exception as e:
            e.add_note(self.screen.read_text() + self.output("ip address; cat /etc/resolv.conf"))
            raise
