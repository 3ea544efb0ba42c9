"""Administrators with certificates, and users with passwords."""

import hashlib
import subprocess

from release.released_site import node_url
from rig.callers import NODE_PORT, Caller
from steps.membership import end_token
from steps.registry import each, step, when
from world import OPERATOR, Violation

ADMINISTRATOR, USER = "ann", "bob"
ROLES = ("administrator", "operator", "auditor")
READING = ("Custos.ReadInventory,Custos.ReadAudit,Host.Tpm.Read,TrustedAdmin.ReadTrustedHosts,"
           "TrustedAdmin.ReadKMSTrust,TrustedAdmin.RetrieveHostMetadata,"
           "TrustedAdmin.RetrieveTPMHostCertificates")
PRIVILEGES = {"hosts": "TrustedAdmin.ManageTrustedHosts,Custos.ManageInventory",
              "keys": "TrustedAdmin.ManageKMSTrust", "images": "TrustedAdmin.ConfigureHostMetadata",
              "trust": "TrustedAdmin.ConfigureHostCertificates"}


def has_right(w, credential, right):
    role = w.role_of(credential)
    return role in ("administrator", right) or (right == "any" and role != "auditor") or (
        right == "approvals" and role in ("hosts", "images", "operator")) or (
        right == "quarantines" and role in ("hosts", "operator"))


def newest_credential(w, person):
    return [None, *(name for name, is_valid in w.config.credentials.items()
                    if is_valid and name.startswith(f"{person}#") and name in w.callers)][-1]


def _certificate(w):
    """Returns ann's newest credential if that is a certificate."""
    name = newest_credential(w, ADMINISTRATOR)
    return name if name and w.callers[name].pair else None


def add_credential(w, person, caller, is_valid=True):
    name = f"{person}#{next(w.numbers)}"
    w.callers[name], w.config.credentials[name] = caller, is_valid
    if w.is_earlier and caller.pair:
        w.kept.dated.add(name)


def withdraw(w, person):
    for name, was_valid in w.config.credentials.items():
        if name.startswith(f"{person}#"):
            w.config.credentials[name] = False
            caller = w.callers.get(name, Caller())
            if was_valid and caller.user and (caller.has_session(w.server) or caller.log_in(w.server)):
                raise Violation("a withdrawn credential works", f"{name} logs in")


def _role_option(w, role):
    """The first releases lack the option."""
    return "" if w.is_earlier and role == "administrator" else f"--role {role}"


def _issue(w, command, role):
    folder = w.folder / f"certificate-{next(w.numbers)}"
    if done := w.custos(f"{command} --out-dir {folder.name}", must=True):
        w.config.people[ADMINISTRATOR] = role
        add_credential(w, ADMINISTRATOR,
                       Caller(pair=[folder / f"{ADMINISTRATOR}.{end}" for end in ("crt", "key")]))
    return done


@step(0.7, lambda w: [] if ADMINISTRATOR in w.config.people else each(("administrator", "auditor")), "all")
def add_administrator(w, role):
    option = "--read-only" if role == "auditor" else _role_option(w, role)
    return _issue(w, f"admin add {ADMINISTRATOR} {option}", role)


@step(0.5, lambda w: [] if ADMINISTRATOR in w.config.people or w.model.fault else each(ROLES))
def invite(w, role):
    token = w.custos(f"admin token {ADMINISTRATOR} {_role_option(w, role)}", must=True).out.strip()
    w.config.people[ADMINISTRATOR] = role
    add_credential(w, ADMINISTRATOR, Caller(home=w.folder / f"login-{next(w.numbers)}"))
    w.note(f"{ADMINISTRATOR} runs `custos login TOKEN`")
    return w.require(w.run([w.servers.binaries / "custos", "login", token],
                           newest_credential(w, ADMINISTRATOR)))


