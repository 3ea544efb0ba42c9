#!/usr/bin/env python3
"""Says what the packages of one build consist of, in a file beside them: SPDX 2.3 as JSON
(https://spdx.github.io/spdx-spec/v2.3/). The same build gives the same file."""

import argparse
import datetime
import email
import email.utils
import hashlib
import json
import os
import pathlib
import re
import subprocess
import sys
import typing
import urllib.parse

CONTROL = pathlib.Path(__file__).resolve().parents[1] / "debian" / "control"
CONSOLE_LOCK = CONTROL.parents[1] / "console" / "package-lock.json"
NAMESPACE = "https://custos.example/spdx"
DOCUMENT = "SPDXRef-DOCUMENT"
NAME = r"[a-z0-9][a-z0-9+.-]+"  # of a package: Debian Policy 5.6.1
COMPILER = "gcc"  # the one entry of Static-Built-Using that is no source package of Debian

Element = dict[str, typing.Any]


def fields(text: str) -> dict[str, str]:
    """The first paragraph of a control file, whose form is that of mail headers."""
    return {name: str(value) for name, value in email.message_from_string(text).items()}


def needed(dependencies: str) -> list[str]:
    """The names in a list of dependencies; of alternatives the first, which apt prefers."""
    return [re.findall(NAME, one)[0] for one in dependencies.split(",") if one.strip()]


def exact_versions(packages: str) -> dict[str, str]:
    """Returns the names and versions in a list such as `zlib (= 1.2), lz4 (= 1.9)`."""
    return dict(re.findall(rf"({NAME})(?::\w+)? \(= (.+?)\)", packages))


def installed_while_building(buildinfo: str) -> dict[str, str]:
    """Names and versions."""
    return exact_versions(fields(buildinfo)["Installed-Build-Depends"])


def real(name: str, installed: dict[str, str]) -> str:
    """Libraries have virtual packages for variants of their ABI: libshared1-abi2 is libshared1."""
    whole = [one for one in installed if one.startswith("lib") and name.startswith(f"{one}-")]
    return name if name in installed or not whole else max(whole, key=len)


def reference(name: str) -> str:
    return "SPDXRef-" + name.replace("+", "plus")


def element(name: str, version: str, supplier: str, licence: str, **qualifiers: str) -> Element:
    purl = f"pkg:deb/debian/{urllib.parse.quote(name)}"
    if version:
        purl += f"@{urllib.parse.quote(version, safe=':')}"
    return {
        "SPDXID": reference(name),
        "name": name,
        **({"versionInfo": version} if version else {}),
        "supplier": f"Organization: {supplier}",
        "downloadLocation": "NOASSERTION",
        "filesAnalyzed": False,
        "licenseConcluded": licence,
        "licenseDeclared": licence,
        "copyrightText": "NOASSERTION",
        "externalRefs": [{"referenceCategory": "PACKAGE-MANAGER", "referenceType": "purl",
                          "referenceLocator": f"{purl}?{urllib.parse.urlencode(qualifiers)}"}],
    }


def ours(deb: pathlib.Path, package: dict[str, str], distribution: str) -> Element:
    name, address = email.utils.parseaddr(package["Maintainer"])
    return element(package["Package"], package["Version"], f"{name} ({address})", "Apache-2.0",
                   arch=package["Architecture"], distro=distribution) | {
        "packageFileName": deb.name,
        "checksums": [{"algorithm": "SHA256", "checksumValue": hashlib.sha256(deb.read_bytes()).hexdigest()}],
    }


def in_its_console(deb: pathlib.Path) -> list[Element]:
    """The packages of npm that are compiled into the console, if this package has it."""
    files = subprocess.run(["dpkg-deb", "--contents", deb], check=True, capture_output=True, text=True).stdout
    if "/console/index.html" not in files:
        return []
    found = []
    for path, locked in json.loads(CONSOLE_LOCK.read_text())["packages"].items():
        if path and not locked.get("dev"):
            name = path.removeprefix("node_modules/")
            one = element(name, locked["version"], "npm", locked["license"])
            one["externalRefs"][0]["referenceLocator"] = f"pkg:npm/{name}@{locked['version']}"
            found.append(one)
    return found


def relation(one: str, kind: str, other: str) -> Element:
    return {"spdxElementId": one, "relationshipType": kind, "relatedSpdxElement": other}


