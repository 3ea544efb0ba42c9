#!/usr/bin/env python3
"""What earlier releases stored opens whole: a node, a coordinator, a host with its TPM, ciphertexts,
backups and exported files of every release in tests/data/released/ are opened by today's programs, and
everything that is named in manifest.json is found in them. Run by ctest; --binaries says where the
programs are, --released another folder with releases."""

from __future__ import annotations

import json
import pathlib
import shutil
import tempfile
import unittest
from typing import Any

from ports import free_ports
from released import HELD, HOST, NODE, RELEASED, ReleasedStack, enter_own_network, releases
from stack import Stack, test_arguments

BINARIES = pathlib.Path()
RELEASES: list[pathlib.Path] = []
CONFIGURATION = 78  # exit code: the configuration or data directory is wrong


def missing(then: Any, now: Any, at: str = "") -> list[str]:
    """Where `now` has not what `then` had. More members are fine, more elements are not."""
    if isinstance(then, dict) and isinstance(now, dict):
        return [line for name, value in then.items() for line in
                (missing(value, now[name], f"{at}/{name}") if name in now else [f"{at}/{name}: gone"])]
    if isinstance(then, list) and isinstance(now, list) and len(then) == len(now):
        return [line for i, value in enumerate(then) for line in missing(value, now[i], f"{at}/{i}")]
    if at.endswith("/common_version") and isinstance(now, int) and now > then:
        return []  # A cluster raises its version once all of its nodes are upgraded.
    return [] if then == now else [f"{at}: {now!r}, not {then!r}"]


class Released(unittest.TestCase):
    """One after the other, by name; `data` is set by load_tests."""

    data: pathlib.Path
    folder: pathlib.Path
    stack: ReleasedStack
    held: dict[str, Any]
    phrase: pathlib.Path

    @classmethod
    def setUpClass(cls) -> None:
        cls.folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-released-"))
        cls.addClassCleanup(shutil.rmtree, cls.folder)
        cls.stack = s = ReleasedStack(cls.data, cls.folder / "stack", BINARIES)
        cls.addClassCleanup(s.close)
        s.start_servers()
        # Before anything happens that changes it.
        cls.held = {part: s.custos_json(*HELD[part]) for part in s.manifest["held"]}
        cls.phrase = cls.secret_file("phrase", s.manifest["backup_passphrase"])
        s.start_machine()

    @classmethod
    def secret_file(cls, name: str, secret: str) -> pathlib.Path:
        file = cls.folder / name
        file.write_text(secret + "\n")
        file.chmod(0o600)
        return file

    # ---- node and coordinator -----------------------------------------------------------------

    def test_everything_that_was_held_is_there(self) -> None:
        self.assertEqual(missing(self.stack.manifest["held"], self.held), [])

    def test_exported_configuration_is_what_is_held(self) -> None:
        s = self.stack
        s.custos("apply", "--dry-run", "--file", s.folder / "trust.yaml")  # exit 2: it differs

    def test_user_signs_in(self) -> None:
        user = self.stack.manifest["user"]
        password = self.secret_file("password", user["password"])
        said = self.stack.custos("--output", "json", "user", "list", environment={
            "CUSTOS_CERT": "", "CUSTOS_KEY": "", "CUSTOS_USER": user["name"],
            "CUSTOS_USER_PASSWORD_FILE": str(password)})
        self.assertIn(user["name"], [one["name"] for one in json.loads(said)])

    def test_audit_logs_are_whole_and_go_on(self) -> None:
        s = self.stack
        for log, options in (("node", ("--node", s.nodes[NODE]["url"])),
                             ("coordinator/data", ("--log", "coordinator"))):
            kept = len((self.data / log / "audit" / "audit.jsonl").read_text().splitlines())
            verified = s.custos_json("audit", "verify", *options)
            [verified] = verified.get("logs", [verified])
            self.assertEqual(verified["first"], 1)
            self.assertGreaterEqual(verified["last"], kept)
            s.custos("audit", "verify", self.data / log / "audit" / "audit.jsonl",
                     "--trust", s.admin / "trusted.pem")

    # ---- the host -----------------------------------------------------------------------------

    def test_host_attests_with_the_key_it_had(self) -> None:
        s = self.stack
        s.wait_state(HOST, "attested")
        name = (self.data / "host" / "data" / "ak.tpm.name").read_text().strip()
        self.assertEqual(s.custos_json("host", "verdict", HOST)["ak_name"], name)
        self.assertEqual((s.folder / "host" / "data" / "ak.tpm").read_bytes(),
                         (self.data / "host" / "data" / "ak.tpm").read_bytes())

    def opened(self, ciphertext: pathlib.Path, context: str) -> tuple[int, str]:
        done = self.stack.agent(HOST, "get-key", "--ciphertext", ciphertext, "--context", context,
                                "--format", "hex", check=False)
        return done.returncode, done.stdout.strip()

    def test_ciphertexts_open_to_the_very_keys(self) -> None:
        s = self.stack
        s.wait_state(HOST, "attested")
        for name, kept in s.manifest["keys"].items():
            with self.subTest(name):
                file = s.folder / kept["ciphertext"]
                self.assertEqual(self.opened(file, kept["context"]), (0, kept["key_hex"]))
                status, said = self.opened(file, kept["context"] + " of another")
                self.assertNotEqual(status, 0)
                self.assertEqual(said, "")

    # ---- files --------------------------------------------------------------------------------

    def test_reporting_token_verifies(self) -> None:
        s = self.stack
        s.custos("token", "verify", self.data / "host" / "reporting.jwt",
                 "--audience", "custos-reporting", "--issuer", s.nodes[NODE]["url"])

    def test_image_archives_are_read(self) -> None:
        s = self.stack
        archives = list(s.folder.glob("*.custos-image.tgz"))
        self.assertTrue(archives)
        for archive in archives:
            name, version = archive.name.removesuffix(".custos-image.tgz").rsplit("-", 1)
            s.custos("image", "import", archive)
            self.assertIn((name, version), [(i["name"], i["version"])
                                            for i in s.custos_json("image", "list")])
            s.custos("image", "delete", name)

    def test_backups_are_restored(self) -> None:
        s = self.stack
        for name in ("cluster", "coordinator"):
            file = s.folder / f"{name}.custos-backup"
            s.custos("backup", "inspect", file)
            s.custos("backup", "verify", file, "--passphrase-file", self.phrase)
        s.custos("backup", "show", s.folder / "cluster.custos-backup", "base-images/web",
                 "--passphrase-file", self.phrase)
        (self.folder / "restored").mkdir()
        other = Stack(self.folder / "restored", BINARIES)
        self.addCleanup(other.close)
        other.restore(s.folder / "cluster.custos-backup", self.phrase, s.admin)
        self.assertEqual(other.cluster_status(NODE)["fingerprint"],
                         s.manifest["held"]["status"][NODE]["status"]["fingerprint"])
        shutil.copytree(s.folder / "coordinator", other.folder / "coordinator",
                        ignore=shutil.ignore_patterns("data"))
        other.custos("backup", "restore", s.folder / "coordinator.custos-backup",
                     "--passphrase-file", self.phrase,
                     "--data-dir", other.folder / "coordinator" / "data")
        other.coordinator_port, other.coordinator_ops = free_ports(1), free_ports(1)
        other.start_coordinator()
        self.assertEqual(other.custos_json("inventory", "list"), s.custos_json("inventory", "list"))
        self.assertEqual(other.custos_json("user", "list"), s.custos_json("user", "list"))


