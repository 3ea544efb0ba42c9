"""The site on which walk_test.py runs its commands, and everything that such a command can change."""

import functools
import hashlib
import http.server
import json
import shutil
import ssl
import threading
from http.client import HTTPSConnection

from apt_site import Signer, make_package
from etcd_cluster import EtcdCluster
from machines import DOMAIN, NETWORK, command
from release.released_site import LAPTOP, SERVERS, SERVICES, SPARE, Site
from stack import wait_for
from years.guide_machines import PASSPHRASE, Host

OUTSIDE = f"{NETWORK}.1"
WEB = f"https://{OUTSIDE}:4443"
HOSTS = {"web-1": 51, "web-2": 52, "web-3": 53}
KINDS = ("tpm-cas endorsement-keys base-images settings key-providers principals hosts token-keys denials "
         "data-keys host-groups consumer-principals host-boots key-holders key-revocations withdrawals "
         "rekeys quarantines accepted-keys key-policy software-sources software-bans software-allowances "
         "software-packages").split()
AT_COORDINATOR = ("administrators backup-destination changes clusters clusters/prod/members "
                  "clusters/fleet/members clusters/fleet/following coordinators join-tokens key-policy "
                  "login-policy recovery-key roles sign-in users "
                  "trust-authority-clusters/prod/kms/keys").split()
SERVICE_LISTS = ("attestation/services", "kms/services", "trusted-clusters/fleet/attestation/services",
                 "trusted-clusters/fleet/kms/services")
# These members change by themselves, or whenever something is used.
IN_FLUX = {"used", "last_used", "lag", "applied_index", "committed_index", "last_heard_ms", "opened", "seen",
           "opened_ms", "seen_ms", "used_ms", "named_ms", "filed_ms", "copy_rank", "last_opened", "last_seen",
           "last_opened_by", "opened_here", "votes"}
FILES = ("root/out", "root/.config/custos", "root/custos-backups", "etc/custos", "etc/crypttab",
         "var/lib/custos-transit")
CACHES = {"servers.json", "eras"}
DISKS, HEADER_BYTES = ("dev/vda2", "dev/vdb"), 16384


def settled(value):
    if isinstance(value, dict):
        return {name: settled(one) for name, one in value.items() if name not in IN_FLUX}
    return [settled(one) for one in value] if isinstance(value, list) else value


class QuietFiles(http.server.SimpleHTTPRequestHandler):
    def log_message(self, *_):
        pass


