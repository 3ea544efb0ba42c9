"""What packaging/sbom.py says of a small build."""

import hashlib
import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest
import unittest.mock

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3] / "packaging"))
import linked_libraries
import sbom

CONTROL = """Source: thing
Build-Depends: debhelper-compat (= 13),
               g++,
               libheaders-dev,
               libshared-dev (>= 1)

Package: thing
Build-Depends: of-no-interest
"""
BUILDINFO = """Format: 1.0
Installed-Build-Depends:
 g++ (= 4:12.2.0-3),
 libheaders-dev (= 2.1+ds-1),
 libshared-dev (= 1.5-1),
 libshared1 (= 1.5-1),
 libstdc++6 (= 12.2.0-14+deb12u1),
 unused (= 1)
Environment:
 LANG="C.UTF-8"
"""
CHANGES = """Format: 1.8
Date: Tue, 22 Dec 2026 01:00:00 +0100
Version: 0.1.0
Distribution: bookworm
Checksums-Sha256:
 00 1 thing-server_0.1.0_all.deb
 00 1 thing_0.1.0_all.deb
 00 1 thing_0.1.0_amd64.buildinfo
"""
DEPENDS = {"thing": "libshared1-abi2 (>= 1), libstdc++6 (>= 12)",
           "thing-server": "thing (= 0.1.0), sysusers | systemd"}


class Build(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)
        for name, depends in DEPENDS.items():
            control = self.folder / name / "DEBIAN" / "control"
            control.parent.mkdir(parents=True)
            linked = "Static-Built-Using: gcc (= 16.2.0), headers (= 2.1+ds-1)\n" if name == "thing" else ""
            control.write_text(f"Package: {name}\nVersion: 0.1.0\nArchitecture: all\n{linked}"
                               f"Maintainer: Us <us@thing.example>\nDepends: {depends}\nDescription: thing\n")
            subprocess.run(["dpkg-deb", "--root-owner-group", "--build", self.folder / name, self.folder],
                           check=True, stdout=subprocess.DEVNULL)
        (self.folder / "thing_0.1.0_amd64.buildinfo").write_text(BUILDINFO)
        (self.folder / "thing_0.1.0_amd64.changes").write_text(CHANGES)

    def written(self, **environment):
        others = {name: value for name, value in os.environ.items() if name != "SOURCE_DATE_EPOCH"}
        with unittest.mock.patch.dict(os.environ, others | environment, clear=True):
            file = sbom.write(self.folder, CONTROL)
        self.assertEqual(file, self.folder / "thing_0.1.0_amd64.spdx.json")
        return json.loads(file.read_text())

    def test_relations(self):
        told = {(one["spdxElementId"].removeprefix("SPDXRef-"), one["relationshipType"],
                 one["relatedSpdxElement"].removeprefix("SPDXRef-"))
                for one in self.written()["relationships"]}
        self.assertEqual(told, {
            ("thing", "DEPENDS_ON", "libshared1"),  # whose ABI the virtual package names
            ("thing", "DEPENDS_ON", "libstdcplusplus6"),
            ("thing-server", "DEPENDS_ON", "thing"),
            ("thing-server", "DEPENDS_ON", "sysusers"),
            *(("DOCUMENT", "DESCRIBES", one) for one in DEPENDS),
            ("thing", "STATIC_LINK", "gcc"),
            ("thing", "STATIC_LINK", "headers"),
            *(("libheaders-dev", "BUILD_DEPENDENCY_OF", one) for one in DEPENDS),
            *(("libshared-dev", "BUILD_DEPENDENCY_OF", one) for one in DEPENDS),
            *(("gplusplus", "BUILD_TOOL_OF", one) for one in DEPENDS)})

    def test_packages(self):
        content = self.written()
        packages = {one["name"]: one for one in content["packages"]}
        self.assertEqual(set(packages), {*DEPENDS, "g++", "libheaders-dev", "libshared-dev", "libshared1",
                                         "libstdc++6", "sysusers", "headers", "gcc"})
        self.assertEqual(packages["gcc"]["externalRefs"][0]["referenceLocator"], "pkg:generic/gcc@16.2.0")
        self.assertEqual(packages["headers"]["externalRefs"][0]["referenceLocator"],
                         "pkg:deb/debian/headers@2.1%2Bds-1?arch=source&distro=bookworm")
        references = [one["SPDXID"] for one in content["packages"]]
        self.assertEqual(len(set(references)), len(references))
        for one in references:
            self.assertRegex(one, r"^SPDXRef-[A-Za-z0-9.-]+$")
        for one in content["relationships"]:
            self.assertLessEqual({one["spdxElementId"], one["relatedSpdxElement"]},
                                 {"SPDXRef-DOCUMENT", *references})
        deb = (self.folder / "thing_0.1.0_all.deb").read_bytes()
        self.assertEqual(packages["thing"]["checksums"],
                         [{"algorithm": "SHA256", "checksumValue": hashlib.sha256(deb).hexdigest()}])
        self.assertEqual(packages["thing"]["licenseDeclared"], "Apache-2.0")
        self.assertEqual(packages["libstdc++6"]["licenseDeclared"], "NOASSERTION")
        self.assertEqual(packages["libstdc++6"]["versionInfo"], "12.2.0-14+deb12u1")
        self.assertEqual(packages["libstdc++6"]["externalRefs"][0]["referenceLocator"],
                         "pkg:deb/debian/libstdc%2B%2B6@12.2.0-14%2Bdeb12u1?distro=bookworm")
        self.assertNotIn("versionInfo", packages["sysusers"])  # nobody knows which one

    def test_what_is_compiled_into_the_console(self):
        root = self.folder / "thing-server"
        (root / "console").mkdir()
        (root / "console" / "index.html").touch()
        subprocess.run(["dpkg-deb", "--build", root, self.folder], check=True, stdout=subprocess.DEVNULL)
        content = self.written()
        of_npm = [one for one in content["packages"] if "pkg:npm/" in str(one["externalRefs"])]
        self.assertEqual([(one["name"], one["licenseDeclared"]) for one in of_npm],
                         [("preact", "MIT"), ("uqr", "MIT")])
        self.assertIn(sbom.relation("SPDXRef-thing-server", "STATIC_LINK", "SPDXRef-preact"),
                      content["relationships"])

    def test_the_same_build_gives_the_same(self):
        first = self.written()
        self.assertEqual(first["creationInfo"]["created"], "2026-12-22T00:00:00Z")
        self.assertEqual(self.written(), first)
        later = self.written(SOURCE_DATE_EPOCH="1797897601")
        self.assertEqual(later["creationInfo"]["created"], "2026-12-22T00:00:01Z")
        self.assertNotEqual(later["documentNamespace"], first["documentNamespace"])
        self.assertTrue(re.fullmatch(r"https://[^#\s]+", first["documentNamespace"]))

    def test_a_new_library_cannot_be_forgotten(self):
        self.assertEqual(linked_libraries.unknown_libraries(CONTROL), ["libheaders-dev", "libshared-dev"])
        self.assertEqual(linked_libraries.unknown_libraries(sbom.CONTROL.read_text()), [])

    def test_two_builds_are_refused(self):
        (self.folder / "thing_0.2.0_amd64.changes").write_text(CHANGES)
        with self.assertRaisesRegex(SystemExit, "2 .changes files, expected one"):
            self.written()


if __name__ == "__main__":
    unittest.main()
