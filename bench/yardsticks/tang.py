"""tang of Debian: a server that gives hosts back the key to their disk. It makes no difference who
asks; a recovery is one multiplication on P-521. systemd gives each connection a process of its own,
and so does this."""

import base64
import hashlib
import json
import os
import pathlib
import socket
import subprocess
import threading
import typing

from debian_packages import unpack

PACKAGES = ("tang-common", "jose", "libjose0", "libhttp-parser2.9")


class Tang:
    def __init__(self, folder: pathlib.Path) -> None:
        folder.mkdir()
        self.folder = folder
        self.root = unpack(folder, *PACKAGES)
        libraries = next((self.root / "usr/lib").glob("*-linux-gnu"))
        self.env = {**os.environ, "LD_LIBRARY_PATH": str(libraries)}
        keys = folder / "keys"
        keys.mkdir()
        server_key = self._new_key("ECMR")
        for key in (server_key, self._new_key("ES512")):  # without one to sign with it serves nobody
            (keys / f"{self._thumbprint(key)}.jwk").write_text(json.dumps(key))
        self.path = f"/rec/{self._thumbprint(server_key)}"
        # What a host sends: a point that it made from the server's key and a random number.
        point = self._new_key("ECMR")
        del point["d"]
        self.body = folder / "recover"
        self.body.write_text(json.dumps(point))
        self.children: list[subprocess.Popen[bytes]] = []
        self.log = open(folder / "log", "wb")  # closed with the server
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        threading.Thread(target=self._accept, daemon=True).start()

    def _new_key(self, algorithm: str) -> dict[str, str]:
        done = subprocess.run([self.root / "usr/bin/jose", "jwk", "gen", "-i",
                               json.dumps({"alg": algorithm})],
                              env=self.env, check=True, capture_output=True)
        key: dict[str, str] = json.loads(done.stdout)
        return key

    @staticmethod
    def _thumbprint(key: dict[str, str]) -> str:
        """RFC 7638, 3."""
        required = json.dumps({name: key[name] for name in ("crv", "kty", "x", "y")},
                              separators=(",", ":"))
        return base64.urlsafe_b64encode(
            hashlib.sha256(required.encode()).digest()).rstrip(b"=").decode()

    def _accept(self) -> None:
        while True:
            try:
                connection, _ = self.listener.accept()
            except OSError:
                return  # closed
            with connection:
                self.children.append(subprocess.Popen(
                    [self.root / "usr/libexec/tangd", self.folder / "keys"], stdin=connection.fileno(),
                    stdout=connection.fileno(), stderr=self.log, env=self.env))

    def request(self) -> dict[str, typing.Any]:
        """What custos-load has to be told to recover a key again and again."""
        return {"target": f"http://127.0.0.1:{self.port}", "path": self.path, "method": "POST",
                "body_file": self.body}

    def alive(self) -> bool:
        return True  # its processes come and go with connections

    def close(self) -> None:
        # A call of accept() that waits does not end by closing alone.
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()
        for child in self.children:
            child.kill()
            child.wait()
        self.log.close()
