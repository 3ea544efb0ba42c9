"""The software TPM of one machine."""

from __future__ import annotations

import shutil
import socket

from processes import Failed, Processes


class SoftwareTpm:
    """The TPM's state is in `NAME-tpm/` and stays; a boot begins with fresh PCRs."""

    def __init__(self, processes: Processes, name: str, address: str, port: int) -> None:
        self.processes = processes
        self.address = address
        self.tpm = f"{name}-tpm"
        self.port = port  # and the next: commands and control
        self.tcti = f"swtpm:host={address},port={port}"
        (processes.folder / self.tpm).mkdir()

    def certify(self) -> None:
        """Gives the TPM an endorsement key with a certificate, as its maker would."""
        folder = self.processes.folder
        maker = folder / "tpm-maker"
        maker.mkdir(exist_ok=True)
        (maker / "localca.conf").write_text(
            f"statedir = {maker}\nsigningkey = {maker}/signkey.pem\n"
            f"issuercert = {maker}/issuercert.pem\ncertserial = {maker}/certserial\n")
        (maker / "setup.conf").write_text(
            f"create_certs_tool = {shutil.which('swtpm_localca')}\n"
            f"create_certs_tool_config = {maker}/localca.conf\n")
        made = self.processes.run(f"swtpm_setup --tpm2 --tpmstate {self.tpm} --create-ek-cert "
                                  "--config tpm-maker/setup.conf --pcr-banks sha256 2>&1")
        log = self.processes.log(f"{self.tpm}-setup")
        log.write_text(made.stdout)
        if made.returncode != 0:
            raise Failed(f"swtpm_setup made no TPM; its log: {log}")

    def switch_on(self) -> None:
        self.processes.start(self.tpm, f"swtpm socket --tpm2 --tpmstate dir={self.tpm} "
                             "--flags not-need-init,startup-clear "
                             f"--server type=tcp,port={self.port},bindaddr={self.address} "
                             f"--ctrl type=tcp,port={self.port + 1},bindaddr={self.address} "
                             f">>{self.tpm}.log 2>&1")
        self.processes.wait(self.tpm, "the software TPM listens",
                            lambda: self._listens(self.port) and self._listens(self.port + 1))

    def switch_off(self) -> None:
        self.processes.stop(self.tpm)

    def _listens(self, port: int) -> bool:
        with socket.socket() as tried:
            return tried.connect_ex((self.address, port)) == 0