class LaterFormat(unittest.TestCase):
    """Data of a release to come is refused, and left as it is."""

    def test_data_of_a_later_format_is_refused_and_stays(self) -> None:
        folder = pathlib.Path(tempfile.mkdtemp(prefix="custos-later-"))
        self.addCleanup(shutil.rmtree, folder)
        s = ReleasedStack(RELEASES[-1], folder / "stack", BINARIES)
        self.addCleanup(s.close)
        known_by = s.folder / "coordinator" / "coordinator-client"
        client = ("--client-ca", s.admin / "ca.crt", "--client-certificate", f"{known_by}.crt",
                  "--client-key", f"{known_by}.key")
        for data, *command in (
                ("node", "custos-node"), ("node", "custos", "cluster", "recover", "--out-dir", folder),
                ("coordinator/data", "custos-coordinator", *client),
                ("coordinator/data", "custos-coordinator", "user", "set-password", "alice"),
                ("host/data", "custos-host")):
            with self.subTest(command):
                where = s.folder / data
                (where / "format").write_text("1000\n")
                before = contents(where)
                done = s.run(BINARIES / command[0], *command[1:], "--data-dir", where, check=False)
                self.assertEqual(done.returncode, CONFIGURATION, done.stderr)
                self.assertIn("has format 1000 of a later release", done.stderr)
                self.assertEqual(contents(where), before)


def contents(folder: pathlib.Path) -> dict[pathlib.Path, tuple[int, bytes]]:
    return {path: (path.stat().st_mtime_ns, path.read_bytes())
            for path in folder.rglob("*") if path.is_file()}


def load_tests(loader: unittest.TestLoader, _tests: object, _pattern: object) -> unittest.TestSuite:
    suite = unittest.TestSuite([loader.loadTestsFromTestCase(LaterFormat)])
    for data in RELEASES:
        suite.addTests(loader.loadTestsFromTestCase(type(data.name, (Released,), {"data": data})))
    return suite


if __name__ == "__main__":
    enter_own_network()
    ARGUMENTS = test_arguments(released=RELEASED)
    BINARIES, RELEASES = ARGUMENTS.binaries, releases(ARGUMENTS.released)
    if not RELEASES:
        raise SystemExit(f"{ARGUMENTS.released}: no release is in there")
    unittest.main()
