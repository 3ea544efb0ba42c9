"""What a verifier spends on evidence in one process, beside the calls of OpenSSL that it cannot do
without."""

import json
import subprocess

from load_client import LoadFailed, alternate, median

from .measurement import Figures, Measurement
from .site import Site
from .table import at_most

NEAR_FLOOR = at_most(1.25)
NEW_LOG = "appraisal of a new boot log of about 100 events, one core"
FIRST_CONTACT = "the same with a new attestation key, and the token"
BENCHMARKS = ("appraise_new_log", "floor_of_appraisal", "grant_new_key", "floor_of_first_grant")


def benchmarks_us(site: Site) -> dict[str, float]:
    done = subprocess.run([site.binaries / "appraisal_bench", "--benchmark_format=json",
                           f"--benchmark_filter=^({'|'.join(BENCHMARKS)})$"], capture_output=True,
                          text=True, check=False)
    if done.returncode != 0:
        raise LoadFailed(f"appraisal_bench: {done.stderr.strip()}")
    found = json.loads(done.stdout)["benchmarks"]
    for one in found:
        if one.get("error_occurred") or one["time_unit"] != "ns":
            raise LoadFailed(f"{one['name']}: {one.get('error_message', 'expected times in ns')}")
    return {one["name"]: float(one["cpu_time"]) / 1e3 for one in found}


def appraisal(site: Site) -> Figures:
    rounds, = alternate(site.rounds, lambda: benchmarks_us(site))
    us = {name: median([found[name] for found in rounds], float) for name in BENCHMARKS}
    yield (NEW_LOG, us["appraise_new_log"] / us["floor_of_appraisal"], f"{us['appraise_new_log']:.0f} µs",
           f"floor {us['floor_of_appraisal']:.0f} µs: its digests and the quote's signature")
    yield (FIRST_CONTACT, us["grant_new_key"] / us["floor_of_first_grant"], f"{us['grant_new_key']:.0f} µs",
           f"floor {us['floor_of_first_grant']:.0f} µs: those, the signatures of the key's certificate "
           "and of the token, and setting up the key")


MEASUREMENTS = (
    Measurement("appraisal", {NEW_LOG: NEAR_FLOOR, FIRST_CONTACT: NEAR_FLOOR}, appraisal),
)
