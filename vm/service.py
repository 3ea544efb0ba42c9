"""A machine's secrets are in libvirt's memory from just before it starts until it has stopped.

libvirt's events come after a start has failed for want of a secret. So its hook sets them, which runs
before each start, restore and incoming migration. But while libvirt itself starts it takes no
connections, and a hook that made one would hang it. The service holds a lock while libvirt answers, and
starts the machines that libvirt could not start by then."""

import fcntl
import os
import pathlib
import time

import libvirt

import definition
from agent import EXIT_UNAVAILABLE, Agent, Refused, key_file, run
from definition import Machine
from display import log

URI = "qemu:///system"
RUN = pathlib.Path("/run/custos-vm")
RETRY_SECONDS_MAX = 30
REWRAP_SECONDS = 3600
TICK_MS = 1000


def connect() -> libvirt.virConnect:
    try:
        return libvirt.open(URI)
    except libvirt.libvirtError as e:
        raise Refused(f"libvirt cannot be reached: {e}", EXIT_UNAVAILABLE) from e


def set_secrets(connection: libvirt.virConnect, agent: Agent, machine: Machine) -> None:
    for key in machine.keys():
        with key_file() as value:
            try:
                agent.open(value, key)
            except Refused as e:
                raise Refused(f"no key for {machine.name}: {e}", e.exit_code) from e
            connection.secretDefineXML(key.secret_xml())
            run("virsh", "--connect", URI, "secret-set-value", key.secret, "--file", value.path, "--plain",
                key=value)


def remove_secrets(connection: libvirt.virConnect, machine: Machine) -> None:
    own = {key.secret for key in machine.keys()}
    for secret in connection.listAllSecrets(libvirt.VIR_CONNECT_LIST_SECRETS_EPHEMERAL):
        if secret.UUIDString() in own:
            secret.undefine()


def libvirt_answers() -> bool:
    try:
        with open(RUN / "ready", "rb") as ready:
            fcntl.flock(ready, fcntl.LOCK_SH | fcntl.LOCK_NB)
    except BlockingIOError:
        return True
    except FileNotFoundError:
        pass  # the service has not run in this boot
    return False


def hook(agent: Agent, operation: str, xml: str) -> None:
    """What it says when it fails is in the error of `virsh start`."""
    machine = Machine(xml)
    if not machine.keys():
        return
    if operation == "prepare":
        if not libvirt_answers():
            raise Refused(f"no key for {machine.name}: custos-vm.service is not running yet",
                          EXIT_UNAVAILABLE)
        set_secrets(connect(), agent, machine)
    elif operation == "release" and libvirt_answers():
        remove_secrets(connect(), machine)


class Service:
    def __init__(self, connection: libvirt.virConnect, agent: Agent) -> None:
        self.connection, self.agent = connection, agent
        self.said: dict[str, str] = {}  # by machine, so that a long wait is one line
        # Running, under a libvirt that has started anew: snapshots and block jobs need the secrets.
        self.to_restore = {domain.UUIDString() for domain in self.encrypted() if domain.isActive()}
        # On a tmpfs, so that machines start once in a boot, as with libvirt's own autostart.
        self.to_start = RUN / "to-start"
        if not self.to_start.exists():
            new = self.to_start.with_suffix(".new")
            new.mkdir(exist_ok=True)
            for domain in self.encrypted():
                if domain.autostart() and not domain.isActive():
                    (new / domain.UUIDString()).touch()
            new.rename(self.to_start)
        connection.domainEventRegisterAny(None, libvirt.VIR_DOMAIN_EVENT_ID_LIFECYCLE, self.on_event, None)

    def encrypted(self) -> list[libvirt.virDomain]:
        return [domain for domain in self.connection.listAllDomains() if Machine(domain.XMLDesc()).keys()]

    def on_event(self, _connection: object, domain: libvirt.virDomain, event: int, *_: object) -> None:
        if event in (libvirt.VIR_DOMAIN_EVENT_STARTED, libvirt.VIR_DOMAIN_EVENT_UNDEFINED):
            (self.to_start / domain.UUIDString()).unlink(missing_ok=True)

    def complain(self, domain: libvirt.virDomain, why: Exception) -> None:
        if self.said.get(domain.name()) != str(why):
            self.said[domain.name()] = str(why)
            log(f"{domain.name()}: {why}; trying again")

    def catch_up(self) -> None:
        if not self.to_restore and not os.listdir(self.to_start):
            return
        domains = self.connection.listAllDomains()
        self.to_restore &= {domain.UUIDString() for domain in domains if domain.isActive()}
        for domain in domains:
            mark = self.to_start / domain.UUIDString()
            try:
                if domain.UUIDString() in self.to_restore:
                    set_secrets(self.connection, self.agent, Machine(domain.XMLDesc()))
                    self.to_restore.remove(domain.UUIDString())
                elif mark.exists() and domain.autostart() and not domain.isActive():
                    domain.create()
                    log(f"{domain.name()}: started")
                mark.unlink(missing_ok=True)
            except (Refused, libvirt.libvirtError) as e:
                self.complain(domain, e)

    def rewrap(self, domain: libvirt.virDomain) -> None:
        flags = libvirt.VIR_DOMAIN_AFFECT_CONFIG if domain.isPersistent() else 0
        keys = Machine(domain.XMLDesc(libvirt.VIR_DOMAIN_XML_INACTIVE)).keys()
        present = [self.agent.rewrap(key) for key in keys]
        if present == keys:
            return
        for key in present:  # it replaces the only copy, and the agent may have to keep it in the TPM
            with key_file() as value:
                self.agent.open(value, key)
        flags |= libvirt.VIR_DOMAIN_AFFECT_LIVE if domain.isActive() else 0
        domain.setMetadata(libvirt.VIR_DOMAIN_METADATA_ELEMENT, definition.metadata_xml(present),
                           definition.PREFIX, definition.NAMESPACE, flags)
        log(f"{domain.name()}: its keys are under the present primary key")

    def rewrap_all(self) -> None:
        for domain in self.encrypted():
            try:
                self.rewrap(domain)
            except (Refused, libvirt.libvirtError, OSError) as e:
                log(f"{domain.name()}: its keys stay under their primary key: {e}")


def serve(agent: Agent) -> None:
    """Until libvirt goes away; systemd starts it again."""
    libvirt.virEventRegisterDefaultImpl()
    libvirt.virEventAddTimeout(TICK_MS, lambda *_: None, None)
    connection = connect()
    RUN.mkdir(mode=0o700, exist_ok=True)
    with open(RUN / "ready", "wb") as ready:
        fcntl.flock(ready, fcntl.LOCK_EX)
        service = Service(connection, agent)
        log("ready")
        retry_at, rewrap_at, pause = 0.0, 0.0, 1
        while connection.isAlive():
            if time.monotonic() >= retry_at:
                service.catch_up()
                retry_at, pause = time.monotonic() + pause, min(2 * pause, RETRY_SECONDS_MAX)
            if time.monotonic() >= rewrap_at:
                service.rewrap_all()
                rewrap_at = time.monotonic() + REWRAP_SECONDS
            libvirt.virEventRunDefaultImpl()
    raise Refused("libvirt has closed the connection", EXIT_UNAVAILABLE)
