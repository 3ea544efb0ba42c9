#!/usr/bin/env python3
"""Random histories of Custos's commands and cryptsetup's on one volume. After every step, each passphrase
that the user has not removed opens the volume. Run by ctest; --binaries is the folder of the programs, --seed
chooses the first history, and --histories how many follow it."""

import random
import unittest

import root_disk_test
from header_site import QUICK, SmallVolume, WitnessedSite, printed_key
from root_disk_test import PASSPHRASE, REPLACE
from stack import test_arguments

SEED, HISTORIES, STEPS = 1, 3, 40


class History:
    """The methods in WEIGHTS are the steps. They keep track of the keys that must open the volume."""

    WEIGHTS = {"bind": 4, "replace": 4, "unbind": 2, "refresh": 2, "show": 3, "boot": 1,
               "forget_the_record": 1, "add_passphrase": 5, "change_passphrase": 2, "remove_passphrase": 2,
               "change_recovery_key": 3, "remove_slot_of_custos": 4, "reencrypt": 1,
               "change_foreign_token": 2}

    def __init__(self, site, seed):
        self.site, self.random, self.volume = site, random.Random(seed), SmallVolume(site.volumes)
        self.passphrases = [PASSPHRASE]
        self.recovery_key = self.foreign = None  # The recovery key is the last one that the user saw.
        self.steps = []

    def step(self):
        name, = self.random.choices(list(self.WEIGHTS), list(self.WEIGHTS.values()))
        self.steps.append(name)
        getattr(self, name)()
        for passphrase in self.passphrases:
            self.site.assertTrue(self.volume.opens_with(passphrase), f"{passphrase} is lost by {self.steps}")
        self.site.assertEqual(self.volume.token("other"), self.foreign, self.steps)

    def fault(self):
        """Returns a prefix that makes one write fail, or all from one on, for one command in four."""
        when = f"{self.random.randint(1, 45)}{self.random.choice(('', '+'))}"
        if self.random.random() >= 0.25:
            return ()
        self.steps[-1] += f" (write {when} fails)"
        return self.site.failing(self.volume, "write", when)

    def any_passphrase(self):
        return self.random.choice(self.passphrases)

    def new_passphrase(self):
        return f"passphrase of step {len(self.steps)}".encode()

    def bind(self):
        """Without --replace, a recovery key that the user has seen stays, whatever else happens."""
        site, volume = self.site, self.volume
        token = volume.token()
        slot = volume.slot_of(self.recovery_key) if self.recovery_key else None
        worked = slot is not None and (not token or slot == token["recovery"]["slot"])
        done = site.bind(volume, "--yes", key=self.any_passphrase(), before=self.fault())
        if worked:
            site.assertTrue(volume.opens_with(self.recovery_key), self.steps)
        if done.returncode == 0:
            self.recovery_key = printed_key(done) or self.recovery_key
            site.assertTrue(volume.opens_with(site.provider_key(volume)), self.steps)

    def replace(self):
        site, volume, sealed = self.site, self.volume, self.random.random() < 0.5
        done = site.bind(volume, *REPLACE, key=self.any_passphrase(), sealed=sealed, before=self.fault())
        if done.returncode == 0:
            self.recovery_key = None if sealed else printed_key(done)
            for key in (self.recovery_key or site.sealed_key(volume), site.provider_key(volume)):
                site.assertTrue(volume.opens_with(key), self.steps)

    def unbind(self):
        token = self.volume.token()
        is_current = (token and self.recovery_key
                      and self.volume.slot_of(self.recovery_key) == token["recovery"]["slot"])
        self.site.command("unbind-root", self.volume.file, "--yes", before=self.fault())
        if is_current:
            self.site.assertTrue(self.volume.opens_with(self.recovery_key), self.steps)
            if not self.volume.token():
                self.passphrases.append(self.recovery_key)
                self.recovery_key = None

    def keeps_the_binding(self, command):
        site, volume = self.site, self.volume
        worked = volume.token() and volume.opens_with(site.provider_key(volume))
        site.command(command, before=self.fault())
        if worked:
            site.assertTrue(volume.token() and volume.opens_with(site.provider_key(volume)), self.steps)

    def refresh(self):
        self.keeps_the_binding("refresh-root")

    def boot(self):
        self.keeps_the_binding("unlock-root")

    def show(self):
        key = printed_key(self.site.show(self.volume.file, self.fault()))
        if key:
            self.site.assertTrue(self.volume.opens_with(key), self.steps)
            self.recovery_key = None if key in self.passphrases else key

    def forget_the_record(self):
        self.volume.make_released()

    def add_passphrase(self):
        if self.volume.store("luksAddKey", self.new_passphrase(), self.any_passphrase()):
            self.passphrases.append(self.new_passphrase())

    def change(self, old):
        # Without a free slot, cryptsetup overwrites the old one in place, and may itself lose the key.
        if len(self.volume.slots()) < 15 and self.volume.store("luksChangeKey", self.new_passphrase(), old):
            self.passphrases = [*(one for one in self.passphrases if one != old), self.new_passphrase()]

    def change_passphrase(self):
        self.change(self.any_passphrase())

    def change_recovery_key(self):
        if self.recovery_key:
            self.change(self.recovery_key)

    def remove_passphrase(self):
        old = self.any_passphrase()
        if len(self.passphrases) > 1 and self.volume.run("luksRemoveKey", key=old):
            self.passphrases.remove(old)

    def remove_slot_of_custos(self):
        others = sorted(set(map(int, self.volume.slots())) - set(map(self.volume.slot_of, self.passphrases)))
        if others:
            slot = self.random.choice(others)
            self.site.assertTrue(self.volume.run("luksKillSlot", key=self.any_passphrase(), then=(slot,)))

    def reencrypt(self):
        """cryptsetup keeps only the slot whose passphrase it is given."""
        self.volume.remove_tokens("other")
        self.foreign, kept = None, self.any_passphrase()
        if len(self.volume.slots()) < 12:
            options = ("--force-offline-reencrypt", *QUICK, "--key-slot", self.volume.slot_of(kept))
            self.site.assertTrue(self.volume.run("reencrypt", *options, key=kept), self.steps)
            self.passphrases = [kept]

    def change_foreign_token(self):
        self.volume.leave_room(self.random.choice((100, 500, 1000, 3000, 12000)))
        self.foreign = self.volume.token("other")


class Histories(WitnessedSite):
    def test_no_passphrase_is_lost(self):
        for seed in range(SEED, SEED + HISTORIES):
            with self.subTest(seed=seed):
                self.setUp()
                history = History(self, seed)
                for _ in range(STEPS):
                    history.step()


if __name__ == "__main__":
    ARGUMENTS = test_arguments(seed=SEED, histories=HISTORIES)
    root_disk_test.BINARIES, SEED, HISTORIES = ARGUMENTS.binaries, ARGUMENTS.seed, ARGUMENTS.histories
    unittest.main()
