"""A coordinator's first contact with many simulated hosts: a handshake with each."""

import contextlib
import time

from host_fleet import FleetStack

from .measurement import Figures, Measurement
from .site import Site

HOSTS = 2000
HOSTS_QUICK = 100
ADDED = f"{HOSTS:,} hosts added to a coordinator and contacted for the first time"


def first_contact(site: Site) -> Figures:
    hosts = HOSTS_QUICK if site.quick else HOSTS
    with contextlib.closing(FleetStack(site.folder_for("coordinator"), site.binaries, hosts)) as stack:
        began = time.monotonic()
        stack.add_hosts()
        seconds = time.monotonic() - began
        reached = sum(1 for host in stack.fleet.report().values() if host["requests"])
    if reached != hosts:
        raise RuntimeError(f"{reached:,} of {hosts:,} hosts were contacted")
    yield ADDED, None, f"{seconds:.1f} s, {hosts / seconds:,.0f}/s", ""


MEASUREMENTS = (Measurement("first-contact", {ADDED: None}, first_contact),)
