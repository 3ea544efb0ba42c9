"""Three servers, and a host whose root volume is bound to them."""

import contextlib
import pathlib
import shutil
import signal
import subprocess
import time
import typing

from administrator import make_native_provider
from delayed_tpm import Chip, DelayedTpm
from faults.node_network import HOLD, Network
from root.installed_volume import PASSPHRASE, Volume, run
from stack import Stack

HOST, PROVIDER = "web-1", "root"
SERVERS = ("n1", "n2", "n3")


class LinkedStack(Stack):
    """A stack whose servers reach each other through a network that can hold their traffic back."""

    def __init__(self, folder: pathlib.Path, binaries: pathlib.Path) -> None:
        self.network = Network()
        self.network.start()
        super().__init__(folder, binaries, link_front=self.network.front)
        self.node_log_level = "info"

    def launch_node(self, name: str, *before: str, move: bool = False) -> None:
        super().launch_node(name, *before, move=move)
        self.network.pids[name] = self.children[name].pid


class BootSite:
    def __init__(self, folder: pathlib.Path, binaries: pathlib.Path, volume: Volume) -> None:
        folder.mkdir()
        self.folder, self.volume = folder, volume
        self.stack = LinkedStack(folder, binaries)
        self.kernels = 1
        try:
            self._start()
        except BaseException:
            self.close()
            raise

    def _start(self) -> None:
        s = self.stack
        s.add_host(HOST, self.kernel())
        s.start_cluster(SERVERS)
        s.trust_and_image(HOST)
        make_native_provider(s, PROVIDER)
        s.start_host(HOST)
        s.connect_hosts()
        s.wait_state(HOST, "attested")
        self.tpm = DelayedTpm(s.hosts[HOST]["tpm_port"], Chip("none"))
        run(*self.command("bind-root", self.volume.file, "--password-file", "-"), given=PASSPHRASE)
        s.stop(HOST)

    def kernel(self) -> str:
        return f"6.1.0-{self.kernels}"

    def command(self, name: str, *arguments: object) -> list[str]:
        h = self.stack.hosts[HOST]
        folders = [f"--settings-dir={self.folder}/etc", f"--run-dir={self.folder}/run"]
        if name in ("unlock-root", "refresh-root"):
            folders.append(f"--volumes-dir={self.volume.file.parent}")
        command: list[str] = self.stack.agent_command(
            HOST, name, *(() if name == "leave-initramfs" else folders), *arguments, "--tcti", self.tpm.tcti,
            "--event-log", h["log"], "--ima-log", h["ima"], "--os-log", h["dir"] / "none")
        return command

    def reboot(self) -> None:
        shutil.rmtree(self.folder / "run", ignore_errors=True)
        # A TPM counts a loss of power as a wrong password, and would lock the other programs out.
        run("tpm2_shutdown", "--clear", "--tcti", self.stack.hosts[HOST]["tcti"])
        self.stack.boot(HOST, self.kernel())

    def unlock(self) -> float:
        """Runs the initramfs's commands up to the opening of the volume, and returns their seconds."""
        memory, uuid = self.folder / "run", self.volume.file.name
        began = time.monotonic()
        run(*self.command("unlock-root"))
        run(*self.command("leave-initramfs"))
        self.volume.open(int((memory / f"headers/{uuid}.slot").read_text()),
                         (memory / f"keys/{uuid}").read_bytes(), "--header", memory / f"headers/{uuid}")
        return time.monotonic() - began

    def _restart(self, server: str) -> None:
        self.stack.start_node(server)
        self.stack.wait_voters(SERVERS)

    @contextlib.contextmanager
    def dead(self, server: str) -> typing.Iterator[None]:
        self.stack.stop(server, signal.SIGKILL)
        yield
        self._restart(server)

    @contextlib.contextmanager
    def paused(self, server: str) -> typing.Iterator[None]:
        process: subprocess.Popen[bytes] = self.stack.children[server]
        process.send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            process.send_signal(signal.SIGCONT)

    @contextlib.contextmanager
    def frozen(self, server: str) -> typing.Iterator[None]:
        with self.paused(server):
            yield
        self.stack.wait_voters(SERVERS)

    @contextlib.contextmanager
    def cut_off(self, server: str) -> typing.Iterator[None]:
        """Holds back all that passes between the server and the others. The host still reaches it."""
        s = self.stack
        others = [name for name in SERVERS if name != server]
        s.network.set_rules({pair: (HOLD, 0.0) for other in others
                             for pair in ((server, other), (other, server))})
        s.wait_voters(others)
        yield
        s.network.set_rules({})
        s.wait_voters(SERVERS)

    @contextlib.contextmanager
    def stale(self, server: str) -> typing.Iterator[None]:
        """Lets only the other servers learn of the host's new kernel."""
        with self.cut_off(server):
            self.kernels += 1
            self.reboot()
            image = self.folder / f"{self.kernel()}.json"
            self.stack.custos("image", "export", "--event-log", self.stack.hosts[HOST]["log"], "--name",
                              f"web-{self.kernels}", "--image-version", self.kernel(), "--out", image)
            self.stack.custos("image", "import", image)
            yield

    def keep_key(self) -> None:
        """Lets the host keep its key, as the next boot then does."""
        self.stack.custos("provider", "set", PROVIDER, "--days-without-node", 7, "--yes")
        self.reboot()
        self.unlock()

    def stop_servers(self) -> None:
        for server in SERVERS:
            self.stack.stop(server)

    def alive(self) -> bool:
        return True

    def close(self) -> None:
        self.stack.close()
        self.stack.network.close()
