"""What must hold after every step. steps/advice.py checks the advice in refusals."""

import json
import re

from rig.callers import API, AUTHORITY, COORDINATOR_PORT, NODE_PORT
from world import CONSENT, Violation, base64url

ATTEMPTS_IN_A_FAULT = 3
RELEASE = re.compile(rb'"action":"key\.(?:decrypt|generate)".*"outcome":"ok".*key-id=(\w+)')


def _try_keys(w, machine, keys):
    """Asks a machine's agent for the keys. Fails if one is leaked, and returns a text if one is withheld."""
    responses = w.agents[machine].ask_all([
        {"op": "decrypt", "provider": w.model.keys[key].provider,
         "ciphertext": base64url(w.files[key].ciphertext)} for key in keys])
    withheld = None
    for key, response in zip(keys, responses):
        allowed = w.model.may_open(w.model.machines[machine], key)
        if "key" not in response:
            withheld = f"{machine} cannot open {key}: {response}" if allowed else withheld
            continue
        w.releases[w.files[key].id] += 1
        if allowed is False:
            raise Violation("a key is leaked", f"{machine} opens {key}")
        if response["key"] != base64url(w.files[key].secret):
            raise Violation("a key is lost", f"{machine} gets other bytes for {key}")
    return withheld


def _await_host(w, kind, problem):
    """A server that is cut off must cost a host no more than a few attempts."""
    if w.model.fault[:1] != ("cut_off",):
        return w.eventually(kind, problem)
    for _ in range(ATTEMPTS_IN_A_FAULT):
        if not (found := problem()):
            return None
    raise Violation("one server keeps a host from its keys", found)


def check_keys(w):
    """Every running machine tries every key with the token that it has. Without a token, it attests first."""
    w.copy_ciphertexts()
    keys = list(w.model.keys)
    for name in w.running():
        agent, allowed = w.agents[name], w.model.may_attest(w.model.machines[name])

        def attest(name=name, agent=agent, allowed=allowed):
            status = agent.ask("attest")
            is_attested = status.get("state") == "attested" and not status["error"]
            if is_attested and allowed is False:
                raise Violation("a machine is admitted", f"{name} attests as {status['host']}")
            return allowed and not is_attested and f"{name}: {status.get('error') or status.get('state')}"

        if agent.ask("status")["state"] not in (("attested",) if allowed else ("attested", "unconfigured")):
            _await_host(w, "a host is refused", attest)
        if _try_keys(w, name, keys):
            _await_host(w, "a key is lost", lambda name=name, attest=attest: attest() or
                        _try_keys(w, name, keys))


def _opens_volume(w, machine, name):
    return w.run(w.agents[machine].command("cryptsetup", "open", "--test-passphrase", "--token-only",
                                           f"/dev/disk/by-uuid/{name}"))


def try_volumes(w, machine, keeping=None):
    """Opens the volumes on a machine's disk with cryptsetup. In an outage, only the volumes of the providers
    in `keeping` must open."""
    for name in w.volumes_of(machine):
        allowed = w.model.may_open(w.model.machines[machine], name)
        if allowed and (keeping is None or w.model.volumes[name].provider in keeping):
            w.eventually("a volume is lost", lambda name=name: not (
                done := _opens_volume(w, machine, name)) and f"{machine} cannot open {name}: {done.text}")
        elif _opens_volume(w, machine, name) and allowed is False:
            raise Violation("a key is leaked", f"{machine} opens the volume {name}")


def own_keys(w, machine):
    """Returns the keys and volumes on a machine's disk that nobody has taken from it on purpose."""
    stored = [name for name, file in w.files.items() if file.machine == machine and w.file_of(name) and
              w.file_of(name).exists() and not file.is_abandoned and name not in w.config.revoked]
    return [name for name in (*stored, *w.volumes_of(machine))
            if w.config.owns(w.model.machines[machine].tpm, name, w.model.key_of(name))]


def unopened_keys(w, machine):
    """Returns those of a machine's own keys that the model withholds. The others must really open."""
    try_volumes(w, machine)
    return [name for name in own_keys(w, machine)
            if w.model.may_open(w.model.machines[machine], name) is False]


