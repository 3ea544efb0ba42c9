"""Servers that are added, fail, are maintained and grow old. n1 is never removed, because a host that was
switched off must know one of the servers."""

import shutil

from checks import check_keys
from machines import DOMAIN
from release.released_site import SERVERS, node_url
from rig.callers import API, Caller
from steps.membership import end_token
from steps.people import add_credential, withdraw
from steps.providers import use_newest_primaries
from steps.registry import each, step, when
from world import Violation

DATA = "/var/lib/custos-node /var/lib/custos-coordinator"


def is_healthy(w, servers=None):
    return not w.model.fault and servers in (None, len(w.model.servers))


def keep_credential(w, owner, pair, is_valid=False):
    """Copies a certificate and its key before they are withdrawn, as a thief would."""
    folder = w.folder / f"stolen-{next(w.numbers)}"
    folder.mkdir()
    add_credential(w, owner, Caller(pair=[shutil.copy(file, folder) for file in pair]), is_valid)


def steal_keys(w, name, is_valid):
    w.note(f"{name} is stolen")
    keep_credential(w, name, [w.servers.machines[name].root / f"etc/custos/coordinator.{end}"
                              for end in ("crt", "key")], is_valid)
    withdraw(w, f"root-on-{name}")


@step(0.3, lambda w: each(w.model.servers) if is_healthy(w) and not w.is_earlier else [])
def log_in_on_server(w, name):
    """The login replaces the last one of that server, and ends with the server."""
    w.on_server(name, "rm -rf local; XDG_CONFIG_HOME=$PWD/local custos login --local")
    withdraw(w, f"root-on-{name}")
    keep_credential(w, f"root-on-{name}", Caller(home=w.servers.machines[name].home / "local").pair, True)
    return True


def lose(w, name, is_valid=False):
    steal_keys(w, name, is_valid)
    w.servers.destroy(name)
    w.model.servers.remove(name)
    w.kept.failed_nights.discard(name)
    w.kept.lost_records = True
    w.kept.snapshot = None


@step(0.12, lambda w: when(is_healthy(w) and len(w.model.servers) < len(SERVERS)))
def add_servers(w):
    for name in sorted(set(SERVERS) - set(w.model.servers)):
        w.servers.add(name)
        token = w.custos(f"cluster token --node {node_url('n1')}", must=True).out.strip()
        w.on_server(name, f"custos join {token} --node-key file")
        w.model.servers.append(name)
    w.settle()
    return True


def keep_lost_disks(w):
    """The servers other than n1 lose their power, and may come back later."""
    w.kept.lost_disks = {name: w.servers.read_disk(name) for name in w.model.servers[1:]} or w.kept.lost_disks


def recover_on_n1(w):
    keep_lost_disks(w)
    for name in w.model.servers[1:]:
        lose(w, name, is_valid=None if w.kept.has_open_list else False)
    w.on_server("n1", "custos recover --yes")
    w.settle()
    return True


def _is_irreplaceable(w, name):
    """Of two coordinators on the embedded log, only the active one votes."""
    group = w.get(f"{API}/coordinators")
    return len(w.model.servers) == 2 and group["log"] == "embedded" and any(
        one["active"] and one["name"] == name for one in group["coordinators"])


@step(0.4, lambda w: each(w.model.servers[1:]) if is_healthy(w) else [])
def remove_server(w, name):
    if _is_irreplaceable(w, name):
        if "`custos recover`" not in (refusal := w.custos(f"server remove {name}")).err:
            raise Violation("advice does not work", refusal.text)
        return recover_on_n1(w)
    if len(w.model.servers) == len(SERVERS) or w.get(f"{API}/coordinators")["log"] == "etcd":
        break_server(w, "crash", name)
        w.model.fault = ()
    for words in ("cluster", "coordinator") if w.is_earlier else ("server",):
        w.custos(f"{words} remove {name}", must=True)
    lose(w, name)
    w.settle()
    return True


@step(0.2, lambda w: each(w.model.servers[1:]) if is_healthy(w) else [])
def leave(w, name):
    if _is_irreplaceable(w, name):
        return False
    w.custos(f"cluster leave --node {node_url(name)}", must=True)
    w.servers.systemctl("stop", [name])
    w.eventually("a valid command is refused",
                 lambda: not (answer := w.custos(f"coordinator remove {name}")) and answer.text)
    lose(w, name)
    w.settle()
    return True


def _all_hosts_know_all_servers(w):
    return all(w.model.machine_of(name) for name in w.config.members) and len(
        w.look("--json services list").json) == 2 * len(SERVERS) and w.look("services drift")


@step(2, lambda w: each(("crash", "cut_off", "fill_disk"), SERVERS) if is_healthy(w, len(SERVERS)) else [])
def break_server(w, how, name):
    if name == "n1" and not _all_hosts_know_all_servers(w):
        return False
    w.note(f"{name}: {how.replace('_', ' ')}")
    getattr(w.servers, how)(name)
    w.model.fault = (how, name)
    w.model.stale = None if how == "crash" else w.config.copy()
    w.settle()
    return True


