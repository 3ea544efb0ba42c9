"""Runs one history, from a seed or from a list of steps. runner.py starts this program in namespaces of its
own, with the order as JSON on standard input. It prints the outcome as JSON."""

import collections
import functools
import importlib
import json
import os
import pathlib
import random
import sys
import time
import traceback

import checks
from machines import command
from recorded import check_records
from rig.callers import COORDINATOR_PORT, NODE_PORT
from rig.agents import Agent
from rig.servers import COORDINATOR_LOG
from steps.advice import check_reading_advice, remember_refusal
from steps.people import ADMINISTRATOR, USER, has_right, newest_credential
from steps.registry import STEPS
from steps.rewinding import remember_change
from world import OPERATOR, Unsupported, Violation, World

for module in sorted(pathlib.Path(__file__).parent.glob("steps/[a-z]*.py")):
    importlib.import_module(f"steps.{module.stem}")

OPENING = ("trust_maker", "first_image app", "join m1 web-1 -", "join m2 web-2 -",
           "create_key key-1 m1 disk default")
# An earlier release has bugs that would end the history before its upgrade. These steps avoid them.
BEFORE_UPGRADE = ("upgrade", "create_key", "put_key", "create_group", "quarantine", "release", "revoke",
                  "unrevoke", "create_provider", "rotate", "confirm_primary_keys", "set_owner",
                  "add_servers", "add_administrator", "set_role", "use_key_server", "export")
STEPS_BETWEEN_REPORTS = 100
BY_API = " (api)"  # Such a step calls the API if it can, which costs a fraction of a command.


def chosen_lines(w, seed, count, without):
    """Yields random steps. Each seed leaves some steps out and favours others, so that rare ones meet."""
    dice = random.Random(seed)
    weights = {name: one.weight * dice.choice((1, 1, 2) if one.is_basic else (0, 0, 1, 1, 1, 4))
               for name, one in sorted(STEPS.items())}
    weights.update(dict.fromkeys(without, 0))
    yield from OPENING
    for _ in range(count - len(OPENING)):
        w.is_choosing, choices = True, []
        while not choices:
            [name] = dice.choices(list(weights), list(weights.values()))
            choices = STEPS[name].choices(w) if not w.upgrade or name in BEFORE_UPGRADE else []
        [person] = dice.choices((OPERATOR, ADMINISTRATOR, USER), (88, 8, 4))
        is_shared = STEPS[name].right not in ("", OPERATOR) and newest_credential(w, person)
        yield (" ".join((name, *dice.choice(choices))) + (f" by {person}" if is_shared else "") +
               (BY_API if STEPS[name].right and dice.random() < 0.7 else ""))


def take_step(w, line):
    """Runs a step and all checks. Returns whether it had an effect, or None if it is not possible now."""
    action, _, person = line.removesuffix(BY_API).partition(" by ")
    w.uses_api = line.endswith(BY_API)
    name, *words = action.split()
    one, w.actor, w.answers = STEPS[name], newest_credential(w, person) if person else OPERATOR, []
    if not w.actor or tuple(words) not in one.choices(w):
        return None
    before, open_before = w.config.copy(), checks.open_keys(w)
    is_allowed = has_right(w, w.actor, one.right)
    try:
        has_effect = bool(one.act(w, *words))
    except Unsupported:
        w.transcript.pop()
        return None
    is_numbered = not w.is_earlier and remember_change(w, before, one.right)
    if not is_allowed and (w.config != before or (has_effect and (is_numbered or name.endswith("_key")))):
        raise Violation("a user exceeds their rights", f"{w.actor} with the role {before.people[person]}")
    w.backups.collect(w.servers)
    checks.check_processes(w)
    checks.check_keys(w)
    checks.check_credentials(w)
    checks.check_audit_log(w)
    if one.right:
        checks.check_warnings(w, open_before)
        checks.check_consent(w, before, open_before)
    checks.check_lists(w)
    check_reading_advice(w)
    remember_refusal(w)
    return has_effect


def enter_folder(folder, stock):
    """Makes the working folder in memory, and an /etc/custos on which the agents can mount their own."""
    command("mount", "-t", "tmpfs", "site", folder)
    os.chdir(folder)
    os.makedirs("etc/upper/custos")
    os.mkdir("etc/work")
    os.symlink(stock, "stock")
    command("mount", "-t", "overlay", "-o",
            f"lowerdir=/etc,upperdir={folder}/etc/upper,workdir={folder}/etc/work",
            "overlay", "/etc")


def run(order):
    paths = {name: order[name] and pathlib.Path(order[name])
             for name in ("stock", "binaries", "upgrade", "plug_in")}
    enter_folder(order["folder"], order["stock"])
    w = World(**paths, is_earlier=order["is_earlier"], patience=order["patience"])
    w.check_refusal = functools.partial(checks.check_refusal, w)
    w.servers.clock.update(order["environment"])
    lines, skipped, effects, actions, findings, routes = [], [], collections.Counter(), set(), [], {}

    def collect():
        findings.extend({"kind": one.kind, "detail": one.detail, "lines": list(lines),
                         "transcript": list(w.transcript), "model": repr(w.model)}
                        for one in w.findings[len(findings):])
    try:
        w.set_up()
        for port in (COORDINATOR_PORT, NODE_PORT) if order["lists_routes"] else ():
            routes.update(w.callers[OPERATOR].call("n1", "GET", "/openapi.json", port=port).json["paths"])
        if order["lines"] is None:
            order["lines"] = chosen_lines(w, order["seed"], order["steps"], order["without"])
        for line in order["lines"]:
            lines.append(line)
            if (has_effect := take_step(w, line)) is None:
                skipped.append(lines.pop())
                continue
            effects[line.split()[0]] += has_effect
            if len(lines) % STEPS_BETWEEN_REPORTS == 0:
                checks.check_commands(w)
            if order["lists_routes"]:
                records = list(map(json.loads, w.servers.new_records(COORDINATOR_LOG)))
                check_records(w, records, map(json.loads, w.node_records), pathlib.Path(order["checked"]))
                actions.update(one["action"] for one in records if one["outcome"] == "ok")
            collect()
            if time.time() > order["deadline"] or any(one.kind == order["stop_at"] for one in w.findings):
                break
        checks.check_commands(w)
    except Violation as violation:
        w.findings.append(violation)
    except Exception:  # pylint: disable=broad-except  # The steps so far are needed to reproduce it.
        w.complain("the simulation has failed", traceback.format_exc())
    collect()
    return {"lines": lines, "effects": effects, "findings": findings, "routes": routes,
            "skipped": skipped, "commands": sorted(w.commands), "actions": sorted(actions),
            "logs": w.servers.logs() + "".join(map(Agent.log, w.agents.values())) if findings else ""}


if __name__ == "__main__":
    print(json.dumps(run(json.load(sys.stdin))), flush=True)
