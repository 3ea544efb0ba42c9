"""Asks the site whether all is well, and proves every yes."""

from checks import check_credentials, check_keys, own_keys, unopened_keys
from steps.providers import native
from steps.registry import each, step
from steps.servers import is_healthy

HOOK = "/etc/custos/backup-hook"
NIGHTS = {
    "stored": "custos backup daily",
    "hook": f"printf '#!/bin/sh\\nexit 1\\n' > {HOOK}; chmod +x {HOOK}; trap 'rm {HOOK}' EXIT; "
            "custos backup daily",
    # The coordinator's file fits, and the cluster's does not.
    "full": "mkdir -p /srv/full; mount -t tmpfs -o size=8k full /srv/full; trap 'umount /srv/full' EXIT; "
            "custos backup daily --out /srv/full"}


@step(1, lambda w: each(w.model.servers, NIGHTS) if is_healthy(w) else [])
def night(w, server, how):
    done = w.on_server(server, NIGHTS[how], must=how == "stored")
    w.kept.failed_nights.discard(server)
    if not done:
        w.kept.failed_nights.add(server)
    return True


@step(4, lambda w: each(w.kept.failed_nights & set(w.model.servers)) if is_healthy(w) else [], is_basic=True)
def repair_night(w, server):
    return night(w, server, "stored")


def _prove_backup(w, hosts):
    """The newest backup must open every key of these hosts that is under a native primary key."""
    for machine, name in ((machine, name) for machine in hosts for name in own_keys(w, machine)):
        if (w.model.key_of(name).provider in native(w) and w.model.may_open(w.model.machines[machine], name)
                and not w.backups.opens(w, *w.ciphertext_of(name, machine))):
            w.complain("status hides a backup that lacks a key", f"the newest one does not open {name}")


def _prove_hosts(w):
    """Reboots every member that is not in quarantine, and returns their machines."""
    hosts = []
    for host in sorted(w.config.members):
        found = [name for name in w.running() if w.model.is_set_up(w.model.machines[name]) and
                 w.model.member_name(w.model.machines[name]) == host]
        if found and w.config.admits_tpm(w.model.machines[found[0]].tpm):
            hosts.append(found[0])
            w.power_on(found[0])
    check_keys(w)
    check_credentials(w)
    for name in hosts:
        if w.model.may_attest(w.model.machines[name]) is False:
            w.complain("status hides a host that would not come back", name)
        elif unopened := unopened_keys(w, name):
            w.complain("status hides keys that do not open", f"{name} cannot open {unopened}")
    return hosts


@step(5, is_basic=True)
def check_status(w):
    """Returns whether the answer was yes. rig/backups.py copies the backups, unknown to the site."""
    answer = w.custos("--json status" + ("" if w.is_earlier else " --ignore backup-not-copied"))
    if answer.out and is_healthy(w):
        claimed = answer.json["trust_authority"][0].get("last_backup", 0)
        if claimed > w.backups.newest.time + 1:
            w.complain("status counts a backup that was not stored",
                       f"{claimed - w.backups.newest.time:.0f} s after the last one")
    if not answer:
        return False
    if failed := w.kept.failed_nights & set(w.model.servers):
        w.complain("status hides a failed night", str(failed))
    _prove_backup(w, _prove_hosts(w))
    return True


def _askers(w):
    return [(provider, name) for provider, name in each(w.config.providers, w.running())
            if w.model.is_set_up(w.model.machines[name])] if is_healthy(w) else []


@step(2, _askers)
def believe_why(w, provider, machine):
    host = w.config.name_of(w.model.machines[machine].tpm)
    answer = w.custos(f"provider why {provider} {host}")
    if not (is_yes := answer.out == f"{host} gets keys of {provider}.\n"):
        return False
    if unopened := [key for key in unopened_keys(w, machine) if w.model.key_of(key).provider == provider]:
        w.complain("provider why promises keys that do not open", f"{machine} cannot open {unopened}")
    return is_yes


@step(1, lambda w: each(name for name in native(w) if len(w.config.providers[name].primaries) > 1))
def believe_retire_check(w, provider):
    oldest = w.config.providers[provider].primaries[0]
    if not w.custos(f"provider retire-check {provider} --key {oldest} --days 1"):
        return False
    if needed := [key for machine in w.running() for key in own_keys(w, machine)
                  if w.model.key_of(key).primary == oldest and
                  w.model.may_open(w.model.machines[machine], key)]:
        w.complain("retire-check frees a primary key that is needed", str(needed))
    return True
