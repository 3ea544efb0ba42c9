"""The programs that Custos is compared with. Each one has a key slot with a quick derivation, names that
slot when it opens the volume, and uses a P-256 key if it uses the TPM."""

import json
import os
import pathlib
import sys
import time

from debian_packages import cached
from root.installed_volume import PASSPHRASE, Volume, run

TANG_SLOT, TPM_SLOT, SYSTEMD_TOKEN_TYPE = 10, 11, "systemd-tpm2"


class Clevis:
    def __init__(self, volume: Volume, tcti: str, slot: int, pin: str, settings: dict[str, str]) -> None:
        self.volume, self.slot = volume, slot
        self.env = {**os.environ, "TPM2TOOLS_TCTI": tcti,
                    "PATH": f"{os.environ['PATH']}:/sbin:{cached('clevis-tpm2')}/usr/bin"}
        run("clevis", "luks", "bind", "-y", "-k", "-", "-s", slot, "-d", volume.file, pin,
            json.dumps(settings), given=PASSPHRASE, env=self.env)

    def unlock(self) -> float:
        # Clevis's boot scripts call this function. `clevis luks pass` would also try the key on every slot.
        script = '. clevis-luks-common-functions; clevis_luks_unlock_device_by_slot "$0" "$1" unchecked'
        began = time.monotonic()
        self.volume.open(self.slot, run("bash", "-c", script, self.volume.file, self.slot, env=self.env))
        return time.monotonic() - began


def clevis_with_tang(volume: Volume, tcti: str, port: int) -> Clevis:
    return Clevis(volume, tcti, TANG_SLOT, "tang", {"url": f"http://127.0.0.1:{port}"})


def clevis_with_tpm(volume: Volume, tcti: str) -> Clevis:
    return Clevis(volume, tcti, TPM_SLOT, "tpm2", {"key": "ecc", "pcr_bank": "sha256", "pcr_ids": "7"})


class Cryptenroll:
    def __init__(self, volume: Volume, tcti: str) -> None:
        self.volume, self.tcti = volume, tcti
        run("systemd-cryptenroll", f"--tpm2-device={tcti}", "--tpm2-pcrs=7", volume.file,
            env={**os.environ, "PASSWORD": PASSPHRASE.decode()})

    def unlock(self) -> float:
        return float(run(sys.executable, pathlib.Path(__file__).with_name("open_by_token.py"),
                         self.volume.file, SYSTEMD_TOKEN_TYPE, self.tcti))