def standard_library(version: str) -> Element:
    one = element(COMPILER, version, "Free Software Foundation", "GPL-3.0-or-later WITH GCC-exception-3.1")
    one["externalRefs"][0]["referenceLocator"] = f"pkg:generic/{COMPILER}@{version}"
    return one


def in_its_programs(package: dict[str, str], distribution: str) -> list[Element]:
    """Returns the source packages of the libraries that linked_libraries.py found in the programs."""
    return [standard_library(version) if name == COMPILER
            else element(name, version, "Debian", "NOASSERTION", arch="source", distro=distribution)
            for name, version in exact_versions(package.get("Static-Built-Using", "")).items()]


def built_with(tool: str, package: str) -> Element:
    """Returns the relation of a build dependency to a package."""
    kind = "BUILD_DEPENDENCY_OF" if tool.endswith("-dev") else "BUILD_TOOL_OF"
    return relation(reference(tool), kind, reference(package))


def document(changes_file: pathlib.Path, control: str) -> Element:
    """`control`: the text of debian/control."""
    changes = fields(changes_file.read_text())
    distribution = changes["Distribution"]
    installed = installed_while_building(changes_file.with_suffix(".buildinfo").read_text())
    tools = [name for name in needed(fields(control)["Build-Depends"])
             if name in installed]  # the others are virtual: debhelper-compat

    elements: dict[str, Element] = {}
    used: dict[str, set[str]] = {}
    relations = []
    for name in sorted(re.findall(r"\S+\.deb$", changes["Checksums-Sha256"], re.MULTILINE)):
        deb = changes_file.with_name(name)
        package = fields(subprocess.run(["dpkg-deb", "--field", deb], check=True, capture_output=True,
                                        text=True).stdout)
        elements[package["Package"]] = ours(deb, package, distribution)
        used[package["Package"]] = {real(one, installed) for one in needed(package.get("Depends", ""))}
        for compiled_in in in_its_console(deb) + in_its_programs(package, distribution):
            elements[compiled_in["name"]] = compiled_in
            relations.append(relation(reference(package["Package"]), "STATIC_LINK", compiled_in["SPDXID"]))
    all_used = set().union(*used.values())
    for name in sorted(all_used.union(tools) - elements.keys()):
        elements[name] = element(name, installed.get(name, ""), "Debian", "NOASSERTION", distro=distribution)

    for package_name, uses in used.items():
        relations.append(relation(DOCUMENT, "DESCRIBES", reference(package_name)))
        relations += [relation(reference(package_name), "DEPENDS_ON", reference(one)) for one in sorted(uses)]
        relations += [built_with(tool, package_name) for tool in tools]
    return {
        "spdxVersion": "SPDX-2.3",
        "dataLicense": "CC0-1.0",
        "SPDXID": DOCUMENT,
        "name": changes_file.stem,
        "comment": "Versions of what is not ours are those that it was built with.",
        "creationInfo": {"created": created(changes["Date"]),
                         "creators": [f"Tool: custos-sbom-{changes['Version']}"]},
        "packages": list(elements.values()),
        "relationships": relations,
    }


def created(changed: str) -> str:
    """`changed`: the date of the changelog."""
    seconds = float(os.environ.get("SOURCE_DATE_EPOCH") or
                    email.utils.parsedate_to_datetime(changed).timestamp())
    return datetime.datetime.fromtimestamp(seconds, datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%SZ")


def write(folder: pathlib.Path, control: str) -> pathlib.Path:
    """The file that was written."""
    found = list(folder.glob("*.changes"))
    if len(found) != 1:
        sys.exit(f"{folder}: {len(found)} .changes files, expected one")
    changes = found[0]
    content = document(changes, control)
    # Another content is another document, and must have another name.
    digest = hashlib.sha256(json.dumps(content, sort_keys=True).encode()).hexdigest()
    content["documentNamespace"] = f"{NAMESPACE}/{changes.stem}-{digest}"
    written = changes.with_suffix(".spdx.json")
    written.write_text(json.dumps(content, indent=2) + "\n")
    return written


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=pathlib.Path, help="with .deb, .buildinfo and .changes of one build")
    print(write(parser.parse_args().folder, CONTROL.read_text()))
