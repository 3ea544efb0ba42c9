#!/usr/bin/env python3
"""Hosts that are virtual machines: templates, snapshots and clones (docs/hosts/guests.md)."""

import shutil
import uuid

from servers import FleetTest

from hosts.recorded_log import Boot, Event
from joined_site import main
from manual_blocks import as_administrator, blocks_of

EV_SEPARATOR, EV_COMPACT_HASH = 0x4, 0xC
(_, APPROVE), = blocks_of("After a return to a snapshot", "hosts/guests.md")


class Guest:
    def __init__(self, name, *changes, recording="first"):
        self.name, self.changes, self.recording = name, list(changes), recording

    def boot(self):
        out = Boot(f"machines/generation-ids/{self.recording}.bin")
        for change in self.changes:
            change(out)
        return out


def acpi_files(boot):
    return [e for e in boot.events if e.pcr == 1 and e.data == b"ACPI DATA"]


def other_acpi_file(number):
    return lambda boot: acpi_files(boot)[number].measure(b"other content")


def without_generation_id(boot):
    boot.events.remove(acpi_files(boot)[3])


def in_pcr_6(text, measured=None):
    def change(boot):
        event = Event(6, EV_COMPACT_HASH, dict(boot.events[-1].digests), text)
        event.measure(measured or text)
        end = next(at for at, e in enumerate(boot.events) if (e.pcr, e.kind) == (6, EV_SEPARATOR))
        boot.events.insert(end, event)
    return change


def uuid_text(number):
    return f"UUID: {uuid.UUID(int=number)}".upper().encode()


def new_firmware(boot):
    [e for e in boot.events if e.pcr == 0][-2].measure(b"an update")


class GuestTest(FleetTest):
    def add_guest(self, guest):
        self.stack.add_host(guest.name, "6.1.0-1")
        self.power_on(guest)
        self.stack.agent(guest.name, "join", self.token("--trust-tpm"), check=False)
        return guest

    def template(self, guest):
        self.add_guest(guest)
        self.approve(guest.name, "--as-image", "web")
        return guest

    def copy_tpm(self, guest, source, target):
        self.power_off(guest)
        shutil.copytree(self.folder / source, self.folder / target, dirs_exist_ok=True)


class Guests(GuestTest):
    def boots(self, guest, *changes):
        guest.changes = list(changes)
        return self.comes_back(guest)

    def test_machines_of_qemu_differ_only_in_their_generation_id(self):
        self.template(Guest("web-1"))
        second = self.add_guest(Guest("web-2", recording="second"))
        self.assertTrue(self.attests(second))
        for number in (0, 1, 2, 4):
            self.assertFalse(self.boots(second, other_acpi_file(number)), number)
        self.assertFalse(self.boots(second, without_generation_id))

    def test_the_tables_of_a_machine_without_a_generation_id_must_match(self):
        guest = self.template(Guest("web-1", without_generation_id))
        self.assertFalse(self.boots(guest, without_generation_id, other_acpi_file(3)))

    def test_machines_of_hyper_v_differ_only_in_their_uuid(self):
        first = self.template(Guest("web-1", in_pcr_6(uuid_text(1))))
        second = self.add_guest(Guest("web-2", in_pcr_6(uuid_text(2))))
        self.assertTrue(self.attests(second))
        for changes in ([in_pcr_6(uuid_text(2), b"code")], [in_pcr_6(uuid_text(2) + b" and code")], [],
                        [in_pcr_6(uuid_text(2)), in_pcr_6(uuid_text(3))]):
            self.assertFalse(self.boots(second, *changes))

        for number, guest in enumerate((first, second), 1):
            self.assertFalse(self.boots(guest, in_pcr_6(uuid_text(number)), new_firmware))
        self.assertIn("web-2", self.question("web-1", "--like"))
        self.approve("web-1", "--like")
        self.assertTrue(self.attests(self.add_guest(Guest("web-3", in_pcr_6(uuid_text(3)), new_firmware))))
        self.assertEqual(len(self.stack.custos_json("image", "firmware", "web")), 2)

    def roll_back(self, guest):
        """Takes a snapshot, boots twice, and returns to the snapshot. The later state is kept, too."""
        state = f"tpm-{guest.name}/state"
        self.copy_tpm(guest, state, "snapshot")
        self.assertTrue(self.comes_back(guest) and self.comes_back(guest))
        self.copy_tpm(guest, "snapshot", state)
        guest.recording = "second"
        self.assertFalse(self.comes_back(guest))

    def test_one_approval_lets_in_a_host_that_has_returned_to_a_snapshot(self):
        guest = self.template(Guest("web-1"))
        key = self.create_key(guest.name)
        for _ in range(2):
            self.roll_back(guest)
            self.assertIn("returned to a snapshot", self.stack.status_of(guest.name)["error"])
            self.assertIn("returned to a snapshot", self.stack.custos_json("host", "list")[0]["why"])
            self.assertIn("approve it by name", self.approve("--all", code=75).stderr)
            self.assertIn("stolen copy", self.question(guest.name))
            self.assertIn("--yes", self.script("host", "approve", guest.name, "--rollback", code=64).stderr)
            self.assertIn("--rollback", self.approve(guest.name, code=64).stderr)
            operator = self.user_with("Custos.ApproveHosts", "TrustedAdmin.ReadTrustedHosts")
            self.assertEqual(operator("host", "approve", guest.name, "--rollback", "--yes").returncode, 77)
            self.assertFalse(self.attests(guest))
            self.assertIn("web-1 is attested", as_administrator(self.stack, APPROVE))
            self.assertTrue(self.opens(guest.name, key))
            self.assertEqual(self.stack.custos_json("host", "list")[0]["state"], "attested")
        self.assertEqual(self.custos("audit", "changes").count("Hosts.approveRollback demo/web-1"), 2)
        self.assertIn("host.approve_rollback", [one.get("action") for one in self.stack.audit_records("n1")])

    def test_a_clone_is_named_once_the_original_attests_again(self):
        s, original, clone = self.stack, self.template(Guest("web-1")), Guest("clone")
        s.add_host(clone.name, "6.1.0-1")
        self.power_off(clone)
        self.copy_tpm(original, "tpm-web-1/state", "tpm-clone/state")
        shutil.copytree(s.hosts["web-1"]["dir"] / "data", s.hosts["clone"]["dir"] / "data")
        self.assertTrue(self.comes_back(original) and self.comes_back(original))
        s.start_tpm(clone.name)
        s.hosts["clone"]["log"].write_bytes(clone.boot().log())
        s.run("tpm2_pcrextend", "-T", s.hosts["clone"]["tcti"], *clone.boot().extensions())
        self.start_agent(clone.name, "web-1")
        self.assertFalse(self.attests(clone))
        self.assertIn("returned to a snapshot", s.status_of("clone")["error"])
        self.assertTrue(self.attests(original))
        self.assertFalse(self.attests(clone))
        self.assertIn("one is a clone", s.status_of("clone")["error"])

        self.power_off(original)
        self.assertIn("shut down for good", self.approve("web-1", "--rollback", code=64).stderr)
        self.approve("web-1", "--rollback", "--trust-tpm")
        self.assertTrue(self.attests(clone))


