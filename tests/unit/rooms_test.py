#!/usr/bin/env python3
"""The rooms use only what their link lines allow, and each program holds only its own code."""

import argparse
import collections
import functools
import pathlib
import re
import subprocess
import sys
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
PRODUCT = ("actors", "adapters", "cli", "cluster", "messages", "runtime")
Room = collections.namedtuple("Room", "folder uses")


def files_in(*folders):
    return [file.relative_to(ROOT) for folder in folders for file in sorted((ROOT / folder).rglob("*"))
            if file.is_file() and "__pycache__" not in file.parts]


def sources_in(*folders):
    return [file for file in files_in(*folders) if file.suffix in (".cpp", ".hpp", ".py")]


def namespaces_in(text):
    """Returns our namespaces in which a source defines something. Forward declarations do not count, nor do
    descriptions of structs, which Boost needs in the namespace of the struct."""
    parts = re.split(r"^namespace (\w[\w:]*) \{$", text, flags=re.MULTILINE)
    blocks = [(name, body) for name, body in zip(parts[1::2], parts[2::2]) if name.startswith("custos")]
    harmless = (r"(?:class|struct) \w+;|BOOST_DESCRIBE_STRUCT\(.*?\)\)|inline bool keeps_empty\(.*?\n\}"
                r"|//[^\n]*|\}")
    return {name for name, body in blocks if re.sub(harmless, "", body, flags=re.DOTALL).strip()}


@functools.cache
def output_of(*command):
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


class Sources(unittest.TestCase):
    build = None

    def setUp(self):
        lines = (line.split() for line in (self.build / "rooms.txt").read_text().splitlines())
        self.rooms = {name: Room(pathlib.Path(folder), uses) for name, folder, *uses in lines}

    def room_of(self, file):
        around = [name for name, room in self.rooms.items() if room.folder in file.parents]
        return max(around, key=lambda name: len(self.rooms[name].folder.parts), default=None)

    def usable_by(self, name):
        found = [name]
        for room in found:
            found.extend(set(self.rooms[room].uses) - set(found))
        return found

    def test_each_room_has_a_readme(self):
        self.assertEqual([name for name, room in self.rooms.items()
                          if not (ROOT / room.folder / "README.md").exists()], [])

    def test_each_source_is_in_a_room(self):
        self.assertEqual([str(file) for file in sources_in(*PRODUCT)
                          if not self.room_of(file) and not file.name.endswith("_main.cpp")], [])

    def test_a_room_includes_only_the_rooms_that_it_links(self):
        wrong = []
        for file in sources_in(*PRODUCT):
            if room := self.room_of(file):
                usable = self.usable_by(room)
                included = re.findall(r'^#include "(.+)"', (ROOT / file).read_text(), re.MULTILINE)
                wrong += [f"{file} includes {header}" for header in included
                          if self.room_of(pathlib.Path(header)) not in usable]
        self.assertEqual(wrong, [], "\n" + "\n".join(wrong))

    def test_a_folder_has_one_namespace(self):
        found = collections.defaultdict(set)
        for file in sources_in(*PRODUCT):
            found[str(file.parent)] |= namespaces_in((ROOT / file).read_text())
        # A nested namespace, such as `internal`, belongs to the one around it.
        mixed = {folder: names for folder, names in found.items()
                 if names and not all(name.startswith(min(names, key=len)) for name in names)
                 or len(names) > 1 and "custos" in names}
        self.assertEqual(mixed, {})

    def test_the_coordinator_awaits_callbacks_in_one_place(self):
        """Only there does a coroutine return to the actor by itself."""
        self.assertEqual([str(file) for file in sources_in("actors/coordinator")
                          if re.search(r"\bcalled_back\b", (ROOT / file).read_text())],
                         ["actors/coordinator/actor_calls.hpp"])

    def test_no_route_of_the_coordinator_takes_a_lock_or_chooses_a_thread(self):
        routes = [file for file in sources_in("actors/coordinator") if "_route" in file.name]
        self.assertGreater(len(routes), 30)
        pattern = r"mutex|lock_guard|\.actor\.|resume_read|start_on_actor|start_reading"
        self.assertEqual([str(file) for file in routes if re.search(pattern, (ROOT / file).read_text())], [])


class Programs(unittest.TestCase):
    build = None
    # Each pattern matches symbols of one part, and the program beside it must have that part. This proves
    # that the pattern still finds something. The types of messages/ are in every server.
    PARTS = {
        "coordinator": ("custos-coordinator", r"custos::coordinator::"),
        "Raft": ("custos-node", r"custos::raft::"),
        "cluster": ("custos-node", r"custos::cluster::(replica|node_store)"),
        "verifier": ("custos-node", r"custos::attestation::(verifier|image_index|trust_index)"),
        "key service": ("custos-node", r"custos::keyprovider::(gate|key_fast_path)"),
        "KMIP": ("custos-node", r"custos::kmip::(build_request|connection_core|group_core)"),
        "etcd": ("custos-node", r"custos::etcd::|nghttp2_"),
        "agent": ("custos-host", r"custos::host::\w*agent"),
    }

    def symbols_of(self, program):
        return output_of("nm", "--demangle", self.build / "bin" / program)

    def assert_lacks(self, program, *parts):
        for part in parts:
            owner, pattern = self.PARTS[part]
            with self.subTest(part):
                self.assertTrue(re.search(pattern, self.symbols_of(owner)), f"{owner} lacks {pattern}")
                found = [line for line in self.symbols_of(program).splitlines() if re.search(pattern, line)]
                self.assertEqual(found[:3], [])

    def test_the_host_has_no_code_of_the_servers(self):
        self.assert_lacks("custos-host", "coordinator", "Raft", "cluster", "verifier", "key service", "KMIP",
                          "etcd")

    def test_the_node_has_no_code_of_the_others(self):
        self.assert_lacks("custos-node", "coordinator", "agent")

    def test_the_coordinator_has_no_code_of_the_others(self):
        self.assert_lacks("custos-coordinator", "verifier", "key service", "KMIP", "agent")

    def test_the_host_does_not_load_libarchive(self):
        loaded = output_of("ldd", self.build / "bin/custos-host")
        self.assertIn("libcryptsetup", loaded)
        self.assertNotRegex(loaded, "libarchive")
        self.assertIn(" archive_read_new", self.symbols_of("custos"))
        self.assertNotIn(" archive_read_new", self.symbols_of("custos-host"))


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", type=pathlib.Path, required=True, help="the folder of a build")
    options, rest = parser.parse_known_args()
    Sources.build = Programs.build = options.build
    unittest.main(argv=[sys.argv[0], *rest])
