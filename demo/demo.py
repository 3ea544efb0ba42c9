#!/usr/bin/python3
"""Shows Custos at work with the real programs: a host with a software TPM gets a key for what it
booted, even while servers fail. Another host does not get that key, nor does the first after it has
booted another kernel, until you approve it. Needs no rights and removes its files when it ends."""

from __future__ import annotations

import argparse
import os
import pathlib
import shutil
import sys

sys.dont_write_bytecode = True  # no files of ours beside those that a package installed

from etcd_story import EtcdStory  # noqa: E402
from processes import Failed, Processes, Stopped  # noqa: E402
from screen import Screen  # noqa: E402
from story import Story  # noqa: E402

# As custos ends (docs/reference/troubleshooting.md).
EXIT_FAILURE = 1
EXIT_UNAVAILABLE = 69

GUIDE = "start/first-steps.md"
PACKAGES = {"custos": "custos", "measured-boot": "custos", "custos-node": "custos-node",
            "custos-coordinator": "custos-coordinator", "custos-host": "custos-host",
            "swtpm": "swtpm", "swtpm_setup": "swtpm-tools", "swtpm_localca": "swtpm-tools"}


def main() -> int:
    parser = argparse.ArgumentParser(prog="custos demo", description=__doc__)
    parser.add_argument("--binaries", type=pathlib.Path, default=pathlib.Path("/usr/bin"),
                        help="folder of the programs (default: %(default)s)")
    parser.add_argument("--keep", action="store_true",
                        help="keep everything running until Control-C, and print commands to try")
    parser.add_argument("--etcd", action="store_true", help="keep the nodes' log in etcd")
    arguments = parser.parse_args()
    needed = PACKAGES | ({"etcd": "etcd-server", "openssl": "openssl"} if arguments.etcd else {})
    binaries = arguments.binaries.resolve()
    # measured-boot is no command for users; a build has it beside the others.
    folders = [binaries, binaries.parent / "libexec" / "custos"]
    path = os.pathsep.join([*map(str, folders), os.environ.get("PATH", os.defpath)])
    missing = [name for name in needed if shutil.which(name, path=path) is None]
    if missing:
        packages = " ".join(dict.fromkeys(needed[name] for name in missing))
        print(f"custos demo: not found: {', '.join(missing)}. As root: apt install {packages}",
              file=sys.stderr)
        return EXIT_UNAVAILABLE

    processes = Processes(path)
    keep_logs = True
    try:
        story = (EtcdStory if arguments.etcd else Story)(Screen(), processes)
        story.run()
        if arguments.keep:
            story.keep(has_console=(binaries.parent / "share/custos/console/index.html").exists())
        else:
            installed = binaries.parent / "share/doc/custos" / GUIDE
            story.point_to_guide(installed if installed.exists() else pathlib.Path("docs", GUIDE))
        code, keep_logs = 0, False
    except Stopped as stopped:
        code, keep_logs = 128 + stopped.number, False  # as a shell says it
        print(f"\nStopped. Ending every process and removing {processes.folder}", file=sys.stderr)
    except (Failed, OSError) as failure:
        print(f"\ncustos demo: {failure}", file=sys.stderr)
        code = EXIT_FAILURE
    finally:
        processes.end(keep_logs)
        if keep_logs:
            print(f"Every process was ended. The logs are in {processes.folder}", file=sys.stderr)
    return code


if __name__ == "__main__":
    sys.exit(main())
