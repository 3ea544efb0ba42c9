"""Ways to bring an earlier configuration back into a running site: undo, apply and restore-object."""

import re
from dataclasses import replace

from model import Group, Provider, family, update
from rig.callers import API, NODE_PORT
from steps.access import OPTIONS
from steps.boots import stored_labels
from steps.membership import drop_member, take_in
from steps.people import PRIVILEGES, has_right
from steps.providers import ON_KEY_SERVER
from steps.registry import each, step
from world import OPERATOR, Violation

UNDO_DEPTH = 6


def remember_change(w, before, right):
    """Notes the number of the change that the last step has made, if that was exactly one. Returns whether
    it has made any."""
    numbers = [one["number"] for one in w.get(f"{API}/changes")]
    new = [number for number in numbers if number > w.kept.last_change]
    w.kept.last_change = max(numbers, default=0)
    if len(new) == 1:
        w.changes[new[0]] = (before, w.config.copy(), right)
    return bool(new)


def _add_withdrawals(config, labels):
    """Gives versions that an undo has brought back the withdrawals of the others."""
    others = config.copy()
    for label in labels:
        del others.images[label]
    for label in labels:
        image, more = config.images[label], others.withdrawn_from(family(label))
        update(config.images, label, firmware=image.firmware - (more - image.withdrawn),
               withdrawn=image.withdrawn | more)


def _end_quarantines(config, before, after):
    """A host has one quarantine. An undo that lifts that of its removal therefore also ends the one that it
    has kept by joining, or has been given since."""
    for name, host in after.hosts.items():
        if host.is_removed and name in before.hosts and not before.hosts[name].is_removed:
            config.quarantines.pop(name, None)


@step(5, lambda w: each(map(str, range(1, min(len(w.changes), UNDO_DEPTH) + 1))), "any")
def undo(w, back):
    number = sorted(w.changes)[-int(back)]
    if done := w.change(f"undo {number}", "POST", f"{API}/changes/{number}/undo", {}):
        members, hosts, images = dict(w.config.members), dict(w.config.hosts), dict(w.config.images)
        before, after, right = w.changes[number]
        right = "hosts" if right == "quarantines" else right
        if right in PRIVILEGES and not has_right(w, w.actor, right):
            raise Violation("a user exceeds their rights", f"{w.actor} has undone a change of {right}")
        w.config.reverse(replace(before, left_with=after.left_with), after)
        _end_quarantines(w.config, before, after)
        if set(before.members.values()) != set(after.members.values()):
            w.config.members = members  # Only a rename is undone in the inventory.
        elif new_names := set(after.members) - set(before.members):
            [new], [old] = new_names, set(before.members) - set(after.members)
            w.config.move_name(new, old, before)
            if new in members and new in hosts:  # The host keeps what it got under the new name.
                w.config.members[old] = members[new]
                w.config.hosts[old] = replace(hosts[new], former_names=before.hosts[old].former_names)
        w.kept.other_names.update(w.config.hosts)
        for label in set(images) - set(w.config.images):
            w.config.images[label] = None
            w.config.delete_image(label)
        _add_withdrawals(w.config, set(w.config.images) - set(images))
    return done


@step(0.7, is_basic=True)
def export(w):
    (w.folder / "site.yaml").unlink(missing_ok=True)
    w.kept.export = None
    if done := w.custos("export -o site.yaml", must=True):
        w.kept.export, w.kept.exported_labels = w.config.copy(), stored_labels(w)
    return done


def _write_provider(w, name, written, kept_rules):
    """Sets a document's rules, but keeps the `kept_rules` that it lacks. The primary keys never change."""
    now = w.config.providers.get(name) or Provider(w.primary_keys(name))
    rules = {rule: getattr(written, rule) for rule in OPTIONS}
    for rule in kept_rules:
        if not (written.images if rule == "images" else written.hosts | written.groups):
            rules[rule] = getattr(now, rule)
    w.config.providers[name] = replace(now, owner=written.owner, mode=written.mode, **rules)


def _write_group(w, name, written, drops_joined):
    """Hosts that joined after the file was written must stay. Any that a token added once may stay."""
    now, stored = w.config.groups.get(name, written), w.stored("host-groups")[name]
    kept = set() if drops_joined else (now.joined - written.joined - written.taken_out) | (
        now.hosts & set(stored.get("joined", ())) & set(stored.get("hosts", ())))
    w.config.groups[name] = Group(written.hosts | kept, (written.hosts | kept) & now.joined, now.taken_out)


def _write_images(w, file, drops):
    """A file ends no withdrawal unless it `drops` them, or an earlier release applies it."""
    before = w.config.copy()
    for label, image in file.images.items():
        now = image if drops else before.images.get(label, image)
        withdrawn = image.withdrawn or now.withdrawn
        if not drops and not w.is_earlier:
            withdrawn |= now.withdrawn if label in before.images else before.withdrawn_from(family(label))
        w.config.images[label] = replace(image, firmware=image.firmware or now.firmware, withdrawn=withdrawn,
                                         audit_only=image.audit_only or now.audit_only)


def _prune(w, file, drops):
    """With --yes, all that the file lacks must go. Otherwise the site chooses, and the checks show whether
    its choice was harmless."""
    def pruned(rows, listed, left):
        return set(rows) - set(listed) - set(() if drops else left)
    c = w.config
    for rows, listed, kinds in ((c.denials, file.denials, ["denials"]),
                                (c.groups, file.groups, ["host-groups"]),
                                (c.providers, file.providers, ["key-providers"]),
                                (c.trusted, file.trusted, ["tpm-cas", "endorsement-keys"])):
        for name in pruned(rows, listed, (name for kind in kinds for name in w.stored(kind))):
            del rows[name]
    for label in pruned(c.images, file.images, stored_labels(w).values()):
        c.delete_image(label)
    for name in pruned(c.members, file.members, c.members):
        drop_member(w, name)


