"""What the tests of LUKS headers share: one node and one host for all of them, small volumes, and a way to
make a chosen system call of a command fail."""

import base64
import ctypes
import json
import os
import pathlib
import tempfile

from root_disk_test import HOST, KERNEL, PASSPHRASE, Site, Volume, cryptsetup

QUICK = ("--pbkdf", "pbkdf2", "--pbkdf-force-iterations", 1000)
FOREIGN_TOKEN = 9
JSON_BYTES = 12287
WITNESS = "witness"
LIBRARY = ctypes.CDLL("libcryptsetup.so.12")


class Header:
    """A header as libcryptsetup reads it. The library is much faster than its command, and these tests read
    thousands of headers. Loading repairs a damaged copy of the metadata."""

    def __init__(self, file):
        self.file, self.handle = file, ctypes.c_void_p()

    def __enter__(self):
        assert LIBRARY.crypt_init(ctypes.byref(self.handle), bytes(self.file)) == 0
        assert LIBRARY.crypt_load(self.handle, b"LUKS2", None) == 0, "the header is unreadable"
        return self

    def __exit__(self, *_):
        LIBRARY.crypt_free(self.handle)

    def slot_of(self, key):
        slot = LIBRARY.crypt_activate_by_passphrase(self.handle, None, -1, key, ctypes.c_size_t(len(key)), 0)
        return slot if slot >= 0 else None

    def metadata(self):
        text = ctypes.c_char_p()
        assert LIBRARY.crypt_dump_json(self.handle, ctypes.byref(text), 0) == 0
        return json.loads(text.value)


class SmallVolume(Volume):
    """It has room for 15 key slots, and one MiB of data."""

    def __init__(self, folder, *options):
        super().__init__(folder, "--key-size", 256, "--offset", 6144, *options)
        os.truncate(self.file, 4 << 20)

    def slot_of(self, key):
        with Header(self.file) as header:
            return header.slot_of(key)

    def opens_with(self, key):
        return self.slot_of(key) is not None

    def metadata(self):
        with Header(self.file) as header:
            return header.metadata()

    def slots(self):
        return self.metadata()["keyslots"]

    def token(self, kind="custos"):
        return next((token for token in self.metadata()["tokens"].values() if token["type"] == kind), None)

    def run(self, *arguments, key=PASSPHRASE, then=()):
        """Runs cryptsetup on the volume, and returns whether it succeeded."""
        return cryptsetup(*arguments, "--key-file", "-", self.file, *then, given=key).returncode == 0

    def store(self, action, new, key=PASSPHRASE):
        """Runs luksAddKey or luksChangeKey. The new slot looks just like one of Custos."""
        with tempfile.NamedTemporaryFile() as file:
            file.write(new)
            file.flush()
            return self.run(action, *QUICK, key=key, then=(file.name,))

    def remove_tokens(self, kind):
        for number, token in self.metadata()["tokens"].items():
            if token["type"] == kind:
                assert cryptsetup("token", "remove", "--token-id", number, self.file).returncode == 0

    def damage(self, slot):
        """Overwrites one sector of the slot's key material, as a bad disk or an interrupted removal does."""
        with open(self.file, "r+b") as file:
            file.seek(int(self.slots()[str(slot)]["area"]["offset"]) + 4096)
            file.write(bytes(512))

    def make_released(self):
        """Earlier releases made the same slots and the same token, but no record of the slots."""
        self.remove_tokens("custos-slots")

    def leave_room(self, free):
        """Fills the header with a token of another program, until about `free` bytes are left."""
        self.remove_tokens("other")
        used = len(json.dumps(self.metadata(), separators=(",", ":")))
        other = {"type": "other", "keyslots": [], "data": "x" * (JSON_BYTES - used - free - 45)}
        done = cryptsetup("token", "import", "--token-id", FOREIGN_TOKEN, self.file,
                          given=json.dumps(other).encode())
        assert done.returncode == 0, done.stderr