class GuestsOfThreeServers(GuestTest):
    NODES = ("n1", "n2", "n3")

    def refusals(self, guest, key):
        """Returns for each server whether it refuses the key when it is the only one that runs."""
        s, out = self.stack, []
        for node in self.NODES:
            others = [one for one in self.NODES if one != node]
            for one in others:
                s.stop(one)
            out.append(not self.opens(guest.name, key))
            for one in others:
                s.start_node(one, ready=False)
            s.wait_agreed()
        return out

    def test_all_servers_refuse_what_one_has_refused_and_an_undo_restores_that(self):
        guest = self.template(Guest("web-1"))
        key = self.create_key(guest.name)
        self.copy_tpm(guest, "tpm-web-1/state", "snapshot")
        self.assertTrue(all(self.comes_back(guest) for _ in range(6)))
        self.copy_tpm(guest, "snapshot", "tpm-web-1/state")
        self.assertFalse(self.comes_back(guest))
        self.stack.wait_agreed()
        self.assertEqual(self.refusals(guest, key), [True] * 3)
        self.wait_connected(guest.name)
        self.approve(guest.name, "--rollback")
        self.assertTrue(self.opens(guest.name, key))
        self.custos("undo", self.last_change(), "--yes")
        self.stack.wait_agreed()
        self.assertEqual(self.refusals(guest, key), [True] * 3)

    def test_a_server_that_was_down_follows_the_approval_of_a_rollback(self):
        s, guest = self.stack, self.template(Guest("web-1"))
        key = self.create_key(guest.name)
        for snapshot in ("stolen", "early"):
            self.copy_tpm(guest, "tpm-web-1/state", snapshot)
            self.assertTrue(self.comes_back(guest) and self.comes_back(guest))

        self.assertEqual(self.refusals(guest, key), [False] * 3)
        self.copy_tpm(guest, "early", "tpm-web-1/state")
        s.stop("n3")
        self.assertFalse(self.comes_back(guest))
        self.approve(guest.name, "--rollback")
        self.assertEqual(self.states(), {"web-1": "attested"})
        s.start_node("n3")
        s.wait_agreed()
        self.copy_tpm(guest, "tpm-web-1/state", "approved")
        for state, is_refused in (("stolen", True), ("approved", False)):
            self.copy_tpm(guest, state, "tpm-web-1/state")
            self.comes_back(guest)
            self.assertEqual(self.refusals(guest, key), [is_refused] * 3, state)


if __name__ == "__main__":
    main()
