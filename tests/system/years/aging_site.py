"""Sites of three servers, a laptop and a host whose date can be changed while they run. One kind is set up by
today's programs, and the other is the recording of an earlier release."""

import json
import pathlib
import sys
import tempfile
import unittest

import machines
from release.released_site import ADDRESSES, HOST, SERVERS, ClockedSite, RecordedSite
from released import FAKETIME_SETTINGS, RELEASED, preloaded, recorded_with
from stack import Failed, test_arguments, wait_for

sys.path.append(str(machines.TREE / "tests/released"))
import three_servers  # pylint: disable=wrong-import-position,wrong-import-order,import-error

YEAR_S = 365 * 86400
SKIPPED = DENIED = 77
# The recorded sites have these findings until an administrator acts.
LEFT_BY_UPGRADE = "backup-not-copied,backup-unverified,key-list-open,node-key-in-file,secret-on-server"
DATE_FILE = "etc/faketimerc"


class Aging(ClockedSite):
    """Its programs read the offset of their clock from a file whenever they look at the date."""

    first_offset_s = 0

    def __enter__(self):
        self.first_offset_s = int(getattr(self, "clock", {}).get("FAKETIME", 0))
        libraries = preloaded(self.folder / "before_faketime.so", self.folder)
        self.clock = {**FAKETIME_SETTINGS, "FAKETIME_NO_CACHE": "1",
                      "FAKETIME_TIMESTAMP_FILE": f"/{DATE_FILE}",
                      "LD_PRELOAD": libraries.replace("libfaketime.so", "libfaketimeMT.so")}
        return super().__enter__()

    def renew(self, *names):
        """Destroys these machines, and puts new ones with today's date in their place."""
        for name in names:
            ClockedSite.add(self, name)  # A recorded site would bring the old files back.
        self.set_year(0)

    def set_year(self, years):
        """Sets the date of all machines to so many years after the set-up."""
        for machine in self.machines.values():
            unfinished = machine.root / f"{DATE_FILE}.new"
            unfinished.write_text(f"{self.first_offset_s + int(years * YEAR_S):+d}\n")
            unfinished.rename(machine.root / DATE_FILE)


class AgingRecording(Aging, RecordedSite):
    pass


class SiteTest(unittest.TestCase):
    """Each test starts its own site. `key` is then the host's key named `data`."""

    binaries: pathlib.Path
    site: Aging
    key: str

    def _folder(self):
        return pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="custos-years-")))

    def set_up_machines(self):
        self.site = self.enterContext(Aging(self._folder(), self.binaries))
        three_servers.add_machines(self.site)
        self.site.set_year(0)

    def set_up_new_site(self):
        self.set_up_machines()
        three_servers.follow_first_steps(self.site)
        self.key = self.wait_success(HOST, "custos-host get-key data --format hex")

    def upgrade_recorded_site(self, year=0, servers=SERVERS, release="eaccdbe1"):
        """Starts today's programs on the data of that release, and runs no other command."""
        [data] = (one for one in recorded_with("servers", RELEASED) if release in str(one))
        self.site = self.enterContext(AgingRecording(self._folder(), self.binaries, data))
        for name in ADDRESSES:
            self.site.add(name)
        self.site.set_year(year)
        self.site.systemctl("start", (*servers, HOST))
        self.key = json.loads((data / "manifest.json").read_text())["keys"]["data"]

    def run_on(self, name, script, check=True):
        return self.site.machines[name].run(script, check=check)

    def wait_result(self, name, script, condition):
        """Repeats a script until its result meets the condition, and returns that result."""
        attempts = []

        def holds():
            attempts.append(self.run_on(name, script, check=False))
            return condition(attempts[-1])
        try:
            wait_for(f"`{script}` ends as expected on {name}", holds, 120)
        except Failed as failure:
            raise Failed(f"{failure}\n{attempts[-1].stdout}{attempts[-1].stderr}{self.site.logs()}") from None
        return attempts[-1]

    def wait_success(self, name, script):
        return self.wait_result(name, script, lambda done: done.returncode == 0).stdout

    def assert_denied(self, name, script, reason):
        done = self.run_on(name, script, check=False)
        self.assertEqual(done.returncode, DENIED, done.stdout + done.stderr)
        self.assertIn(reason, done.stderr)


def main():
    """Runs the tests of the main module in a private network, or exits with 77 if none can be made."""
    if not machines.inside():
        if reason := machines.why_not():
            print(f"skipped: {reason}")
            sys.exit(SKIPPED)
        machines.enter()
    SiteTest.binaries = test_arguments().binaries
    unittest.main()
