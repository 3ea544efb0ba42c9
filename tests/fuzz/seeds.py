#!/usr/bin/env python3
"""Fills a folder with the seeds of a fuzz target: ours from corpus/, and those made from ../shared/data."""

import argparse
import pathlib
import shutil
import sys
import typing
import unittest

HERE = pathlib.Path(__file__).resolve().parent
sys.dont_write_bytecode = True
sys.path.insert(0, str(HERE.parent / "system"))
from outside_data import outside_data


class Seed(typing.NamedTuple):
    """Describes a seed made from a file in attestation/. The prefix selects the parser to test."""

    file: str
    prefix: bytes = b""
    part: slice = slice(None)
    suffix: bytes = b""

    def content(self):
        return self.prefix + outside_data(f"attestation/{self.file}").read_bytes()[self.part] + self.suffix


GCE = "quotes/gce-cos-85-nonce9009/"
VERAISON = "quotes/veraison-parsec-tpm/"
OUTSIDE_SEEDS = {
    "eventlog": {
        "four_banks": Seed("eventlogs/tpm2-tools/event.bin"),
        "sha1_cut": Seed("eventlogs/tpm2-tools/event-uefi-sha1-log.bin", part=slice(1500)),
        "short_no_action": Seed("eventlogs/go-attestation/short_no_action_eventlog.bin"),
        "systemd_boot": Seed("eventlogs/tpm2-tools/event-sd-boot-fedora37.bin"),
        "variable": Seed("eventlogs/tpm2-tools/event-uefivar.bin"),
    },
    "ima": {f"recorded_{bank}": Seed(f"ima/ima-log-{bank}") for bank in ("sha1", "sha256", "sha512")},
    "quote": {
        "certify": Seed(VERAISON + "certify.attest.bin", b"\0"),
        "creation": Seed("enrolment/goattest-infineon-rsa-ak/creation.attest.bin", b"\0"),
        "public_ecc": Seed(VERAISON + "key.tpmt_public.bin", b"\2"),
        "public_rsa": Seed(GCE + "ak.tpmt_public.bin", b"\2"),
        "public_wrapped": Seed(VERAISON + "key.tpmt_public.bin", b"\2\x00\x58"),
        "quote_ecdsa": Seed(VERAISON + "quote.attest.bin", b"\0"),
        "quote_sha256": Seed(GCE + "quote.sha256.attest.bin", b"\0"),
        "sig_ecdsa": Seed(VERAISON + "quote.sig.bin", b"\1"),
        "sig_rsa": Seed(GCE + "quote.sha256.sig.bin", b"\1"),
    },
    # These parts of the logs are the values of the UEFI variables db and dbx.
    "signature_list": {
        "db_google": Seed(GCE + "eventlog.bin", part=slice(3251, 4336)),
        "db_two_certificates": Seed("eventlogs/debian-10.bin", part=slice(2801, 5944)),
        "dbx_three_lists": Seed("eventlogs/go-attestation/option_rom_eventlog.bin", part=slice(9811, 13639)),
    },
    "x509": {
        "der": Seed("certs/keylime-ek/iak.der", b"\0"),
        "ek": Seed("certs/keylime-ek/st_ecdsa_sha256.der", b"\6"),
        "intermediate": Seed("certs/gce/ca/tpm_ek_intermediate_2.crt", b"\0"),
        "nv": Seed("certs/keylime-ek/iak.der", b"\1", suffix=b"\xff" * 64),
        "nv_cut": Seed("certs/keylime-ek/iak.der", b"\1", part=slice(-7)),
        "pem": Seed("certs/gce/uca_tpm_rsa_enc_cert.pem", b"\2"),
    },
}


def main():
    targets = sorted(source.name.removesuffix("_fuzz.cpp") for source in HERE.glob("*_fuzz.cpp"))
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("target", metavar="TARGET", choices=targets, help="the target's name without _fuzz")
    parser.add_argument("folder", metavar="FOLDER", type=pathlib.Path, help="other files in it are kept")
    arguments = parser.parse_args()
    arguments.folder.mkdir(parents=True, exist_ok=True)
    for own in HERE.glob(f"corpus/{arguments.target}/*"):
        shutil.copyfile(own, arguments.folder / own.name)
    try:
        for name, seed in OUTSIDE_SEEDS.get(arguments.target, {}).items():
            (arguments.folder / name).write_bytes(seed.content())
    except unittest.SkipTest as reason:
        print(f"fuzz: {arguments.target} runs without its outside seeds: {reason}", file=sys.stderr)
    except FileNotFoundError as error:
        sys.exit(f"fuzz: {arguments.target}: {error}")


if __name__ == "__main__":
    main()
