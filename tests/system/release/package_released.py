"""A machine on which an earlier release was installed by hand gets the packages, for package_test.py.
Its clock for Custos is that of the data (released.py says why)."""

import json
import shutil

from package_machine import NAME
from released import HELD, HOST, NODE, clock_after
from released_test import missing
from stack import Failed, wait_for

COPIES = {"node": "custos-node", "coordinator/data": "custos-coordinator", "host/data": "custos-host",
          "tpm": "released-tpm", "host": "released-boot"}


class EarlierInstallation:
    def __init__(self, machine, data):
        self.machine, self.run, self.data = machine, machine.run, data
        self.manifest = json.loads((data / "manifest.json").read_text())
        self.clock = clock_after(data / "node/audit/audit.jsonl", machine.root / "opt/before_faketime.so",
                                 machine.root)

    def lay(self):
        """What that release left: data directories, configuration, the administrator's files."""
        root, ports = self.machine.root, self.manifest["ports"]
        for source, target in COPIES.items():
            copy = shutil.copytree(self.data / source, root / "var/lib" / target)
            for path in (copy, *copy.rglob("*")):  # Git keeps no modes
                path.chmod(0o700 if path.is_dir() else 0o600)
        shutil.copytree(self.data / "admin", root / "srv/earlier")
        for file in self.data.glob("*.ckek"):
            shutil.copy(file, root / "srv/earlier")
        etc = root / "etc/custos"
        etc.mkdir(exist_ok=True)
        shutil.copy(self.data / "admin/ca.crt", etc)
        for end in ("crt", "key"):
            shutil.copy(self.data / f"coordinator/coordinator-client.{end}", etc / f"coordinator.{end}")
        host = ports[HOST]
        (etc / "node.toml").write_text(f"""listen = "127.0.0.1:{ports[NODE]['port']}"
cluster-listen = "127.0.0.1:{ports[NODE]['link']}"
""")
        (etc / "coordinator.toml").write_text(f"""listen = "127.0.0.1:{ports['coordinator']}"
client-ca = "/etc/custos/ca.crt"
client-certificate = "/etc/custos/coordinator.crt"
client-key = "/etc/custos/coordinator.key"
""")
        (etc / "host.toml").write_text(f"""name = "{HOST}"
listen = "127.0.0.1:{host['port']}"
addresses = ["127.0.0.1"]
management-ca = "/etc/custos/ca.crt"
tcti = "{host['tcti']}"
event-log = "/var/lib/released-boot/binary_bios_measurements"
ima-log = ""
""")
        set_clock = "".join(f'Environment="{name}={value}"\n' for name, value in self.clock.items())
        for program in ("node", "coordinator", "host"):
            drop_in = root / f"etc/systemd/system/custos-{program}.service.d"
            drop_in.mkdir()
            (drop_in / "clock.conf").write_text(f"[Service]\n{set_clock}")

    def install(self):
        configured = self.run("cat /etc/custos/{node,coordinator,host}.toml").stdout
        said = self.run("apt-get install --yes -o Dpkg::Options::=--force-confold /packages/*.deb").stdout
        if "custos cluster init" in said:
            raise Failed("a machine that is a node is told how to become one")
        if self.run("cat /etc/custos/{node,coordinator,host}.toml").stdout != configured:
            raise Failed("the configuration was changed")
        self.run("chown custos-coordinator /etc/custos/coordinator.key; systemctl daemon-reload; "
                 "systemctl start custos-node custos-coordinator")

    def holds_everything(self):
        port = self.manifest["ports"]["coordinator"]
        administrator = {"CUSTOS_CA": "/srv/earlier/trusted.pem",
                         "CUSTOS_CERT": "/srv/earlier/admin.crt",
                         "CUSTOS_KEY": "/srv/earlier/admin.key",
                         "CUSTOS_COORDINATOR": f"https://127.0.0.1:{port}"}
        (self.machine.root / "srv/earlier/environment").write_text("".join(
            f"export {name}='{value}'\n" for name, value in {**self.clock, **administrator}.items()))
        for part, then in self.manifest["held"].items():
            said = self.run(f". /srv/earlier/environment; custos --output json {' '.join(HELD[part])}")
            if gone := missing(then, json.loads(said.stdout)):
                raise Failed(f"after the packages came, {part} differs: {gone}")

    def host_has_its_key(self):
        tcti = self.manifest["ports"][HOST]["tcti"]
        port = int(tcti.rsplit("=", 1)[1])
        kept = self.manifest["keys"]["volume"]
        self.run(f"""
systemd-run --collect --unit released-tpm swtpm socket --tpm2 --tpmstate dir=/var/lib/released-tpm/state \\
  --flags not-need-init,startup-clear --server type=tcp,port={port} --ctrl type=tcp,port={port + 1}
until (exec 3<>/dev/tcp/127.0.0.1/{port + 1}) 2>/dev/null; do :; done""")
        events = json.loads(self.run("custos --output json eventlog show "
                                     "/var/lib/released-boot/binary_bios_measurements").stdout)
        measured = " ".join(f"{e['pcr']}:sha256={e['sha256']},sha384={e['sha384']}"
                            for e in events if e["type"] != "EV_NO_ACTION")
        self.run(f"TPM2TOOLS_TCTI={tcti} tpm2_pcrextend {measured}; systemctl start custos-host")
        wait_for("the host is attested", lambda: self.run(
            "custos-host status", check=False).stdout.find('"attested"') > 0)
        key = self.run(f"custos-host get-key --ciphertext /srv/earlier/{kept['ciphertext']} "
                       f"--context '{kept['context']}' --format hex").stdout.strip()
        if key != kept["key_hex"]:
            raise Failed(f"the ciphertext opened to another key: {key}")

    def remove(self):
        """Leaves the machine ready for the data of the next release."""
        folders = " ".join(f"/var/lib/{target}" for target in COPIES.values())
        self.run(f"""systemctl stop custos-host custos-coordinator custos-node released-tpm
apt-get purge --yes 'custos*'
rm -rf {folders} /srv/earlier /etc/custos /etc/systemd/system/custos-*.service.d""")


def check(machine, data):
    earlier = EarlierInstallation(machine, data)
    earlier.lay()
    earlier.install()
    earlier.holds_everything()
    earlier.host_has_its_key()
    earlier.remove()
    print(f"{data.name}, installed by hand on {NAME}: the packages keep everything", flush=True)
