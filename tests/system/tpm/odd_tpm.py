#!/usr/bin/python3
"""A TPM with the habits of some real ones, in front of a software TPM. For the TCTI `cmd`: commands
come on standard input, answers go to standard output.

    odd_tpm.py PORT [--digests N] [--measure N] [--pcrs N] [--log FILE]
"""

import argparse
import os
import socket
import struct
import sys

GET_CAPABILITY, PCR_READ, PCR_EXTEND, QUOTE = 0x17A, 0x17E, 0x182, 0x158
CAP_PCRS = b"\0\0\0\5"
SHA256 = 0x000B
SHA384_SELECTION = b"\0\x0c\3"  # and three octets


def message(read):
    head = b""
    while len(head) < 6:
        part = read(6 - len(head))
        if not part:
            sys.exit(0)
        head += part
    size = struct.unpack(">I", head[2:])[0]
    while len(head) < size:
        head += read(size - len(head))
    return head


def fewer(command, digests):
    """TPM2_PCR_Read for the first PCRs of the first bank that has any: the answer then names no other."""
    at = 14
    for _ in range(struct.unpack(">I", command[10:14])[0]):
        bank, octets = struct.unpack(">HB", command[at:at + 3])
        wanted = [n for n in range(8 * octets) if command[at + 3 + n // 8] >> (n % 8) & 1]
        if wanted:
            mask = sum(1 << n for n in wanted[:digests]).to_bytes(octets, "little")
            body = struct.pack(">IHB", 1, bank, octets) + mask
            return struct.pack(">HII", 0x8001, 10 + len(body), PCR_READ) + body
        at += 3 + octets
    return command


def smaller(answer, pcrs):
    """TPM2_GetCapability of the PCRs: of SHA-384 there are the first ones only."""
    at = answer.index(SHA384_SELECTION) + len(SHA384_SELECTION)
    left = int.from_bytes(answer[at:at + 3], "little") & ((1 << pcrs) - 1)
    return answer[:at] + left.to_bytes(3, "little") + answer[at + 3:]


def measured():
    """TPM2_PCR_Extend of PCR 10, as the kernel sends it when a file is opened."""
    authorization = struct.pack(">IHBH", 0x40000009, 0, 0, 0)
    body = (struct.pack(">II", 10, len(authorization)) + authorization +
            struct.pack(">IH", 1, SHA256) + b"f" * 32)
    return struct.pack(">HII", 0x8002, 10 + len(body), PCR_EXTEND) + body


def main():
    options = argparse.ArgumentParser()
    options.add_argument("port", type=int)
    options.add_argument("--digests", type=int, help="most values in the answer to one read of PCRs")
    options.add_argument("--measure", type=int, default=0,
                         help="number of quotes before which PCR 10 is extended")
    options.add_argument("--pcrs", type=int, help="number of PCRs in the SHA-384 bank")
    options.add_argument("--log", default=os.devnull,
                         help="file for the commands, one a line: code and first handle")
    o = options.parse_args()
    with (socket.create_connection(("127.0.0.1", o.port)) as tpm,
          open(o.log, "a", buffering=1, encoding="ascii") as log):
        while True:
            command = message(lambda n: os.read(0, n))
            code = struct.unpack(">I", command[6:10])[0]
            print(f"{code:08x} {command[10:14].hex()}", file=log)
            if code == PCR_READ and o.digests:
                command = fewer(command, o.digests)
            if code == QUOTE and o.measure > 0:
                o.measure -= 1
                tpm.sendall(measured())
                message(tpm.recv)
            tpm.sendall(command)
            answer = message(tpm.recv)
            if o.pcrs and code == GET_CAPABILITY and command[10:14] == CAP_PCRS:
                answer = smaller(answer, o.pcrs)
            os.write(1, answer)


if __name__ == "__main__":
    main()
