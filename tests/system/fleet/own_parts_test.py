#!/usr/bin/env python3
"""A host may have its own boot options, SMBIOS table and partitions, and must not pass anything else off as
one of them. The logs are judged offline, as if a TPM had quoted them."""

import copy
import json
import pathlib
import subprocess
import tempfile
import unittest

from servers import (EV_ACTION, EV_BOOT_VARIABLE, EV_GPT, EV_TABLE_OF_DEVICES, EV_VARIABLE, MODELS, SHA256,
                     Server, recorded, value_of, variable)

from hosts.recorded_log import Event
from stack import test_arguments


def event(pcr, kind, data, measured):
    out = Event(pcr, kind, {SHA256: b""}, data)
    out.measure(measured)
    return out


def boot_variable(name, value):
    """Returns the event of firmware that hashes only the value."""
    return event(1, EV_BOOT_VARIABLE, variable(name, value), value)


def boot_order_of(boot):
    """Returns the position of BootOrder, its value, and the value of the first boot option."""
    at = next(at for at, e in enumerate(boot.events) if e.kind == EV_BOOT_VARIABLE)
    return at, value_of(boot.events[at]), value_of(boot.events[at + 1])


def disguises(pcr, measured):
    """Returns events with this measurement that claim to be the host's own."""
    return [event(pcr, kind, data, measured) for kind, data in (
        (EV_BOOT_VARIABLE, variable("BootOrder", measured)),
        (EV_BOOT_VARIABLE, variable("Boot0099", measured)),
        (EV_TABLE_OF_DEVICES, measured), (EV_GPT, measured), (EV_GPT, b"EFI PART"))]


class OwnParts(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="custos-parts-")))
        self.log, self.image = self.folder / "boot.bin", self.folder / "image.json"

    def custos(self, boot, *arguments):
        self.log.write_bytes(boot.log())
        return subprocess.run([BINARIES / "custos", "--json", "image", *arguments, "--event-log", self.log],
                              capture_output=True, text=True, check=False)

    def export(self, boot, *options):
        done = self.custos(boot, "export", "--name", "x", "--out", self.image, *options)
        self.assertEqual(done.returncode, 0, done.stderr)

    def matches(self, boot):
        return json.loads(self.custos(boot, "explain", self.image).stdout)["matches"]

    def twin(self, model):
        """Exports one server, and returns the boot of another that has the same files."""
        server = Server(self.folder, model, 1)
        self.export(server.boot())
        server.serial, server.name = 2, "twin"
        self.assertTrue(self.matches(server.boot()))
        return server.boot()

    def test_no_other_measurement_passes_as_the_hosts_own_at_any_position(self):
        for model in MODELS:
            boot = self.twin(model)
            for at, real in [(at, e) for at, e in enumerate(boot.events) if e.pcr in (1, 5)]:
                for false in disguises(real.pcr, b"Entering ROM Based Setup"):
                    changed = copy.copy(boot)
                    changed.events = [*boot.events[:at], false, *boot.events[at:]]
                    self.assertFalse(self.matches(changed), (model, at, false))

    def test_a_changed_setting_cannot_be_disguised_and_then_measured_again(self):
        for model in "dell", "smc":
            boot = self.twin(model)
            at, real = [(at, e) for at,
                        e in enumerate(boot.events) if (e.pcr, e.kind) == (1, EV_VARIABLE)][-1]
            for false in disguises(1, variable("AuditMode", b"\1")):
                for appended in [], [real]:
                    changed = copy.copy(boot)
                    changed.events = [*boot.events[:at], false, *boot.events[at + 1:], *appended]
                    self.assertFalse(self.matches(changed), (model, false))

    def test_a_boot_option_brings_no_arguments(self):
        boot = self.twin("hpe")
        at, order, option = boot_order_of(boot)
        for arguments in "", "init=/bin/sh":
            changed = copy.copy(boot)
            changed.events = [*boot.events[:at], boot_variable("BootOrder", b"\x99\0" + order),
                              boot_variable("Boot0099", option + arguments.encode("utf-16-le")),
                              *boot.events[at + 1:]]
            self.assertEqual(self.matches(changed), not arguments)

    def test_a_boot_order_must_list_the_options_that_follow_it(self):
        boot = self.twin("hpe")
        at, order, _ = boot_order_of(boot)
        for value, is_own in ((b"\x99\0" + order + b"\x98\0", True), (order[2:], False),
                              (order[2:] + order[:2], False), (order + b"\0", False)):
            boot.events[at] = boot_variable("BootOrder", value)
            self.assertEqual(self.matches(boot), is_own, value)

    def test_an_action_does_not_pass_as_a_boot_order_that_lists_the_options(self):
        boot = self.twin("dell")
        at, _, option = boot_order_of(boot)
        rest = [e for e in boot.events[at:] if e.kind != EV_BOOT_VARIABLE]
        for value, is_own in (b"E\0", True), (b"En", False), (b"Entering ROM Based Setup", False):
            name = f"Boot{int.from_bytes(value[:2], 'little'):04X}"
            boot.events[at:] = [boot_variable("BootOrder", value), boot_variable(name, option), *rest]
            self.assertEqual(self.matches(boot), is_own, value)

    def test_a_text_with_the_signature_of_a_partition_table_does_not_pass(self):
        boot, text = self.twin("hpe"), b"EFI PART\neditor yes\n"
        at, table = next((at, e) for at, e in enumerate(boot.events) if e.kind == EV_GPT)
        for data, is_own in (table.data, True), (text, False), (table.data + text, False):
            changed = copy.copy(boot)
            changed.events = [*boot.events[:at], event(5, EV_GPT, data, data), *boot.events[at:]]
            self.assertEqual(self.matches(changed), is_own, data)

    def test_boot_options_count_if_nothing_else_shows_the_arguments(self):
        server = Server(self.folder, "hpe", 1)
        golden = server.boot()
        server.serial = 2
        for options in ("--pcrs", "0-7"), ("--no-rule",):
            self.export(golden, *options)
            self.assertFalse(self.matches(server.boot()))

    def test_pcrs_12_and_13_must_stay_empty_and_an_earlier_image_keeps_its_meaning(self):
        boot = self.twin("smc")
        with_arguments = copy.deepcopy(boot)
        with_arguments.events.append(event(12, EV_ACTION, b"single", b"single"))
        self.assertFalse(self.matches(with_arguments))
        with_extension = copy.deepcopy(boot)
        with_extension.events.append(event(13, EV_ACTION, b"tools.raw", b"tools.raw"))
        self.assertFalse(self.matches(with_extension))
        image = json.loads(self.image.read_text())
        del image["own_firmware"]
        self.image.write_text(json.dumps(image))
        self.assertFalse(self.matches(boot))

    def test_two_recorded_boots_of_one_server_differ_only_in_smbios(self):
        for options, is_accepted in ((), True), (("--no-rule",), False):
            self.export(recorded("supermicro-ri1104-a"), "--pcrs", "0-3", *options)
            self.assertEqual(self.matches(recorded("supermicro-ri1104-b")), is_accepted)


if __name__ == "__main__":
    BINARIES = test_arguments().binaries
    unittest.main()
