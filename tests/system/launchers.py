"""Starts our programs through a command prefix, such as another dynamic loader or an emulator. Python, swtpm,
PyKMIP and the other tools of a test keep this machine's libraries."""

import os
import pathlib
import re
import shlex
import shutil
import subprocess

from stack import HERE, Failed

PROGRAMS = ("custos", "custos-node", "custos-coordinator", "custos-host")
DEMO_SECONDS_MAX = 1200


class Launchers:
    """A folder of scripts that tests can take as --binaries. Each has the name of a program, and runs a copy
    of that program after `prefix`. All users can run them."""

    def __init__(self, folder, binaries, prefix, names=(*PROGRAMS, "measured-boot")):
        self.folder = pathlib.Path(folder)
        self.bin = self.folder / "bin"
        self.bin.mkdir(parents=True, exist_ok=True)
        self.folder.chmod(0o755)
        for name in names:
            # The copy stays in this folder, because `custos demo` looks for the others next to itself.
            program = shutil.copy(binaries / name, self.bin / f"{name}.real")
            script = self.bin / name
            script.write_text(f'#!/bin/sh\nexec {shlex.join(map(str, (*prefix, program)))} "$@"\n')
            script.chmod(0o755)

    def run_demo(self):
        """Runs `custos demo` and returns its output. Raises Failed unless the host got its key and was then
        refused."""
        helpers = self.folder / "libexec" / "custos"
        helpers.mkdir(parents=True)
        for source in (HERE.parents[1] / "demo").glob("*.py"):
            shutil.copy(source, helpers / ("demo" if source.stem == "demo" else source.name))
        output = _call(self.bin / "custos", "demo", timeout=DEMO_SECONDS_MAX)
        for expected in (r"get-key data \| sha256sum\n +[0-9a-f]{64} ", "not attested: the boot has changed"):
            if not re.search(expected, output):
                raise Failed(f"the output of the demo does not match {expected!r}:\n{output}")
        return output

    def run_test(self, file, *arguments):
        """Runs a system test, such as "hosts/path_test.py", on these programs. Raises Failed if it fails."""
        _call("/usr/bin/python3", "-W", "ignore", HERE / file, "--binaries", self.bin, *arguments)


class WithLibraries(Launchers):
    """Launchers whose programs take libraries from the folders `libraries` first. `loader` is the dynamic
    loader, by default this machine's. It records the libraries of every process that it starts."""

    def __init__(self, folder, binaries, libraries, loader=None, environment=None, more_names=()):
        self.records = folder / "loaded"
        self.records.mkdir(parents=True)
        self.records.chmod(0o1777)
        # /proc/self/exe names the loader, so `custos demo` looks for the other programs next to that.
        (folder / "bin").mkdir()
        loader = shutil.copy(loader or _own_loader(), folder / "bin" / "ld.so")
        variables = {"LD_DEBUG": "libs", "LD_DEBUG_OUTPUT": self.records / "process", **(environment or {})}
        prefix = ("env", *(f"{name}={value}" for name, value in variables.items()),
                  loader, "--library-path", os.pathsep.join(map(str, libraries)))
        super().__init__(folder, binaries, prefix, (*PROGRAMS, "measured-boot", *more_names))

    def check_loaded(self, libraries, names=PROGRAMS):
        """Raises Failed unless each of these programs has run, and has loaded these files every time."""
        ran = set()
        for record in self.records.iterdir():
            # A process that executes another program continues the same record.
            loaded = set()
            for event, path in re.findall(r"(calling init|initialize program): (.+)", record.read_text()):
                if event == "calling init":
                    loaded.add(pathlib.Path(path))
                    continue
                name = pathlib.Path(path).name.removesuffix(".real")
                if path.endswith(".real") and name in names:
                    ran.add(name)
                    if not loaded.issuperset(libraries):
                        raise Failed(f"{name} loaded {sorted(map(str, loaded))}; expected {libraries}")
                loaded = set()
        if ran != set(names):
            raise Failed(f"the loader has no record of {', '.join(sorted(set(names) - ran))}")


def _own_loader():
    return re.search(r"/\S*/ld-linux\S*", pathlib.Path("/proc/self/maps").read_text(encoding="utf-8")).group()


def _call(*command, timeout=None):
    done = subprocess.run(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, errors="replace", check=False, timeout=timeout)
    if done.returncode != 0:
        raise Failed(f"{shlex.join(map(str, command))}: exit {done.returncode}\n{done.stdout}")
    return done.stdout
