"""How hosts come, change their names and TPMs, and go."""

from model import MAKER, NOTHING, Host, update
from rig.callers import AUTHORITY, FLEET
from steps.hardware import spare
from steps.registry import each, step, when
from world import UNFINISHED, Violation

NAMES = ("db-1", "db-2", "web-1", "web-2", "web-3")
NO_GROUP = "-"


def known(w):
    return {*w.config.members, *w.config.hosts}


def _joins(w):
    """A machine mostly takes the name that its TPM has or a free one, but may try any."""
    pairs = each(spare(w), NAMES)
    usual = [(machine, name) for machine, name in pairs
             if w.config.name_of(w.model.machines[machine].tpm) == (
        name if name in known(w) else None)]
    again = [(name, w.model.member_name(w.model.machines[name])) for name in w.running()
             if name not in spare(w)]
    if not pairs and w.is_choosing:
        return [one for one in again if not w.model.is_set_up(w.model.machines[one[0]])]
    return pairs + 8 * usual + again


def _token(w, group):
    return w.custos("host join-token" + ("" if group == NO_GROUP else f" --host-group {group}"), must=True)


def take_in(w, name, tpm):
    """Binds a free name to a free TPM. A removed host that comes back is in quarantine."""
    c = w.config
    w.kept.other_names.add(name)
    if name not in c.hosts and not c.name_of(tpm):
        c.hosts[name] = Host(tpm, former_names=c.forgotten_names.get(name, ()))
    if c.name_of(tpm) == name:
        if name in c.quarantines or c.hosts[name].is_removed:
            c.quarantines[name] = c.quarantines.get(name, NOTHING) | {tpm}
        update(c.hosts, name, is_removed=False, has_left=False)


def _join(w, name, called, token, group):
    machine, c = w.model.machines[name], w.config
    if not machine.runs or machine.called != called:
        w.power_on(name, called)
    is_free = not (called in known(w) or c.name_of(machine.tpm) or w.model.member_name(machine) or
                   c.is_quarantined(called, machine.tpm) or machine.tpm in c.forgotten.values())
    answer = w.on_host(name, f"join {token} --wait-seconds 1")
    if "member of fleet" not in answer.err:
        return w.require(answer, is_free and not w.kept.token)
    if called in c.hosts and c.hosts[called].tpm != machine.tpm and c.members.get(called) != machine.disk:
        raise Violation("a machine takes another's name", f"{name} has joined as {called}")
    if w.model.member_name(machine) not in (None, called):
        raise Violation("a clone joins", f"{name} has joined as {called}")
    c.members[called] = machine.disk
    if w.model.machine_of(called):  # The site sends no services while a clone runs too.
        w.model.stripped.discard(machine.disk)
    if called not in c.hosts:
        c.forgotten.pop(called, None)
    take_in(w, called, machine.tpm)
    if group in c.groups:
        joined = c.groups[group]
        update(c.groups, group, hosts=joined.hosts | {called}, joined=joined.joined | {called})
    return True


@step(3, lambda w: [(*one, group) for one in _joins(w) for group in (NO_GROUP, *sorted(w.config.groups))],
      "hosts", is_basic=True)
def join(w, machine, name, group):
    gives_keys = name not in known(w) and any(w.config.is_in(name, one) for one in w.config.groups)
    token = _token(w, group)
    has_joined = token and _join(w, machine, name, token.out.strip(), group)
    if has_joined and gives_keys and w.role_of(w.actor) == "hosts":
        raise Violation("a token grants more than its maker could", f"{name} is in a group")
    return has_joined


@step(0.5, lambda w: when(not w.kept.token), "hosts")
def keep_token(w):
    if token := _token(w, NO_GROUP):
        w.kept.token = {"text": token.out.strip(), "maker": w.actor.split("#")[0], "is_valid": True}
    return token


@step(1, lambda w: when(w.kept.token and w.kept.token["is_valid"] and not w.model.fault))
def revoke_tokens(w):
    for token in w.look("--json join-token list").json:
        if token["kind"] == "host" and not token["used"]:
            w.custos(f"join-token revoke {token['id']}", must=True)
    end_token(w)
    return True


