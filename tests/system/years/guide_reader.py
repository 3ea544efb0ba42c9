"""Someone who types the blocks of the guide at a terminal, with three hosts for the forty."""

import re
from unittest import mock

from aging_site import three_servers
from bound_site import BoundSiteTest
from guide_machines import PASSPHRASE, Host, type_at_terminal
from machines import TREE
from manual_blocks import blocks_of
from release.released_site import LAPTOP, SERVERS, SERVICES, Site

PAGE = "start/first-steps.md"
MODELS = {"web-1": "dell", "web-2": "dell", "db-1": "hpe"}
PLACES = {"the administrator's machine": [LAPTOP], "Ann's machine": ["ann"], "each host": list(MODELS),
          "the other hosts": list(MODELS)[1:]}


class GuideReader(BoundSiteTest):
    def setUp(self):
        self.enterContext(mock.patch.dict(SERVICES, {"ann": (), **dict.fromkeys(MODELS, ("host",))}))
        site = self.make_site()
        site.names.update({"ann": 42, "web-2": 52, "db-1": 53})
        self.site = self.enterContext(site)
        for name in SERVERS:
            self.add_server(name)
        for name in LAPTOP, "ann":
            site.add(name)
        self.hosts = {name: Host(site.add(name), model, serial)
                      for serial, (name, model) in enumerate(MODELS.items(), 1)}
        self.followed, self.tokens, self.sums = [], {}, {}
        self.screen = self.recovery_secret = self.transcript = ""

    def make_site(self):
        return Site(self._folder(), self.binaries)

    def add_server(self, name):
        self.site.add(name)
        three_servers.add_tpm(self.site, name)

    def install(self, name, line):
        """Imitates `apt install`. The machines have the programs and units from the start."""
        if line.endswith(" custos-host"):
            self.run_on(name, f"install -Dt /etc/kernel/postinst.d {TREE}/packaging/hooks/zzz-custos-host")

    def fill_in(self, line):
        def token(found):
            printed = self.tokens[found[1].lower()]
            return printed[0] if found[1] == "HOST" else printed.pop(0)
        line = re.sub("NUMBER", lambda _: re.search(r"(?m)^ *(\d+) .* ann .*web-1", self.screen)[1], line)
        return re.sub("([A-Z]+)-TOKEN", token, line)

    def type_line(self, name, line):
        if line.startswith("apt install --yes custos"):
            self.install(name, line)
            return ""
        if kernel := {"update-initramfs -u -k all": "6.1.0-1", "apt upgrade --yes": "6.1.0-2"}.get(line):
            return self.hosts[name].build_initramfs(kernel)
        line, reboots, _ = line.partition(" && reboot")
        code, screen = type_at_terminal(self.site.machines[name], self.fill_in(line),
                                        self.recovery_secret if "restore" in line else PASSPHRASE)
        if code != int(line.startswith("custos-host join")):
            self.fail(f"{name}# {line}\n{screen}exit code {code}{self.site.logs()}")
        self.transcript += screen
        for kind in ("server", "login", "host"):
            printed = list(dict.fromkeys(re.findall(rf"custos_{kind}_[\w-]+", screen)))
            self.tokens[kind] = printed or self.tokens.get(kind)
        if reboots:
            self.hosts[name].reboot()
        return screen

    def follow(self, heading, blocks=slice(None)):
        """Types these blocks of a section, and returns all that they printed."""
        shown = ""
        for place, commands in blocks_of(heading, PAGE)[blocks]:
            self.followed.append(f"sh\n# on {place}\n{commands}")
            for name in PLACES.get(place, place.split(" and ")):
                for line in commands.splitlines():
                    self.screen = self.type_line(name, line)
                    print(f"{name}# {line}\n{self.screen}", flush=True)
                    shown += self.screen
        self.assertNotRegex(shown, "(?i)endorsement.key|member of|node.key|trusted|principal|standby")
        return shown

    def wait_three_servers(self):
        self.site.wait_answer("coordinator list",
                              lambda answer: [one["votes"] for one in answer["coordinators"]] == [True] * 3)
        self.wait_result(LAPTOP, "custos status", lambda done: "3 of 3" in done.stdout)
