"""Opens a volume through systemd's plug-in, as systemd-cryptsetup does, but maps nothing. Prints the seconds
from loading libcryptsetup to the verified key, so systemd is not charged for the start of a process.

usage: open_by_token.py DEVICE TOKEN-TYPE TCTI"""

import ctypes
import sys
import time

ANY_TOKEN, ANY_PCRS = -1, 0xFFFFFFFF


class PluginParameters(ctypes.Structure):
    """cryptsetup cannot pass these, and without them the plug-in finds only a TPM of the kernel."""
    _fields_ = [("pcrs", ctypes.c_uint32), ("device", ctypes.c_char_p), ("unused", ctypes.c_char_p * 4)]


def main() -> None:
    device, token_type, tcti = (argument.encode() for argument in sys.argv[1:])
    began = time.monotonic()
    library = ctypes.CDLL("libcryptsetup.so.12")
    volume = ctypes.c_void_p()
    status = library.crypt_init(ctypes.byref(volume), device)
    if status == 0:
        status = library.crypt_load(volume, b"LUKS2", None)
    if status == 0:
        status = library.crypt_activate_by_token_pin(volume, None, token_type, ANY_TOKEN, None,
                                                     ctypes.c_size_t(0),
                                                     ctypes.byref(PluginParameters(ANY_PCRS, tcti)), 0)
    if status < 0:
        raise SystemExit(f"libcryptsetup failed with the error {status}")
    print(time.monotonic() - began)


if __name__ == "__main__":
    main()