def end_token(w, maker=None):
    if w.kept.token and maker in (None, w.kept.token["maker"]):
        w.kept.token["is_valid"] = False


@step(1, lambda w: each(spare(w), set(NAMES) - known(w)) if w.kept.token else [])
def join_later(w, machine, name):
    token = w.kept.token
    if not _join(w, machine, name, token["text"], NO_GROUP):
        w.kept.token = None
        return True
    if not token["is_valid"]:
        raise Violation("a withdrawn credential works", f"{name} has joined with an old token")
    end_token(w)
    return True


def _is_made(w, answer):
    """A host is shut out even if the command reports that a broken server has missed that."""
    return answer or (answer.code == UNFINISHED and bool(w.model.fault))


def _quarantine(w, name, is_on):
    answer = w.change(f"host quarantine {name} {'on' if is_on else 'off'}", "PUT",
                      f"{AUTHORITY}/attestation/hosts/{name}/quarantine", {"quarantined": is_on}, must=True)
    if is_on and w.was_confirmed():
        w.complain("a quarantine needs consent", w.answers[-2][1].text)
    return _is_made(w, answer)


@step(2, lambda w: each(known(w)), "quarantines")
def quarantine(w, name):
    c = w.config
    if done := _quarantine(w, name, True):
        tpm = c.hosts[name].tpm if name in c.hosts else c.forgotten.get(name)
        if name not in c.hosts and (c.name_of(tpm) or c.is_quarantined(None, tpm)):
            tpm = None  # It belongs to another host by now.
        c.quarantines[name] = c.quarantines.get(name, NOTHING) | {tpm} - {None}
    return done


@step(6, lambda w: each({*w.config.quarantines, *(name for name, host in w.config.hosts.items()
                                                  if host.is_removed)}), "hosts", True)
def release(w, name):
    if done := _quarantine(w, w.kept.quarantine_names.get(name, name), False):
        w.config.quarantines.pop(name, None)
        if name in w.config.hosts:
            update(w.config.hosts, name, is_removed=False)
    return done


def _retire(w, name):
    """The name is free again. A quarantine of its TPM goes on under a name that the site invents."""
    c = w.config
    c.move_name(name)
    if c.quarantines.get(name) and not w.is_earlier:
        label = f"{name}.{min(c.quarantines[name])}"
        earlier = set(map(w.kept.quarantine_names.get, c.quarantines))
        invented = [one for one in set(w.stored("quarantines")) - earlier if one.startswith(f"{name}.")]
        if not invented:
            raise Violation("a quarantine has ended by itself", name)
        c.quarantines[label], w.kept.quarantine_names[label] = c.quarantines.pop(name), invented[0]


def drop_member(w, name):
    c = w.config
    if tpm := c.hosts[name].tpm if name in c.hosts else c.forgotten.get(name):
        c.left_with[c.members[name]] = tpm
    w.model.stripped.add(w.config.members.pop(name))
    if name in w.config.hosts:
        update(w.config.hosts, name, is_removed=True, has_left=True)
    else:
        _retire(w, name)


@step(1, lambda w: each(w.config.members), "hosts")
def remove(w, name):
    if done := _is_made(w, w.change(f"host remove {name}", "DELETE", f"{FLEET}/{name}", must=True)):
        drop_member(w, name)
    return done


@step(0.7, lambda w: each(w.config.hosts), "hosts")
def forget(w, name):
    c = w.config
    if done := w.change(f"host forget {name}", "DELETE", f"{AUTHORITY}/attestation/hosts/{name}", must=True):
        host = c.hosts.pop(name)
        c.forgotten[name], c.forgotten_names[name] = host.tpm, host.former_names
        if name not in c.members and host.has_left:
            del c.forgotten[name], c.forgotten_names[name]
            _retire(w, name)
    return done


@step(3, lambda w: each(set(w.config.hosts) - set(w.config.members)), "hosts", is_basic=True)
def free_name(w, name):
    return forget(w, name)


