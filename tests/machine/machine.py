"""A machine whose firmware, boot loader and kernel really measure what they start: qemu with UEFI,
Secure Boot and a software TPM 2.0. It takes KVM where there is some, and emulates where there is none.

Its network card leads nowhere but to the ports of 127.0.0.1 that it was given."""

import contextlib
import fcntl
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import time

import waiting

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "system"))

from ports import free_ports
from stack import Failed, wait_for

OVMF = pathlib.Path("/usr/share/OVMF")
# These limits are many times the usual durations, because other programs may use the processors too.
BOOT_SECONDS_MAX = 2400
COMMAND_SECONDS_MAX = 1800
INITRAMFS_SECONDS_MAX = 3600  # for commands that make one
OFF_SECONDS_MAX = 900
CONNECT_SECONDS_MAX = 300  # This includes sshd's greeting.
SSH_START_SECONDS_MAX = 900  # This counts from the login prompt.
MEMORY_MIB = 1024
ASKS_FOR_PASSPHRASE = "Please unlock disk|Please enter passphrase"  # of initramfs-tools, of systemd
LOGIN_PROMPT = "machine login:"
UNEXPECTED_PASSPHRASE = {ASKS_FOR_PASSPHRASE: "the machine asks for a passphrase"}
# qemu ends with the test that started it, whatever ends that one; and swtpm with qemu.
DIE_WITH_US = ("setpriv", "--pdeathsig", "KILL")
# linux/kvm.h
KVM_CHECK_EXTENSION, KVM_CAP_X86_SMM = 0xAE03, 117


def has_kvm():
    """KVM that firmware with Secure Boot runs on. What virtual machines offer often is not."""
    try:
        with open("/dev/kvm", "r+b", buffering=0) as kvm:
            return fcntl.ioctl(kvm, KVM_CHECK_EXTENSION, KVM_CAP_X86_SMM) > 0
    except OSError:
        return False


def text_of(path):
    return path.read_text(errors="replace")


def name_of(script):
    """Returns the words by which a wait refers to a script."""
    line = waiting.last_line(script)
    return f"the script that ends with `{line}`" if "\n" in script.strip() else f"`{line}`"


