#!/usr/bin/env python3
"""Compares the routes that need no administrator with the manual's list, and floods each as a stranger. Run
by ctest; --binaries is the folder of the programs."""

import http.client
import json
import pathlib
import re
import ssl

from joined_site import JoinedSiteTest, main

MANUAL = pathlib.Path(__file__).parents[3] / "docs/reference/open-routes.md"
FLOOD, RECORDS_OF_A_STRANGER, RECORDS_OF_A_HOST = 40, 10, 200


class OpenRoutes(JoinedSiteTest):

    def connect(self, port, *identity):
        context = ssl.create_default_context(cafile=self.stack.admin / "trusted.pem")
        if identity:
            context.load_cert_chain(*identity)
        connection = http.client.HTTPSConnection("127.0.0.1", port, context=context, timeout=60)
        self.addCleanup(connection.close)
        return connection

    @staticmethod
    def call(connection, method, path):
        connection.request(method, re.sub(r"{\w+}", "web-1", path), None if method == "GET" else "{}")
        answer = connection.getresponse()
        return answer.status, answer.read()

    def records(self, words=""):
        self.custos("audit", "changes")  # This waits for the records that are being written.
        return sum(words in line for log in self.folder.glob("**/audit/audit.jsonl")
                   for line in log.read_text().splitlines())

    def test_each_open_route_has_a_stated_budget_and_effect(self):
        manual = MANUAL.read_text()
        stated = set()
        for routes, effect, budgets in re.findall(r"^\| (`[A-Z].*?) \| .+? \| (.+?) \| (.+?) \|$", manual,
                                                  re.MULTILINE):
            self.assertTrue(effect.strip())
            for budget in budgets.split(", "):
                self.assertIn(f"- *{budget}:*", manual)
            stated.update(re.findall(r"`(\w+) (\S+)`", routes))
        found, before = set(), self.custos("export")
        for port in self.stack.nodes["n1"]["port"], self.stack.coordinator_port:
            connection = self.connect(port)
            described = json.loads(self.call(connection, "GET", "/openapi.json")[1])
            for path, methods in described["paths"].items():
                for method, operation in methods.items():
                    route = method.upper(), path
                    if operation["x-custos-access"] != "open":
                        self.assertIn(self.call(connection, *route)[0], (401, 403), route)
                        continue
                    found.add(route)
                    records = self.records()
                    for _ in range(FLOOD):
                        self.call(connection, *route)
                    self.assertLess(self.records() - records, 3 * RECORDS_OF_A_STRANGER, route)
        self.assertEqual(found, stated)
        self.assertEqual(self.custos("export"), before)

    def test_a_member_cannot_fill_the_log(self):
        data, key = self.stack.hosts["web-1"]["dir"] / "data", self.folder / "host.pem"
        self.stack.run("openssl", "pkey", "-inform", "der", "-in", data / "host.key", "-out", key)
        connection = self.connect(self.stack.coordinator_port, data / "host.crt", key)
        for _ in range(3 * RECORDS_OF_A_HOST):
            answer = self.call(connection, "POST", "/api/custos/v1/hosts/web-1/configuration")
            self.assertEqual(answer[0], 201)
        self.assertLess(self.records("Hosts.configure"), 2 * RECORDS_OF_A_HOST + RECORDS_OF_A_STRANGER)


if __name__ == "__main__":
    main()