def check_credentials(w):
    """Certificates that were withdrawn are refused by the coordinator and the nodes, and valid ones work."""
    for name, is_valid in w.config.credentials.items():
        if name in w.callers and w.callers[name].pair:
            for port, path in (COORDINATOR_PORT, f"{API}/clusters"), (NODE_PORT, "/cluster/v1/status"):
                answer = w.callers[name].call(w.server, "GET", path, port=port)
                if answer and is_valid is False:
                    raise Violation("a withdrawn credential works", f"{name} on port {port}")
                if is_valid and not answer:
                    w.complain("a valid credential is refused", f"{name} on port {port}: {answer.text}")


def check_passwords(w):
    """Tries the valid passwords, and as many of the newest withdrawn ones as cause no delay for a user."""
    passwords = {name: is_valid for name, is_valid in w.config.credentials.items()
                 if name in w.callers and w.callers[name].user}
    for name in [*filter(passwords.get, passwords), *[one for one in passwords if not passwords[one]][-3:]]:
        if bool(answer := w.callers[name].log_in(w.server)) != passwords[name]:
            raise Violation("a withdrawn credential works" if answer else "a valid credential is refused",
                            f"the password {name}: {answer.text}")


def open_keys(w):
    """Returns the machines that must be able to open keys, with their names and these keys."""
    return [(name, w.config.name_of(w.model.machines[name].tpm), key) for name in w.running()
            for key in w.model.keys if w.model.may_open(w.model.machines[name], key)]


def check_refusal(w, records):
    """A command that lacked consent has written nothing, and every key and certificate works as before.
    `records` are those that the nodes have made meanwhile."""
    if w.is_earlier:
        return
    for record in map(json.loads, records):
        is_for_person = '"for":' in record.get("detail", "") or record["actor"] == w.actor.split("#")[0]
        if record["action"].startswith("config.") and record["outcome"] == "ok" and is_for_person:
            raise Violation("a refused step has changed the site", f"{w.answers[-1][0]}: {record}")
    try:
        check_keys(w)
        check_credentials(w)
    except Violation as wrong:
        raise Violation("a refused step has changed the site", f"{w.answers[-1][0]}: {wrong}") from None


def check_consent(w, config_before, open_before):
    """Without consent, a step approves no boot, lifts no restriction, and takes keys only by a quarantine."""
    if w.is_earlier or any(CONSENT.search(line) for line, _ in w.answers):
        return
    lost = [f"{host} has lost {key}" for machine, host, key in open_before
            if key in w.model.keys and w.model.may_open(w.model.machines[machine], key) is False and
            not w.config.is_quarantined(host, w.model.machines[machine].tpm)]
    approved = [f"a boot of {name} is approved" for name, host in w.config.hosts.items()
                if host.approvals - config_before.hosts.get(name, host).approvals]
    if effects := lost + approved + w.config.lifted_since(config_before):
        w.complain("a step needs no consent", f"{w.answers[-1][0]}: {', '.join(effects)}")


def check_warnings(w, before):
    """A change that costs a host a key names the host or the key."""
    typed = " ".join(line for line, _ in w.answers)
    shown = " ".join(answer.text for _, answer in w.answers)
    for machine, host, key in before:
        if key in w.model.keys and w.model.may_open(w.model.machines[machine], key) is False:
            is_warned = re.search(rf"{host}\b.*\b(lose|fail|be refused|no longer)|(lose|affects)\b.*{host}",
                                  shown)
            is_meant = re.search(rf"host (quarantine|remove|forget) {host}|{host}/quarantine|--force|"
                                 rf"DELETE \S+/{host} |{w.files[key].id}", typed)
            if not is_warned and not is_meant:
                w.complain("a host loses a key without a warning",
                           f"{host} lost {key}: {w.answers[-1][1].text}")
                return


def check_audit_log(w):
    w.read_records()
    w.node_records, w.unread_records = w.unread_records, []
    for line in w.node_records:
        if found := RELEASE.search(line):
            w.releases[found[1].decode()] -= 1
    if missing := +w.releases:
        w.complain("a released key is not in the audit log", str(dict(missing)))
    w.releases.clear()


