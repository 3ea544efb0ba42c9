"""What an administrator does in tests that are about something else."""


def trust_tpm_maker(stack):
    chain = stack.folder / "tpm-maker.pem"
    chain.write_text((stack.maker / "swtpm-localca-rootca-cert.pem").read_text() +
                     (stack.maker / "issuercert.pem").read_text())
    stack.custos("trust", "add-ca", "tpm-maker", "--file", chain)


def make_native_provider(stack, name, *options):
    """A provider that needs no key server, and gives keys at once: its primary key is in a backup."""
    stack.custos("provider", "create", name, "--native", *options)
    phrase = stack.folder / f"{name}.phrase"
    phrase.write_text("a passphrase of many words\n")
    phrase.chmod(0o600)
    backup = stack.folder / f"{name}.custos-backup"
    stack.custos("backup", "create", "--node", next(iter(stack.nodes.values()))["url"],
                 "--out", backup, "--passphrase-file", phrase)
    stack.custos("provider", "confirm-backup", name, backup, "--passphrase-file", phrase)


def unexpected_events(stack, host):
    """What a refused host booted that no image expects, in the words of `custos image explain`."""
    return [event["hint"] for image in stack.custos_json("image", "explain", host)["images"]
            for pcr in image["pcrs"] for event in pcr["events"] if event["outcome"] == "unexpected"]
