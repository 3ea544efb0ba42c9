#!/usr/bin/env python3
"""Every stored change has its audit record, with the person who made it, even after a kill."""

import base64
import contextlib
import http.client
import itertools
import json
import random
import signal
import threading

from small_site import ARGUMENTS, SmallSite, main, send

WRITERS = 3


class Kills(SmallSite):
    numbers = itertools.count()

    def change_until_killed(self, process, port, path, body, dice):
        """Kills a server while several callers make changes, and returns the acknowledged names."""
        acknowledged, enough, count = [], threading.Event(), dice.randrange(1, 8)

        def write(connection):
            with contextlib.suppress(OSError, http.client.HTTPException):
                while send(connection, f"PUT {path}c{(number := next(self.numbers))}", body)[0] < 300:
                    acknowledged.append(f"c{number}")
                    if len(acknowledged) >= count:
                        enough.set()
        writers = [threading.Thread(target=write, args=(self.connect(port),)) for _ in range(WRITERS)]
        for one in writers:
            one.start()
        self.assertTrue(enough.wait(60))
        self.stack.stop(process, signal.SIGKILL)
        for one in writers:
            one.join()
        return set(acknowledged)

    def test_no_stored_change_lacks_its_record(self):
        s, dice, acknowledged, stored = self.stack, random.Random(1), set(), set()
        for _ in range(ARGUMENTS[0].kills // 2):
            acknowledged |= self.change_until_killed("n1", self.node, "/config/v1/host-groups/",
                                                     {"hosts": ["a"]}, dice)
            s.start_node("n1")
            s.wait_voters(("n1",))
            acknowledged |= self.change_until_killed("coordinator", self.coordinator, "/api/custos/v1/roles/",
                                                     {"privileges": ["Custos.ReadInventory"]}, dice)
            s.start_coordinator()
            stored |= {one["name"] for one in s.custos_json("role", "list") if not one["built_in"]}
            self.forget_roles()
        stored |= {one["name"] for one in s.custos_json("host-group", "list")}
        changes = [one for one in s.custos_json("audit", "changes", "--since", "1d")
                   if one["action"] in ("config.put", "role.put")]
        confirmed, recorded = ({one["object"].split("/")[-1] for one in changes if wanted(one)}
                               for wanted in (lambda one: not one["unconfirmed"], lambda one: True))
        self.assertEqual(acknowledged - stored, set())
        self.assertEqual(acknowledged - confirmed, set())
        self.assertEqual(stored - recorded, set())
        self.assertTrue(self.report()["logs_verified"])
        print(f"{ARGUMENTS[0].kills} kills: {len(stored)} stored changes, all with a record, "
              f"{len(stored - confirmed)} of them unconfirmed")

    def forget_roles(self):
        """A coordinator has at most 256 roles."""
        connection = self.connect(self.coordinator)
        for one in self.stack.custos_json("role", "list"):
            if not one["built_in"]:
                self.assertLess(send(connection, f"DELETE /api/custos/v1/roles/{one['name']}")[0], 300)


class Actors(SmallSite):
    def sentences_about(self, text):
        return [one["sentence"] for one in self.report()["changes"] if text in one["sentence"]]

    def test_only_the_coordinator_is_believed_about_a_person_and_a_task(self):
        eve = self.add_person("eve")
        self.add_person("ann")
        tasks = json.loads(self.call(self.coordinator, "GET /api/cis/tasks")[1])
        task = next(name for name, one in tasks.items() if "Administrators" in json.dumps(one))
        for name, headers in (("hidden", {"Custos-Task": task}),
                              ("blamed", {"Custos-On-Behalf-Of": base64.urlsafe_b64encode(b"ann").decode()})):
            status, text = self.call(self.node, f"PUT /config/v1/host-groups/{name}", {"hosts": ["a"]}, eve,
                                     headers)
            self.assertEqual(status, 200, text)
        self.stack.custos("host-group", "create", "plain", "--hosts", "a")
        self.assertEqual(self.sentences_about("host group"), [
            "eve created host group hidden: hosts: a",
            "eve created host group blamed: hosts: a (claiming to act for ann)",
            "admin created host group plain: hosts: a"])
        [plain] = [one for one in self.report()["changes"] if one["object"] == "host-groups/plain"]
        self.assertEqual((plain["who"], plain["actor"]), ("admin", "coordinator"))

    def test_changes_of_one_second_keep_their_order(self):
        connection = self.connect(self.node)
        for number in range(3):
            send(connection, "POST /cluster/v1/tokens", {"life_s": 600, "url": "https://127.0.0.1"})
            send(connection, f"PUT /config/v1/host-groups/g{number}", {"hosts": ["a"]})
        changes = self.stack.custos_json("audit", "changes", "--since", "1d")
        self.assertEqual([one["action"] for one in changes if one["node"]][-6:],
                         ["cluster.token", "config.put"] * 3)

    def test_a_token_has_one_id_from_its_creation_to_its_use(self):
        s = self.stack
        token = s.custos("admin", "token", "cleo", "--role", "operator").strip()
        [listed] = s.custos_json("join-token", "list")
        s.run(s.binaries / "custos", "login", token, env={"XDG_CONFIG_HOME": str(self.folder / "cleo")})
        made, used = self.sentences_about(listed["id"])
        self.assertRegex(made, "^admin created a login token for cleo: role: operator, expires: ")
        self.assertIn("fetched the certificate of cleo: role: operator", used)
        self.assertRegex(self.sentences_about("a certificate for cleo")[0], "key_id: [0-9a-f]{8}")

        s.join("n2", "n1")
        [made] = self.sentences_about("a join token for a node")
        token_id = made.split("token: ")[1].split(",")[0]
        self.assertIn(f"node: n2, token: {token_id}", self.sentences_about("added a node")[0])


if __name__ == "__main__":
    main(kills=200)
