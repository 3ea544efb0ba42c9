#!/usr/bin/env python3
"""The programs in the packages need nothing that RHEL 9 and Ubuntu 22.04 lack, and the SBOM names what they
contain. Run by ctest; --packages is the folder that `./dev package` filled."""

import argparse
import json
import pathlib
import platform
import re
import subprocess
import sys
import tempfile
import unittest

PROGRAMS = ("bin/custos", "bin/custos-node", "bin/custos-coordinator", "bin/custos-host",
            "bin/custos-kubernetes", "bin/custos-transit", "libexec/custos/measured-boot")
LIBRARIES = {"libc.so.6", "libm.so.6", "ld-linux-x86-64.so.2", "ld-linux-aarch64.so.1", "libgcc_s.so.1",
             "libcrypto.so.3", "libssl.so.3", "libcryptsetup.so.12",
             "libtss2-esys.so.0", "libtss2-mu.so.0", "libtss2-rc.so.0", "libtss2-tctildr.so.0"}
VERSIONS_MAX = {"GLIBC": (2, 34), "GCC": (11, 0), "OPENSSL": (3, 0, 0), "CRYPTSETUP": (2, 4)}
HOST_BYTES_MAX = 30_000_000
IN_ALL = {"boost1.81", "bzip2", "cli11", "gcc", "libzstd", "lz4", "rocksdb", "simdjson", "snappy", "zlib"}
LINKED = {"custos": IN_ALL | {"libarchive", "xz-utils", "yaml-cpp"},
          "custos-host": IN_ALL | {"actor-framework", "prometheus-cpp"},
          "custos-node": IN_ALL | {"actor-framework", "jemalloc", "libarchive", "nghttp2", "prometheus-cpp",
                                   "protozero", "xz-utils"}}
# A cross build uses Clang, which leaves symbols of these libraries in the programs too.
LINKED_BY_CLANG = {"custos": {"protozero"}}


def output_of(*command):
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


class Programs(unittest.TestCase):
    packages = None

    @classmethod
    def setUpClass(cls):
        folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="custos-programs-")))
        cls.native = output_of("dpkg", "--print-architecture").strip()
        cls.roots = {}
        for deb in cls.packages.glob("*.deb"):
            architecture = deb.stem.rsplit("_", 1)[1]
            if architecture != "all":
                cls.roots[architecture] = folder / architecture
                output_of("dpkg-deb", "--extract", deb, folder / architecture)
        assert cls.native in cls.roots, f"{cls.packages} has no packages. Run ./dev package"
        cls.programs = [root / "usr" / name for root in cls.roots.values() for name in PROGRAMS]

    def test_they_load_only_libraries_that_every_distribution_has(self):
        for program in self.programs:
            with self.subTest(program):
                dynamic = output_of("readelf", "--dynamic", "--wide", program)
                needed = set(re.findall(r"\(NEEDED\).*\[(.+)\]", dynamic))
                self.assertIn("libcrypto.so.3", needed)
                self.assertEqual(needed - LIBRARIES, set())
                self.assertNotRegex(dynamic, r"\((RPATH|RUNPATH|TEXTREL)\)")

    def test_they_need_no_newer_symbols(self):
        for program in self.programs:
            needs = output_of("readelf", "--version-info", "--wide", program).split("Version needs")[1]
            versions = re.findall(r"Name: (\S+)", needs)
            self.assertIn("OPENSSL_3.0.0", versions)
            for version in versions:
                with self.subTest(program=program, version=version):
                    self.assertRegex(version, rf"^({'|'.join(VERSIONS_MAX)})_[\d.]+$")
                    library, number = version.split("_")
                    self.assertLessEqual(tuple(map(int, number.split("."))), VERSIONS_MAX[library])

    def test_the_cryptsetup_plug_in_needs_only_two_old_libraries(self):
        for root in self.roots.values():
            [plug_in] = root.glob("usr/lib/*-linux-gnu/cryptsetup/libcryptsetup-token-custos-volume.so")
            needs = output_of("readelf", "--version-info", "--wide", plug_in).split("Version needs")[1]
            for library, number in re.findall(r"Name: (\S+)_([\d.]+)", needs):
                self.assertIn(library, ("GLIBC", "CRYPTSETUP"))
                self.assertLessEqual(tuple(map(int, number.split("."))), VERSIONS_MAX[library])

    def test_the_host_is_small_enough_for_an_initramfs(self):
        host = self.roots[self.native] / "usr/bin/custos-host"
        libraries = re.findall(r"(/\S+) \(0x", output_of("ldd", host))
        size = sum(pathlib.Path(file).stat().st_size for file in (host, *libraries))
        print(f"custos-host and its {len(libraries)} libraries have {size / 1e6:.1f} MB")
        if platform.freedesktop_os_release().get("VERSION_CODENAME") != "bookworm":
            self.skipTest("the limit applies to the libraries of Debian 12")
        self.assertLessEqual(size, HOST_BYTES_MAX)

    def test_the_sbom_and_the_licenses_name_what_is_linked_in(self):
        for architecture, root in self.roots.items():
            [file] = self.packages.glob(f"*_{architecture}.spdx.json")
            relations = json.loads(file.read_text())["relationships"]
            for package, expected in LINKED.items():
                with self.subTest(architecture=architecture, package=package):
                    linked = {one["relatedSpdxElement"].removeprefix("SPDXRef-") for one in relations
                              if one["spdxElementId"] == f"SPDXRef-{package}"
                              and one["relationshipType"] == "STATIC_LINK"}
                    more = set() if architecture == self.native else LINKED_BY_CLANG.get(package, set())
                    self.assertEqual(linked, expected | more)
                    licenses = (root / "usr/share/doc" / package / "third-party").iterdir()
                    self.assertEqual({one.name.split(".txt")[0] for one in licenses}, linked)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--packages", type=pathlib.Path, required=True)
    options, rest = parser.parse_known_args()
    Programs.packages = options.packages
    unittest.main(argv=[sys.argv[0], *rest])
