"""Ways to bring an earlier configuration back into a running site: undo, apply and restore-object."""

from dataclasses import replace

from model import Group, Provider
from rig.callers import API
from steps.access import OPTIONS
from steps.boots import stored_labels
from steps.membership import drop_member
from steps.providers import ON_KEY_SERVER
from steps.registry import each, step

UNDO_DEPTH = 6


def remember_change(w, before):
    """Notes the number of the change that the last step has made, if that was exactly one."""
    numbers = [one["number"] for one in w.get(f"{API}/changes")]
    new = [number for number in numbers if number > w.kept.last_change]
    w.kept.last_change = max(numbers, default=0)
    if len(new) == 1:
        w.changes[new[0]] = (before, w.config.copy())


@step(5, lambda w: each(map(str, range(1, min(len(w.changes), UNDO_DEPTH) + 1))), "any")
def undo(w, back):
    number = sorted(w.changes)[-int(back)]
    if done := w.change(f"undo {number}", "POST", f"{API}/changes/{number}/undo", {}):
        members, images = dict(w.config.members), dict(w.config.images)
        w.config.reverse(*w.changes[number])
        before, after = w.changes[number]
        if set(before.members.values()) != set(after.members.values()):
            w.config.members = members  # Only a rename is undone in the inventory.
        w.kept.other_names.update(w.config.hosts)
        for label in set(images) - set(w.config.images):
            w.config.images[label] = None
            w.config.delete_image(label)
    return done


@step(0.7, is_basic=True)
def export(w):
    (w.folder / "site.yaml").unlink(missing_ok=True)
    w.kept.export = None
    if done := w.custos("export -o site.yaml", must=True):
        w.kept.export = w.config.copy()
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
    kept = set() if drops_joined else (now.joined - written.joined) | (
        now.hosts & set(stored.get("joined", ())) & set(stored.get("hosts", ())))
    w.config.groups[name] = Group(written.hosts | kept, (written.hosts | kept) & now.joined)


def _prune(w, file):
    """Deletes from the model what the site has pruned. The checks show whether that was harmless."""
    c = w.config
    for rows, listed, kinds in ((c.denials, file.denials, ["denials"]), (c.groups, file.groups, ["host-groups"]),
                                (c.providers, file.providers, ["key-providers"]),
                                (c.trusted, file.trusted, ["tpm-cas", "endorsement-keys"])):
        for name in set(rows) - set(listed) - {name for kind in kinds for name in w.stored(kind)}:
            del rows[name]
    for name in set(c.members) - set(file.members) - set(w.get(f"{API}/clusters/fleet/status")):
        drop_member(w, name)


def _with_current_names(export, now):
    """Returns the file as the site reads it: a host that was renamed since has its new name everywhere."""
    file, names = export.copy(), {disk: name for name, disk in now.members.items()}
    renamed = {old: names[disk] for old, disk in file.members.items() if names.get(disk, old) != old}
    for old, new in [*((old, f"{old}?") for old in renamed), *((f"{old}?", renamed[old]) for old in renamed)]:
        file.members[new] = file.members.pop(old)
        file.move_name(old, new)
    return file


def _can_apply(w):
    """A file has no credentials for a key server, so it cannot bring such a provider back."""
    return w.kept.export and not w.model.fault and (
        ON_KEY_SERVER in w.config.providers or ON_KEY_SERVER not in w.kept.export.providers)


@step(1.5, lambda w: each(("plain", "prune", "prune-all")) if _can_apply(w) else [], "operator")
def apply(w, how):
    file, c = _with_current_names(w.kept.export, w.config), w.config
    options = {"plain": "", "prune": " --prune", "prune-all": " --prune --yes"}[how]
    w.custos(f"apply -f site.yaml{options}", must=True)
    drops = how != "plain" and w.was_confirmed()
    c.denials.update(file.denials)
    c.trusted.update(file.trusted)
    c.settings.update({name: value for name, value in file.settings.items() if value})
    for label, image in file.images.items():
        now = image if drops else c.images.get(label, image)
        c.images[label] = replace(image, firmware=image.firmware | now.firmware,
                                  withdrawn=image.withdrawn | now.withdrawn,
                                  audit_only=image.audit_only or now.audit_only)
    for label in set(c.images) - set(file.images) - set(stored_labels(w).values()):
        c.delete_image(label)
    for name, group in file.groups.items():
        _write_group(w, name, group, drops)
    for name, provider in file.providers.items():
        _write_provider(w, name, provider, () if drops else ["groups"])  # An export has the other lists.
    if how != "plain":
        _prune(w, file)
    for name, disk in file.members.items():
        if name not in c.members and disk not in c.members.values():
            c.members[name] = disk
    return True


def _objects(w):
    saved = w.kept.backup.config if w.kept.backup else None
    return each(["host-groups"], saved.groups) + each(["key-providers"], saved.providers) if saved else []


@step(1, _objects, "operator")
def restore_object(w, kind, name):
    backup = w.kept.backup
    if not (done := w.custos(f"backup restore-object {backup.file} {kind}/{name} {backup.secret}")):
        return done
    if kind == "host-groups":
        _write_group(w, name, backup.config.groups[name], drops_joined=False)
        return done
    saved = backup.config.providers[name]
    now = w.config.providers.get(name, saved)
    w.config.providers[name] = replace(now, primaries=tuple(dict.fromkeys((*saved.primaries, *now.primaries))))
    _write_provider(w, name, saved, () if w.was_confirmed() else OPTIONS)
    w.kept.needs_a_backup = True
    return done
