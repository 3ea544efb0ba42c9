"""The servers of a site, each a machine of its own, and what can go wrong with them."""

import os
import pathlib
import shutil
import subprocess

from etcd_cluster import EtcdCluster
from machines import NETWORK, command
from release.released_site import NODE_LOG, ClockedSite
from released import FAKETIME_SETTINGS, preloaded
from stack import HERE

PROGRAMS = ("custos", "custos-node", "custos-coordinator")
UNITS = PROGRAMS[1:]
COORDINATOR_LOG = "var/lib/custos-coordinator/audit/audit.jsonl"
BESIDE = f"{NETWORK}.1"  # The address of etcd and the key server.
KMIP_PORT, LINK_PORTS = 5696, (7443, 7444)
CERTIFICATE_DAYS = 100 * 365
CHEAP_SCRYPT = "/cheap_scrypt.so"
# Some systems prefer groups for TLS that would take most of a step's time.
SETTINGS = {f"CUSTOS_{program}TLS_GROUPS": "X25519:P-256"
            for program in ("", "NODE_", "COORDINATOR_", "HOST_")}
CUT_OFF = ("add table inet cut; add chain inet cut in { type filter hook input priority 0; }; "
           "add chain inet cut out { type filter hook output priority 0; }; " + "; ".join(
               f"add rule inet cut {chain} tcp dport {{ PORTS }} tcp flags & rst == 0 "
               "reject with tcp reset"
               for chain in ("in", "out")))


