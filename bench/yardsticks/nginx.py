"""nginx with static answers of a chosen size, over TLS and over plain HTTP."""

import pathlib
import subprocess
import typing

from debian_packages import unpack
from ports import free_ports
from stack import wait_for

from .certificate import make_certificate

REQUESTS_OF_A_BOOT = 3  # challenge, evidence, key
CONFIGURATION = """
daemon off;
worker_processes auto;
pid {folder}/pid;
error_log {folder}/logs/error.log;
events {{ worker_connections 1024; }}
http {{
  access_log off;
  client_body_temp_path {folder}/b; proxy_temp_path {folder}/p; fastcgi_temp_path {folder}/f;
  uwsgi_temp_path {folder}/u; scgi_temp_path {folder}/s;
  keepalive_requests 100000000;
  open_file_cache max=16;
  server {{
    listen 127.0.0.1:{plain};
    listen 127.0.0.1:{tls} ssl;
    ssl_certificate {folder}/server.crt; ssl_certificate_key {folder}/server.key;
    ssl_protocols TLSv1.3; ssl_ecdh_curve X25519:P-256:P-384; ssl_verify_client optional_no_ca;
    ssl_session_tickets off;
    root {folder}/www;
    location /boot/ {{ alias {folder}/www/; keepalive_requests {requests_of_a_boot}; }}
  }}
}}
"""


class Nginx:
    """Its key is of the same kind as a node's, and it asks for a client certificate as a node
    does."""

    def __init__(self, folder: pathlib.Path) -> None:
        folder.mkdir()
        # What nginx runs as when root starts it must read its pages, too.
        folder.chmod(0o755)
        program = unpack(folder, "nginx") / "usr/sbin/nginx"
        self.folder = folder
        self.ca = make_certificate(folder)
        self.plain_port, self.port = free_ports(1), free_ports(1)
        for made in ("www", "logs"):
            (folder / made).mkdir()
        (folder / "nginx.conf").write_text(
            CONFIGURATION.format(folder=folder, plain=self.plain_port, tls=self.port,
                                 requests_of_a_boot=REQUESTS_OF_A_BOOT))
        with open(folder / "logs" / "out", "wb") as log:
            self.child = subprocess.Popen([program, "-p", folder, "-c", folder / "nginx.conf"],
                                          stdout=log, stderr=log)
        try:
            wait_for("nginx has begun", lambda: len(self.pids()) > 1)
        except BaseException:
            self.close()
            raise

    def pids(self) -> list[int]:
        """The process that was started and its workers."""
        pid = self.child.pid
        children = pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text(encoding="ascii")
        return [pid, *map(int, children.split())]

    def request(self, octets: int,
                identity: dict[str, pathlib.Path] | None = None) -> dict[str, typing.Any]:
        """What custos-load has to be told to get an answer that is so long; `identity`: the
        certificate and key of a client, to ask over TLS."""
        name = f"{octets}.json"
        (self.folder / "www" / name).write_text("x" * octets)
        asked = {"path": f"/{name}", "server_pid": self.pids()}
        if not identity:
            return {"target": f"http://127.0.0.1:{self.plain_port}", **asked}
        return {"target": f"https://127.0.0.1:{self.port}", "ca": self.ca, **identity, **asked}

    def boots(self, octets: int, identity: dict[str, pathlib.Path]) -> dict[str, typing.Any]:
        """The same over connections that end after as many requests as a host makes when it boots."""
        asked = self.request(octets, identity)
        return {**asked, "path": "/boot" + asked["path"]}

    def alive(self) -> bool:
        return self.child.poll() is None

    def close(self) -> None:
        self.child.terminate()
        self.child.wait(20)
