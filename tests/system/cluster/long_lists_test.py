#!/usr/bin/env python3
"""More endorsement keys than fit on a page: what a node, the coordinator and `custos` list is complete,
page by page and as a whole. Run by ctest; --binaries says where the programs are."""

import concurrent.futures
import hashlib
import http.client
import json
import pathlib
import shutil
import ssl
import tempfile
import unittest

from stack import Stack, test_arguments

BINARIES = None
KEYS = 5100  # the coordinator and `custos` ask for 5,000 at once
WRITERS = 8
AUTHORITY = "/api/vcenter/trusted-infrastructure/trust-authority-clusters/demo"
KEYS_OF_CONTRACT = f"{AUTHORITY}/attestation/tpm2/endorsement-keys"
KEYS_OF_OURS = "/api/custos/v1/trust-authority-clusters/demo/configuration/endorsement-keys"


def document(number):
    return {"spki_sha256": hashlib.sha256(str(number).encode()).hexdigest()}


class LongLists(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-lists-"))
        cls.stack = Stack(cls.folder / "stack", BINARIES)
        try:
            cls.stack.start_cluster(("n1",))
            cls.keys = {f"host-{i}": document(i) for i in range(KEYS)}
            with concurrent.futures.ThreadPoolExecutor(WRITERS) as pool:
                for done in [pool.submit(cls.write, part) for part in range(WRITERS)]:
                    done.result()
        except BaseException:
            cls.tearDownClass()
            raise

    @classmethod
    def tearDownClass(cls):
        cls.stack.close()
        shutil.rmtree(cls.folder, ignore_errors=True)

    @classmethod
    def connect(cls, port):
        """To a server, as the administrator."""
        admin = cls.stack.admin
        context = ssl.create_default_context(cafile=admin / "trusted.pem")
        context.load_cert_chain(admin / "admin.crt", admin / "admin.key")
        return http.client.HTTPSConnection("127.0.0.1", port, timeout=60, context=context)

    @classmethod
    def write(cls, part):
        node = cls.connect(cls.stack.nodes["n1"]["port"])
        for name in list(cls.keys)[part::WRITERS]:
            node.request("PUT", f"/config/v1/endorsement-keys/{name}", json.dumps(cls.keys[name]))
            answer = node.getresponse()
            text = answer.read()
            assert answer.status == 200, text
        node.close()

    def of_node(self, path):
        return self.stack.node_json("n1", path)

    def of_coordinator(self, path):
        server = self.connect(self.stack.coordinator_port)
        server.request("GET", path)
        answer = server.getresponse()
        text = answer.read()
        server.close()
        self.assertEqual(answer.status, 200, text[:500])
        return json.loads(text)

    def pages(self, ask, path, limit):
        """All there are, until one says that nothing follows."""
        out = [ask(f"{path}?limit={limit}")]
        while "next" in out[-1]:
            self.assertEqual(out[-1]["next"], out[-1]["objects"][-1]["name"])
            out.append(ask(f"{path}?limit={limit}&after={out[-1]['next']}"))
        return out

    def check_pages(self, pages, limit):
        self.assertTrue(all(len(p["objects"]) == limit for p in pages[:-1]))
        listed = [o for p in pages for o in p["objects"]]
        self.assertEqual([o["name"] for o in listed], sorted(self.keys))
        self.assertEqual({o["name"]: o["object"] for o in listed}, self.keys)
        self.assertEqual(len({p["revision"] for p in pages}), 1, "nothing changed meanwhile")

    def test_node(self):
        path = "/config/v1/endorsement-keys"
        self.check_pages(self.pages(self.of_node, path, 700), 700)
        whole = self.of_node(path)
        self.assertNotIn("next", whole)
        self.assertEqual([o["name"] for o in whole["objects"]], sorted(self.keys))
        self.assertEqual(self.stack.get_json("n1", f"{path}?limit=0")[0], 400)

    def test_coordinator(self):
        self.check_pages(self.pages(self.of_coordinator, KEYS_OF_OURS, 1700), 1700)
        self.assertEqual([o["name"] for o in self.of_coordinator(KEYS_OF_OURS)], sorted(self.keys))
        self.assertEqual(self.of_coordinator(KEYS_OF_CONTRACT),
                         [{"name": name, "health": "OK"} for name in sorted(self.keys)])
        one = self.of_coordinator(f"{KEYS_OF_CONTRACT}/host-7")
        self.assertEqual(one["custos_spki_sha256"], self.keys["host-7"]["spki_sha256"])

    def test_command_line(self):
        listed = self.stack.custos_json("trust", "list")["endorsement-keys"]
        self.assertEqual([o["name"] for o in listed], sorted(self.keys))
        file = self.folder / "trust.yaml"
        self.stack.custos("export", "-o", file)
        text = file.read_text()
        self.assertTrue(all(key["spki_sha256"] in text for key in self.keys.values()))
        self.stack.custos("apply", "-f", file, "--dry-run", "--prune")  # ends with 2 at any difference


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    unittest.main()
