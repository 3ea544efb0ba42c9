"""Keeps the secrets of this host's machines in libvirt's memory, so that they are there when qemu starts
and the hook need not call libvirt (hook.py).

libvirt starts its autostart machines before it takes connections, and therefore before it can have their
secrets. The service starts those machines afterwards."""

from __future__ import annotations

import dataclasses
import threading
import time

import libvirt

import handover
import secret_store
from agent import EXIT_UNAVAILABLE, Agent, Refused, key_file
from definition import Key, Machine
from departures import Departures
from display import log
from rewrap import Rewrap
from secret_store import SecretStore

URI = "qemu:///system"
RUN = handover.SOCKET.parent
RETRY_SECONDS_MAX = 30
IDLE_RETRY_SECONDS_MAX = 900  # for a machine that neither runs nor waits to be started
SURVEY_SECONDS = 60
RENEW_SECONDS = 3600
TICK_SECONDS = 1


def connect(uri: str = URI) -> libvirt.virConnect:
    try:
        return libvirt.open(uri)
    except libvirt.libvirtError as e:
        raise Refused(f"libvirt cannot be reached: {e}", EXIT_UNAVAILABLE) from e


@dataclasses.dataclass(frozen=True)
class Guest:
    domain: libvirt.virDomain
    active: bool
    keys: dict[str, Key]  # by secret


@dataclasses.dataclass(frozen=True)
class Failure:
    keys: dict[str, Key]
    reason: str
    pause_seconds: int
    retry_at: float


