#!/usr/bin/env python3
"""Approves hosts whose boot log is incomplete, whose TPM no CA vouches for, or whose boot stands out."""

import shutil

from joined_site import KERNEL, JoinedSiteTest, main, named


class OddHosts(JoinedSiteTest):
    def approve_as(self, image, code=0, is_unusual=False):
        self.start_agent("web-1")
        self.stack.wait_state("web-1", "failed")
        self.wait_connected("web-1")
        boot = named(self.stack, "web-1", "--as-image", image) if is_unusual else ()
        return self.script("host", "approve", "web-1", "--as-image", image, *boot, "--yes", code=code).stderr

    def boot_with_unlogged(self, pcr):
        s = self.stack
        s.stop("web-1")
        s.boot("web-1", KERNEL)
        s.run("tpm2_pcrextend", "-T", s.hosts["web-1"]["tcti"], f"{pcr}:sha256={'5a' * 32}")

    def replace_mainboard(self):
        s = self.stack
        s.stop("web-1")
        s.stop("tpm-web-1")
        shutil.rmtree(s.hosts["web-1"]["tpm_dir"])
        s.boot("web-1", KERNEL)
        self.assertIn("custos host replace-tpm web-1", self.approve_as("web", code=1))

    def test_values_stand_in_for_the_firmware_but_not_for_a_false_log_of_software(self):
        self.boot_with_unlogged(0)
        self.assertIn("does not explain PCR 0", self.approve_as("odd", is_unusual=True))
        self.boot_with_unlogged(4)
        self.assertIn("no image was imported", self.approve_as("false", code=1))
        self.stack.hosts["web-1"]["log"].write_bytes(b"")
        self.assertIn("is empty", self.approve_as("silent", is_unusual=True))

    def test_a_new_tpm_is_listed_only_if_the_former_one_was(self):
        s, key = self.stack, self.create_key("web-1")
        self.custos("trust", "remove", "tpm-maker", "--yes")
        self.approve_as("web")
        self.replace_mainboard()
        self.assertIn("also trusts", self.script("host", "replace-tpm", "web-1", "--yes").stderr)
        self.assertTrue(self.opens("web-1", key))

        for one in s.custos_json("trust", "list")["endorsement-keys"]:
            self.custos("trust", "remove", one["name"], "--kind", "ek", "--yes")
        self.replace_mainboard()
        self.script("host", "replace-tpm", "web-1", "--yes", code=1)
        for form in "der", "tpmt", "tss":
            s.run("tpm2_readpublic", "-T", s.hosts["web-1"]["tcti"], "-c", "0x81010001", "-f", form,
                  "-o", self.folder / form)
            self.custos("trust", "add-ek", form, "--file", self.folder / form)
            self.custos("host", "replace-tpm", "web-1", "--yes")
            self.custos("trust", "remove", form, "--kind", "ek", "--yes")

    def test_the_question_groups_equal_boots_and_marks_the_other(self):
        for host, kernel in ("a", "6.1.0-2"), ("b", "6.1.0-2"), ("c", "6.1.0-3"):
            self.join(host)
            self.reboot(host, kernel, "failed")
        self.assertRegex(self.person(b"no", "host", "approve", "--all").stdout,
                         r"c \(no other host.*\s+changed: +kernel 6.1.0-1 -> 6.1.0-3.*"
                         r"\s+unchanged: .*\s+a, b\s+changed")
        self.assertIn("`custos host approve a`", self.script(
            "host", "approve", "a", "--as-image", "web", "--image-version", "12.8", "--yes", code=1).stderr)


if __name__ == "__main__":
    main()