class Machine:
    """`disk`: folder with disk.img, ssh.key and vars.fd, of which the machine gets copies. `tpm`: the
    state of its TPM, which it changes. `reaches`: ports out here that are 10.0.2.100:PORT in there;
    `shows`: ports in there that are 127.0.0.1:PORT out here."""

    def __init__(self, folder, disk, tpm, reaches=(), shows=(), firmware=None):
        self.folder = pathlib.Path(folder)
        self.folder.mkdir(exist_ok=True)
        self.tpm = pathlib.Path(tpm)
        self.ssh_port = free_ports(1)
        self.qemu = self.swtpm = None
        self.ovmf = OVMF  # The folder with the firmware's code.
        # More options for qemu at the next start, and the netdev that the network card is plugged into.
        self.options, self.plugged_into = [], "n"
        self.network = "user,id=n,restrict=on" + "".join(
            f",hostfwd=tcp:127.0.0.1:{outside}-10.0.2.15:{inside}"
            for outside, inside in ((self.ssh_port, 22), *((p, p) for p in shows))) + "".join(
            f",guestfwd=tcp:10.0.2.100:{p}-cmd:socat STDIO TCP:127.0.0.1:{p}" for p in reaches)
        disk = pathlib.Path(disk)
        for source, name in ((disk / "disk.img", "disk.img"), (disk / "ssh.key", "ssh.key"),
                             (firmware or disk / "vars.fd", "vars.fd")):
            subprocess.run(["cp", "--sparse=always", "--reflink=auto", source, self.folder / name],
                           check=True)

    # ---- power ---------------------------------------------------------------------------------

    def on(self, passphrase=None):
        """Starts the machine; it is up when it lets root in. `passphrase` is typed when the console asks
        for one; without it that question is a failure."""
        self._power_on()
        return self._wait_up(passphrase)

    def on_until(self, pattern):
        """Starts the machine, and cuts its power when its console shows that; what the console showed."""
        self._power_on()
        try:
            self.wait(f"'{pattern}' on the console", lambda: re.search(pattern, self.console()),
                      BOOT_SECONDS_MAX, {**waiting.BOOT_FAILURES, **UNEXPECTED_PASSPHRASE,
                                         LOGIN_PROMPT: "the machine has booted to the end"})
        finally:
            self.close()
        return self.console()

    def on_until_restart(self, at_prompt):
        """Starts the machine, and calls `at_prompt` when it asks for a passphrase. Nothing is typed. Cuts the
        power when the machine restarts by itself, and returns what the console showed."""
        self._power_on()
        try:
            self.wait("the prompt", lambda: re.search(ASKS_FOR_PASSPHRASE, self.console()), BOOT_SECONDS_MAX,
                      {LOGIN_PROMPT: "the machine has booted to the end"})
            at_prompt()
            self.wait("a restart", lambda: "reboot: Restarting system" in self.console(), BOOT_SECONDS_MAX)
        finally:
            self.close()
        return self.console()

    def _power_on(self):
        at = self.folder
        for name in ("tpm.sock", "console.in"):
            (at / name).unlink(missing_ok=True)
        os.mkfifo(at / "console.in")
        (at / "console.out").write_bytes(b"")
        self.swtpm = self._start("swtpm", "swtpm", "socket", "--tpm2", "--tpmstate",
                                 f"dir={self.tpm}", "--ctrl", f"type=unixio,path={at}/tpm.sock",
                                 "--terminate")
        wait_for("swtpm listens", (at / "tpm.sock").exists)
        accelerator = "kvm" if has_kvm() else "tcg,thread=multi"
        flash = "if=pflash,format=raw"
        self.qemu = self._start(
            "qemu", "qemu-system-x86_64", "-machine", "q35,smm=on", "-accel", accelerator,
            # With erms or la57, the kernel takes paths that are slow to emulate.
            # Under QEMU 7.2, the flags can be corrupt after cmpxchg16b, and the kernel then panics.
            "-cpu", "max,erms=off,la57=off,cx16=off",
            "-m", str(MEMORY_MIB), "-nodefaults", "-display", "none",
            "-serial", f"pipe:{at}/console",
            # Secure Boot is worth nothing if the system can write the firmware's variables.
            "-global", "driver=cfi.pflash01,property=secure,value=on",
            "-global", "ICH9-LPC.disable_s3=1",
            "-drive", f"{flash},unit=0,readonly=on,file={self.ovmf}/OVMF_CODE_4M.secboot.fd",
            "-drive", f"{flash},unit=1,file={at}/vars.fd",
            "-drive", f"if=none,id=disk,format=raw,file={at}/disk.img,cache=unsafe",
            "-device", "virtio-blk-pci,drive=disk,bootindex=1",
            "-chardev", f"socket,id=tpm,path={at}/tpm.sock",
            "-tpmdev", "emulator,id=tpm,chardev=tpm", "-device", "tpm-crb,tpmdev=tpm",
            "-device", "virtio-rng-pci",
            "-netdev", self.network, "-device", f"virtio-net-pci,netdev={self.plugged_into},romfile=",
            *self.options)

    def _start(self, name, *command):
        with open(self.folder / f"{name}.log", "ab") as log:
            return subprocess.Popen([*DIE_WITH_US, *command], stdin=subprocess.DEVNULL, stdout=log,
                                    stderr=log)

    def wait(self, what, condition, seconds, failures=None, progress=None):
        """Returns the first true value of `condition`. Raises Failed at the deadline, or as soon as the
        machine crashes or its console shows one of `failures`. `progress` returns the text whose last line is
        reported meanwhile, which is the console by default."""
        def failure():
            if self.qemu.poll() is not None:
                return f"qemu has ended: {(self.folder / 'qemu.log').read_text()}"
            return waiting.failure_in(self.console(), {**waiting.CRASHES, **(failures or {})})
        try:
            return waiting.wait(what, condition, seconds, failure,
                                lambda: waiting.last_line((progress or self.console)()) or "no output yet")
        except Failed:
            print(f"The console ends with:\n{self.console()[-3000:]}", flush=True)
            raise

    def _wait_up(self, passphrase):
        """Until root gets in; the seconds that took."""
        began = time.monotonic()
        to_type = [passphrase] if passphrase else []
        failures = {**waiting.BOOT_FAILURES, **({} if passphrase else UNEXPECTED_PASSPHRASE)}

        def shows_login():
            console = self.console()
            if to_type and re.search(ASKS_FOR_PASSPHRASE, console):
                # Opening the pipe only for writing would block if qemu had ended.
                with open(self.folder / "console.in", "r+b", buffering=0) as keyboard:
                    keyboard.write(f"{to_type.pop()}\n".encode())
            return LOGIN_PROMPT in console
        # Each attempt to log in takes processor time from the boot, so the first one follows the prompt.
        self.wait("the login prompt", shows_login, BOOT_SECONDS_MAX, failures)
        self.wait("a login over SSH", lambda: self._ssh("true").returncode == 0, SSH_START_SECONDS_MAX,
                  failures)
        return time.monotonic() - began

    def reboot(self, passphrase=None):
        """Off and on: qemu was seen to stand still when the system itself starts the machine anew."""
        self.off()
        return self.on(passphrase)

    def off(self):
        """Shuts it down properly: what it wrote is on its disk."""
        try:
            # The machine may be off before ssh returns, so only qemu is watched.
            with self._session("systemctl poweroff"):
                self.wait("the machine to power off", lambda: self.qemu.poll() == 0, OFF_SECONDS_MAX)
        finally:
            self.close()

    def close(self):
        """As when the power goes. qemu first: it does not end by itself when its TPM is gone."""
        for process in (self.qemu, self.swtpm):
            if process:
                process.kill()
                process.wait()
        self.qemu = self.swtpm = None

    # ---- work in it ----------------------------------------------------------------------------

    def _ssh_command(self, script, *flags):
        return ["ssh", "-q", *flags, "-i", self.folder / "ssh.key", "-p", str(self.ssh_port),
                "-o", "BatchMode=yes", "-o", f"ConnectTimeout={CONNECT_SECONDS_MAX}",
                # It is the only one behind this port, and its key was made with its disk.
                "-o", "StrictHostKeyChecking=no", "-o", "UserKnownHostsFile=/dev/null",
                # systemctl would wait only 25 seconds for an answer from systemd.
                "root@127.0.0.1", f"set -eu\nexport SYSTEMD_BUS_TIMEOUT={COMMAND_SECONDS_MAX}\n{script}"]

    @contextlib.contextmanager
    def _session(self, script, *flags, stdin=subprocess.DEVNULL):
        """Starts a script, and yields ssh's process and the paths of its standard output and error."""
        with tempfile.NamedTemporaryFile() as out, tempfile.NamedTemporaryFile() as err, subprocess.Popen(
                self._ssh_command(script, *flags), stdin=stdin, stdout=out, stderr=err, bufsize=0) as ssh:
            try:
                yield ssh, pathlib.Path(out.name), pathlib.Path(err.name)
            finally:
                ssh.kill()

    def _ssh(self, script, seconds=COMMAND_SECONDS_MAX, stdin=subprocess.DEVNULL, text=True):
        with self._session(script, stdin=stdin) as (ssh, out, err):
            self.wait(name_of(script), lambda: ssh.poll() is not None, seconds,
                      progress=lambda: (text and text_of(out)) or text_of(err))
            return subprocess.CompletedProcess(script, ssh.returncode,
                                               text_of(out) if text else out.read_bytes(), text_of(err))

    def run(self, script, check=True, seconds=COMMAND_SECONDS_MAX):
        """As root in the machine; what it printed, or all that came of it."""
        done = self._ssh(script, seconds=seconds)
        if check and done.returncode != 0:
            raise Failed(f"in the machine: exit {done.returncode}\n{script}\n{done.stdout}"
                         f"{done.stderr}")
        return done.stdout if check else done

    def run_at_terminal(self, script, question, answer):
        """The same as a person at a terminal, who answers that question."""
        answered = set()
        with self._session(script, "-tt", stdin=subprocess.PIPE) as (terminal, out, _):
            def has_ended():
                shown = text_of(out)
                if terminal.poll() is not None:
                    return True
                if shown not in answered and re.search(question + r"\Z", shown):
                    answered.add(shown)
                    terminal.stdin.write(answer.encode() + b"\n")
                return False
            self.wait(name_of(script), has_ended, INITRAMFS_SECONDS_MAX,
                      progress=lambda: waiting.plain(text_of(out)))
            text = text_of(out)
        if terminal.returncode != 0:
            raise Failed(f"in the machine: exit {terminal.returncode}\n{script}\n{text}")
        return text

    def put(self, folder):
        """The files of a folder, to the same places in the machine."""
        with subprocess.Popen(["tar", "-C", folder, "--owner=0", "--group=0", "-cf", "-", "."],
                              stdout=subprocess.PIPE) as packed:
            done = self._ssh("tar -C / --no-overwrite-dir -xf -", stdin=packed.stdout)
        if done.returncode != 0 or packed.returncode != 0:
            raise Failed(f"files did not get into the machine: {done.stderr}")

    def get(self, path):
        """A file's bytes; of those that the kernel makes, too."""
        done = self._ssh(f"cat {path}", text=False)
        if done.returncode != 0:
            raise Failed(f"{path} of the machine: {done.stderr}")
        return done.stdout

    def pcrs(self):
        """What the TPM's PCRs are now: bank -> number, as text -> value."""
        banks = {}
        for line in self.run("cd /sys/class/tpm/tpm0\ngrep -r . pcr-sha*").splitlines():
            name, value = line.removeprefix("pcr-").split(":")
            bank, pcr = name.split("/")
            banks.setdefault(bank, {})[pcr] = value.lower()
        return {bank: dict(sorted(banks[bank].items(), key=lambda one: int(one[0])))
                for bank in sorted(banks)}

    def console(self):
        path = self.folder / "console.out"
        return waiting.plain(text_of(path)) if path.exists() else ""
