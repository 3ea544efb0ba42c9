"""What an administrator does in tests that are about something else."""

import uuid


def trust_tpm_maker(stack):
    chain = stack.folder / "tpm-maker.pem"
    chain.write_text((stack.maker / "swtpm-localca-rootca-cert.pem").read_text() +
                     (stack.maker / "issuercert.pem").read_text())
    stack.custos("trust", "add-ca", "tpm-maker", "--file", chain)


def passphrase_file(stack):
    """Returns a file with a passphrase, for tests of backups that need one."""
    file = stack.folder / "backup.phrase"
    file.write_text("a passphrase of many words\n")
    file.chmod(0o600)
    return file


def backup_key(stack):
    """Returns the private key that opens the backups of confirm_primary_key(), and makes it on first use."""
    key = stack.folder / "test-backups.key"
    if not key.exists():
        stack.run("openssl", "genpkey", "-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:P-256",
                  "-out", key)
        stack.run("openssl", "pkey", "-in", key, "-pubout", "-out", key.with_suffix(".pub"))
    return key


def confirm_primary_key(stack, provider):
    """Confirms a provider's new primary key with a new backup, and returns its file. The backup is encrypted
    to a key, because a passphrase costs seconds of scrypt."""
    backup, key = stack.folder / f"{provider}-{uuid.uuid4().hex}.custos-backup", backup_key(stack)
    stack.custos("backup", "create", "--node", next(iter(stack.nodes.values()))["url"],
                 "--out", backup, "--recipient", key.with_suffix(".pub"))
    stack.custos("provider", "confirm-backup", provider, backup, "--recipient-key", key)
    return backup


def make_native_provider(stack, name, *options):
    """Makes a provider that needs no key server and gives keys at once. Returns the backup of its key."""
    stack.custos("provider", "create", name, "--native", *options)
    return confirm_primary_key(stack, name)


def unexpected_events(stack, host):
    """What a refused host booted that no image expects, in the words of `custos image explain`."""
    return [event["hint"] for image in stack.custos_json("image", "explain", host)["images"]
            for pcr in image["pcrs"] for event in pcr["events"] if event["outcome"] == "unexpected"]
