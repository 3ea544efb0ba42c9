"""What a new user of Custos has, for new_site_test.py: machines with Debian, the packages and, where
one is wanted, a TPM; and the collection of makers' certificates on the web. Made beside the test: see
machines.py."""

import functools
import http.server
import pathlib
import shutil
import ssl
import struct
import threading

from machines import NETWORK, TREE, Network, command

PACKAGES = ("custos", "custos-node", "custos-coordinator", "custos-host")
# What the pages install from Debian is there already: package -> a program of it.
INSTALLED = {"cabextract": "cabextract", "curl": "curl", "openssl": "openssl",
             "tpm2-tools": "tpm2_getekcertificate"}
COLLECTION_HOST = "go.microsoft.com"  # for the machines that is the test
CAB_BLOCK_BYTES = 32768

TPM_FOLDER = "/var/lib/tpm"
MAKE_TPM = f"""
mkdir -p state /sys/kernel/security/tpm0
printf 'statedir = {TPM_FOLDER}\\nsigningkey = {TPM_FOLDER}/key.pem\\nissuercert = {TPM_FOLDER}/ca.pem
certserial = {TPM_FOLDER}/serial\\n' > ca.conf
printf 'create_certs_tool = /usr/bin/swtpm_localca\\ncreate_certs_tool_config = {TPM_FOLDER}/ca.conf\\n' \\
  > setup.conf
swtpm_setup --tpm2 --tpmstate state --config setup.conf --create-ek-cert --pcr-banks sha256
setsid python3 {TREE}/tests/system/manual/tpm_device.py {TPM_FOLDER} \\
  < /dev/null > /var/log/custos-tpm.log 2>&1 &
until [ -e /dev/tpmrm0 ]; do read -rt 0.05 <> <(:) || true; done
"""
BOOT = """
./measured-boot --tcti device:/dev/tpmrm0 --log /sys/kernel/security/tpm0/binary_bios_measurements \\
  --kernel 6.1.0-{kernel}
"""
POWER_OFF = """
tpm2_shutdown --clear
kill "$(cat pid)"
"""


def make_packages(build, folder):
    """The packages of debian/, without what debhelper adds, of programs that are built already."""
    command("mount", "-t", "tmpfs", "packages", folder)
    for one in ("staged", "upper", "work"):
        (folder / one).mkdir()
    # CMake writes a list of what it installed into its folder, which stays as it is.
    command("mount", "-t", "overlay", "-o",
            f"lowerdir={build},upperdir={folder}/upper,workdir={folder}/work", "overlay", build)
    command("env", f"DESTDIR={folder}/staged", "cmake", "--install", build, "--prefix", "/usr")
    for hook in "kernel/postinst.d/zzz-custos-host", "libvirt/hooks/qemu.d/custos":
        command("test", "-x", folder / "staged/etc" / hook)  # An installation from source needs them too.
    for name in PACKAGES:
        _make_package(name, folder)


def _make_package(name, folder):
    root, debian = folder / name, TREE / "debian"
    for line in (debian / f"{name}.install").read_text().splitlines():
        source, *target = line.split()
        if "*" in source:  # the folder of this architecture's libraries
            [source] = (one.relative_to(folder / "staged") for one in (folder / "staged").glob(source))
        to = root / (target[0] if target else pathlib.Path(source).parent)
        to.mkdir(parents=True, exist_ok=True)
        staged = folder / "staged" / source # dh_install(1) looks into the tree after that
        command("cp", "-r", staged if staged.exists() else TREE / source, to)
    control, script = root / "DEBIAN/control", debian / f"{name}.postinst"
    control.parent.mkdir()
    control.write_text(f"Package: {name}\nVersion: 0.1.0\nArchitecture: all\nMaintainer: a test\n"
                       "Description: for a test\n")
    if script.exists():
        after = control.with_name("postinst")
        after.write_text(script.read_text().replace("#DEBHELPER#", "systemd-sysusers"))
        after.chmod(0o755)
    command("dpkg-deb", "-Znone", "--root-owner-group", "--build", root, folder / f"{name}_0.1.0_all.deb")


