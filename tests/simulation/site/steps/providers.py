"""Providers and their primary keys."""

from model import Provider, update
from rig.servers import BESIDE, KMIP_PORT
from steps.registry import each, step, when

NATIVE, ON_KEY_SERVER = ("disk", "extra"), "kms"
UNLIMITED = "--calls-per-second 100000"
PRIMARY_KEYS_MAX = 6


def native(w):
    return [name for name in NATIVE if name in w.config.providers]


def use_newest_primaries(w):
    for name in native(w):
        update(w.config.providers, name, current=w.config.providers[name].primaries[-1])


@step(1.5, lambda w: each(set(NATIVE) - set(w.config.providers)), "keys", is_basic=True)
def create_provider(w, name):
    if done := w.custos(f"provider create {name} --native {UNLIMITED}", must=True):
        w.config.providers[name] = Provider(w.primary_keys(name))
    return done


@step(0.3, lambda w: each(native(w)), "keys")
def delete_provider(w, name):
    return w.custos(f"provider delete {name}", must=True) and w.config.providers.pop(name)


@step(0.15, lambda w: when(not (w.folder / "kmip").exists() and not w.model.fault))
def use_key_server(w):
    w.note("PyKMIP starts")
    w.servers.start_key_server()
    for words in (f"create {ON_KEY_SERVER} --server {BESIDE}:{KMIP_PORT} --mode local {UNLIMITED}",
                  f"client-certificate {ON_KEY_SERVER} --certificate kmip/client.crt "
                  "--private-key kmip/client.key",
                  f"trust-server {ON_KEY_SERVER} --certificate kmip/ca.crt"):
        w.custos(f"provider {words}", must=True)
    primary = w.custos(f"--json provider primary-key {ON_KEY_SERVER} --create", must=True).json
    w.config.providers[ON_KEY_SERVER] = Provider((primary,), primary, "local")
    return True


@step(1.5, lambda w: each(("local", "local", "remote")) if ON_KEY_SERVER in w.config.providers else [],
      "keys")
def set_mode(w, mode):
    if done := w.custos(f"provider set {ON_KEY_SERVER} --mode {mode}", must=True):
        update(w.config.providers, ON_KEY_SERVER, mode=mode)
    return done


@step(1.5, lambda w: each(name for name, one in w.config.providers.items()
                          if len(one.primaries) < PRIMARY_KEYS_MAX), "keys")
def rotate(w, name):
    provider = w.config.providers[name]
    if done := w.custos(f"--json provider rotate {name}"):
        update(w.config.providers, name, primaries=(*provider.primaries, done.json),
               current=provider.current if provider.mode == "native" else done.json)
    return done


@step(1, lambda w: each([name for name in native(w) if len(w.config.providers[name].primaries) > 1],
                        ("checked", "forced")), "keys")
def retire(w, name, how):
    """Retires the oldest primary key."""
    oldest, *others = w.config.providers[name].primaries
    if done := w.custos(f"provider retire {name} --key {oldest} " +
                        ("--force" if how == "forced" else "--days 1")):
        update(w.config.providers, name, primaries=tuple(others))
    return done
