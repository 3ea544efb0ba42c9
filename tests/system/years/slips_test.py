#!/usr/bin/env python3
"""Makes the usual slips while following the guide at a terminal. Each must change nothing, be explained in
the reader's terms, and name a next step, which the test then takes. Run by ctest; --binaries is the folder
of the programs."""

import re

from aging_site import main
from guide_machines import PASSPHRASE, type_at_terminal
from guide_reader import GuideReader
from release.released_site import LAPTOP

FOREIGN = r"(?m)^custos(-host)?: (--|/[a-z_]+(/\d+)?:|secret:)|CUSTOS_|--cert|privilege|set-aside --yes"
CANCELLED = r"\nCancelled\. Nothing has changed\.\n\Z"


class Slips(GuideReader):
    def slip(self, name, line, expected, answer="yes", secret=PASSPHRASE):
        """Types a line that must fail, and returns what the first group of `expected` has matched."""
        code, screen = type_at_terminal(self.site.machines[name], line, secret, answer)
        print(f"{name}# {line[:80]}\n{screen}", flush=True)
        self.assertNotEqual(code, 0, screen)
        self.assertRegex(screen, expected)
        self.assertNotRegex(screen, FOREIGN)
        return re.search(expected, screen).group(re.compile(expected).groups)

    def set_up_servers(self):
        self.assertIn("server list", self.type_line(LAPTOP, "custos help"))
        self.assertIn("--as-image", self.type_line(LAPTOP, "custos help host approve"))
        self.assertRegex(self.type_line(LAPTOP, "custos version"), r"\Acustos \d+\.\d+\.\d+\n\Z")
        self.slip("n1", "custos status", "not logged in.*`custos init NAME`")
        self.slip(LAPTOP, "custos init prod", r"is for a server.*custos-server.*\n\Z")
        self.slip("n1", "custos restore backups", "no such file or folder")
        self.slip("n1", "mkdir backups; custos restore backups", "no backup of a site. Copy both files")
        self.follow("1. Create the site")
        used, login = self.tokens["server"][0], self.tokens["login"][0]
        self.slip("n2", f"custos join {self.tokens['host'][0]}", r"get one from `custos server token`\n\Z")
        self.follow("2. Add two servers")
        self.follow("3. Log in")
        self.wait_three_servers()
        self.slip("ann", f"custos login {login}", r"used up.*Ask for a new one\n\Z")
        self.type_line("n2", self.slip("n2", "custos status", "not logged in. On this server, run `(.+?)`"))
        self.assertIn("belongs to the site already", self.type_line("n2", f"custos join {used}"))
        for line in "custos init prod", "custos init other":
            advice = self.slip("n2", line, "is a server already, so nothing was changed.*? `(.+?)`")
        self.assertIn("custos_server_", self.type_line("n2", advice))
        self.slip(LAPTOP, "custos server remove n3", CANCELLED, "no")
        listed = self.type_line(LAPTOP, self.slip(LAPTOP, "custos server remove n4", "named n4. `(.+?)`"))
        self.assertEqual(re.findall(r"(?m)^(n\d) +up +up", listed), ["n1", "n2", "n3"])

    def add_first_host(self):
        self.slip("web-1", "custos-host bind /dev/vdb", "On a new host, run `custos-host join` first")
        self.follow("4. Let the host join")
        self.slip("web-1", "custos-host bind /dev/vdb", "not approved yet. `custos-host status`")
        self.slip(LAPTOP, "custos host approve web1", "did you mean web-1")
        self.slip(LAPTOP, "custos host approve web-1 --as-image 'web\u00a01'", r'named "web\\u00a01"')
        self.slip(LAPTOP, "custos host approve web-1 --as-image web", CANCELLED, "no")
        self.slip(LAPTOP, "custos host approve web-1 --as-image web", "type the whole word yes", "y")
        self.assertEqual(self.site.custos("image list"), [])
        self.follow("5. Approve the host")
        self.type_line("web-1", self.slip("web-1", "custos-host get-key data", "not shown.*`(.+?)`"))

    def invite(self):
        self.slip(LAPTOP, "custos admin token 'Ann Smith' --role operator", '"Ann Smith" cannot be used')
        self.type_line(LAPTOP, self.slip(LAPTOP, "custos admin remove bob", "nobody named bob.*`(.+?)`"))
        self.slip(LAPTOP, "custos password", "has 5 bytes.*longer", secret="short")
        self.assertIn("ends with a space", type_at_terminal(
            self.site.machines[LAPTOP], "custos password", f"{PASSPHRASE} ")[1])
        link = re.search(r"https://\S+", self.type_line(LAPTOP, "custos admin token ann --role operator"))[0]
        self.assertIn("with the role operator", self.type_line("ann", f"custos login '{link}'"))
        self.slip("ann", "custos backup create", "your role does not allow this. Ask an administrator")

    def add_other_hosts(self):
        self.follow("Add the other hosts", slice(2))
        self.slip("ann", "custos host approve db-1 --as-image db", r"\A.*may not make images")
        advice = self.slip(LAPTOP, "custos host approve db-1", "new model: .*: (custos .+)", "no")
        self.assertIn("with the image db", self.type_line(LAPTOP, advice.replace("NAME", "db")))
        self.assertNotIn("new model", self.type_line(LAPTOP, "custos host approve $(printf 'web-2\\r\\n')"))
        for number, typed in enumerate(("$(cat list)", '"$(cat list)"')):
            self.type_line(LAPTOP, "printf 'web-1 \\r\\nweb-2\\r\\n\\r\\n' > list; "
                                   f"custos host-group create g{number} --hosts {typed}")
            self.assertEqual(self.site.custos(f"host-group get g{number}")["hosts"], ["web-1", "web-2"])

    def shut_out(self):
        self.assertNotIn("Type yes", self.type_line("ann", "custos host quarantine db-1 --reason stolen"))
        self.slip(LAPTOP, "custos host quarantine db-1 --reason carried off", "in quotes")
        self.assertIn("operator is the name of a login. Its role is administrator",
                      self.type_line(LAPTOP, "custos undo"))
        self.slip(LAPTOP, "custos undo 999", "no change of the last 30 days.*`custos undo`")
        self.slip(LAPTOP, f"custos undo {self.site.custos('undo')[0]['number']}", CANCELLED, "no")
        self.type_line(LAPTOP, self.slip(LAPTOP, "custos host approve db-1", "in quarantine.*`(.+?)`"))
        self.wait_success("db-1", "custos-host get-key data --format hex")

    def read_backups(self):
        self.type_line(LAPTOP, "custos backup create --out made")
        self.run_on(LAPTOP, """mkdir renamed converted; cd made
for file in *; do cp $file ../renamed/${file^^}.txt; sed 's/$/\\r/' $file > ../converted/$file; done""")
        secret = re.search(r"the backups:\n\n +(.+)", self.transcript)[1]
        self.slip(LAPTOP, "custos backup rehearse converted", "line ends were converted", secret=secret)
        code, screen = type_at_terminal(self.site.machines[LAPTOP], "custos backup rehearse renamed", secret)
        self.assertEqual((code, "warning" in screen), (0, False), screen)

    def test_no_slip_has_consequences(self):
        self.set_up_servers()
        self.add_first_host()
        self.invite()
        self.add_other_hosts()
        self.shut_out()
        self.read_backups()
        self.site.systemctl("stop", ["n1", "n2"])
        self.wait_result(LAPTOP, "custos server list",
                         lambda done: re.search(r"(?s)n1 +down +unknown.*n3 +\w+ +unknown", done.stdout))


if __name__ == "__main__":
    main()
