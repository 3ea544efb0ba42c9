"""libvirt's hook, which lets an encrypted machine start only if the host gets its keys now.

libvirt waits for the hook with the machine locked, so the hook makes no call to libvirt. The service has
loaded the secrets of defined machines in advance, and confirms that from its own memory.

A machine that libvirt has only just learned of cannot have been prepared: libvirt reads the secrets within
the call that runs the hook. In that case the service loads the keys that the hook has passed to it, and the
hook waits at most HANDOVER_SECONDS_MAX. For a migration or a restore this happens in the hook's first run,
before libvirt locks anything."""

from __future__ import annotations

import signal
import sys

import tpm_state
from agent import EXIT_UNAVAILABLE, Agent, Refused, key_file
from definition import Key, Machine, with_ciphertexts
from handover import Client

HOOK_SECONDS_MAX = 30  # For each key: while no node answers, even a kept key takes seconds.
FILTERS = ("migrate", "restore")  # In these operations, libvirt takes the definition that the hook prints.


class OutOfTime(Exception):
    """Interrupts the hook wherever it waits. It is no Refused, which some callers handle."""


def give_keys(agent: Agent, machine: Machine, operation: str) -> dict[Key, Key]:
    """Opens each key and passes it to the service. Returns replacements for outdated ciphertexts."""
    replacements = {}
    with Client() as service:
        for key in machine.keys():
            signal.alarm(HOOK_SECONDS_MAX)
            with key_file() as value:
                try:
                    agent.open(value, key, machine.device_of(key))
                except Refused:
                    # A saved machine has the ciphertexts of the day on which it was saved.
                    current = service.current(key) if operation == "restore" else key
                    if current == key:
                        raise
                    agent.open(value, current)
                    replacements[key] = current
                service.give(key, value, early=operation in FILTERS)
    return replacements


def handle(agent: Agent, operation: str, xml: str) -> None:
    machine = Machine(xml)
    if not machine.keys():
        return
    try:
        replacements = give_keys(agent, machine, operation)
    except Refused as e:
        raise Refused(f"no key for {machine.name}: {e}", e.exit_code) from e
    if operation not in FILTERS:
        tpm_state.finish(machine)  # `vm encrypt` may have been interrupted before its last step.
    elif machine.keep_tpm_state() or replacements:
        sys.stdout.buffer.write(with_ciphertexts(machine.xml(), replacements).encode())


def run(agent: Agent, operation: str) -> None:
    """Reads the definition from standard input. If it raises, libvirt fails the operation with that text."""
    def give_up(*_: object) -> None:
        raise OutOfTime()

    signal.signal(signal.SIGALRM, give_up)
    signal.alarm(HOOK_SECONDS_MAX)
    try:
        xml = sys.stdin.buffer.read().decode()
        if operation in ("prepare", *FILTERS):
            handle(agent, operation, xml)
    except OutOfTime as e:
        raise Refused(f"a key of the machine did not arrive within {HOOK_SECONDS_MAX} s: check "
                      "`custos-host status`", EXIT_UNAVAILABLE) from e
    finally:
        signal.alarm(0)