def make_cabinet(files):
    """A .cab file ([MS-CAB], not compressed) of name -> octets."""
    data, entries, at = b"".join(files.values()), b"", 0
    for name, content in files.items():
        entries += struct.pack("<IIHHHH", len(content), at, 0, 0x21, 0, 0x20) + name.encode() + b"\0"
        at += len(content)
    blocks = [data[i:i + CAB_BLOCK_BYTES] for i in range(0, len(data), CAB_BLOCK_BYTES)]
    first_file = 36 + 8  # behind header and folder
    first_data = first_file + len(entries)
    packed = b"".join(struct.pack("<IHH", 0, len(one), len(one)) + one for one in blocks)
    header = struct.pack("<4sIIIIIBBHHHHH", b"MSCF", 0, first_data + len(packed), 0, first_file, 0, 3, 1,
                         1, len(files), 0, 0, 0)
    return header + struct.pack("<IHH", first_data, len(blocks), 0) + entries + packed


class OneFile(http.server.BaseHTTPRequestHandler):
    """Whatever is asked for."""

    def __init__(self, content, *arguments):
        self.content = content
        super().__init__(*arguments)

    def do_GET(self):  # pylint: disable=invalid-name  # http.server wants it so
        self.send_response(200)
        self.send_header("Content-Length", str(len(self.content)))
        self.end_headers()
        self.wfile.write(self.content)

    def log_message(self, *_):  # pylint: disable=arguments-differ
        pass


class NewMachines(Network):
    """`folder`: a new one, which has to be removed after close()."""

    def __init__(self, folder, build, names):
        super().__init__(folder, build, names)
        self.packages = folder / "packages"
        self.packages.mkdir()

    def up(self):
        make_packages(self.build, self.packages)
        super().up()
        with self.hosts.open("a") as hosts:
            hosts.write(f"{NETWORK}.1 {COLLECTION_HOST}\n")

    def add(self, name):
        machine = super().add(name)
        for package in self.packages.glob("*.deb"):
            shutil.copy(package, machine.home)
        (machine.root / "var/cache/apt/archives/partial").mkdir(parents=True)
        dpkg = machine.root / "var/lib/dpkg"
        for one in ("info", "updates"):
            (dpkg / one).mkdir(parents=True)
        (dpkg / "status").write_text("".join(
            f"Package: {one}\nStatus: install ok installed\nVersion: 1\nArchitecture: all\n"
            f"Maintainer: a test\nDescription: for a test\n\n" for one in INSTALLED))
        for one in INSTALLED:
            (dpkg / "info" / f"{one}.list").touch()
        return machine

    def give_tpm(self, name, like=None):
        """A TPM that has seen a boot. `like`: a machine whose TPM is of the same maker."""
        machine = self.machines[name]
        folder = machine.root / TPM_FOLDER[1:]
        folder.mkdir()
        shutil.copy(self.build / "bin/measured-boot", folder)
        if like:
            for file in (*self.maker_of(like).glob("*.pem"), self.maker_of(like) / "serial"):
                shutil.copy(file, folder)
        machine.run(MAKE_TPM, TPM_FOLDER)
        machine.run(BOOT.format(kernel=1), TPM_FOLDER)
        # RuntimeDirectory= of the unit, which service_manager.py does not know.
        (machine.root / "run/custos-host").mkdir()
        (machine.root / "run/custos-host").chmod(0o777)

    def reboot(self, name, kernel):
        machine = self.machines[name]
        machine.run("systemctl stop custos-host")
        machine.run(POWER_OFF, TPM_FOLDER)
        machine.run(BOOT.format(kernel=kernel), TPM_FOLDER)
        machine.run("systemctl start custos-host")

    def maker_of(self, name):
        return self.machines[name].root / TPM_FOLDER[1:]

    def publish_maker(self, name, to):
        """The CA certificates of that machine's TPM, in the collection on the web that machine `to`
        finds."""
        maker, key, certificate = self.maker_of(name), self.folder / "web.key", self.folder / "web.crt"
        content = make_cabinet({
            "Maker\\RootCA\\root.crt": (maker / "swtpm-localca-rootca-cert.pem").read_bytes(),
            "Maker\\IntermediateCA\\issuer.crt": (maker / "ca.pem").read_bytes()})
        command("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
                "-nodes", "-days", "1", "-subj", f"/CN={COLLECTION_HOST}",
                "-addext", f"subjectAltName=DNS:{COLLECTION_HOST}", "-keyout", key, "-out", certificate)
        with (self.machines[to].root / "etc/ssl/certs/ca-certificates.crt").open("a") as known:
            known.write(certificate.read_text())
        server = http.server.HTTPServer((f"{NETWORK}.1", 443), functools.partial(OneFile, content))
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate, key)
        server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, daemon=True).start()

    def close(self):
        super().close()
        # It would be gone with the test's mounts, but the folder is removed before.
        command("umount", "--lazy", self.packages)