class Service:
    def __init__(self, connection: libvirt.virConnect, agent: Agent) -> None:
        self.connection, self.agent = connection, agent
        self.changed = threading.Event()
        self.departures = Departures(agent)
        self.failures: dict[str, Failure] = {}  # by the machine's UUID
        self.to_check: set[str] = set()  # machines whose loaded keys must be opened again
        self.refused: set[str] = set()  # machines whose keys the host did not get at the last attempt
        # On a tmpfs, so that machines start once in a boot, as with libvirt's own autostart.
        self.to_start = RUN / "to-start"
        if not self.to_start.exists():
            new = self.to_start.with_suffix(".new")
            new.mkdir(exist_ok=True)
            for guest in self.guests():
                if guest.domain.autostart() and not guest.active:
                    (new / guest.domain.UUIDString()).touch()
            new.rename(self.to_start)
        connection.domainEventRegisterAny(None, libvirt.VIR_DOMAIN_EVENT_ID_LIFECYCLE, self.on_event, None)

    def guests(self) -> list[Guest]:
        """Returns the encrypted machines. It waits for a machine whose hook is running."""
        found = []
        for domain in self.connection.listAllDomains():
            try:
                active = bool(domain.isActive())
                # The persistent definition comes last, so its ciphertexts count.
                keys = {key.secret: key for flags in (0, libvirt.VIR_DOMAIN_XML_INACTIVE)
                        for key in Machine(domain.XMLDesc(flags)).keys()}
            except libvirt.libvirtError as e:
                if e.get_error_code() != libvirt.VIR_ERR_NO_DOMAIN:
                    raise
                continue
            if keys:
                found.append(Guest(domain, active, keys))
        return found

    def on_event(self, _connection: object, domain: libvirt.virDomain, event: int, *_: object) -> None:
        if event in (libvirt.VIR_DOMAIN_EVENT_STARTED, libvirt.VIR_DOMAIN_EVENT_UNDEFINED):
            (self.to_start / domain.UUIDString()).unlink(missing_ok=True)
        self.changed.set()

    def is_urgent(self, guest: Guest) -> bool:
        """A running machine needs its secrets for snapshots and block jobs."""
        return guest.active or (self.to_start / guest.domain.UUIDString()).exists()

    def prepare(self, store: SecretStore, guest: Guest) -> None:
        """Loads the machine's secrets, and starts it if libvirt could not."""
        domain, uuid = guest.domain, guest.domain.UUIDString()
        agent = self.agent if self.is_urgent(guest) else dataclasses.replace(self.agent, wait_seconds=0)
        check = uuid in self.to_check and not guest.active
        for key in guest.keys.values():
            if check or not store.has(key):
                with key_file() as value:
                    try:
                        agent.open(value, key)
                    except Refused:
                        self.refused.add(uuid)
                        raise
                    store.load(key, value)
        self.to_check.discard(uuid)
        self.refused.discard(uuid)
        mark = self.to_start / uuid
        if mark.exists() and domain.autostart() and not domain.isActive():
            domain.create()
            log(f"{domain.name()}: started")
        mark.unlink(missing_ok=True)

    def try_to_prepare(self, store: SecretStore, guest: Guest) -> None:
        """Backs off after a failure, until the pause is over or the machine has other ciphertexts."""
        uuid = guest.domain.UUIDString()
        last = self.failures.get(uuid)
        if last and last.keys == guest.keys and time.monotonic() < last.retry_at:
            return
        try:
            self.prepare(store, guest)
            self.failures.pop(uuid, None)
        except (Refused, libvirt.libvirtError, OSError) as e:
            if not last or last.reason != str(e):
                log(f"{guest.domain.name()}: {e}; trying again")
            longest = RETRY_SECONDS_MAX if self.is_urgent(guest) else IDLE_RETRY_SECONDS_MAX
            pause = min(2 * last.pause_seconds, longest) if last else 1
            self.failures[uuid] = Failure(guest.keys, str(e), pause, time.monotonic() + pause)

    def survey(self, store: SecretStore) -> list[Guest]:
        """Lists the encrypted machines, and removes the secrets that none of them may have."""
        began = time.monotonic()
        guests = self.guests()
        store.defined = {secret: key for guest in guests for secret, key in guest.keys.items()}
        uuids = {guest.domain.UUIDString() for guest in guests}
        self.failures = {uuid: failure for uuid, failure in self.failures.items() if uuid in uuids}
        self.refused &= uuids
        store.keep_only({secret for guest in guests for secret in guest.keys
                         if guest.active or guest.domain.UUIDString() not in self.refused}, began)
        return guests

    def catch_up(self, store: SecretStore) -> float:
        """Brings libvirt's secrets in line with its machines. Returns when to do that again."""
        guests = self.survey(store)
        for guest in sorted(guests, key=self.is_urgent, reverse=True):
            self.try_to_prepare(store, guest)
        self.departures.see({guest.domain.UUIDString(): list(guest.keys.values()) for guest in guests},
                            {domain.UUIDString() for domain in self.connection.listAllDomains()})
        return min([time.monotonic() + SURVEY_SECONDS, *(one.retry_at for one in self.failures.values())])

    def rewrap_all(self) -> None:
        # A machine whose definition has no keys can still have a snapshot with some.
        for domain in self.connection.listAllDomains():
            try:
                Rewrap(self.agent, domain).run()
            except (libvirt.libvirtError, OSError) as e:
                log(f"{domain.name()}: its keys stay under their primary key: {e}")

    def renew(self, store: SecretStore) -> None:
        """Rewraps, and has the loaded keys of shut-off machines opened again: they are removed from libvirt
        if the host no longer gets them."""
        self.to_check = {guest.domain.UUIDString() for guest in self.guests()
                         if not guest.active and any(map(store.has, guest.keys.values()))}
        self.rewrap_all()
        self.departures.report_all()
        self.changed.set()


def dispatch_events() -> None:
    while True:
        libvirt.virEventRunDefaultImpl()


def serve(agent: Agent) -> None:
    """Until libvirt goes away; systemd starts it again."""
    libvirt.virEventRegisterDefaultImpl()
    events = threading.Thread(target=dispatch_events, daemon=True)
    events.start()
    connection = connect()
    RUN.mkdir(mode=0o700, exist_ok=True)
    service = Service(connection, agent)
    store = SecretStore(connect(secret_store.URI), service.changed.set)
    service.survey(store)
    hooks = handover.listen(store)
    log("ready")
    catch_up_at, renew_at = 0.0, 0.0
    while connection.isAlive() and store.connection.isAlive():
        if not events.is_alive() or not hooks.is_alive():
            raise Refused("a thread of the service has failed")
        try:
            if service.changed.is_set() or time.monotonic() >= catch_up_at:
                service.changed.clear()
                catch_up_at = service.catch_up(store)
            if time.monotonic() >= renew_at:
                service.renew(store)
                renew_at = time.monotonic() + RENEW_SECONDS
        except libvirt.libvirtError as e:
            log(f"{e}; trying again")
            catch_up_at = time.monotonic() + TICK_SECONDS
        service.changed.wait(TICK_SECONDS)
    raise Refused("libvirt has closed the connection", EXIT_UNAVAILABLE)
