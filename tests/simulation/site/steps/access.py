"""Host groups, the providers' access rules, and settings."""

from model import Group, family, update
from rig.callers import AUTHORITY, VSPHERE
from steps.membership import NAMES
from steps.registry import each, step

GROUPS = ("dbs", "pair")
ENTRIES = (*NAMES, "web-*")
OPTIONS = {"hosts": "--hosts", "groups": "--host-groups", "images": "--images"}


@step(3, lambda w: each(set(GROUPS) - set(w.config.groups), ENTRIES), "keys")
def create_group(w, name, entry):
    if done := w.change(f"host-group create {name} --hosts '{entry}'", "PUT",
                        f"{AUTHORITY}/configuration/host-groups/{name}", {"hosts": [entry]}, must=True):
        w.config.groups[name] = Group(frozenset({entry}))
    return done


@step(6, lambda w: each(w.config.groups, ENTRIES), "keys")
def change_group(w, name, entry):
    """Adds the entry to the group, or removes it if it is there."""
    group = w.config.groups[name]
    hosts = group.hosts ^ {entry}
    if done := w.change(f"host-group set {name} {'--add' if entry in hosts else '--remove'} '{entry}'",
                        "PATCH",
                        f"{AUTHORITY}/kms/host-groups/{name}", {"hosts": sorted(hosts)}, must=True):
        w.config.groups[name] = Group(hosts, group.joined & hosts, group.taken_out | (group.joined - hosts))
    return done


@step(0.7, lambda w: each(w.config.groups), "keys")
def delete_group(w, name):
    return w.change(f"host-group delete {name}", "DELETE",
                    f"{AUTHORITY}/kms/host-groups/{name}") and w.config.groups.pop(name)


def _rules(w):
    c = w.config
    pairs = [f"{one},{other}" for one, other in each(NAMES, NAMES) if one < other]
    return (each(c.providers, ["hosts"], pairs) + 4 * each(c.providers, ["groups"], c.groups) +
            3 * each(c.providers, ["images"], {*c.images, *map(family, c.images)}))


def _set_rule(w, provider, rule, names):
    path = f"{VSPHERE}/kms/providers/{provider}"
    if w.uses_api:
        access = w.stored("key-providers")[provider].get("access", {})
        access[OPTIONS[rule][2:].replace("-", "_")] = names
        done = w.call("PATCH", path, {"custos": {"access": access}}, must=True)
    else:
        done = w.custos(f"provider set {provider} {OPTIONS[rule]} {','.join(names) or 'none'}", must=True)
    if done:
        update(w.config.providers, provider, **{rule: frozenset(names)})
    return done


@step(3, _rules, "keys")
def restrict(w, provider, rule, names):
    return _set_rule(w, provider, rule, names.split(","))


@step(6, lambda w: [(name, rule) for name, rule in each(w.config.providers, OPTIONS)
                    if getattr(w.config.providers[name], rule)], "keys", is_basic=True)
def unrestrict(w, provider, rule):
    return _set_rule(w, provider, rule, [])


@step(1, lambda w: each(w.config.providers, ["host", "shared", *(f"group:{one}" for one in w.config.groups)]),
      "keys")
def set_owner(w, provider, owner):
    if done := w.custos(f"provider set {provider} --owner {owner}", must=True):
        update(w.config.providers, provider, owner=owner)
    return done


@step(1, lambda w: each(name for name, one in w.config.providers.items() if one.mode == "native"), "keys")
def put_provider(w, name):
    """A document that leaves the rules out does not widen access."""
    return w.call("PUT", f"{AUTHORITY}/configuration/key-providers/{name}",
                  {"type": "native", "limits": {"calls_per_second": 100000}}, must=True)


@step(1, lambda w: each(("3600", "28800")), "trust")
def set_token_life(w, seconds):
    return w.change(f"trust settings --token-life-seconds {seconds}", "PUT",
                    f"{AUTHORITY}/configuration/settings/settings", {"token_life_s": int(seconds)}, must=True)