@step(0.3, lambda w: when(ADMINISTRATOR in w.config.people))
def renew_administrator(w):
    return _issue(w, f"cluster certificate --name {ADMINISTRATOR} --node {node_url(w.server)}",
                  w.config.people[ADMINISTRATOR])


@step(0.4, lambda w: when(ADMINISTRATOR in w.config.people and not w.model.fault))
def remove_administrator(w):
    w.custos(f"admin remove {ADMINISTRATOR}", must=True)
    del w.config.people[ADMINISTRATOR]
    withdraw(w, ADMINISTRATOR)
    end_token(w, ADMINISTRATOR)
    return True


@step(0.4, lambda w: when(_certificate(w) and not w.model.fault and not w.is_earlier))
def remove_key(w):
    """Ann's other certificates and her password stay."""
    name = _certificate(w)
    key = subprocess.run(["openssl", "pkey", "-in", w.callers[name].pair[1], "-pubout", "-outform", "DER"],
                         capture_output=True, check=True).stdout
    w.custos(f"admin remove {ADMINISTRATOR} --key-id {hashlib.sha256(key).hexdigest()}", must=True)
    w.config.credentials[name] = False
    end_token(w, ADMINISTRATOR)
    return True


@step(0.3, lambda w: when(not w.model.fault and not w.is_earlier))
def close_list(w):
    """The checks have used every key, so none that works is lost."""
    w.custos("admin policy --open-list", must=True)
    w.custos("admin close-list", must=True)
    w.kept.has_open_list = False
    return True


@step(1, lambda w: when(w.config.people.get(ADMINISTRATOR) in ROLES[1:] and _certificate(w)))
def auditor_writes_to_node(w):
    w.note(f"{ADMINISTRATOR} sends PUT /config/v1/host-groups/own to a node")
    if w.callers[_certificate(w)].call(
            w.server, "PUT", "/config/v1/host-groups/own", {"hosts": ["*"]}, NODE_PORT).code not in (401,
                                                                                                     403):
        raise Violation("a user exceeds their rights", "an auditor has changed a node")
    return True


def _new_password(w):
    file = w.folder / f"password-{next(w.numbers)}"
    file.write_text(f"the words of {file.name}")
    file.chmod(0o600)
    return file


@step(0.4, lambda w: when(_certificate(w) and not w.model.fault))
def set_own_password(w):
    """The password has the role of ann's certificate, and ends when she is removed."""
    file, w.actor = _new_password(w), _certificate(w)
    if done := w.custos(f"password --password-file {file.name}", must=True):
        for name in w.config.credentials:
            if name.startswith(f"{ADMINISTRATOR}#") and w.callers.get(name, Caller()).user:
                w.config.credentials[name] = False
        add_credential(w, ADMINISTRATOR, Caller(user=(ADMINISTRATOR, file)))
    w.actor = OPERATOR
    return done


def _set_password(w, command):
    file = _new_password(w)
    w.custos(f"{command} --password-file {file.name}", must=True)
    withdraw(w, USER)
    add_credential(w, USER, Caller(user=(USER, file)))
    return True


@step(0.5, lambda w: [] if w.model.fault else each(PRIVILEGES))
def set_role(w, role):
    """Gives the user this role, and adds the user if necessary."""
    w.custos(f"role set {role} --privileges {READING},{PRIVILEGES[role]}", must=True)
    if USER in w.config.people:
        w.custos(f"user roles {USER} --set {role}", must=True)
    else:
        _set_password(w, f"user add {USER} --roles {role}")
    w.config.people[USER] = role
    return True


@step(0.1, lambda w: when(USER in w.config.people and not w.model.fault))
def change_password(w):
    return _set_password(w, f"user set-password {USER}")


@step(0.2, lambda w: when(USER in w.config.people and not w.model.fault))
def remove_user(w):
    w.custos(f"user remove {USER}", must=True)
    w.custos(f"role remove {w.config.people.pop(USER)}", must=True)
    withdraw(w, USER)
    end_token(w, USER)
    return True
