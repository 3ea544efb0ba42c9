"""Backups, and what follows the loss or theft of servers."""

import dataclasses
import re
import shutil

from checks import check_keys, check_passwords
from machines import command
from model import Config, update
from release.released_site import SERVERS
from rig.callers import NODE_PORT
from steps.membership import end_token
from steps.providers import native, use_newest_primaries
from steps.registry import each, step, when
from steps.servers import is_healthy, keep_credential, keep_lost_disks, recover_on_n1, steal_keys
from world import OPERATOR, Violation

EARLIER_BACKUPS_MAX = 9
ENDED = "belongs to an ended era"
PASSPHRASE = "--passphrase-file secrets/passphrase"


@dataclasses.dataclass
class Backup:
    folder: str
    file: str
    secret: str  # The options that open it.
    config: Config
    registered: set[str]  # The keys that were in the register.
    has_open_list: bool


def _new_folder(w):
    if not (secrets := w.folder / "secrets").exists():
        secrets.mkdir()
        (secrets / "passphrase").write_text("the words for all backups")
        (secrets / "passphrase").chmod(0o600)
        command("openssl", "genpkey", "-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:P-256", "-out",
                "secrets/backup.key")
        command("openssl", "pkey", "-in", "secrets/backup.key", "-pubout", "-out", "secrets/backup.pub")
    return f"backup-{next(w.numbers)}"


def _keep(w, folder, secret):
    """Remembers a backup, after which the newest primary keys are used."""
    file = max((w.folder / folder).glob("*-cluster.custos-backup")).relative_to(w.folder)
    registered = {name for name, key in w.files.items() if not key.was_forgotten}
    w.kept.earlier_backups = [*filter(None, [w.kept.backup]), *w.kept.earlier_backups][:EARLIER_BACKUPS_MAX]
    w.kept.backup = Backup(folder, file, secret, w.config.copy(), registered, w.kept.has_open_list)
    w.kept.needs_a_backup = False
    use_newest_primaries(w)
    return w.kept.backup


@step(0.3, lambda w: each(("key", "key", "key", "passphrase")) if is_healthy(w) else [])
def back_up(w, how):
    folder = _new_folder(w)
    if how == "passphrase":
        return w.custos(f"backup create --out {folder} {PASSPHRASE}", must=True) and _keep(w, folder,
                                                                                           PASSPHRASE)
    w.custos(f"backup create --out {folder} --recipient secrets/backup.pub", must=True)
    backup = _keep(w, folder, "--recipient-key secrets/backup.key")
    for name in native(w):
        w.custos(f"provider confirm-backup {name} {backup.file} {backup.secret}", must=True)
    return True


@step(6, lambda w: when(is_healthy(w) and (w.kept.needs_a_backup or any(
    one.current != one.primaries[-1] for one in w.config.providers.values()))), is_basic=True)
def confirm_primary_keys(w):
    return back_up(w, "key")


@step(0.5, lambda w: each(w.model.keys) if w.kept.backup else [])
def open_with_backup(w, name):
    """A backup opens every key whose native primary key it has, without a server."""
    key, backup, out = w.model.keys[name], w.kept.backup, w.folder / f"opened-{next(w.numbers)}"
    saved = backup.config.providers.get(key.provider)
    (w.folder / "copy.ckek").write_bytes(w.files[name].ciphertext)
    done = w.custos(f"backup open-key {backup.file} copy.ckek {backup.secret} --out {out.name}",
                    must=saved and saved.mode == "native" and key.primary in saved.primaries)
    if done and out.read_bytes() != w.files[name].secret:
        raise Violation("a key is lost", f"the backup gives other bytes for {name}")
    return done


def _can_restore(w):
    """The first releases lack the command."""
    return is_healthy(w) and w.kept.backup and (
        not w.is_earlier or re.search(r"^ +restore ", w.look("--help").out, re.MULTILINE))


@step(0.3, lambda w: each(map(str, range(1, len(w.kept.earlier_backups) + 1))) if _can_restore(w) else [])
def restore_earlier(w, back):
    """The later backups were on the lost servers."""
    w.kept.backup, *w.kept.earlier_backups = w.kept.earlier_backups[int(back) - 1:]
    return restore(w)


def _restore_credentials(w, backup):
    """Only those work that the backup knows, and none that a server had. An open list promises less."""
    w.kept.has_open_list = backup.has_open_list
    for name, caller in w.callers.items():
        is_of_server = name.split("#")[0].removeprefix("root-on-") in SERVERS
        if name != OPERATOR and (is_of_server or name not in w.config.credentials):
            w.config.credentials[name] = None if backup.has_open_list and caller.pair else False


def _end_rivals(w):
    """A restore cannot know of an era that has left it no backup, but the operator's login does."""
    w.look("status")
    for one in w.look("--json status").json.get("findings", ()):
        if one["code"] == "rival-era":
            w.custos(one["remedy"].removeprefix("custos "), must=True)


@step(0.3, lambda w: each(("-300", "900")) if _can_restore(w) and not w.is_earlier else [])
def restore_with_wrong_clock(w, days):
    return restore(w, wrong_days=int(days))


@step(0.3, lambda w: each(("0", "1")[:1 + bool(w.kept.earlier_backups)])
      if _can_restore(w) and not w.is_earlier else [])
