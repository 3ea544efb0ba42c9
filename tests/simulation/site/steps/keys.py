"""The life of the hosts' keys."""

import os

from model import Key
from rig.callers import AUTHORITY
from steps.registry import each, step
from world import KeyFile, Violation

KEYS_MAX = 5


def _owners(w):
    return ["default", "default", "host", "shared", *(f"group:{name}" for name in w.config.groups)]


def _new_keys(w):
    if len(w.model.keys) >= KEYS_MAX:
        return []
    unused = [f"key-{number}" for number in range(1, len(w.kept.key_names) + 200)
              if f"key-{number}" not in w.kept.key_names]
    tries = each(w.running(), w.config.providers, _owners(w))
    tries += 4 * [one for one in tries if w.model.may_use(w.model.machines[one[0]], one[1])]
    return [(name, *rest) for name in unused[:1 if w.is_choosing else None] for rest in tries]


def _create(w, name, machine, provider, owner, secret=None):
    rules, maker = w.config.providers[provider], w.model.machines[machine]
    key = Key(provider, rules.owner if owner == "default" else owner, maker.tpm)
    allowed = w.model.may_use(maker, provider)
    if allowed and not (rules.current and w.config.owns(maker.tpm, name, key)):
        allowed = None if w.model.stale or w.kept.restored else False
    options = f"--provider {provider}" + ("" if owner == "default" else f" --owner {owner}")
    if secret:
        (w.folder / "own.key").write_bytes(secret)
        done = w.on_host(machine, f"put-key --ciphertext /etc/custos/keys/{name}.ckek --in own.key {options}")
    else:
        done = w.on_host(machine, f"get-key {name} --format hex {options}")
    if not w.require(done, allowed and not w.kept.needs_a_backup):
        return False
    if allowed is False:
        raise Violation("a key is leaked", f"{machine} has created {name}")
    w.kept.key_names.add(name)
    w.model.keys[name] = key
    file = w.files[name] = KeyFile(secret or bytes.fromhex(done.out), machine, maker.disk)
    w.copy_ciphertexts()
    if not w.kept.needs_a_backup and key.primary != rules.current:
        raise Violation("a new key is under another primary key", f"{key.primary} instead of {rules.current}")

    def is_missing():
        entries = w.get(f"{AUTHORITY}/kms/keys")["entries"]
        file.id = next((one["id"] for one in entries if one["file"].endswith(f"/{name}.ckek")), "")
        return not file.id and f"{name} is missing"
    w.eventually("key list is wrong", is_missing)
    w.releases[file.id] += not secret
    return True


@step(8, lambda w: [] if w.model.stale else _new_keys(w), is_basic=True)
def create_key(w, name, machine, provider, owner):
    return _create(w, name, machine, provider, owner)


@step(2, lambda w: [] if w.model.stale else _new_keys(w))
def put_key(w, name, machine, provider, owner):
    return _create(w, name, machine, provider, owner, os.urandom(32))


def at_home(w):
    """Returns the keys whose disks are in running machines."""
    return [name for name, file in w.files.items() if w.file_of(name) and w.model.machines[file.machine].runs]


@step(2, lambda w: each(at_home(w)), is_basic=True)
def get_key(w, name):
    file, has_file = w.files[name], w.file_of(name).exists()
    if not has_file and file.was_erased and file.was_forgotten:
        return False  # Neither the disk nor the register knows the name, so the command would create a key.
    allowed = w.model.may_open(w.model.machines[file.machine], name)
    done = w.require(w.on_host(file.machine, f"get-key {name} --format hex"), allowed and has_file)
    if done and bytes.fromhex(done.out) != file.secret:
        raise Violation("a key is lost", f"{name} has other bytes")
    w.copy_ciphertexts()
    if done and w.model.may_open(w.model.machines[file.machine], name) is False:
        raise Violation("a key is leaked", f"{file.machine} opens {name}")
    w.releases[file.id] += bool(done)
    return done


