"""A real object store and a real SSH server beside the machines of a test. Both refuse to delete."""

import json
import os
import socket
import subprocess

import conda_forge
from machines import NETWORK, command
from stack import wait_for

ADDRESS, S3_PORT, SSH_PORT = f"{NETWORK}.1", 9000, 2222
POLICY = {"Version": "2012-10-17", "Statement": [{
    "Effect": "Allow", "Action": ["s3:PutObject", "s3:GetObject", "s3:ListBucket"],
    "Resource": ["arn:aws:s3:::vault", "arn:aws:s3:::vault/*"]}]}


def programs():
    """Returns the folder of MinIO, its client and OpenSSH. Debian's would start as a service."""
    return conda_forge.environment("minio-server=2025.01.20.14.49.07", "minio-client=2025.08.13.08.35.41",
                                   "openssh=10.5p1") / "bin"


def _serve(test, words, port, log, environment=None):
    with open(log, "wb") as out:
        server = subprocess.Popen(words, stdout=out, stderr=out, env={**os.environ, **(environment or {})})
    test.addCleanup(server.wait)
    test.addCleanup(server.kill)

    def listens():
        with socket.socket() as probe:
            return probe.connect_ex((ADDRESS, port)) == 0
    wait_for(f"{words[0]} listens", lambda: listens() or server.poll() is not None)
    test.assertIsNone(server.poll(), log.read_text())
    return server


class Bucket:
    """`options` reach it, once `files` are in the working folder."""

    url = "s3://vault/prod"
    options = f"--credentials s3.ini --endpoint http://{ADDRESS}:{S3_PORT}"
    files = {"s3.ini": "[default]\r\naws_access_key_id = custos\r\n"
                       "aws_secret_access_key = adds-but-never-deletes\r\n"}

    def __init__(self, test, folder):
        server = [programs() / "minio", "server", "--quiet", "--address", f"{ADDRESS}:{S3_PORT}",
                  "--config-dir", folder / "minio", folder / "objects"]
        self.server = _serve(test, server, S3_PORT, folder / "minio.log",
                             {"MINIO_ROOT_USER": "owner", "MINIO_ROOT_PASSWORD": "of-the-store",
                              "MINIO_BROWSER": "off", "MINIO_UPDATE": "off"})
        (folder / "policy.json").write_text(json.dumps(POLICY))
        client = [programs() / "mc", "--config-dir", folder / "mc"]
        wait_for("the store is ready", lambda: subprocess.run(
            [*client, "alias", "set", "store", f"http://{ADDRESS}:{S3_PORT}", "owner", "of-the-store"],
            capture_output=True, check=False).returncode == 0)
        for words in ("mb store/vault", "admin user add store custos adds-but-never-deletes",
                      f"admin policy create store adds {folder}/policy.json",
                      "admin policy attach store adds --user custos"):
            command(*client, *words.split())


class SshServer:
    def __init__(self, test, folder):
        self.folder = folder / "vault"
        self.folder.mkdir()
        for name in ("host", "client", "stranger"):
            command(programs() / "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", folder / name)
        (folder / "sshd.conf").write_text(f"""ListenAddress {ADDRESS}:{SSH_PORT}
HostKey {folder}/host
AuthorizedKeysFile {folder}/client.pub
StrictModes no
PidFile none
PerSourcePenalties no
Subsystem sftp internal-sftp
ForceCommand internal-sftp -P remove,rmdir,rename,posix-rename,setstat,fsetstat
""")
        # sshd gets its user and its empty folder in mounts of its own.
        (folder / "passwd").write_text("root::0:0::/:/bin/sh\nsshd:x:65534:65534::/:/bin/false\n")
        _serve(test, ["unshare", "--mount", "sh", "-ec", f"""mount --bind {folder}/passwd /etc/passwd
mount -t tmpfs -o mode=755 var /var; mkdir /var/empty
exec {programs()}/sshd -D -e -f {folder}/sshd.conf"""], SSH_PORT, folder / "sshd.log")
        self.url = f"sftp://root@{ADDRESS}:{SSH_PORT}{self.folder}/prod"
        self.options = "--credentials key --known-hosts hosts"
        self.files = {"key": (folder / "client").read_text(), **{
            file: f"[{ADDRESS}]:{SSH_PORT} {(folder / name).read_text()}"
            for file, name in (("hosts", "host.pub"), ("wrong-hosts", "stranger.pub"))}}
