"""Gives up the keys of machines that have left this host. The nodes accept that only once another host has
opened the key, because an undefined machine may be defined again. The report is therefore repeated."""

from __future__ import annotations

from agent import Agent, Refused
from definition import Key
from display import log

MACHINES_MAX = 256
REPORTS_MAX = 30 * 24  # The service reports once an hour.


class Departures:
    def __init__(self, agent: Agent) -> None:
        self.agent = agent
        self.known: dict[str, list[Key]] = {}  # by the machine's UUID
        self.gone: dict[str, tuple[list[Key], int]] = {}  # with the number of reports that are left

    def see(self, machines: dict[str, list[Key]], defined: set[str]) -> None:
        """Takes the encrypted machines and the UUIDs of all, and reports those that have just left."""
        left = {uuid: keys for uuid, keys in self.known.items() if uuid not in defined}
        left.update({uuid: keys for uuid, keys in machines.items() if uuid not in defined})
        self.known = {uuid: keys for uuid, keys in machines.items() if uuid in defined}
        waiting = [(uuid, one) for uuid, one in self.gone.items() if uuid not in defined]
        waiting += [(uuid, (keys, REPORTS_MAX)) for uuid, keys in left.items()]
        self.gone = dict(waiting[-MACHINES_MAX:])
        for uuid in left.keys() & self.gone.keys():
            self.report(uuid)

    def report_all(self) -> None:
        for uuid in list(self.gone):
            self.report(uuid)

    def report(self, uuid: str) -> None:
        keys, left = self.gone.pop(uuid)
        # A clone that is still here has the same keys.
        in_use = {key.context for others in self.known.values() for key in others}
        try:
            for key in (key for key in keys if key.context not in in_use):
                self.agent.give_up(key)
        except (Refused, OSError) as e:
            log(f"the register may still list the machine {uuid} for this host: {e}")
            if isinstance(e, Refused) and e.is_lasting:
                return
        if left > 1:
            self.gone[uuid] = (keys, left - 1)