class WalkedSite(Site):
    """Three servers, a spare one, a laptop and three hosts, none of which is set up. Beside them are an etcd
    and a web server. The laptop's folder `in` has the files that an administrator would bring."""

    def __init__(self, folder, binaries, test):
        super().__init__(folder, binaries)
        self.names.update(HOSTS)
        self.test, self.booted, self.server = test, {}, SERVERS[0]

    def __enter__(self):
        super().__enter__()
        etcd = EtcdCluster(self.folder / "etcd", 1, address=OUTSIDE)
        self.test.addCleanup(etcd.close)
        for name in (*SERVERS, SPARE):
            self._offer_etcd(self.add(name), etcd)
        self.add(LAPTOP)
        for serial, name in enumerate(HOSTS, 1):
            SERVICES[name] = ("host", "transit")
            self.booted[name] = Host(self.add(name), "dell", serial)
        inputs = self._make_inputs()
        for machine in self.machines.values():
            shutil.copytree(inputs, machine.home / "in")
            machine.run("mkdir -p /dev/shm /var/lib/{apt,dpkg}; touch /var/lib/dpkg/status")
            machine.run(f"mkdir out; umask 077; printf '{PASSPHRASE}' > phrase; echo 'another one of these' "
                        "> other-phrase")
        return self

    @staticmethod
    def _offer_etcd(machine, etcd):
        options, lines = [str(one) for one in etcd.options()], ""
        for name, value in zip(options[::2], options[1::2]):
            if value.startswith("/"):
                copy = machine.root / "etc/custos" / name[2:]
                shutil.copyfile(value, copy)
                value = f"/etc/custos/{copy.name}"
            lines += f"{name[2:]} = {json.dumps([value] if name == '--etcd' else value)}\n"
        for program in "node", "coordinator":
            settings = machine.root / f"etc/custos/{program}.toml"
            settings.write_text(lines + settings.read_text())

    def _make_inputs(self):
        inputs = self.folder / "in"
        (inputs / ".well-known").mkdir(parents=True)
        (inputs / ".well-known/openid-configuration").write_text(json.dumps(
            {"issuer": WEB, "authorization_endpoint": WEB, "token_endpoint": WEB, "jwks_uri": WEB}))
        new_key = ("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
                   "-nodes")
        for name in "web", "maker", "other-maker":
            command(*new_key, "-subj", f"/CN={name}", "-addext", f"subjectAltName=IP:{OUTSIDE}",
                    "-keyout", inputs / f"{name}.key", "-out", inputs / f"{name}.crt")
            command("openssl", "pkey", "-in", inputs / f"{name}.key", "-pubout",
                    "-out", inputs / f"{name}.pub")
        command(*new_key, "-subj", "/CN=issuer", "-CA", inputs / "maker.crt", "-CAkey", inputs / "maker.key",
                "-keyout", inputs / "issuer.key", "-out", inputs / "issuer.crt")
        (inputs / "index").touch()
        (inputs / "ca.conf").write_text(f"[ca]\ndefault_ca = own\n[own]\ndatabase = {inputs}/index\n")
        command("openssl", "ca", "-config", inputs / "ca.conf", "-gencrl", "-crldays", "7", "-md", "sha256",
                "-cert", inputs / "maker.crt", "-keyfile", inputs / "maker.key", "-out", inputs / "maker.crl")
        signer = Signer(self.folder / "signer")
        self.test.addCleanup(signer.close)
        shutil.copy(signer.keyring, inputs)
        make_package(inputs, "tool", "1.0")
        self._serve(inputs)
        return inputs

    def _serve(self, folder):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(folder / "web.crt", folder / "web.key")
        for port in 4443, 8080:
            server = http.server.ThreadingHTTPServer((OUTSIDE, port),
                                                     functools.partial(QuietFiles, directory=folder))
            if port == 4443:
                server.socket = context.wrap_socket(server.socket, server_side=True)
            threading.Thread(target=server.serve_forever, daemon=True).start()
            self.test.addCleanup(server.server_close)
            self.test.addCleanup(server.shutdown)

    def _read(self, port, paths):
        """Returns the answers of one server to the laptop's login, or None while it cannot give all."""
        login = self.machines[LAPTOP].home / ".config/custos/context"
        context = ssl.create_default_context(cafile=login / "ca.crt")
        context.load_cert_chain(login / "admin.crt", login / "admin.key")
        connection, out = HTTPSConnection(f"{self.server}.{DOMAIN}", port, context=context, timeout=60), {}
        try:
            for path in paths:
                asks = ("POST", path, "{}") if path.endswith("=query") else ("GET", path)
                connection.request(*asks, headers={"Custos-Consistency": "linearizable",
                                                   "Content-Type": "application/json"})
                answer = connection.getresponse()
                out[path] = settled(json.loads(answer.read() or "null"))
                if answer.status not in (200, 404):
                    return None
        except OSError:
            return None
        finally:
            connection.close()
        return out

    def _site_state(self):
        if not (self.machines[LAPTOP].home / ".config/custos/context/admin.crt").exists():
            return {}
        out = wait_for("the node answers", lambda: self._read(
            443, ["/cluster/v1/status", *(f"/config/v1/{kind}" for kind in KINDS)]))
        status = out.pop("/cluster/v1/status")
        for listing in out.values():
            listing.pop("revision", None)
        out["cluster"] = [status["cluster_id"], status["log"], [one["node"] for one in status["members"]]]
        return out | wait_for("the coordinator answers", lambda: self._read(8443, [
            *(f"/api/custos/v1/{path}" for path in AT_COORDINATOR),
            *(f"/api/vcenter/trusted-infrastructure/{path}?action=query" for path in SERVICE_LISTS)]))

    def state(self, name, with_site):
        """Returns the site's state, and the files and volume headers of one machine."""
        root, out = self.machines[name].root, self._site_state() if with_site else {}
        for top in (root / one for one in FILES):
            for file in (top, *top.rglob("*")):
                if file.is_file() and not CACHES & set(file.parts):
                    out[str(file.relative_to(root))] = hashlib.sha256(file.read_bytes()).hexdigest()
        for disk in DISKS if name in HOSTS else ():
            with (root / disk).open("rb") as file:
                out[disk] = hashlib.sha256(file.read(HEADER_BYTES)).hexdigest()
        return out
