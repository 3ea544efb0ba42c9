"""PyKMIP: a KMIP client and a KMIP server that others use."""

import logging
import os
import pathlib
import signal
import subprocess
import time
import warnings

import key_servers
from debian_packages import Absent

KEY_BITS = 256


class KeyServers:
    """PyKMIP's server, which needs milliseconds for a Get, and our own test server, which is not what
    limits a client; with what a client needs for both."""

    def __init__(self, folder: pathlib.Path, binaries: pathlib.Path) -> None:
        folder.mkdir()
        self.folder = folder
        key_servers.make_certificates(folder)
        subprocess.run([key_servers.HERE / "make_client_cert.sh", folder, "kps"], check=True,
                       capture_output=True)
        (folder / "client.conf").write_text("[client]\n")  # no other one is looked for
        done = subprocess.run([key_servers.HERE / "start_kmip_server.sh", folder, "0"], check=True,
                              capture_output=True, text=True)
        self.pid = int(done.stdout.split()[-1])
        try:
            self.fast = key_servers.KeyServer(binaries, folder, "--tls12")
        except BaseException:
            self._kill()
            raise
        self.ports = {"PyKMIP": int((folder / "port").read_text()), "ours": self.fast.port}

    def gets_per_second(self, server: str, seconds: float) -> float:
        """What PyKMIP's client gets, one key at a time over one connection."""
        warnings.simplefilter("ignore")  # old ciphers in its imports
        logging.disable(logging.CRITICAL)
        try:
            # pylint: disable=import-outside-toplevel  # where it is absent, the rest is measured
            from kmip import enums
            from kmip.pie.client import ProxyKmipClient
        except ImportError as e:
            raise Absent("python3-pykmip is not installed") from e
        with ProxyKmipClient(hostname="127.0.0.1", port=self.ports[server],
                             cert=f"{self.folder}/kps.crt", key=f"{self.folder}/kps.key",
                             ca=f"{self.folder}/ca.crt", ssl_version="PROTOCOL_TLSv1_2",
                             config_file=f"{self.folder}/client.conf",
                             kmip_version=enums.KMIPVersion.KMIP_1_4) as client:
            key = client.create(enums.CryptographicAlgorithm.AES, KEY_BITS)
            began, done = time.monotonic(), 0
            while time.monotonic() - began < seconds:
                if len(client.get(key).value) != KEY_BITS // 8:
                    raise RuntimeError("PyKMIP's client got no key")
                done += 1
            return done / (time.monotonic() - began)

    def alive(self) -> bool:
        return os.path.exists(f"/proc/{self.pid}")

    def _kill(self) -> None:
        # Its helper processes are of one group with it.
        os.killpg(self.pid, signal.SIGKILL)

    def close(self) -> None:
        self._kill()
        self.fast.close()
