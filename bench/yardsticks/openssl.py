"""`openssl speed` of the calls that Custos makes."""

import re
import subprocess
import typing

from debian_packages import Absent

# `openssl speed -mr`: "+F2:" is RSA, "+F4:" ECDSA and "+F5:" ECDH. Which of the two figures a second:
# RSA and ECDSA say signatures first.
CALLS = {
    "RSA-2048 verify": ("rsa2048", r"\+F2:\d+:\d+:[\d.]+:([\d.]+)"),
    "P-256 sign": ("ecdsap256", r"\+F4:\d+:\d+:([\d.]+):"),
    "P-256 verify": ("ecdsap256", r"\+F4:\d+:\d+:[\d.]+:([\d.]+)"),
    "P-256 ECDH": ("ecdhp256", r"\+F5:\d+:\d+:([\d.]+):"),
    "X25519": ("ecdhx25519", r"\+F5:\d+:\d+:([\d.]+):"),
}
BLOCK_OCTETS = 16384
CIPHERS = {"SHA-256": "sha256", "AES-256-GCM": "aes-256-gcm"}


def _speed(*arguments: object) -> str:
    try:
        done = subprocess.run(["openssl", "speed", "-mr", *map(str, arguments)],
                              capture_output=True, text=True, check=True)
    except FileNotFoundError as e:
        raise Absent("openssl is not installed") from e
    return done.stdout


def calls_us(seconds: int, calls: typing.Iterable[str] = tuple(CALLS)) -> dict[str, float]:
    """Microseconds of one core that each of these calls takes; `seconds`: of measuring each kind."""
    out = {}
    said: dict[str, str] = {}
    for name in calls:
        algorithm, pattern = CALLS[name]
        if algorithm not in said:
            said[algorithm] = _speed("-seconds", seconds, algorithm)
        found = re.search(pattern, said[algorithm])
        if not found:
            raise RuntimeError(f"openssl speed {algorithm}: not understood: {said[algorithm]}")
        out[name] = 1e6 / float(found.group(1))
    return out


def octets_per_second(seconds: int) -> dict[str, float]:
    """Of one core, in blocks of 16 KiB."""
    out = {}
    for name, algorithm in CIPHERS.items():
        said = _speed("-seconds", seconds, "-bytes", BLOCK_OCTETS, "-evp", algorithm)
        found = re.search(r"\+F:\d+:[^:]+:([\d.]+)", said)
        if not found:
            raise RuntimeError(f"openssl speed {algorithm}: not understood: {said}")
        out[name] = float(found.group(1))
    return out
