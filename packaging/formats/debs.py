"""Reads .deb files, from which all other formats are made. Nothing in them is run, so they may be for any
architecture."""

import dataclasses
import email
import io
import pathlib
import re
import subprocess
import tarfile

# Maps Debian's name of an architecture to the name that rpm and uname(1) use.
MACHINES = {"amd64": "x86_64", "arm64": "aarch64", "all": "noarch"}
# Only Debian and its derivatives read these folders.
DEBIAN_ONLY = ("/etc/initramfs/", "/etc/kernel/", "/usr/share/initramfs-tools/",
               "/usr/share/zsh/vendor-completions/", "/usr/lib/x86_64-linux-gnu/",
               "/usr/lib/aarch64-linux-gnu/")
# Other distributions lack this folder, so the texts that a copyright file refers to are put beside it.
LICENSES = pathlib.Path("/usr/share/common-licenses")
COMMON_LICENSE = rf"{LICENSES}/([\w.+-]*\w)"


class Failed(Exception):
    """The packages cannot be made. The message is for the user."""


def run(*command: str | pathlib.Path, stdin: bytes = b"") -> bytes:
    """Returns the output of a command. Raises Failed if the program is missing or fails."""
    try:
        done = subprocess.run(command, input=stdin, capture_output=True, check=False)
    except FileNotFoundError:
        raise Failed(f"{command[0]} is not installed") from None
    if done.returncode != 0:
        raise Failed(f"{' '.join(map(str, command))} exited with {done.returncode}:\n"
                     + done.stderr.decode(errors="replace").rstrip())
    return done.stdout


def write(path: pathlib.Path, content: bytes) -> None:
    """Replaces a file in one step, so that a reader never sees a part of it."""
    path.parent.mkdir(parents=True, exist_ok=True)
    unfinished = path.with_name(f".{path.name}.new")
    unfinished.write_bytes(content)
    unfinished.replace(path)


class Deb:
    """The control fields of a .deb file."""

    def __init__(self, path: pathlib.Path) -> None:
        self.path = path
        self.control = run("dpkg-deb", "--field", path).decode()
        fields = email.message_from_string(self.control)
        self.name = str(fields["Package"])
        self.version = str(fields["Version"])
        self.architecture = str(fields["Architecture"])
        self.description = str(fields["Description"])
        self.depends = str(fields.get("Depends", ""))
        if self.architecture not in MACHINES:
            raise Failed(f"{path} is for {self.architecture}; expected one of {', '.join(MACHINES)}")

    def own_dependencies(self) -> list[tuple[str, str]]:
        """Returns the packages of Custos that this one needs, each with its relation to this version."""
        return re.findall(r"(?:^|, )(custos[\w-]*) \((>?=) ", self.depends)


@dataclasses.dataclass(frozen=True)
class File:
    path: str
    mode: int
    content: bytes
    is_configuration: bool = False

    @property
    def systems(self) -> str:
        """Returns the systems that need the file: "debian" (with its derivatives), "other" or "all"."""
        if self.path.startswith(DEBIAN_ONLY):
            return "debian"
        return "other" if self.path.startswith(("/usr/share/zsh/site-functions/", "/usr/lib64/")) else "all"


class Package(Deb):
    """A .deb file with its content, arranged for any distribution. `time` is the date of the release, and
    `greeting` is the text that a first installation prints."""

    def __init__(self, path: pathlib.Path) -> None:
        super().__init__(path)
        scripts = {member.name: content.decode() for member, content in _members(path, "--ctrl-tarfile")}
        greeting = re.search(r"<<'TEXT'\n(.*?\n)TEXT\n", scripts.get("./postinst", ""), re.DOTALL)
        self.greeting = greeting[1] if greeting else ""
        conffiles = scripts.get("./conffiles", "").split()
        self.time = 0
        self.files: list[File] = []
        for member, content in _members(path, "--fsys-tarfile"):
            self.time = max(self.time, int(member.mtime))
            name = member.name.removeprefix(".")
            self.files += _portable(File(name, member.mode, content, name in conffiles))
        self.files.sort(key=lambda file: file.path)


def _members(deb: pathlib.Path, option: str) -> list[tuple[tarfile.TarInfo, bytes]]:
    found = []
    with tarfile.open(fileobj=io.BytesIO(run("dpkg-deb", option, deb))) as archive:
        for member in archive:
            if member.isdir():
                continue
            content = archive.extractfile(member) if member.isfile() else None
            # The lists of files in a spec file and in the tarball have no quoting.
            if content is None or not re.fullmatch(r"\.(/(?!\.\.?(/|$))[\w.@+-]+)+", member.name, re.ASCII):
                raise Failed(f"{deb} contains {member.name!r}; expected only regular files whose names have "
                             "letters, digits and ._@+-")
            found.append((member, content.read()))
    return found


def _portable(file: File) -> list[File]:
    """Returns the files that replace one file of a .deb outside of Debian's package manager."""
    folder, name = file.path.rsplit("/", 1)
    if folder == "/usr/share/lintian/overrides" or name == "changelog.gz":
        return []
    if folder == "/usr/share/zsh/vendor-completions":
        return [file, dataclasses.replace(file, path=f"/usr/share/zsh/site-functions/{name}")]
    if folder.endswith("-linux-gnu/cryptsetup"):
        return [file, dataclasses.replace(file, path=f"/usr/lib64/cryptsetup/{name}", mode=0o755)]
    if name == "copyright":
        text = file.content.decode()
        licenses = [File(f"{folder}/{one}", 0o644, (LICENSES / one).read_bytes())
                    for one in set(re.findall(COMMON_LICENSE, text))]
        return [File(file.path, file.mode, re.sub(COMMON_LICENSE, rf"{folder}/\1", text).encode()), *licenses]
    if name == "custos-vm.service":
        # Where libvirt runs as several daemons, starting libvirtd would stop them. Whichever the system uses
        # is started by its socket.
        file = dataclasses.replace(file, content=file.content.replace(b"\nWants=libvirtd.service\n",
                                                                      b"\nAfter=virtqemud.service\n"))
    return [dataclasses.replace(file, path=re.sub("^/lib/", "/usr/lib/", file.path))]