def _with_current_names(old_config, now, renamed, taken):
    """Returns an old configuration in which renamed hosts have their new names. A name that another machine
    may have taken stays only where it is listed now."""
    file = old_config.copy()
    for rows, current in (file.groups, now.groups), (file.providers, now.providers):
        for name, row in rows.items():
            dropped = taken - set(renamed) - (current[name].hosts if name in current else set())
            hosts = {renamed.get(host, host) for host in row.hosts - dropped}
            update(rows, name, hosts=frozenset(hosts or {"removed-host"} if row.hosts else ()))
    file.members = {renamed.get(name, name): disk for name, disk in file.members.items()}
    return file


def _exported(w):
    then, now = w.kept.export.members, w.config.members
    renamed = {old: new for old, new in each(then, now) if old != new and then[old] == now[new]}
    taken = {name for name, disk in then.items() if now.get(name, disk) != disk} - set(renamed.values())
    return _with_current_names(w.kept.export, w.config, renamed, taken)


def _backed_up(w):
    then, now = w.kept.backup.config.hosts, w.config.hosts
    renamed = {old: new for old, new in each(then, now)
               if then[old].tpm == now[new].tpm and old in now[new].former_names}
    taken = {name for name, host in then.items() if now.get(name, host).tpm != host.tpm}
    return _with_current_names(w.kept.backup.config, w.config, renamed, taken)


def _add_member(w, name, disk):
    """A host that is added and answers is admitted, but only with the TPM that it had."""
    w.config.members[name] = disk
    binding = w.callers[OPERATOR].call(w.server, "GET", f"/config/v1/hosts/{name}", port=NODE_PORT).out
    for machine in (w.model.machines[one] for one in w.running()):
        if machine.disk == disk and w.boards[machine.tpm].digest in binding and '"removed"' not in binding:
            if w.config.name_of(machine.tpm) != name and w.config.left_with.get(disk) != machine.tpm:
                raise Violation("a machine is admitted", f"a file has given {name} the TPM {machine.tpm}")
            take_in(w, name, machine.tpm)


def _can_apply(w):
    """A file has no credentials for a key server, so it cannot bring such a provider back."""
    return w.kept.export and not w.model.fault and (
        ON_KEY_SERVER in w.config.providers or ON_KEY_SERVER not in w.kept.export.providers)


@step(1.5, lambda w: each(("plain", "prune", "prune-all")) if _can_apply(w) else [], "operator")
def apply(w, how):
    # A file knows an image by its stored name, and the model by its label. These must still agree.
    pairs = {*w.kept.exported_labels.items(), *stored_labels(w).items()}
    if any(len(set(side)) < len(pairs) for side in zip(*pairs)):
        return False
    file, c = _exported(w), w.config
    named = {group for one in file.providers.values()
             for group in (*one.groups, one.owner.removeprefix("group:"))}
    if how != "plain" and (named - set(file.groups)) & set(c.groups):
        return False  # The file both needs and prunes a group. apply_test.py checks that this is refused.
    options = {"plain": "", "prune": " --prune", "prune-all": " --prune --yes"}[how]
    done = w.custos(f"apply -f site.yaml{options}", must=True)
    if re.search(r"^(create|change) +node", done.out, re.MULTILINE) and not w.kept.restored:
        w.complain("a file brings back a removed server or CA", done.out)
    drops = how != "plain" and w.was_confirmed()
    c.denials.update(file.denials)
    c.trusted.update(file.trusted)
    c.settings.update({name: value for name, value in file.settings.items() if value})
    _write_images(w, file, drops)
    for name, group in file.groups.items():
        _write_group(w, name, group, drops)
    for name, provider in file.providers.items():
        _write_provider(w, name, provider, () if drops else ["groups"])  # An export has the other lists.
    if how != "plain":
        _prune(w, file, drops)
    for name, disk in file.members.items():
        if name not in c.members and disk not in c.members.values():
            _add_member(w, name, disk)
            if "the file adds" not in done.err:
                w.complain("a removed host returns without a warning", done.text)
    return True


def _objects(w):
    saved = w.kept.backup.config if w.kept.backup else None
    return each(["host-groups"], saved.groups) + each(["key-providers"], saved.providers) if saved else []


def _merged_primaries(w, name, saved, now):
    """Returns the primary keys of both providers, with the one that the next backup activates last. That is
    the backup's own if `undo` has brought back an older provider of the same name."""
    merged = dict.fromkeys((*saved.primaries, *now.primaries))
    newest = now.primaries[-1]
    if saved.current != saved.primaries[-1] and saved.primaries[-1] not in now.primaries:
        created = {one["id"]: one["created"] for one in w.stored("key-providers")[name]["primary_keys"]}
        newest = max(newest, saved.primaries[-1], key=created.get)
    return (*(one for one in merged if one != newest), newest)


@step(1, _objects, "operator")
def restore_object(w, kind, name):
    backup = w.kept.backup
    if not (done := w.custos(f"backup restore-object {backup.file} {kind}/{name} {backup.secret}")):
        return done
    if kind == "host-groups":
        _write_group(w, name, _backed_up(w).groups[name], drops_joined=False)
        return done
    saved = _backed_up(w).providers[name]
    now = w.config.providers.get(name, saved)
    w.config.providers[name] = replace(now, primaries=_merged_primaries(w, name, saved, now))
    _write_provider(w, name, saved, () if w.was_confirmed() else OPTIONS)
    w.kept.needs_a_backup = True
    return done
