#!/usr/bin/env python3
"""An export is consistent although a server joins between two of its calls."""

import pathlib
import ssl
import tempfile
import unittest

from stack import Stack, test_arguments
from vcenter.vcenter_import_test import Passing, VCenter

BINARIES = None


class ExportRace(unittest.TestCase):
    def test_a_service_that_is_used_is_also_registered(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="custos-export-")))
        s = Stack(folder, BINARIES)
        self.addCleanup(s.close)
        s.start_cluster(("n1",))
        s.connect_hosts(())
        (folder / "password").write_text("a long enough password")
        s.custos("user", "add", "ann", "--read-only", "--password-file", folder / "password")
        joining = ["n2.example.org:443"]

        class Interrupting(Passing):
            def do_POST(self):  # pylint: disable=invalid-name
                if "/trusted-clusters/" in self.path and joining:
                    s.custos("services", "register", "--service-ca", s.admin / "ca.crt",
                             "--trust-authority-cluster", "demo", "--address", joining.pop())
                    s.custos("services", "use", "--trust-authority-cluster", "demo")
                self.answer()

        proxy = VCenter(folder, s)
        self.addCleanup(proxy.server_close)
        self.addCleanup(proxy.shutdown)
        proxy.RequestHandlerClass = Interrupting
        proxy.socket.context.maximum_version = ssl.TLSVersion.TLSv1_3
        s.run("openssl", "req", "-x509", "-key", folder / "vcenter.key", "-subj", "/CN=proxy", "-addext",
              "subjectAltName=IP:127.0.0.1", "-out", folder / "proxy.crt")
        proxy.socket.context.load_cert_chain(folder / "proxy.crt", folder / "vcenter.key")
        during = s.custos("--coordinator", f"https://127.0.0.1:{proxy.server_port}", "--user", "ann",
                          "--user-password-file", folder / "password", "--ca", folder / "proxy.crt", "export")
        self.assertIn("n2.example.org", during)
        self.assertEqual(during, s.custos("export"))


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    unittest.main()