class HeaderSite(Site):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.stack.wait_state(HOST, "attested")
        cls.sealed_keys = {}
        cls.private, cls.public = cls.make_recipient("recovery")

    @classmethod
    def make_recipient(cls, name):
        private, public = cls.stack.folder / f"{name}.key", cls.stack.folder / f"{name}.pub"
        cls.stack.run("openssl", "genpkey", "-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:P-256", "-out",
                      private)
        cls.stack.run("openssl", "pkey", "-in", private, "-pubout", "-out", public)
        return private, public

    def setUp(self):
        self.folder = pathlib.Path(tempfile.mkdtemp(dir=self.stack.folder))
        self.volumes, self.memory = self.folder / "by-uuid", self.folder / "run"
        self.settings, self.trace = self.folder / "etc/initramfs.json", self.folder / "trace"
        self.volumes.mkdir()

    def command(self, *arguments, given="", before=()):
        """Reboots before unlock-root, because only the first initramfs of a boot gets a key. Starts the
        system for the commands that need its agent."""
        is_running = HOST in self.stack.children
        if arguments[0] == "unlock-root":
            self.reboot()
        elif arguments[0] in ("bind-root", "unbind-root", "refresh-root", "get-key") and not is_running:
            self.good(self.command("leave-initramfs"))
            self.start_system()
        return super().command(*arguments, given=given, before=before)

    def provider(self, *options):
        self.set_provider(*options)
        self.addCleanup(self.set_provider, "--claim", "none", "--days-without-node", 0)

    def bind(self, volume, *options, key=PASSPHRASE, sealed=False, before=()):
        recipient = ("--recovery-recipient", self.public) if sealed else ()
        return self.command("bind-root", volume.file, "--password-file", "-", "--boot-wait-seconds", 0,
                            *recipient, *options, given=key.decode(), before=before)

    def show(self, file, before=()):
        return self.command("show-recovery-key", file, "--recipient-key", self.private, before=before)

    def bound(self, sealed=False):
        """Returns a bound volume and its recovery key, which was shown if it is sealed."""
        volume = SmallVolume(self.volumes)
        done = self.good(self.bind(volume, sealed=sealed))
        return volume, printed_key(self.good(self.show(volume.file)) if sealed else done)

    def listed(self):
        return set(json.loads(self.settings.read_text())["volumes"]) if self.settings.exists() else set()

    def sealed_key(self, volume):
        """Returns what show-recovery-key prints for a copy of the volume."""
        token = volume.token()
        sealed = (token["recovery"] if token else volume.token("custos-recovery"))["sealed"]
        if sealed not in self.sealed_keys:
            copy = self.folder / "copy"
            copy.write_bytes(volume.file.read_bytes())
            self.sealed_keys[sealed] = printed_key(self.good(self.show(copy)))
        return self.sealed_keys[sealed]

    def strace(self, *options):
        """Returns a prefix for a command that writes its system calls to `self.trace`."""
        return ("strace", "--follow-forks", "--seccomp-bpf", "-qq", "-o", self.trace, *options)

    def failing(self, volume, call, when, error="EIO"):
        """Returns a prefix that makes a call on the volume or the settings fail. `when` is its number, with a
        plus sign if all later ones fail, too."""
        paths = (volume.file, self.settings, f"{self.settings}.new", self.settings.parent)
        return self.strace("-s0", "-e", f"trace={call}", "-e", f"inject={call}:error={error}:when={when}",
                           *(word for path in paths for word in ("-P", path)))


class WitnessedSite(HeaderSite):
    """Only an initramfs gets a root volume's key. So that a test can see it without a reboot, the keys are
    shared with a second host, which never leaves its initramfs."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        s, cls.provider_keys = cls.stack, {}
        s.custos("provider", "set", "root", "--owner", "shared", "--yes")
        s.add_host(WITNESS, KERNEL)
        (s.folder / "word").write_bytes(b"custos:enter-initramfs")
        s.run("tpm2_pcrevent", "--tcti", s.hosts[WITNESS]["tcti"], 15, s.folder / "word")
        s.start_host(WITNESS, managed=False)
        s.agent(WITNESS, "join", s.custos("host", "join-token").strip(), "--wait-seconds", 60)

    def provider_key(self, volume):
        """Returns the key that a node releases for the volume's token."""
        text = volume.token()["key"]["ciphertext"]
        if text not in self.provider_keys:
            file = self.folder / "root.ckek"
            file.write_bytes(base64.urlsafe_b64decode(text + "=="))
            done = self.stack.agent(WITNESS, "get-key", "--ciphertext", file, "--context",
                                    f"root:{volume.uuid}", "--format", "hex", "--wait-seconds", 60)
            self.provider_keys[text] = bytes.fromhex(done.stdout)
        return self.provider_keys[text]


def printed_key(done):
    return done.stdout.strip().encode()
