"""The machines of a site that `custos init` and `custos join` set up. tests/released/three_servers.py records
such a site, and released_site_test.py starts it again. Both must call machines.enter() first. The site then
has a private network, so its names and ports cannot collide with those of other tests."""

import concurrent.futures
import json
import os
import pathlib
import shlex
import shutil
import sysconfig

from machines import BRIDGE, DOMAIN, TREE, Network, command
from released import clock_after
from stack import Failed, wait_for

SERVERS = ("n1", "n2", "n3")
LAPTOP, HOST = "laptop", "web-1"
ADDRESSES = {"n1": 21, "n2": 22, "n3": 23, LAPTOP: 41, HOST: 51}
SPARE = "m1"  # This server exists only if a test adds it.
SERVICES = {**dict.fromkeys((*SERVERS, SPARE), ("node", "coordinator")), LAPTOP: (),
            HOST: ("host", "transit")}
PLUG_IN = pathlib.Path("usr/lib", sysconfig.get_config_var("MULTIARCH"), "cryptsetup",
                       "libcryptsetup-token-custos-volume.so")
TPM, EVENT_LOG = "var/lib/tpm", "sys/kernel/security/tpm0/binary_bios_measurements"
VOLUME, VOLUME_BYTES = "srv/data.img", 20 << 20
NODE_LOG, AUDIT_COPIES = "var/lib/custos-node/audit/audit.jsonl", "var/lib/custos-node/audit-copies"
RECORDED_PATHS = ("etc/custos", "etc/systemd/system/custos-*", "var/lib/custos-*", "root/.config",
                  "root/custos-backups", f"{TPM}/state", EVENT_LOG, VOLUME)
# Git keeps neither owners nor modes nor empty folders, so each machine's folder lists them in this file.
FILE_LIST = "files.txt"
RESTORE_FILES = f"""while read -r type mode owner path; do
  [ "$type" != d ] || mkdir -p "$path"
  chown "$owner" "$path"
  chmod "$mode" "$path"
done < {FILE_LIST}"""
# If a key is used again soon, a node updates these members of its register entry only in memory.
TIMES_OF_USE = ("opened_ms", "seen_ms", "used_ms", "named_ms", "filed_ms", "copy_rank")
CURL = "curl --silent --show-error --fail-with-body"


def node_url(server):
    return f"https://{server}.{DOMAIN}"


class Site(Network):
    """Its machines have the programs in `binaries`, and the units of this source tree."""

    def __init__(self, folder, binaries):
        super().__init__(folder, binaries.parent, {**ADDRESSES, SPARE: 31})
        self.binaries = binaries

    def __enter__(self):
        self.up()
        return self

    def __exit__(self, *_):
        """Removes the machines and their network, so that this process can start another site."""
        try:
            for link in (*(f"to-{name}" for name in self.machines), BRIDGE):
                command("ip", "link", "delete", link)
            command("umount", "/etc/hosts")
        finally:
            self.close()

    def add(self, name):
        """Returns a new machine with the files that its packages would install."""
        machine = super().add(name)
        for folder in ("etc/custos", "usr/lib/systemd/system", "usr/lib/sysusers.d", "srv", PLUG_IN.parent):
            (machine.root / folder).mkdir(parents=True, exist_ok=True)
        self.install_program(machine, "custos")
        self.install_services(machine, SERVICES[name])
        return machine

    def install_services(self, machine, services):
        root, packaging = machine.root, TREE / "packaging"
        for service in services:
            program = f"custos-{service}"
            self.install_program(machine, program)
            shutil.copy(packaging / f"config/{program}.toml", root / f"etc/custos/{service}.toml")
            shutil.copy(packaging / f"systemd/{program}.service", root / "usr/lib/systemd/system")
            if (users := packaging / f"systemd/{program}.sysusers").exists():
                shutil.copy(users, root / f"usr/lib/sysusers.d/{program}.conf")
        if "host" in services:
            shutil.copy(self.build / "lib" / PLUG_IN.name, root / PLUG_IN)
        machine.run("systemd-sysusers")

    def install_program(self, machine, program):
        shutil.copy(self.binaries / program, machine.root / "usr/bin")

    def systemctl(self, verb, names):
        """Starts or stops the services of these machines at once, because a server may wait for the rest."""
        def on(name):
            self.machines[name].run(f"systemctl {verb} " + " ".join(f"custos-{s}" for s in SERVICES[name]))
        with concurrent.futures.ThreadPoolExecutor(len(names)) as threads:
            list(threads.map(on, names))

    def custos(self, words, on=LAPTOP):
        """Runs `custos` with the stored login of a machine, and returns its JSON answer."""
        return json.loads(self.machines[on].run(f"custos --json {words}").stdout)

    def _wait_json(self, script, condition=lambda _: True):
        """Repeats a script on the laptop until it succeeds with an answer that meets the condition."""
        attempts = []

        def succeeds():
            attempts.append(self.machines[LAPTOP].run(script, check=False))
            return attempts[-1].returncode == 0 and condition(json.loads(attempts[-1].stdout))
        try:
            wait_for(f"`{script}` gives the expected answer", succeeds)
        except Failed as failure:
            raise Failed(f"{failure}\n{attempts[-1].stdout}{attempts[-1].stderr}") from None
        return json.loads(attempts[-1].stdout)

    def wait_answer(self, words, condition=lambda _: True):
        """Returns the first answer of a `custos` command that meets the condition."""
        return self._wait_json(f"custos --json {words}", condition)

    def ask_node(self, server, path, put=None):
        """Returns a node's answer to a GET, or to a PUT of the document `put`. It waits out an election."""
        change = f"--request PUT --json '{json.dumps(put)}'" if put else ""
        return self._wait_json(f"cd .config/custos/context; {CURL} --cacert ca.crt --cert admin.crt "
                               f"--key admin.key {change} '{node_url(server)}{path}'")

    def register_of(self, server):
        """Returns the entries of one node. `custos key list` would merge those of all nodes."""
        page = self.ask_node(server, "/keys/v1/admin/register?ciphertexts=true")
        return [{name: value for name, value in listed["entry"].items() if name not in TIMES_OF_USE}
                for listed in page["entries"]]

    def transit(self, token, path, **body):
        """Calls custos-transit as the client with this token, and returns the data of its answer."""
        return json.loads(self.machines[HOST].run(
            f"{CURL} --header 'X-Vault-Token: {token}' --data '{json.dumps(body)}' "
            f"http://127.0.0.1:290/v1/transit/{path}").stdout)["data"]

    def save(self, name, out):
        """Copies the files of a machine whose services have stopped to the new folder `out`."""
        machine = self.machines[name]
        tops = [str(path.relative_to(machine.root))
                for pattern in RECORDED_PATHS for path in machine.root.glob(pattern)]
        listing = machine.run(f"find {shlex.join(tops)} -printf '%y %m %u:%g %p\\n' | sort -k 4", "/").stdout
        for kind, _, _, path in (line.split(" ", 3) for line in listing.splitlines()):
            if kind != "d":
                content = (machine.root / path).read_bytes()
                (out / path).parent.mkdir(parents=True, exist_ok=True)
                (out / path).write_bytes(content.rstrip(b"\0") if path == VOLUME else content)
        (out / FILE_LIST).write_text(listing)


