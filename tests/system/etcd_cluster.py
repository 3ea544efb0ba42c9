"""Debian's etcd on loopback, with mutual TLS for clients and between its members. As a program, it prints
the folder that has etcd's programs."""

import base64
import http.client
import json
import pathlib
import shutil
import ssl
import subprocess

import debian_packages
import debian_root
from ports import free_ports
from stack import Failed, wait_for

PACKAGES = ("etcd-server", "etcd-client")


def programs(release=None):
    """Returns a function that gives the command for one of etcd's programs, of this machine's Debian or of
    another release. The package is not installed, because that would start a service."""
    if release:
        root = debian_root.cached(release, *PACKAGES)
        libraries = next(root.glob("usr/lib/*-linux-gnu"))
        loader = next(libraries.glob("ld-linux*"))
        return lambda name: [loader, "--library-path", libraries, root / "usr/bin" / name]
    root = debian_packages.cached(*PACKAGES)
    return lambda name: [root / "usr/bin" / name]


def encoded(value):
    return base64.b64encode(value.encode() if isinstance(value, str) else value).decode()


class EtcdCluster:
    """The members are named e1, e2 and so on. `front` returns the port that others dial, for a name such as
    e1 or e1-client and the port behind it. `pids` gets the process id of each member that is started."""

    def __init__(self, folder, members=3, release=None, options=(), front=None, pids=None,
                 address="127.0.0.1", days=2):
        self.address = address
        self.folder = pathlib.Path(folder)
        self.folder.mkdir(parents=True)
        self.command = programs(release)
        self.extra_options = options
        self.pids = {} if pids is None else pids
        self.children = {}
        self.members = {}
        front = front or (lambda name, port: port)
        for name in (f"e{i + 1}" for i in range(members)):
            client, peer = free_ports(1), free_ports(1)
            self.members[name] = {"client": client, "peer": peer, "peer_seen": front(name, peer),
                                  "client_seen": front(f"{name}-client", client)}
        self._make_certificates(str(days))
        try:
            self.start_all()
        except BaseException:
            self.close()
            raise

    def _make_certificates(self, days):
        def openssl(*command):
            subprocess.run(["openssl", *command], cwd=self.folder, check=True, capture_output=True)
        new_key = ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes")
        openssl("req", "-x509", *new_key, "-keyout", "ca.key", "-out", "ca.crt", "-subj", "/CN=etcd CA",
                "-days", days)
        (self.folder / "san").write_text(f"subjectAltName=IP:{self.address}\n"
                                         "extendedKeyUsage=serverAuth,clientAuth\n")
        for name in ("etcd", "custos"):
            openssl("req", *new_key, "-keyout", f"{name}.key", "-out", f"{name}.csr", "-subj", f"/CN={name}")
            openssl("x509", "-req", "-in", f"{name}.csr", "-CA", "ca.crt", "-CAkey", "ca.key",
                    "-CAcreateserial", "-out", f"{name}.crt", "-days", days, "-extfile", "san")

    def options(self):
        """Returns the options with which a node or coordinator reaches this cluster."""
        return ("--etcd", ",".join(f"https://{self.address}:{m['client_seen']}"
                                   for m in self.members.values()),
                "--etcd-ca", self.folder / "ca.crt", "--etcd-certificate", self.folder / "custos.crt",
                "--etcd-key", self.folder / "custos.key")

    def _identity(self, name):
        peers = {n: f"https://{self.address}:{m['peer_seen']}" for n, m in self.members.items()}
        return ["--name", name, "--data-dir", self.folder / name, "--initial-advertise-peer-urls",
                peers[name], "--initial-cluster", ",".join(f"{n}={url}" for n, url in peers.items())]

    def start(self, name):
        member = self.members[name]
        tls = [f"--{who}{what}={self.folder / file}" for who in ("", "peer-")
               for what, file in (("cert-file", "etcd.crt"), ("key-file", "etcd.key"),
                                  ("trusted-ca-file", "ca.crt"))]
        with open(self.folder / f"{name}.log", "ab") as log:
            self.children[name] = subprocess.Popen(
                [*self.command("etcd"), *self._identity(name), *tls, *self.extra_options,
                 "--listen-client-urls", f"https://{self.address}:{member['client']}",
                 "--advertise-client-urls", f"https://{self.address}:{member['client']}",
                 "--listen-peer-urls", f"https://{self.address}:{member['peer']}",
                 "--client-cert-auth", "--peer-client-cert-auth", "--logger", "zap", "--log-level", "error"],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.pids[name] = self.children[name].pid

    def start_all(self):
        for name in self.members:
            self.start(name)
        wait_for("etcd has a leader", self.leader)

    def kill(self, name):
        child = self.children.pop(name)
        child.kill()
        child.wait()

    def close(self):
        for name in list(self.children):
            self.kill(name)

    def context(self):
        made = ssl.create_default_context(cafile=self.folder / "ca.crt")
        made.load_cert_chain(self.folder / "etcd.crt", self.folder / "etcd.key")
        return made

    def ask(self, path, body, name="e1", seconds=10):
        """Calls etcd's JSON gateway, which Custos does not use."""
        connection = http.client.HTTPSConnection(self.address, self.members[name]["client"], timeout=seconds,
                                                 context=self.context())
        try:
            connection.request("POST", f"/v3/{path}", json.dumps(body))
            answer = connection.getresponse()
            text = answer.read()
        finally:
            connection.close()
        if answer.status != 200:
            raise Failed(f"etcd answered {path} with {answer.status}: {text[:300]!r}")
        return json.loads(text)

    def leader(self):
        """Returns the name of the member that leads, or None."""
        for name in list(self.children):
            try:
                status = self.ask("maintenance/status", {}, name, seconds=1)
            except (OSError, http.client.HTTPException, Failed):
                continue  # It is starting, or frozen.
            if status.get("leader") == status["header"]["member_id"]:
                return name
        return None

    def contents(self):
        found = self.ask("kv/range", {"key": encoded("\0"), "range_end": encoded("\0")}).get("kvs", [])
        return {base64.b64decode(one["key"]).decode(): base64.b64decode(one.get("value", ""))
                for one in found}

    def put(self, key, value):
        self.ask("kv/put", {"key": encoded(key), "value": encoded(value)})

    def delete(self, key):
        self.ask("kv/deleterange", {"key": encoded(key)})

    def etcdctl(self, *arguments):
        done = subprocess.run(
            [*self.command("etcdctl"),
             "--endpoints", f"https://{self.address}:{self.members['e1']['client']}",
             "--cacert", self.folder / "ca.crt", "--cert", self.folder / "etcd.crt",
             "--key", self.folder / "etcd.key", *arguments],
            capture_output=True, text=True, check=False, timeout=60)
        if done.returncode != 0:
            raise Failed(f"etcdctl {arguments}: {done.stderr}")
        return done.stdout

    def restore(self, snapshot):
        """Replaces the data of all members with a file from `etcdctl snapshot save`."""
        self.close()
        for name in self.members:
            shutil.rmtree(self.folder / name)
            self.etcdctl("snapshot", "restore", snapshot, *self._identity(name))
        self.start_all()


if __name__ == "__main__":
    print(programs()("etcd")[0].parent)
