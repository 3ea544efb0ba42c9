"""Data volumes, and keys that hosts keep in their TPMs."""

import uuid

from checks import try_volumes
from machines import command
from model import Key
from steps.registry import each, step, when
from steps.servers import is_healthy
from world import Violation, base64url

VOLUMES_MAX = 2
PHRASE, TYPO = "volume.phrase", "volume.typo"


def _bindings(w):
    if len(w.model.volumes) >= VOLUMES_MAX or not is_healthy(w):
        return []
    return [(machine, provider, how) for machine, provider in each(w.running(), w.config.providers)
            for how in ("right", "right", "mistyped") if w.model.may_use(w.model.machines[machine], provider)]


def _new_volume(w, machine):
    """Formats a volume on the machine's disk, and returns its UUID."""
    name = str(uuid.UUID(int=next(w.numbers)))
    (w.folder / PHRASE).write_text("typed by a person")
    (w.folder / TYPO).write_text("mistyped by a person")
    with open(file := w.agents[machine].volumes / name, "wb") as image:
        image.truncate(3 << 20)
    command("cryptsetup", "luksFormat", "--batch-mode", "--pbkdf", "pbkdf2", "--pbkdf-force-iterations",
            "1000", "--key-size", "256", "--offset", "4096", "--uuid", name, "--key-file", PHRASE, file)
    return name


@step(1.5, _bindings)
def bind_volume(w, machine, provider, how):
    name, rules = _new_volume(w, machine), w.config.providers[provider]
    done = w.on_host(machine, f"bind /dev/disk/by-uuid/{name} --provider {provider} --boot-wait-seconds 0 "
                     f"--key-file {PHRASE if how == 'right' else TYPO}")
    key = Key(provider, rules.owner, w.model.machines[machine].tpm)
    if not w.require(done, how == "right" and rules.current and not w.kept.needs_a_backup and
                     w.config.owns(key.maker, name, key)):
        (w.agents[machine].volumes / name).unlink()
        w.kept.unbound[name] = machine
        return how == "mistyped"
    w.model.volumes[name] = key
    return True


def _own_volumes(w):
    """Returns the running machines that can open volumes on their disks, with the volumes' numbers."""
    return [(machine, str(list(w.model.volumes).index(name) + 1)) for machine in w.running()
            for name in w.volumes_of(machine) if w.model.may_open(w.model.machines[machine], name)]


@step(0.7, lambda w: _own_volumes(w) if is_healthy(w) else [])
def unbind_volume(w, machine, number):
    name = list(w.model.volumes)[int(number) - 1]
    w.require(w.on_host(machine, f"unbind /dev/disk/by-uuid/{name} --key-file {PHRASE}"))
    copies = [agent for agent in w.agents.values() if (agent.volumes / name).exists()]
    if len(copies) == 1:
        w.kept.unbound[name] = machine
    for agent in copies:
        (agent.volumes / name).unlink()
    del w.model.volumes[name]
    return True


@step(2, lambda w: each(w.running()) if w.model.volumes or w.kept.unbound else [])
def refresh_volumes(w, machine):
    """Runs what the machine's timer runs every hour."""
    return w.on_host(machine, "refresh-volumes")


@step(1.5, lambda w: when(is_healthy(w) and w.kept.unbound))
def read_report(w):
    """Within an hour, the report no longer has the volumes that an attested host has not bound."""
    def problem():
        hosts = {row["host"]: row["volumes"] for row in w.look("report --format json").json["hosts"]}
        return ", ".join(f"{host} has {name}" for name, host in unbound if name in hosts.get(host, ""))

    unbound = [(name, w.config.name_of(w.model.machines[machine].tpm))
               for name, machine in w.kept.unbound.items() if machine in w.running() and
               all(w.model.may_use(w.model.machines[machine], one) for one in w.config.providers)]
    for machine in sorted(set(w.kept.unbound.values()) & set(w.running())):
        refresh_volumes(w, machine)
    w.expect("the report lists a volume that is not bound", problem)
    w.kept.unbound.clear()
    return True


@step(2, lambda w: each(w.running()) if w.model.volumes else [])
def open_volumes(w, machine):
    try_volumes(w, machine)
    return True


@step(1, lambda w: each(w.config.providers, ("7", "7", "0")), "keys")
def keep_keys(w, provider, days):
    return w.custos(f"provider set {provider} --days-without-node {days}", must=True)


@step(0.4, lambda w: when(is_healthy(w) and w.running() and (w.model.keys or w.model.volumes)))
def outage(w):
    """Every host has just tried every key. Without a server, it must open none that it was refused, and
    all its volumes whose provider lets it keep keys."""
    keeping = {name for name, one in w.stored("key-providers").items()
               if one.get("limits", {}).get("days_without_node")}
    for machine in w.running():
        try_volumes(w, machine)
    w.note("all servers stop")
    w.servers.systemctl("stop", w.model.servers)
    for machine in w.running():
        w.power_on(machine)
        try_volumes(w, machine, keeping)
        for key in (key for key in w.model.keys if w.model.may_open(w.model.machines[machine], key) is False):
            if "key" in w.agents[machine].ask_all([{"op": "decrypt", "provider": w.model.keys[key].provider,
                                                    "ciphertext": base64url(w.files[key].ciphertext)}])[0]:
                raise Violation("a key is leaked", f"{machine} has kept {key}")
    w.note("all servers start")
    w.servers.systemctl("start", w.model.servers)
    w.settle()
    return True
