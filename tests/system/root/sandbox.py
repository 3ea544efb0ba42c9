"""Gives a test its own /etc, /usr and /dev."""

import os
import subprocess
import sys

SKIPPED = 77
SANDBOX = """
top=$(mktemp -d)
mount -t tmpfs sandbox $top
cd $top
for one in etc usr; do
  mkdir $one $one.work
  mount -t overlay -o lowerdir=/$one,upperdir=$one,workdir=$one.work sandbox /$one
done
mkdir -p dev/pts dev/shm dev/disk/by-uuid /etc/custos
for one in null zero random urandom tty; do touch dev/$one; mount --bind /dev/$one dev/$one; done
mount -t devpts -o newinstance sandbox dev/pts
ln -s pts/ptmx /proc/self/fd dev
ln -s fd/0 dev/stdin
mount --rbind dev /dev
cd "$OLDPWD"
umount --lazy $top
rmdir $top
CUSTOS_TEST_SANDBOX=1 exec "$@"
"""


def enter_sandbox():
    """Starts the test again in a mount namespace, or skips it without root."""
    if "CUSTOS_TEST_SANDBOX" in os.environ:
        return
    if subprocess.run(["unshare", "--mount", "true"], check=False).returncode != 0:
        print("skipped: this test needs root for a mount namespace")
        sys.exit(SKIPPED)
    os.execvp("unshare", ["unshare", "--mount", "sh", "-ec", SANDBOX, "sh", *sys.orig_argv])
