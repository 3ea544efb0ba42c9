#!/usr/bin/env python3
"""Records which libraries are compiled into each package. debian/rules runs this while the programs still
have their symbols. A package gets the field Static-Built-Using, from which sbom.py takes the list, and a
copy of each library's license."""

import pathlib
import re
import shutil
import subprocess
import sys

import sbom

# Each library has its Debian package, and a pattern for symbols that only this library defines.
LIBRARIES = {
    "libarchive-dev": r" archive_(read|write)_new$",
    "libboost1.81-dev": r" boost::",
    "libbz2-dev": r" BZ2_",
    "libcaf-dev": r" caf::",
    "libcli11-dev": r" CLI::",
    "libjemalloc-dev": r" je_",
    "liblz4-dev": r" LZ4_",
    "liblzma-dev": r" lzma_code$",
    "libnghttp2-dev": r" nghttp2_",
    "libprotozero-dev": r" protozero::",
    "librocksdb-dev": r" rocksdb::",
    "libsimdjson-dev": r" simdjson::",
    "libsnappy-dev": r" snappy::",
    "libyaml-cpp-dev": r" YAML::",
    "libzstd-dev": r" ZSTD_",
    "prometheus-cpp-dev": r" prometheus::",
    "zlib1g-dev": r" (in|de)flateEnd$",
}
# The standard library comes with the compiler, which is not Debian's.
STANDARD_LIBRARY = r" __cxa_throw$"
STANDARD_LIBRARY_NOTICE = """The programs contain parts of libstdc++, the C++ standard library of GCC.
Copyright: Free Software Foundation, Inc.
License: GNU General Public License, version 3 or later, with the GCC Runtime Library Exception, version 3.1
https://www.gnu.org/licenses/gcc-exception-3.1.html
"""
SHARED = {"libcryptsetup-dev", "libssl-dev", "libtss2-dev"}
PART_OF_BOOST = "libboost-json1.81-dev"


def output_of(*command: str | pathlib.Path) -> str:
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


def unknown_libraries(control: str) -> list[str]:
    """Returns the libraries that Build-Depends names and this file does not."""
    return [name for name in sbom.needed(sbom.fields(control)["Build-Depends"])
            if name.endswith("-dev") and name not in {*LIBRARIES, *SHARED, PART_OF_BOOST}]


def is_program(file: pathlib.Path) -> bool:
    if file.is_symlink() or not file.is_file():
        return False
    with file.open("rb") as content:
        return content.read(4) == b"\x7fELF"


def symbols_below(folder: pathlib.Path) -> str:
    return "".join(output_of("nm", "--defined-only", "--demangle", file)
                   for file in folder.rglob("*") if is_program(file))


def defining(symbols: str) -> list[str]:
    """Returns the Debian packages of the libraries that some of these symbols belong to."""
    return [name for name, pattern in LIBRARIES.items() if re.search(pattern, symbols, re.MULTILINE)]


def record(package: str) -> None:
    """Writes the substitution variable and the licenses of a package that is staged in debian/."""
    staged = pathlib.Path("debian", package)
    licenses = staged / "usr/share/doc" / package / "third-party"
    sources = set()
    symbols = symbols_below(staged)
    licenses.mkdir(parents=True, exist_ok=True)
    if re.search(STANDARD_LIBRARY, symbols, re.MULTILINE):
        sources.add(f"{sbom.COMPILER} (= {output_of('g++', '-dumpfullversion').strip()})")
        (licenses / f"{sbom.COMPILER}.txt").write_text(STANDARD_LIBRARY_NOTICE)
    for library in defining(symbols):
        # A cross build has the library for two processors, in the same version.
        source, version = output_of("dpkg-query", "--show", "--showformat",
                                    "${source:Package} ${source:Version}\n", library).split()[:2]
        sources.add(f"{source} (= {version})")
        shutil.copyfile(f"/usr/share/doc/{library}/copyright", licenses / f"{source}.txt")
    with open(f"debian/{package}.substvars", "a", encoding="utf-8") as variables:
        print(f"custos:Static-Built-Using={', '.join(sorted(sources))}", file=variables)


if __name__ == "__main__":
    if unknown := unknown_libraries(sbom.CONTROL.read_text()):
        sys.exit(f"The SBOM would lack {', '.join(unknown)}. Add a line to LIBRARIES in {__file__}.")
    for argument in sys.argv[1:]:
        record(argument)