@step(0.5, lambda w: each(set(NAMES) - known(w) - set(w.config.forgotten) - set(w.config.quarantines),
                          {w.model.machines[name].tpm for name in spare(w)}), "hosts")
def bind(w, name, tpm):
    """An administrator reserves a name for a TPM."""
    if done := w.custos(f"host bind {name} --ek stock/{tpm}.pem"):
        if w.config.name_of(tpm):
            raise Violation("a machine takes another's name", f"{tpm} is bound to two names")
        w.config.hosts[name] = Host(tpm)
        w.kept.other_names.add(name)
    return done


def _answering(w):
    return [name for name in w.config.members if w.model.machine_of(name)]


@step(5, lambda w: each(set(_answering(w)) - set(w.config.hosts)), "hosts", is_basic=True)
def admit(w, name):
    if done := w.custos(f"host admit {name}"):
        take_in(w, name, w.model.machine_of(name).tpm)
    return done


@step(5, lambda w: each(name for name in _answering(w) if name in w.config.hosts and
                        w.config.hosts[name].tpm != w.model.machine_of(name).tpm), "hosts", is_basic=True)
def replace_tpm(w, name):
    c, tpm = w.config, w.model.machine_of(name).tpm
    answer = w.custos(f"host replace-tpm {name}")
    done = answer or ", but is not attested" in answer.err
    if done and (c.name_of(tpm) or c.is_quarantined(name, tpm)):
        raise Violation("a machine is admitted", f"{name} got the TPM {tpm}")
    if done:
        w.model.replace_tpm(name, tpm)
    return done


@step(1.5, lambda w: each(set(w.config.members) & set(w.config.hosts), set(NAMES) - set(w.config.members)),
      "hosts")
def rename(w, old, new):
    c = w.config
    is_free = not {old, new} & set(c.quarantines) and new not in c.hosts and not c.hosts[old].is_removed
    if done := w.change(f"host rename {old} {new}", "POST", f"{FLEET}/{old}/rename", {"id": new}, is_free):
        if not is_free:
            raise Violation("a machine takes another's name", f"{old} became {new}")
        c.members[new], c.hosts[new] = c.members.pop(old), c.hosts.pop(old)
        update(c.hosts, new, former_names=(*c.hosts[new].former_names, old))
        c.move_name(old, new)
        c.forgotten_names.pop(old, None)
        w.kept.other_names.add(new)
        if old not in c.forgotten and not w.kept.restored:
            w.kept.other_names.discard(old)
    return done


@step(1, lambda w: each(name for name, host in w.config.hosts.items() if host.tpm not in w.config.denials),
      "trust")
def deny(w, name):
    tpm = w.config.hosts[name].tpm
    if done := w.custos(f"trust deny {tpm} --host {name}"):
        w.config.denials[tpm] = True
    return done


@step(5, lambda w: each(w.config.denials), "trust", is_basic=True)
def allow(w, tpm):
    return w.change(f"trust allow {tpm}", "DELETE", f"{AUTHORITY}/attestation/denials/{tpm}",
                    must=True) and w.config.denials.pop(tpm)


@step(20, lambda w: when(MAKER not in w.config.trusted), "trust", is_basic=True)
def trust_maker(w):
    if done := w.custos(f"trust add-ca {MAKER} --file stock/maker.pem", must=True):
        w.config.trusted[MAKER] = True
    return done


@step(0.4, lambda w: each({one.tpm for one in w.model.machines.values()} - set(w.config.trusted)), "trust")
def trust_tpm(w, tpm):
    if done := w.custos(f"trust add-ek {tpm} --file stock/{tpm}.pem", must=True):
        w.config.trusted[tpm] = True
    return done


@step(0.7, lambda w: each(w.config.trusted), "trust")
def distrust(w, name):
    kind = "ca" if name == MAKER else "ek"
    return w.custos(f"trust remove {name} --kind {kind}", must=True) and w.config.trusted.pop(name)