def _wrong_states(w, rows):
    states = {row["host"]: row["state"] for row in rows}
    for name in {*states, *w.config.members}:
        machine, host, state = w.model.machine_of(name), w.config.hosts.get(name), states.get(name)
        if name in w.config.members and name in w.config.quarantines:
            is_right = state == "quarantined"
        elif state == "quarantined":
            is_right = w.config.is_quarantined(name, host and host.tpm) or bool(
                host and host.is_removed and name in w.config.members)
        elif not host or not w.config.admits_tpm(host.tpm):
            is_right = state not in ("attested", None)
        elif machine and machine.tpm == host.tpm and w.model.is_set_up(machine):
            is_right = (state == "attested") == w.model.may_attest(machine)
        else:
            is_right = state is not None
        if not is_right:
            return f"{name} is {state}: {[row.get('why') for row in rows if row['host'] == name]}"
    return None


def _wrong_entries(w, rows, id_member="id"):
    former_names = {name for host in w.config.hosts.values() for name in host.former_names}
    entries = {(row[id_member], row["host"]): row for row in rows}
    for _, host, key in open_keys(w):
        if (w.files[key].id, host) not in entries:
            return f"{host} has no entry for {key}"
    for key, file in w.files.items():
        for row in (row for row in rows if row[id_member] == file.id):
            if bool(row.get("revoked")) != (key in w.config.revoked):
                return f"the revocation of {key} is wrong: {row}"
            if row["host"] in former_names - w.kept.other_names:
                return f"{key} is listed under a former name: {row}"
    return None


def _wrong_status(w, status):
    [cluster], [fleet] = status["trust_authority"], status["trusted"]
    if "open_enrolment" not in cluster:
        return f"no node has answered in time: {cluster}"
    attested = sum(w.model.may_attest(machine) is True for name in w.config.members
                   if (machine := w.model.machine_of(name)))
    admitted = sum(w.config.admits_tpm(host.tpm) for host in w.config.hosts.values())
    if not attested <= fleet["hosts"].get("attested", 0) <= admitted or sum(fleet["hosts"].values()) != len(
            w.config.members):
        return f"it counts {fleet['hosts']}, but {attested} of {len(w.config.members)} are attested"
    if cluster["open_enrolment"]:
        return f"its settings are wrong: {cluster}"
    if {one["provider"] for one in cluster["key_providers"]} != {"root", *w.config.providers}:
        return f"it has the providers {cluster['key_providers']}"
    return None


def _compare(w, view, problem):
    """Lists may lag for a moment."""
    w.expect(f"{view} is wrong", problem)


def check_lists(w):
    """Compares the routes behind `status`, `host list` and `key list`, which cost less than those."""
    if not w.model.fault:
        _compare(w, "status", lambda: _wrong_status(w, w.get(f"{API}/overview?patience-ms=200")))
        # The console's list may be 30 seconds old, so the command decides if it differs.
        _compare(w, "host list", lambda: _wrong_states(w, w.get(f"{API}/hosts")["hosts"]) and
                 _wrong_states(w, w.look("--json host list").json))
        _compare(w, "key list", lambda: _wrong_entries(w, w.get(f"{AUTHORITY}/kms/keys")["entries"]))


def check_commands(w):
    """Compares the commands themselves, and the report, which reads all audit logs."""
    def wrong_report():
        report = w.look("report --format json").json
        if not report["logs_verified"] and not w.kept.lost_records:
            return f"the logs are not verified: {report['logs']}"
        return _wrong_states(w, report["hosts"]) or _wrong_entries(w, report["keys"], "key")

    if not w.model.fault:
        _compare(w, "status", lambda: _wrong_status(w, w.look("--json status").json))
        _compare(w, "host list", lambda: _wrong_states(w, w.look("--json host list").json))
        _compare(w, "key list", lambda: _wrong_entries(w, w.look("--json key list").json))
        _compare(w, "the report", wrong_report)


def check_processes(w):
    ended = [f"{unit} on {name}" for name in w.model.servers if name not in w.model.fault
             for unit in w.servers.ended_units(name)]
    ended += [f"the agent on {name}" for name in w.running() if w.agents[name].process.poll() is not None]
    if ended:
        raise Violation("a program has ended", ", ".join(ended))
