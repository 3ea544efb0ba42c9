"""Makes an .rpm file with the content of a .deb file."""

import pathlib
import re
import tempfile

from debs import MACHINES, Failed, File, Package, run, write

HERE = pathlib.Path(__file__).resolve().parent
SYSUSERS = "Requires(post): /usr/bin/systemd-sysusers"
# rpmbuild finds the libraries and interpreters. These are the other needs, with the names that they have in
# Red Hat's distributions. tpm2-tss loads its TCTI by name.
RELATIONS: dict[str, list[str]] = {
    "custos": ["Recommends: python3"],
    "custos-node": [SYSUSERS, "Recommends: /usr/bin/gpgv"],
    "custos-coordinator": [SYSUSERS, "Recommends: custos"],
    "custos-server": [],
    "custos-kubernetes": [],
    "custos-transit": [],
    "custos-host": [SYSUSERS, "Requires: libtss2-tcti-device.so.0()(64bit)",
                    "Requires: (policycoreutils if selinux-policy)"],
    "custos-host-initramfs": ["Requires: cryptsetup, device-mapper, dracut, dracut-network",
                              "Requires: iproute, systemd-udev"],
    "custos-host-libvirt": ["Requires: libvirt-daemon-driver-qemu, libvirt-daemon-driver-secret",
                            "Requires: libvirt-client, python3-libvirt, qemu-img, swtpm-tools"],
}
MACROS = {
    # rpmbuild must not strip or otherwise change the files.
    "__os_install_post": "%{nil}",
    "debug_package": "%{nil}",
    "_build_id_links": "none",
    # Only `custos demo` needs Python.
    "__requires_exclude_from": "^/usr/libexec/custos/(demo|.*[.]py)$",
    "_binary_payload": "w7.zstdio",
    "_binary_filedigest_algorithm": "8",  # SHA-256
    "_buildhost": "custos.example",
    "use_source_date_epoch_as_buildtime": "1",
    "clamp_mtime_to_source_date_epoch": "1",
}
# Boot loaders have no hooks, and neither has dracut when a package with microcode or modules runs it.
# This trigger runs once, after all other scripts of the transaction.
BOOT_LOADER_TRIGGER = """%transfiletriggerin -P 1 -- /boot/efi/EFI /usr/lib/efi /usr/lib/grub \
/usr/lib/systemd/boot/efi /usr/share/efi /usr/lib/modules /lib/modules /usr/lib/dracut \
/usr/share/microcode_ctl /usr/lib/firmware /lib/firmware
cat >/dev/null
plugin=/etc/kernel/install.d/99-zz-custos-host.install
# An administrator may have replaced or masked the plug-in.
[ -e $plugin ] || plugin=/usr/lib/kernel/install.d/99-zz-custos-host.install
[ ! -x $plugin ] || $plugin add
exit 0
"""
# A kickstart may install SELinux's policy after the agent, and an image build in another transaction.
POLICY_TRIGGER = "%transfiletriggerin -P 2 -- /etc/selinux /usr/share/selinux"


def build(package: Package, folder: pathlib.Path) -> pathlib.Path:
    """Writes the .rpm file into the folder and returns its path. The same input gives the same bytes."""
    files = [file for file in package.files if file.systems != "debian"]
    with tempfile.TemporaryDirectory(prefix="custos-rpm-") as name:
        top = pathlib.Path(name)
        for file in files:
            write(top / f"files{file.path}", file.content)
            (top / f"files{file.path}").chmod(file.mode)
        (top / "spec").write_text(_spec(package, files), encoding="utf-8")
        macros = {**MACROS, "_topdir": name, "_tmppath": name, "_dbpath": f"{name}/db"}
        # HOME is replaced so that the user's own macros have no effect.
        run("env", f"HOME={top}", f"SOURCE_DATE_EPOCH={package.time}", "LC_ALL=C", "rpmbuild", "-bb",
            f"--target={MACHINES[package.architecture]}-linux",
            *(f"--define={macro} {value}" for macro, value in macros.items()), top / "spec")
        made, = top.glob("RPMS/*/*.rpm")
        write(folder / made.name, made.read_bytes())
        return folder / made.name


def _spec(package: Package, files: list[File]) -> str:
    numbers = re.fullmatch(r"([\w.+~]+)(?:-([\w.+~]+))?", package.version)
    if not numbers:
        raise Failed(f"rpm cannot express the version {package.version}; use VERSION or VERSION-RELEASE")
    if package.name not in RELATIONS:
        raise Failed(f"{package.path} is the unknown package {package.name}; add it to {__file__}")
    version, release = numbers[1], numbers[2] or "1"
    summary, *description = _literal(package.description).splitlines()
    return "\n".join([
        f"Name: {package.name}",
        f"Version: {version}",
        f"Release: {release}",
        f"Summary: {summary[0].upper()}{summary[1:]}",
        "License: Apache-2.0",
        *(f"Requires: {name} {relation} {version}-{release}"
          for name, relation in package.own_dependencies()),
        *RELATIONS[package.name],
        "%description",
        *("" if line == " ." else line.strip() for line in description),
        "%install",
        "cp -a %{_topdir}/files/. %{buildroot}",
        *_scriptlets(package),
        "%files",
        "%defattr(-,root,root,755)",
        *(f"%dir {one}" for one in _own_folders(files)),
        *(_attribute(file) + file.path for file in files),
        ""])


def _literal(text: str) -> str:
    return text.replace("%", "%%")


def _scriptlets(package: Package) -> list[str]:
    """Returns the sections with scripts. Their argument is the number of versions that stay installed."""
    if package.name == "custos":
        return []
    functions = _literal((HERE / "lifecycle.sh").read_text(encoding="utf-8"))
    name = package.name
    return [
        "%post", functions,
        f"if [ $1 -eq 1 ]; then after_install {name}; else after_upgrade {name}; fi <<'TEXT'",
        f"{_literal(package.greeting)}TEXT",
        "%preun", functions, f"[ $1 -ne 0 ] || may_remove {name} || exit 1",
        f"[ $1 -ne 0 ] || before_removal {name}",
        "%postun", functions, f"[ $1 -ne 0 ] || after_removal {name}",
        *([POLICY_TRIGGER, functions, "cat >/dev/null", "complete_policy", BOOT_LOADER_TRIGGER]
          if name == "custos-host" else [])]


def _own_folders(files: list[File]) -> list[str]:
    return sorted({str(folder) for file in files for folder in pathlib.PurePath(file.path).parents
                   if "custos" in str(folder)})


def _attribute(file: File) -> str:
    if file.is_configuration:
        return "%config(noreplace) "
    if file.path.endswith("/copyright"):
        return "%license "
    return "%doc " if file.path.startswith(("/usr/share/doc/", "/usr/share/man/")) else ""
