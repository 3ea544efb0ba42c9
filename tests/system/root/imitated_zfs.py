#!/usr/bin/python3 -IS
"""Imitates the calls of `zfs` and `zpool` that Custos and its manual make, on the state in /etc/zfs.json.
tests/machine/zfs_test.py runs the same commands with the real module.

The member "fault" has the number of a call and what happens there: "kill" kills the caller afterwards, "fail"
fails instead of the call, and "fail-after" fails although the call has had its effect."""

import json
import os
import pathlib
import signal
import sys

STATE = pathlib.Path("/etc/zfs.json")


class Refused(Exception):
    pass


def root_of(datasets, name):
    """Returns the name of the encryption root, or "-"."""
    if "key" in datasets[name]:
        return name if datasets[name]["key"] else "-"
    return root_of(datasets, name.rpartition("/")[0]) if "/" in name else "-"


def line_of(datasets, name):
    one, root = datasets[name], root_of(datasets, name)
    status = "-" if root == "-" else "available" if datasets[root].get("loaded") else "unavailable"
    return "\t".join([name, one["guid"], root, status, "yes" if one.get("mounted") else "no", "on",
                      one.get("keylocation", "prompt") if root == name else "none", f"/{name}"])


def given_key():
    return sys.stdin.buffer.read().removesuffix(b"\n").hex()


def use_key(one, verb, words):
    if verb == "change-key":
        if not one.get("loaded"):
            raise Refused("Key change error: Key must be loaded.")
        one.update(key=given_key(), keylocation="prompt")
    elif "-n" not in words and one.get("loaded"):
        raise Refused("Key load error: Key already loaded.")
    elif given_key() != one.get("key"):
        raise Refused("Key load error: Incorrect key provided.")
    elif "-n" not in words:
        one["loaded"] = True


def call(datasets, verb, *words):
    name = words[-1]
    if verb == "create":
        datasets[name] = {"guid": str(int.from_bytes(os.urandom(8), "big")), "key": given_key(),
                          "loaded": True, "mounted": True}
    elif words == ("-a",):
        for other, one in datasets.items():
            one["mounted"] = "unavailable" not in line_of(datasets, other)
    elif name not in datasets:
        raise Refused(f"cannot open '{name}': dataset does not exist")
    elif verb == "list":
        tree = [one for one in sorted(datasets) if f"{one}/".startswith(f"{name}/")]
        print("\n".join(line_of(datasets, one) for one in tree))
    elif verb == "get":
        print(datasets[name].get(words[-2], "-" if words[-2] == "cachefile" else ""))
    elif verb == "set":
        datasets[name].update([words[0].split("=", 1)])
    elif verb == "inherit":
        datasets[name].pop(words[0], None)
    elif verb in ("load-key", "change-key"):
        use_key(datasets[name], verb, words)
    elif verb == "mount" and "is_partial" not in datasets[name]:
        datasets[name]["mounted"] = True
    else:
        raise Refused(f"cannot {verb} '{name}'")


def main():
    if "load-key" in sys.argv:  # In a pipeline, the state may change until the key arrives.
        sys.stdin.buffer.peek()
    text = STATE.read_text(encoding="utf-8")
    state, fault = json.loads(text), None
    if "fault" in state:
        state["fault"][0] -= 1
        fault = state.pop("fault")[1] if state["fault"][0] == 0 else None
    try:
        if fault != "fail":
            call(state["datasets"], *sys.argv[1:])
        if fault in ("fail", "fail-after"):
            raise Refused("internal error: Input/output error")
    except Refused as why:
        sys.exit(str(why))
    finally:
        if json.dumps(state) != text:
            new = STATE.with_suffix(f".{os.getpid()}")
            new.write_text(json.dumps(state), encoding="utf-8")
            new.rename(STATE)
        if fault == "kill":
            os.kill(os.getppid(), signal.SIGKILL)


if __name__ == "__main__":
    main()
