"""Watches which backups were really stored, and keeps a copy of the newest, as a hook would."""

import dataclasses
import os
import pathlib
import shutil

CLUSTER_FILES = "*-cluster.custos-backup"
ON_LAPTOP = ("backup-*", "custos-backups", ".config/custos/backups")
ON_SERVERS = ("var/backups/custos", "root/custos-backups")
SECRET_FILE = "recovery-secret"
SECRETS = (f"{SECRET_FILE}-*", ".config/custos/backup-passphrase")  # An earlier release makes the second.


@dataclasses.dataclass
class StoredBackup:
    file: pathlib.Path
    time: float  # By the site's clock.


class Backups:
    def __init__(self, folder):
        self.folder, self.seen, self.secrets = folder, set(), []
        self.newest = StoredBackup(folder / "newest.custos-backup", 0)

    def collect(self, servers):
        """Finds new backups and recovery secrets. A restore's copies are not new."""
        roots = [machine.root for machine in servers.machines.values()]
        found = [file for place in ON_LAPTOP for file in self.folder.glob(f"{place}/{CLUSTER_FILES}")]
        found += [file for root in roots for place in ON_SERVERS
                  for file in (root / place).glob(CLUSTER_FILES)]
        for file in sorted(set(found) - self.seen, key=os.path.getmtime):
            shutil.copy(file, self.newest.file)
            self.newest.time = os.path.getmtime(file) + servers.days * 86400
            for home in self.folder, *(root / "root" for root in roots):
                stored = {secret.read_text() for pattern in SECRETS for secret in home.glob(pattern)}
                self.secrets += sorted(stored - set(self.secrets))
        self.seen = set(found)

    def opens(self, w, ciphertext, context):
        """Returns whether the newest backup opens the ciphertext, with any secret that the operator has."""
        (self.folder / "proof.ckek").write_bytes(ciphertext)
        (self.folder / "proof.ckek.context").write_bytes(context)
        ways = ["--recipient-key secrets/backup.key", "--passphrase-file secrets/passphrase"]
        for number, secret in enumerate(self.secrets):
            (file := self.folder / f"recovery-{number}").write_text(secret)
            file.chmod(0o600)
            ways.insert(1, f"--passphrase-file {file.name}")
        return any(w.look(f"backup open-key {self.newest.file} proof.ckek {way} "
                          f"--out proof-{next(w.numbers)}") for way in ways)