class ClockedSite(Site):
    """Its programs run under libfaketime, with the environment variables in `clock`."""

    clock: dict[str, str]

    def add(self, name):
        machine = super().add(name)
        shutil.copy(self.folder / "before_faketime.so", machine.root)
        machine.run("mkdir -m 1777 /dev/shm")  # libfaketime keeps a semaphore there.
        self._set_clock(machine, "curl")
        return machine

    def install_program(self, machine, program):
        super().install_program(machine, program)
        self._set_clock(machine, program)

    def _set_clock(self, machine, program):
        """Wraps the program in a script, which also works where the caller clears the environment."""
        script = machine.root / "usr/bin" / program
        script.rename(machine.root / "usr/libexec" / program)
        settings = " ".join(f"{name}={shlex.quote(value)}" for name, value in self.clock.items())
        script.write_text(f'#!/bin/sh\nexport {settings}\nexec /usr/libexec/{program} "$@"\n')
        script.chmod(0o755)


class RecordedSite(ClockedSite):
    """Its machines have the files in `data`. Their programs run at the time of the recording, so that no
    certificate has expired."""

    def __init__(self, folder, binaries, data):
        super().__init__(folder, binaries)
        self.data = data
        self.clock = clock_after(data / SERVERS[0] / NODE_LOG, folder / "before_faketime.so", folder)

    def add(self, name):
        """Returns the machine as it was recorded. It has booted, but its services have not started."""
        machine = super().add(name)
        for file in (path for path in (self.data / name).rglob("*") if path.is_file()):
            target = machine.root / file.relative_to(self.data / name)
            target.parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(file, target)
        machine.run(RESTORE_FILES, "/")
        if name == HOST:
            os.truncate(machine.root / VOLUME, VOLUME_BYTES)
        if (machine.root / TPM).exists():
            self._replay_boot(machine)
        return machine

    def _replay_boot(self, machine):
        machine.run(f"setsid python3 {TREE}/tests/system/manual/tpm_device.py /{TPM} "
                    "> /var/log/custos-tpm.log 2>&1 &")
        wait_for(f"{machine.name} has a TPM", (machine.root / "dev/tpmrm0").is_symlink)
        machine.run("tpm2_pcrextend --tcti device:/dev/tpmrm0 " + " ".join(
            f"{event['pcr']}:sha256={event['sha256']}"
            for event in self.custos(f"eventlog show /{EVENT_LOG}", on=machine.name)
            if event["type"] != "EV_NO_ACTION"))
