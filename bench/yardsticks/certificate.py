"""What a server that is measured on loopback shows."""

import pathlib
import subprocess


def make_certificate(folder: pathlib.Path) -> pathlib.Path:
    """Writes server.key and server.crt, of the same kind as a node's; the latter is its own CA."""
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
                    "-nodes", "-keyout", folder / "server.key", "-out", folder / "server.crt", "-subj",
                    "/CN=127.0.0.1", "-addext", "subjectAltName=IP:127.0.0.1", "-days", "2"], check=True,
                   capture_output=True)
    return folder / "server.crt"