@step(25, lambda w: when(w.model.fault), is_basic=True)
def repair_server(w):
    name = w.model.fault[1]
    w.eventually("status is wrong", lambda: (status := w.look("status")) and
                 f"{name} has only" not in status.out and f"it misses this: {w.model.fault}")
    w.note(f"{name} is repaired")
    w.servers.repair(name)
    may_be_stopping = "fill_disk" in w.model.fault
    w.model.fault, w.model.stale = (), None
    w.settle(restarted=may_be_stopping and name)
    return True


@step(0.2, lambda w: when(is_healthy(w)))
def crash_all_servers(w):
    w.note("all servers lose power, and start again")
    for name in w.model.servers:
        w.servers.crash(name)
    w.servers.systemctl("start", w.model.servers)
    w.settle()
    return True


def _while_stopped(w, name, script):
    w.note(f"{name} is stopped for this command")
    w.servers.systemctl("stop", [name])
    w.on_server(name, script)
    w.servers.systemctl("start", [name])
    w.settle()
    return True


@step(0.7, lambda w: each(SERVERS) if is_healthy(w, len(SERVERS)) and not w.kept.snapshot else [])
def take_snapshot(w, name):
    w.kept.snapshot, w.kept.renewed = name, set()
    return _while_stopped(w, name, f"rm -rf snapshot; mkdir snapshot; cp -a {DATA} snapshot")


@step(1.5, lambda w: when(is_healthy(w, len(SERVERS)) and w.kept.snapshot))
def roll_back(w):
    w.kept.lost_records = True
    name, w.kept.snapshot = w.kept.snapshot, None
    script = f"rm -r {DATA}; cp -a snapshot/* /var/lib"
    if name in w.kept.renewed:  # The others refuse its former key, and advise this.
        token = w.custos(f"cluster token --node {node_url(min(set(SERVERS) - {name}))}", must=True).out
        script += (f"; echo {token.strip()} > token; custos cluster join --replace --token-file token "
                   f"--data-dir /var/lib/custos-node --node-name {name} --addresses {name}.{DOMAIN}")
    return _while_stopped(w, name, script)


@step(0.05, lambda w: each(w.model.servers) if is_healthy(w) else [])
def change_node_key(w, name):
    return _while_stopped(w, name, "runuser -u custos-node -- custos cluster rotate-node-key --data-dir "
                                   "/var/lib/custos-node --node-key file")


def _restart_everything(w):
    running = w.running()
    for name in running:
        w.power_off(name)
    w.servers.restart_all()
    w.settle()
    for name in running:
        w.power_on(name)
    return True


@step(0.08, lambda w: each(("2", "160", "400", "4000")) if is_healthy(w) else [])
def wait_days(w, days):
    w.note(f"all machines are off for {days} days")
    w.servers.add_days(int(days))
    while w.kept.dated and w.servers.days > 365:
        del w.callers[w.kept.dated.pop()]
    end_token(w)
    return _restart_everything(w)


@step(2, lambda w: when(w.upgrade and is_healthy(w)), is_basic=True)
def upgrade(w):
    w.note("all machines get today's programs")
    w.servers.binaries, w.upgrade, w.is_earlier = w.upgrade, None, False
    return _restart_everything(w)


@step(0.1, lambda w: when(is_healthy(w)))
def switch_log(w):
    if not w.servers.etcd:
        w.note("etcd starts, and the servers restart with its options")
        w.servers.start_etcd()
        w.servers.restart_all()
        w.settle()
    log = "etcd" if w.get(f"{API}/coordinators")["log"] == "embedded" else "embedded"
    w.custos(f"cluster use-log {log} --node {node_url('n1')}", must=True)
    w.custos(f"coordinator use-log {log}", must=True)
    w.settle()
    return True


CHORES = {"data-key": "cluster rotate-data-key --node {url}", "signing-key": "token rotate",
          "certificate": "cluster renew-certificate --node {url}", "leader": "cluster transfer {name}",
          "nodes": "cluster remediate", "services": "services remediate", "following": "services follow prod",
          "recovery-secret": "backup enable --replace {secret}",
          "old-keys": "coordinator withdraw-old-keys"}


@step(1.5, lambda w: each(CHORES, w.model.servers) if is_healthy(w) else [])
def maintain(w, chore, name):
    """None of these commands changes who may open a key."""
    done = w.custos(CHORES[chore].format(name=name, url=node_url(name), secret=w.new_secret_option()))
    if done and chore == "certificate":
        w.kept.renewed.add(name)
    if done and chore == "recovery-secret":  # This also makes a backup.
        use_newest_primaries(w)
    w.settle()
    return done


@step(0.3, lambda w: when(is_healthy(w)))
def forget_signing_key(w):
    """Hosts whose tokens it has signed attest again."""
    w.custos("token rotate --signs-in-seconds 0")
    return any(w.custos(f"token forget -- {one['kid']}") for one in w.look("--json token keys").json)


@step(0.1, lambda w: when(is_healthy(w) and all(w.model.machine_of(name) for name in w.config.members)))
def renew_services(w):
    """The hosts lose their lists of services, and get them again."""
    for words in "follow --stop", "strip", "use --trust-authority-cluster prod", "follow prod", "remediate":
        done = w.custos(f"services {words}")
    return done


@step(0.2, lambda w: when(is_healthy(w)))
def pause_service(w):
    w.custos("cluster disable", must=True)
    w.config.settings["disabled"] = True
    check_keys(w)
    done = w.custos("cluster enable", must=True)
    del w.config.settings["disabled"]
    return done