def restore_twice(w, back):
    """The second restore is on the same machine, and may be from an older backup."""
    restore(w)
    if back == "1":
        w.kept.backup, *w.kept.earlier_backups = w.kept.earlier_backups
    return restore(w, is_in_place=True)


@step(3, lambda w: when(is_healthy(w) and set(w.kept.lost_disks) - set(w.model.servers)))
def restart_lost_servers(w):
    """They must stop by themselves, and serve nobody meanwhile."""
    names = sorted(set(w.kept.lost_disks) - set(w.model.servers))
    w.note(f"{' and '.join(names)} get their power back")
    for name in names:
        w.servers.revive(name, w.kept.lost_disks[name])
    w.servers.systemctl("start", names)
    check_keys(w)
    for name in names:
        w.eventually("a lost server goes on", lambda name=name: ENDED not in (
            answer := w.callers[OPERATOR].call(name, "GET", "/cluster/v1/ca.pem", port=NODE_PORT)).text and
            answer.text)
    check_keys(w)
    for name in names:
        w.servers.destroy(name)
    w.callers[OPERATOR].hang_up()
    w.settle()
    return True


@step(0.3, lambda w: when(_can_restore(w)))
def restore(w, wrong_days=0, is_in_place=False):
    """All servers are destroyed. The restore undoes every change after the backup."""
    backup = w.kept.backup
    w.note("all servers are destroyed, and a new n1 gets the backups")
    if not w.is_earlier:
        keep_lost_disks(w)
    for name in w.model.servers:
        steal_keys(w, name, False)
        if not is_in_place:
            w.servers.destroy(name)
    if is_in_place:
        w.on_server("n1", "rm -r backups secrets; custos server set-aside --yes")
    elif wrong_days:
        w.note(f"the clock of n1 is off by {wrong_days} days")
        w.servers.add_days(wrong_days)
    home = (w.servers.machines["n1"] if is_in_place else w.servers.add("n1")).home
    shutil.copytree("secrets", home / "secrets")
    shutil.copytree(backup.folder, home / "backups" / ("" if w.is_earlier else backup.folder))
    for one in () if w.is_earlier else w.kept.earlier_backups:
        shutil.copytree(one.folder, home / "backups" / one.folder)
    w.model.servers, w.model.config = ["n1"], backup.config.copy()
    _restore_credentials(w, backup)
    w.config.forgotten.clear()
    w.config.forgotten_names.clear()
    for name, file in w.files.items():
        file.was_forgotten = name not in backup.registered
    w.on_server("n1", f"custos restore backups {backup.secret} --node-key file"
                      f"{'' if w.is_earlier else ' --take-over'}")
    if wrong_days:
        w.servers.add_days(-wrong_days)
        w.servers.restart_all()
    w.changes.clear()
    w.kept.failed_nights.clear()
    end_token(w)
    w.kept.snapshot, w.kept.last_change = None, 0
    w.kept.restored = w.kept.lost_records = w.kept.needs_a_backup = True
    w.kept.other_names.update(w.config.hosts)
    w.settle()
    for name in w.running():  # A node trusts a token from a configuration that it lacks for up to a minute.
        w.power_on(name)
    if not w.is_earlier:
        _end_rivals(w)
    check_passwords(w)
    return True


@step(0.4, lambda w: when(is_healthy(w, 3) and not w.is_earlier))
def recover(w):
    return recover_on_n1(w)


@step(0.08, lambda w: when(is_healthy(w) and not w.is_earlier and w.kept.rekeys < 6))
def rekey(w):
    """Every certificate from before is refused afterwards. A host may miss up to six rekeys."""
    folder = _new_folder(w)
    w.kept.stolen_primaries = {one for name in native(w) for one in w.config.providers[name].primaries}
    keep_credential(w, OPERATOR, w.callers[OPERATOR].pair)
    secret = w.new_secret_option() if w.kept.has_stored_secret else ""
    w.custos(f"cluster rekey --yes --out {folder} {PASSPHRASE} {secret}", must=True)
    w.callers[OPERATOR].hang_up()
    w.settle()
    w.config.credentials.update({name: False for name, one in w.callers.items() if one.pair and
                                 name != OPERATOR})
    end_token(w)
    for name in native(w):
        update(w.config.providers, name,
               primaries=tuple(dict.fromkeys((*w.config.providers[name].primaries, *w.primary_keys(name)))))
    w.kept.snapshot = None
    w.kept.rekeys += 1
    w.kept.backup, w.kept.earlier_backups = None, []  # Hosts and logins have left their CA.
    w.kept.lost_disks = {}
    return _keep(w, folder, PASSPHRASE)


@step(0.5, lambda w: when(is_healthy(w) and w.kept.rekeys), "operator")
def finish_rekey(w):
    done = w.custos("cluster rekey --finish --now")
    for name in native(w):
        left = w.primary_keys(name)
        if done and set(left) & w.kept.stolen_primaries and not w.kept.needs_a_backup:
            w.complain("a rekey keeps an old primary key", f"{name} has {left}")
        update(w.config.providers, name,
               primaries=tuple(one for one in w.config.providers[name].primaries if one in left))
    if done:
        w.kept.stolen_primaries.clear()
    return done
