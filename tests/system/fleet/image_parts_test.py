#!/usr/bin/env python3
"""The settings, signers and revocation lists of an image: how they are listed, combine and end."""

import struct
import uuid

from servers import FleetTest, first_in, value_of

from administrator import passphrase_file
from joined_site import main

X509 = uuid.UUID("a5c059a1-94e4-4aa7-87b5-ab155c2bf072").bytes_le
SHA256_LIST = uuid.UUID("c1c41626-504c-4092-aca9-41f936934328").bytes_le


def extending(name, more):
    def change(boot):
        wide = name.encode("utf-16-le")
        event = next(e for e in boot.events if e.pcr == 7 and e.data[32:].startswith(wide) and
                     e.data[16] == len(name))
        value = value_of(event) + more
        event.data = event.data[:24] + struct.pack("<Q", len(value)) + wide + value
        event.measure(event.data)
    return change


def signature_list(kind, entry):
    return kind + struct.pack("<III", 44 + len(entry), 0, 16 + len(entry)) + bytes(16) + entry


def revoking(number):
    return extending("dbx", signature_list(SHA256_LIST, bytes([number]) * 32))


def hardened(boot):
    first_in(boot, 1).measure(b"FeatureTME=1")


class ImageParts(FleetTest):
    def setUp(self):
        super().setUp()
        self.first, self.second = self.add("dell", 1), self.add("dell", 2)
        self.approve("dell-1", "--as-image", "web", "--image-version", "1", "--like")

    def trusting(self, name):
        """Returns the change that adds a new certificate to db, and the certificate's file."""
        file = self.folder / f"{name}.der"
        self.stack.run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-keyout",
                       self.folder / "key", "-subj", f"/CN={name}", "-outform", "der", "-out", file)
        return extending("db", signature_list(X509, file.read_bytes())), file

    def listed(self, kind):
        return [one for one in self.stack.custos_json("image", "firmware", "web", "--all")
                if one["kind"] == kind]

    def boots(self, server, *changes):
        server.changes = list(changes)
        return self.comes_back(server)

    def import_version(self, server, version):
        file = self.folder / f"{version}.json"
        self.custos("image", "export", "--host", server.name, "--name", "web", "--image-version", version,
                    "--out", file)
        self.custos("image", "import", file)

    def test_only_an_administrator_approves_a_boot_whose_missing_log_hides_a_withdrawn_part(self):
        self.assertFalse(self.boots(self.second, revoking(1)))
        self.custos("image", "firmware", "web", "--from", "dell-2", "--yes")
        [dbx] = [one for one in self.listed("dbx") if one["approved"]]
        self.custos("image", "firmware", "web", "--withdraw", dbx["id"], "--yes")
        self.assertFalse(self.comes_back(self.second, has_log=False))
        self.assertIn("it passes even with the withdrawn dbx", self.question("dell-2"))
        operator = self.user_with("Custos.ApproveHosts", "TrustedAdmin.ReadTrustedHosts")
        refused = operator("host", "approve", "dell-2", "--yes")
        self.assertEqual(refused.returncode, 77)
        self.assertIn("the dbx that the image has withdrawn", refused.stderr)
        self.assertFalse(self.attests(self.second))
        self.approve_unusual("dell-2")
        self.assertTrue(self.attests(self.second))

    def test_a_shared_signer_is_named_listed_combined_and_withdrawn_for_good(self):
        a, b, export = self.first, self.second, self.folder / "site.yaml"
        signer, _ = self.trusting("Owner")
        self.assertFalse(self.boots(a, signer, hardened))
        question = self.question(a.name, "--like")
        self.approve_unusual(a.name, "--like")
        [shared] = [one for one in self.listed("signers") if one["approved"]]
        self.assertRegex(question, f"signers {shared['id']} .*'Owner'")
        self.assertRegex(self.custos("image", "firmware", "web"),
                         f"{shared['id']} +signers +accepted +approval")
        [firmware] = self.stack.custos_json("image", "firmware", "web")
        self.assertIn(shared, firmware["parts"])

        self.assertFalse(self.boots(a, revoking(1)))
        self.custos("image", "firmware", "web", "--from", a.name, "--yes")
        self.assertTrue(self.boots(b, signer, revoking(1)))
        key = self.create_key(b.name)
        self.custos("export", "-o", export)
        self.assertIn("(dell-2) will lose",
                      self.script("image", "firmware", "web", "--withdraw", shared["id"], "--yes").stderr)
        with_old_token = self.stack.agent(b.name, "get-key", "--ciphertext", key[0], check=False)
        self.assertNotEqual(with_old_token.returncode, 0)
        self.assertRegex(self.custos("audit", "changes"), f"withdrawn_parts: .*signers {shared['id']}")
        self.custos("undo", self.last_change(), "--yes")
        self.assertTrue(self.opens(b.name, key))

        self.custos("image", "firmware", "web", "--withdraw", shared["id"], "--yes")
        self.custos("apply", "-f", export)
        self.assertTrue(self.attests(a))
        self.import_version(a, 2)
        self.assertFalse(self.attests(b))
        self.assertIn("custos image firmware web --from", self.approve(b.name, code=77).stderr)
        self.custos("image", "firmware", "web", "--from", b.name, "--yes")
        self.assertTrue(self.opens(b.name, key))
        self.assertFalse(self.boots(a, signer, hardened, revoking(2)))

    def test_a_deleted_version_takes_its_settings_with_it(self):
        a = self.first
        [old] = self.listed("settings")
        self.assertEqual(old["golden_versions"], ["1"])
        a.install("6.1.0-2")
        self.assertFalse(self.boots(a, hardened))
        self.import_version(a, 2)
        self.assertIn({**old, "versions": ["2", "1"]}, self.listed("settings"))
        self.assertTrue(self.boots(a), "version 2 accepts the former setting while version 1 exists")
        key = self.create_key(a.name)
        self.assertRegex(self.script("image", "delete", "web", "1", "--yes").stderr, "dell-1.* will lose")
        deletion = self.last_change()
        self.assertFalse(self.opens(a.name, key))
        self.assertEqual([one["golden_versions"] for one in self.listed("settings")], [["2"]])

        self.custos("undo", deletion, "--yes")
        self.assertTrue(self.opens(a.name, key))
        self.custos("image", "firmware", "web", "--approve", old["id"], "--yes")
        self.custos("image", "delete", "web", "1", "--yes")
        self.assertTrue(self.opens(a.name, key))

    def test_an_undo_keeps_later_withdrawals_and_the_list_shows_versions_that_differ(self):
        a, b = self.first, self.second
        [dbx] = self.listed("dbx")
        a.install("6.1.0-2")
        self.assertFalse(self.boots(a, revoking(1)))
        self.import_version(a, 2)
        self.custos("image", "delete", "web", "1", "--yes")
        deletion = self.last_change()
        [firmware] = self.listed("firmware")
        self.custos("image", "firmware", "web", "--withdraw", firmware["id"], "--yes")
        self.assertIn("comes back with the withdrawals", self.script("undo", deletion, "--yes").stderr)
        self.assertFalse(self.attests(b))
        self.custos("image", "firmware", "web", "--approve", firmware["id"], "--yes")
        self.assertTrue(self.attests(b))

        self.custos("image", "firmware", "web", "--withdraw", dbx["id"], "--yes")
        withdrawal = self.last_change()
        self.import_version(a, 3)
        self.assertIn("version 3 of web keeps its own copy", self.script("undo", withdrawal, "--yes").stderr)
        self.assertRegex(self.custos("image", "firmware", "web"),
                         dbx["id"] + " +dbx +withdrawn in 3; accepted in 1")

    def test_a_deleted_version_that_an_old_file_brings_back_refuses_withdrawn_firmware(self):
        a, b, export = self.first, self.second, self.folder / "site.yaml"
        self.custos("export", "-o", export)
        b.install("6.1.0-2")
        self.assertFalse(self.boots(b))
        self.import_version(b, 2)
        self.custos("image", "delete", "web", "1", "--yes")
        [firmware] = self.listed("firmware")
        self.custos("image", "firmware", "web", "--withdraw", firmware["id"], "--yes")
        warnings = self.script("apply", "-f", export).stderr
        self.assertFalse(self.attests(a))
        self.assertIn("keeps withdrawn_firmware", warnings)
        change = self.last_change()
        self.custos("apply", "-f", export)
        self.assertEqual(self.last_change(), change)
        self.custos("image", "firmware", "web", "--approve", firmware["id"], "--yes")
        self.assertTrue(self.attests(a))

    def test_an_old_copy_that_lists_one_withdrawal_keeps_a_later_one(self):
        a, b, export, backup = self.first, self.second, self.folder / "site.yaml", self.folder / "backup"
        phrase = ("--passphrase-file", passphrase_file(self.stack))
        [first] = self.listed("firmware")
        b.firmware = 2
        self.assertFalse(self.boots(b))
        self.custos("image", "firmware", "web", "--from", b.name, "--yes")
        [second] = [one for one in self.listed("firmware") if one["id"] != first["id"]]
        self.custos("image", "firmware", "web", "--withdraw", second["id"], "--yes")
        self.custos("export", "-o", export)
        self.custos("backup", "create", "--node", "n1", "--out", backup, *phrase)
        for old, consent in ((("apply", "-f", export), ("--prune", "--yes")),
                             (("backup", "restore-object", backup, "base-images/web", *phrase), ("--yes",))):
            self.custos("image", "firmware", "web", "--withdraw", first["id"], "--yes")
            change, warnings = self.last_change(), self.script(*old).stderr
            self.assertFalse(self.attests(a), old)
            self.assertIn(f"keeps the withdrawal of {first['id']}", warnings)
            self.assertEqual(self.last_change(), change)
            self.custos(*old, *consent)
            self.assertEqual([self.attests(a), self.attests(b)], [True, False], old)

    def test_the_former_dbx_is_shown_when_its_firmware_is_withdrawn(self):
        a, b = self.first, self.second
        [firmware], [dbx] = self.listed("firmware"), self.listed("dbx")
        a.firmware = b.firmware = 2
        self.assertFalse(self.boots(a, revoking(1)))
        self.approve(a.name, "--like")
        self.assertIn(dbx["id"],
                      self.custos("image", "firmware", "web", "--withdraw", firmware["id"], "--yes"))
        self.assertTrue(self.boots(b))
        self.custos("image", "firmware", "web", "--withdraw", dbx["id"], "--yes")
        self.assertEqual([self.attests(a), self.attests(b)], [True, False])
        self.custos("image", "firmware", "web", "--approve", dbx["id"], "--yes")
        self.assertTrue(self.attests(b))
        self.assertIn("lists the ids", self.custos("image", "firmware", "web", "--withdraw", "0" * 12,
                                                   check=False).stderr)

    def test_updates_continue_an_own_approval_and_end_one_by_one(self):
        a, b, export = self.first, self.second, self.folder / "site.yaml"
        (one, one_file), (other, other_file) = self.trusting("One"), self.trusting("Other")
        new_shim = extending("SbatLevel", b"grub,9\n")
        self.assertFalse(self.boots(a, new_shim))
        self.approve_unusual(a.name)
        self.custos("image", "secure-boot", "web", "--certificate", one_file, "--certificate", other_file,
                    "--revocations", "--yes")
        self.assertTrue(self.boots(a, new_shim, one, revoking(1)))
        self.assertTrue(self.boots(b, other))
        self.custos("export", "-o", export)

        [certificate] = [row for row in self.listed("certificate") if row["label"].startswith("One")]
        self.custos("image", "firmware", "web", "--withdraw", certificate["id"], "--yes")
        self.custos("apply", "-f", export)
        self.assertEqual([self.attests(a), self.attests(b)], [False, True])
        self.custos("image", "secure-boot", "web", "--certificate", one_file, "--yes")
        self.assertTrue(self.attests(a))
        self.custos("image", "firmware", "web", "--withdraw", self.listed("dbx-updates")[0]["id"], "--yes")
        self.assertEqual([self.attests(a), self.attests(b)], [False, True])


if __name__ == "__main__":
    main()
