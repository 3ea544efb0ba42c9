"""A host of virtual machines: Debian's libvirt with Custos' hook and service, in namespaces of its own for
mounts, processes and network. Its disk is a folder; /srv/machines and the states of TPMs are shared with
other such hosts. When its first process is killed, so are all others, as by a power cut."""

import pathlib
import shutil
import subprocess
import uuid

from stack import Failed, alive, wait_for

SOURCE = pathlib.Path(__file__).resolve().parents[2]
# No service manager, cgroups or security modules are in there.
QEMU_CONF = """user = "root"
group = "root"
swtpm_user = "root"
swtpm_group = "root"
security_driver = "none"
remember_owner = 0
cgroup_controllers = []
namespaces = []
"""
# /usr/libexec and /usr/bin get what the packages install.
BOOT = """set -e
hostname "$NAME"
mount -t tmpfs run /run
mkdir /run/custos-host /run/lock
ln -s "$AGENT" /run/custos-host/agent.sock
for folder in /etc/libvirt /var/lib/libvirt /var/log /var/cache/libvirt; do
  mount --bind "$DISK$folder" $folder
done
mount --bind "$SHARED/swtpm" /var/lib/libvirt/swtpm
mount --bind "$SHARED/srv" /srv
mount -t overlay -o "lowerdir=$DISK/usr:/usr" packages /usr
ip link set lo up
virtlogd &
touch /run/booted
while :; do sleep 3600 & wait; done
"""


def why_not():
    """Why there can be no such host here; nothing if there can."""
    done = subprocess.run(["unshare", "--mount", "--pid", "--net", "--fork", "true"], capture_output=True,
                          check=False)
    return "hosts of virtual machines take root, for their namespaces" if done.returncode else ""


class LibvirtHost:
    def __init__(self, stack, name, shared):
        self.stack, self.name, self.shared = stack, name, shared
        self.disk = stack.folder / f"{name}-disk"
        self.namespaces, self.pid = None, 0
        for folder in ("etc/libvirt/hooks/qemu.d", "var/lib/libvirt/swtpm", "var/log", "var/cache/libvirt",
                       "usr/bin", "usr/libexec"):
            (self.disk / folder).mkdir(parents=True)
        (self.disk / "etc/libvirt/qemu.conf").write_text(QEMU_CONF)
        (self.disk / "etc/libvirt/libvirtd.conf").write_text(
            f'host_uuid = "{uuid.uuid4()}"\nauth_unix_rw = "none"\nauth_unix_ro = "none"\n')
        shutil.copy(SOURCE / "packaging/vm/custos", self.disk / "etc/libvirt/hooks/qemu.d")
        shutil.copy(stack.binaries / "custos-host", self.disk / "usr/bin")
        shutil.copytree(SOURCE / "vm", self.disk / "usr/libexec/custos-vm")

    def on(self):
        """libvirt, and when it answers the service, as their units have it."""
        environment = {"NAME": self.name, "DISK": self.disk, "SHARED": self.shared,
                       "AGENT": self.stack.hosts[self.name]["socket"], "PATH": "/usr/sbin:/usr/bin"}
        with open(self.disk / "var/log/console", "ab") as log:
            self.namespaces = subprocess.Popen(
                ["setpriv", "--pdeathsig", "KILL", "unshare", "--mount", "--pid", "--net", "--uts",
                 "--kill-child", "--mount-proc", "bash", "-c", BOOT], env=environment,
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        wait_for(f"{self.name} has booted", self._booted)
        self.start_libvirt()

    def start_libvirt(self):
        self.start("libvirtd")
        wait_for(f"libvirt of {self.name} answers",
                 lambda: self.run("virsh version", check=False).returncode == 0, 180)
        before = self.console().count("ready\n")
        self.start("/usr/libexec/custos-vm/custos-vm serve")
        wait_for("the service is ready", lambda: self.console().count("ready\n") > before)

    def _booted(self):
        if self.namespaces.poll() is not None:
            raise Failed(f"{self.name} did not boot: {self.console()}")
        first = self.namespaces.pid
        children = pathlib.Path(f"/proc/{first}/task/{first}/children").read_text(encoding="ascii").split()
        self.pid = int(children[0]) if children else 0
        return self.pid and self.path("/run/booted").exists()

    def path(self, inside):
        """A file of the host, as it is reached from out here."""
        return pathlib.Path(f"/proc/{self.pid}/root{inside}")

    def _inside(self, script):
        return ["nsenter", "--target", str(self.pid), "--mount", "--pid", "--net", "--uts",
                "env", "-i", "PATH=/usr/sbin:/usr/bin", "bash", "-ec", script]

    def start(self, command):
        self.run(f"{command} >>/var/log/console 2>&1 </dev/null &")

    def run(self, script, check=True):
        return self.stack.run(*self._inside(script), check=check, timeout=300)

    def console(self):
        return (self.disk / "var/log/console").read_text(errors="replace")

    def kill(self):
        if self.namespaces:
            self.namespaces.kill()
            self.namespaces.wait()
            wait_for(f"{self.name} is off", lambda: not self.pid or not alive(self.pid))
        self.namespaces = None
