"""The boot files of a machine with GRUB, and the event log that a boot from them leaves."""

import pathlib
import shutil
import struct
import subprocess

from hosts.recorded_log import EV_IPL, OLD_KERNEL, UNIFIED_KERNEL, Boot, Event

EV_APPLICATION = 0x80000003
BOOT = "(hd0,gpt2)/boot"
ESP_SCRIPT = f"search.fs_uuid 0f-1e root\nset prefix={BOOT}/grub\nconfigfile {BOOT}/grub/grub.cfg\n"
CHECKSUM_AT, CERTIFICATES_AT = 152, 232


def small_program(**sections):
    """Returns a PE file with these sections, whose names get a dot in front."""
    out = bytearray(b"MZ".ljust(1024, b"\0"))
    for at, value in ((0x3C, 64), (64, 0x4550), (70, len(sections)), (84, 240), (88, 0x20B), (148, len(out)),
                      (196, 16)):
        struct.pack_into("<I", out, at, value)
    for index, (name, content) in enumerate(sections.items()):
        padded = content + bytes(-len(content) % 16)
        struct.pack_into("<8sIIII", out, 328 + 40 * index, f".{name}".encode(), len(content), 0, len(padded),
                         len(out))
        out += padded
    return bytes(out)


def cpio(folder, files, compressor=None):
    """Returns an archive that GNU cpio has made of `files`, a map from path to text."""
    tree = folder / "tree"
    shutil.rmtree(tree, ignore_errors=True)
    for name, content in files.items():
        (tree / name).parent.mkdir(parents=True, exist_ok=True)
        (tree / name).write_text(content, encoding="utf-8")
    line = f"find . | sort | cpio --quiet --create --format=newc | {compressor or 'cat'}"
    return subprocess.run(["bash", "-o", "pipefail", "-c", line], cwd=tree, capture_output=True,
                          check=True).stdout


class BootFolder:
    def __init__(self, folder: pathlib.Path):
        self.boot, self.esp = folder / "boot", folder / "esp"
        for made in (self.boot / "grub", self.esp / "EFI/debian"):
            made.mkdir(parents=True)
        (self.esp / "EFI/debian/grub.cfg").write_text(ESP_SCRIPT, encoding="utf-8")
        for name in ("shimx64.efi", "grubx64.efi"):
            (self.esp / "EFI/debian" / name).write_bytes(small_program())
        self.version = self.arguments = ""

    def install(self, version, initrd, **kernel_sections):
        (self.boot / f"vmlinuz-{version}").write_bytes(small_program(**kernel_sections))
        (self.boot / f"initrd.img-{version}").write_bytes(initrd)

    def choose(self, version, arguments, comment=""):
        self.version, self.arguments = version, arguments
        (self.boot / "grub/grub.cfg").write_text(
            f"# {comment}\nlinux /boot/vmlinuz-{version} {arguments}\n"
            f"initrd /boot/initrd.img-{version}\nboot\n", encoding="utf-8")

    def switch_to_systemd_boot(self, initrd, arguments):
        """Installs a unified kernel image, and returns the recorded log of an earlier boot with one."""
        for name, content in (
                ("BOOT/BOOTX64.EFI", small_program(sdmagic=b"#### LoaderInfo: systemd-boot 257 ####")),
                ("Linux/debian.efi", small_program(sdmagic=b"#### LoaderInfo: systemd-stub 257 ####",
                                                   linux=b"kernel",
                                                   osrel=b"ID=debian\nPRETTY_NAME=Debian\n",
                                                   cmdline=arguments.encode(), initrd=initrd))):
            (self.esp / "EFI" / name).parent.mkdir()
            (self.esp / "EFI" / name).write_bytes(content)
        boot = Boot(UNIFIED_KERNEL)
        boot.events = [e for e in boot.events if e.pcr != 5]  # There is no loader.conf.
        return boot.log()

    def measured(self):
        """Returns a recorded boot in which these files have replaced everything after the firmware."""
        boot = Boot(OLD_KERNEL)
        banks = boot.events[0].digests
        *loaders, kernel = [e for e in boot.events if e.kind == EV_APPLICATION]
        boot.events = [e for e in boot.events
                       if e.pcr not in (8, 9) and (e.kind != EV_APPLICATION or e in loaders[:2])]
        kernel_file = (self.boot / f"vmlinuz-{self.version}").read_bytes()
        for e in (*loaders, kernel):  # Authenticode leaves out two fields.
            program = kernel_file if e is kernel else small_program()
            e.measure(program[:CHECKSUM_AT] + program[CHECKSUM_AT + 4:CERTIFICATES_AT]
                      + program[CERTIFICATES_AT + 8:])

        def add(pcr, text, content):
            boot.events.append(Event(pcr, EV_IPL, banks, text.encode() + b"\0"))
            boot.events[-1].measure(content)

        def command(text, kind="grub_cmd"):
            add(8, f"{kind}: {text}", text.encode())

        line = f"/boot/vmlinuz-{self.version} {self.arguments}"
        initrd = f"initrd.img-{self.version}"
        add(9, "(hd0,gpt1)/EFI/debian/grub.cfg", ESP_SCRIPT.encode())
        for text in ESP_SCRIPT.splitlines():
            command(text)
        add(9, f"{BOOT}/grub/grub.cfg", (self.boot / "grub/grub.cfg").read_bytes())
        command(f"linux {line}")
        add(9, line.split()[0], kernel_file)
        boot.events.append(kernel)
        command(line, "kernel_cmdline")
        command(f"initrd /boot/{initrd}")
        add(9, f"/boot/{initrd}", (self.boot / initrd).read_bytes())
        command("boot")
        return boot