@step(1, lambda w: each(name for name in at_home(w) if w.file_of(name).exists()))
def lose_file(w, name):
    w.transcript.append(f"ssh {w.files[name].machine} rm /etc/custos/keys/{name}.ckek")
    w.file_of(name).unlink()
    return True


@step(1.5, lambda w: each(name for name in at_home(w) if not w.file_of(name).exists()), "keys", is_basic=True)
def recover_key(w, name):
    return w.custos(f"key recover {w.files[name].id} --out {w.file_of(name).relative_to(w.folder)}")


@step(2, lambda w: each(w.running()))
def rewrap(w, machine):
    w.on_host(machine, "rewrap")
    w.copy_ciphertexts()
    for name in at_home(w):
        key = w.model.keys[name]
        if (w.files[name].machine == machine and w.file_of(name).exists() and not w.model.fault and
                w.model.may_open(w.model.machines[machine], name) and not w.kept.needs_a_backup and
                key.primary != w.config.providers[key.provider].current):
            w.complain("a file is not rewrapped", f"{name}: {w.answers[-1][1].text}")
    return True


@step(2, lambda w: each(set(w.model.keys) - set(w.config.revoked)), "keys")
def revoke(w, name):
    key = w.files[name].id
    if done := w.change(f"key revoke {key} --reason sold", "POST", f"{AUTHORITY}/kms/keys/{key}/revoke", {}):
        w.config.revoked[name] = True
    return done


@step(4, lambda w: each(set(w.config.revoked) & set(w.model.keys)), "keys", is_basic=True)
def unrevoke(w, name):
    key = w.files[name].id
    return w.change(f"key unrevoke {key}", "POST", f"{AUTHORITY}/kms/keys/{key}/unrevoke", {},
                    must=True) and w.config.revoked.pop(name)


@step(0.7, lambda w: each(w.model.keys), "keys")
def forget_key(w, name):
    key = w.files[name].id
    if done := w.change(f"key forget {key}", "POST", f"{AUTHORITY}/kms/keys/{key}/forget", {}):
        w.files[name].was_forgotten = w.files[name].is_abandoned = True
    return done


@step(2, lambda w: each(w.model.keys) if len(w.model.keys) == KEYS_MAX or not w.is_choosing else [],
      is_basic=True)
def discard_key(w, name):
    """The key is no longer needed, which makes room for a new one."""
    if w.file_of(name) and w.file_of(name).exists():
        lose_file(w, name)
    forget_key(w, name)
    del w.model.keys[name], w.files[name]
    return True


def _give(w, giver, receiver, how):
    done = w.change(f"host give-keys {giver} {receiver}" + ("" if how == "copy" else f" --{how}"), "POST",
                    f"{AUTHORITY}/attestation/hosts/{receiver}/keys",
                    {"from": giver, "move": how == "move", "undo": how == "undo"})
    return w.require(done, not w.kept.restored and "the limit is 1024" not in done.text)


def _discard_unregistered_keys(w, tpm):
    """A hand-over that has warned promises nothing about the giver's keys that the register lacks."""
    for name, key in list(w.model.keys.items()):
        if (key.maker, key.owner) == (tpm, "host") and w.files[name].was_forgotten:
            discard_key(w, name)


def _pairs(w):
    return [pair for pair in each(w.config.hosts, w.config.hosts) if pair[0] != pair[1]]


@step(3, lambda w: [(*pair, how) for pair in _pairs(w) for how in ("copy", "move")], "keys")
def give_keys(w, giver, receiver, how):
    if done := _give(w, giver, receiver, how):
        if "may_miss_keys" in done.out or "has not listed all of its keys" in done.err:
            _discard_unregistered_keys(w, w.config.hosts[giver].tpm)
        w.model.hand_over(w.config.hosts[giver].tpm, w.config.hosts[receiver].tpm, how == "move")
    return done


@step(3, _pairs, "keys")
def take_keys_back(w, giver, receiver):
    if done := _give(w, giver, receiver, "undo"):
        w.model.take_back(w.config.hosts[giver].tpm, w.config.hosts[receiver].tpm)
    return done
