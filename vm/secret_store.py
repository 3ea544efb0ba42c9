"""Our secrets in libvirt's memory. The service's loop and the threads that answer hooks share this."""

from __future__ import annotations

import ctypes
import mmap
import threading
import time
import typing

import libvirt

from agent import KeyFile, Refused
from definition import Key, usage_id

# Calls to the secret driver lock no machine and no list of machines, not even when a connection closes.
URI = "secret:///system"
# During the first hook of a migration or a restore, libvirt does not list the machine yet.
UNLISTED_SECONDS_MAX = 60


def set_value(secret: libvirt.virSecret, value: KeyFile) -> None:
    """Passes a mapping of the key's file to libvirt's library. Its Python binding would need the key as an
    object, and virsh a new connection."""
    function = ctypes.CDLL("libvirt.so.0").virSecretSetValue
    function.argtypes = (ctypes.c_void_p, ctypes.c_void_p, ctypes.c_size_t, ctypes.c_uint)
    with mmap.mmap(value.descriptor, 0) as key:
        if function(secret.c_pointer(), ctypes.addressof(ctypes.c_char.from_buffer(key)), len(key), 0) < 0:
            raise libvirt.libvirtError("virSecretSetValue() failed")


class SecretStore:
    def __init__(self, connection: libvirt.virConnect, on_loss: typing.Callable[[], None]) -> None:
        self.connection, self.on_loss = connection, on_loss
        self.defined: dict[str, Key] = {}  # the keys of the definitions, by secret; only replaced as a whole
        self._state = threading.Lock()  # never held during a call to libvirt
        self._loaded: set[str] = set()
        self._claimed_until: dict[str, float] = {}
        self._writing = threading.Lock()
        connection.secretEventRegisterAny(None, libvirt.VIR_SECRET_EVENT_ID_LIFECYCLE, self._on_event, None)

    def _on_event(self, _connection: object, secret: libvirt.virSecret, event: int, *_: object) -> None:
        if event == libvirt.VIR_SECRET_EVENT_UNDEFINED:
            with self._state:
                self._loaded.discard(secret.UUIDString())
            self.on_loss()

    def has(self, key: Key) -> bool:
        with self._state:
            return key.secret in self._loaded

    def current(self, key: Key) -> Key:
        return self.defined.get(key.secret, key)

    def load(self, key: Key, value: KeyFile) -> None:
        """Gives libvirt the secret unless it has it. Raises Refused if libvirt fails."""
        with self._writing:
            if self.has(key):
                return
            try:
                set_value(self.connection.secretDefineXML(key.secret_xml()), value)
            except libvirt.libvirtError as e:
                raise Refused(f"libvirt refused the secret {key.secret}: {e}") from e
            with self._state:
                self._loaded.add(key.secret)

    def accept(self, key: Key, value: KeyFile, early: bool) -> None:
        """Keeps the secret for a machine that starts. If it is loaded, this does not wait for libvirt."""
        with self._state:
            self._claimed_until[key.secret] = time.monotonic() + (UNLISTED_SECONDS_MAX if early else 0)
        if not self.has(key):
            self.load(key, value)

    def keep_only(self, needed: set[str], as_of: float) -> None:
        """Removes our other secrets. `as_of` is the time before the caller listed the machines: a secret
        that a hook has claimed since then stays."""
        for secret in self.connection.listAllSecrets(libvirt.VIR_CONNECT_LIST_SECRETS_EPHEMERAL):
            name = secret.UUIDString()
            if name in needed or secret.usageID() != usage_id(name):
                continue
            with self._writing:
                with self._state:
                    if self._claimed_until.get(name, 0) >= as_of:
                        continue
                    self._claimed_until.pop(name, None)
                    self._loaded.discard(name)
                secret.undefine()