class Servers(ClockedSite):
    def __init__(self, folder, binaries):
        super().__init__(folder, binaries)
        self.libraries = preloaded(folder / "before_faketime.so", folder)
        command("cc", "-shared", "-fPIC", "-o", f"{folder}{CHEAP_SCRYPT}",
                pathlib.Path(__file__).with_name("cheap_scrypt.c"))
        self.clock = {**SETTINGS, "LD_PRELOAD": CHEAP_SCRYPT}
        self.days, self.etcd, self.read_lines = 0, None, {}

    def environment(self):
        """Returns the variables that give a program outside the servers the same clock."""
        libraries = (CHEAP_SCRYPT, self.libraries) if self.days else (CHEAP_SCRYPT,)
        return {**self.clock, "LD_PRELOAD": ":".join(f"{self.folder}{one}" for one in libraries)}

    def add(self, name):
        machine = super().add(name)
        shutil.copy(f"{self.folder}{CHEAP_SCRYPT}", machine.root)
        command("nsenter", "--target", machine.pid, "--mount", "--root",
                "--pid", "mount", "-t", "tmpfs", "-o",
                "size=2g,mode=755", "disk", "/var/lib")
        return machine

    def destroy(self, name):
        command("ip", "link", "delete", f"to-{name}")
        self.machines.pop(name).off()
        (self.folder / name).rmdir()

    def read_disk(self, name):
        """Cuts the server's power, and returns an archive of its state."""
        machine = self.machines[name]
        machine.run(f"""for unit in {' '.join(UNITS)}; do
  pid=$(< /run/$unit.pid); ! kill -KILL $pid || tail --pid $pid --sleep-interval 0.01 -f /dev/null; done
tar --create --absolute-names --file disk.tar /etc/custos /etc/systemd/system /var/lib/custos-*""")
        return (machine.home / "disk.tar").read_bytes()

    def revive(self, name, disk):
        """Adds a machine with that state. Its services are not started."""
        machine = self.add(name)
        (machine.home / "disk.tar").write_bytes(disk)
        machine.run("rm -r /etc/custos; tar --extract --absolute-names --file disk.tar")

    def restart_all(self):
        """Stops all servers, and starts them with the current programs, settings and clock."""
        self.systemctl("stop", self.machines)
        for machine in self.machines.values():
            for program in PROGRAMS:
                self.install_program(machine, program)
        self.systemctl("start", self.machines)

    def add_days(self, days):
        self.days += days
        self.clock.update(FAKETIME_SETTINGS, LD_PRELOAD=f"{CHEAP_SCRYPT}:{self.libraries}",
                          FAKETIME=f"{self.days * 86400:+d}")

    def crash(self, name):
        self.machines[name].run(f"""for unit in {' '.join(UNITS)}; do
  pid=$(< /run/$unit.pid); kill -KILL $pid; tail --pid $pid --sleep-interval 0.01 -f /dev/null; done""")

    def cut_off(self, name):
        """Separates a server from the others and from etcd. Hosts and administrators still reach it."""
        etcd = [one["client_seen"] for one in self.etcd.members.values()] if self.etcd else []
        rules = CUT_OFF.replace("PORTS", ", ".join(map(str, (*LINK_PORTS, *etcd))))
        self.machines[name].run(f"nft '{rules}'")

    def fill_disk(self, name):
        """The margin covers the logs that running stores may reserve before the size is set."""
        self.machines[name].run("""used=$(df --output=used /var/lib | tail -1)
mount -o remount,size=$((used + 16384))k /var/lib; ! cat /dev/zero > /var/lib/filler || exit 1""")

    def repair(self, name):
        self.machines[name].run("nft flush ruleset; rm -f /var/lib/filler; mount -o remount,size=2g /var/lib")
        self.systemctl("start", [name])

    def ended_units(self, name):
        machine = self.machines[name]
        return [unit for unit in UNITS if not os.path.exists(f"{machine.root}/proc/{machine.process(unit)}")]

    def new_records(self, log=NODE_LOG):
        """Returns the whole lines that this audit log has gained on all servers since the last call."""
        lines = []
        for machine in (one for one in self.machines.values()
                        if (one.root / log).exists()):  # A standby has none.
            with open(machine.root / log, "rb") as file:
                known = self.read_lines.setdefault((machine.pid, os.fstat(file.fileno()).st_ino), [(0, b"")])
                # A write that fails halfway is cut off again, and other lines take its place.
                while os.pread(file.fileno(), len(known[-1][1]), known[-1][0]) != known[-1][1]:
                    known.pop()
                file.seek(known[-1][0] + len(known[-1][1]))
                while (line := file.readline()).endswith(b"\n"):
                    known.append((known[-1][0] + len(known[-1][1]), line))
                    lines.append(line)
        return lines

    def start_etcd(self):
        """Starts an etcd, which the servers know after their next start."""
        self.etcd = EtcdCluster(self.folder / "etcd", members=1, address=BESIDE, days=CERTIFICATE_DAYS)
        for machine in self.machines.values():
            self._configure_etcd(machine)

    def install_services(self, machine, services):
        super().install_services(machine, services)
        if self.etcd:
            self._configure_etcd(machine)

    def _configure_etcd(self, machine):
        options = self.etcd.options()
        for option, value in zip(options[::2], options[1::2]):
            for program in ("node", "coordinator"):
                shown = value
                if isinstance(value, pathlib.Path):
                    shown = f"/etc/{program}-etcd-{value.name}"
                    shutil.copy(value, machine.root / shown[1:])
                    machine.run(f"chown custos-{program} {shown}")
                with open(machine.root / f"etc/custos/{program}.toml", "a", encoding="utf-8") as file:
                    file.write(f'{option[2:]} = "{shown}"\n')

    def start_key_server(self):
        """Starts PyKMIP, and leaves a client's certificate and key in kmip/."""
        settings = {**os.environ, "CUSTOS_KMIP_ADDRESS": BESIDE, "CUSTOS_KMIP_DAYS": str(CERTIFICATE_DAYS)}
        for script, argument in ("start_kmip_server.sh", str(KMIP_PORT)), ("make_client_cert.sh", "client"):
            subprocess.run([HERE / script, self.folder / "kmip", argument], env=settings, check=True,
                           stdout=subprocess.DEVNULL)
