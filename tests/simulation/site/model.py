"""What the manual promises, as data and one question: may this machine open this key now?

Compare it with docs/start/security-model.md and "Who owns a key" in docs/start/concepts.md. It uses nothing
of the product. An answer is True, False, or None where the manual allows both. The site has closed enrolment,
as after `custos init`."""

from dataclasses import dataclass, field, fields, replace
from fnmatch import fnmatchcase

NOTHING = frozenset()
MAKER = "maker"


@dataclass
class Machine:
    tpm: str
    disk: int  # The identity of its installation, which a clone shares.
    called: str = "new"  # The name that its agent uses.
    firmware: str = "f1"
    kernel: str = "k1"
    runs: bool = False


@dataclass
class Key:
    provider: str
    owner: str  # "host", "shared" or "group:NAME"
    maker: str  # The TPM that created it.
    primary: str = ""  # The primary key that its ciphertext names.
    is_local: bool = True  # A node needs the primary key itself to open it.


@dataclass(frozen=True)
class Host:
    """A name that is bound to a TPM."""
    tpm: str
    is_removed: bool = False  # It is shut out until its quarantine is turned off.
    has_left: bool = False  # Forgetting it also takes its name out of groups and rules.
    former_names: tuple = ()
    approvals: frozenset = NOTHING  # Each has an image, and the firmware and kernel that differ from it.


@dataclass(frozen=True)
class Image:
    kernel: str
    own_firmware: str
    firmware: frozenset = NOTHING  # The others that it accepts.
    withdrawn: frozenset = NOTHING
    audit_only: bool = False
    is_old: bool = False  # A release before 0.2.0 has made it, so it does not pass its own firmware on.

    def parts(self):
        return {self.kernel, self.own_firmware, *self.firmware}

    def named(self):
        return NOTHING if self.is_old else frozenset({self.own_firmware})


@dataclass(frozen=True)
class Provider:
    primaries: tuple = ()  # The oldest is first.
    current: str = ""  # The primary key for new keys. A native one must be in a backup.
    mode: str = "native"  # On key servers: "local" or "remote".
    owner: str = "host"
    hosts: frozenset = NOTHING
    groups: frozenset = NOTHING
    images: frozenset = NOTHING


@dataclass(frozen=True)
class Group:
    hosts: frozenset
    joined: frozenset = NOTHING  # Those that a token has added.
    taken_out: frozenset = NOTHING  # Those that left after that. A copy of the group takes them out again.


@dataclass(frozen=True)
class Holder:
    tpm: str
    origins: tuple = ()  # The last three hand-overs of the key, each with the giver and whether it moved.


def table():
    return field(default_factory=dict)


@dataclass
class Config:
    """Everything that a backup holds. The values are immutable, so a copy is cheap."""
    members: dict = table()  # name -> the disk that the coordinator knows
    hosts: dict = table()  # name -> Host
    forgotten: dict = table()  # name -> its last TPM
    forgotten_names: dict = table()  # name -> the former names that its next admission brings back
    left_with: dict = table()  # the disk of a removed host -> its last TPM
    quarantines: dict = table()  # name -> TPMs
    denials: dict = table()  # TPM -> True
    trusted: dict = table()  # MAKER or a TPM -> True
    images: dict = table()  # "NAME-VERSION" -> Image
    groups: dict = table()  # name -> Group
    providers: dict = table()  # name -> Provider
    holders: dict = table()  # key -> the Holders that hand-overs have added or taken away
    revoked: dict = table()  # key -> True
    people: dict = table()  # name -> role
    credentials: dict = table()  # "NAME#NUMBER" -> whether it is valid
    settings: dict = table()

    def copy(self):
        return Config(**{name: dict(rows) for name, rows in vars(self).items()})

    def holders_of(self, name, key):
        return self.holders.get(name, NOTHING) ^ {Holder(key.maker)}

    def name_of(self, tpm):
        return next((name for name, host in self.hosts.items() if host.tpm == tpm), None)

    def is_in(self, host, group):
        return host is not None and group in self.groups and any(
            fnmatchcase(host, entry) for entry in self.groups[group].hosts)

    def is_quarantined(self, name, tpm):
        return name in self.quarantines or any(tpm in tpms for tpms in self.quarantines.values())

    def admits_tpm(self, tpm):
        name = self.name_of(tpm)
        return (name is not None and not self.hosts[name].is_removed and
                not self.is_quarantined(name, tpm) and
                tpm not in self.denials and (MAKER in self.trusted or tpm in self.trusted))

    def shuts_out(self, machine):
        """Returns whether a node refuses the machine for good, even if it knows that it may be behind."""
        name = self.name_of(machine.tpm)
        return (any(self.is_quarantined(one, machine.tpm) for one in (name, machine.called)) or
                machine.tpm in self.denials or any(
                    self.hosts[one].is_removed for one in (name, machine.called) if one in self.hosts))

    def images_for(self, machine):
        """Returns the images under which the machine can attest. Approvals of different parts combine."""
        if not self.admits_tpm(machine.tpm) or self.settings.get("disabled"):
            return []
        found = []
        for label, image in self.images.items():
            parts = image.parts()
            for approval in self.hosts[self.name_of(machine.tpm)].approvals:
                parts.update(approval[1:] if approval[0] == label else ())
            if not image.audit_only and {machine.kernel, machine.firmware} <= parts - image.withdrawn:
                found.append(label)
        return found

    def may_use(self, machine, provider):
        """A token names one image, so the answer is open if the rules admit only some that match."""
        rules, name = self.providers.get(provider), self.name_of(machine.tpm)
        images = self.images_for(machine)
        if not rules or not images:
            return False
        if (rules.hosts or rules.groups) and name not in rules.hosts and not any(
                self.is_in(name, group) for group in rules.groups):
            return False
        return agreed(not rules.images or bool({label, family(label)} & rules.images) for label in images)

    def owns(self, tpm, name, key):
        if key.owner == "host":
            return any(holder.tpm == tpm for holder in self.holders_of(name, key))
        return key.owner == "shared" or self.is_in(self.name_of(tpm), key.owner.removeprefix("group:"))

    def may_open(self, machine, name, key):
        usable = self.may_use(machine, key.provider)
        if usable is False or name in self.revoked or not self.owns(machine.tpm, name, key):
            return False
        provider = self.providers[key.provider]
        if provider.mode == "native":
            return key.primary in provider.primaries and usable
        # A key server keeps its keys, whatever the site forgets.
        return not (provider.mode == "remote" and key.is_local) and usable

    def lifted_since(self, before):
        """Returns a phrase for each restriction of an earlier state that has ended, which needs consent."""
        def in_quarantine(config):
            return {*NOTHING.union(*config.quarantines.values()),
                    *(host.tpm for host in config.hosts.values() if host.is_removed)}

        lifted = [f"{what} of {name} has ended" for what, names in (
            ("the quarantine", in_quarantine(before) - in_quarantine(self)),
            ("the denial", set(before.denials) - set(self.denials)),
            ("the revocation", set(before.revoked) - set(self.revoked))) for name in sorted(names)]
        lifted += [f"a withdrawal from {label} has ended" for label, image in self.images.items()
                   if label in before.images and before.images[label].withdrawn - image.withdrawn]
        for name, now in self.providers.items():
            then = before.providers.get(name, now)
            if (then.hosts | then.groups and not now.hosts | now.groups) or (then.images and not now.images):
                lifted.append(f"a rule of {name} has ended")
            if then.owner != "shared" and now.owner not in (then.owner, "host"):
                lifted.append(f"{name} shares its new keys")
        return lifted

    def move_name(self, old, new=None, before=None):
        """Groups and access rules follow a rename. Without `new`, they only lose the name. The undo of a
        rename leaves the entries that were there `before` it."""
        def moved(names):
            return (names - {old}) | ({new} if new else NOTHING) if old in names else names
        before = before or Config()
        for name, group in self.groups.items():
            if old not in before.groups.get(name, Group(NOTHING)).hosts:
                self.groups[name] = Group(moved(group.hosts), moved(group.joined), moved(group.taken_out))
        for name, provider in self.providers.items():
            if old in provider.hosts - before.providers.get(name, Provider()).hosts:
                update(self.providers, name, hosts=moved(provider.hosts) or frozenset({"removed-host"}))

    def delete_image(self, label):
        """Approvals end with their image."""
        del self.images[label]
        for name, host in self.hosts.items():
            update(self.hosts, name, approvals=frozenset(one for one in host.approvals if one[0] != label))

    def withdrawn_from(self, name):
        """Returns the firmware that any version of an image has withdrawn."""
        return NOTHING.union(*(one.withdrawn for label, one in self.images.items() if family(label) == name))

    def reverse(self, before, after):
        """Takes back what differs between two earlier states, and keeps all later changes."""
        for name, rows in vars(self).items():
            old, new = getattr(before, name), getattr(after, name)
            for row in (row for row in {*old, *new} if old.get(row) != new.get(row)):
                if name == "holders":
                    gone, come = old.get(row, NOTHING), new.get(row, NOTHING)
                    rows[row] = rows.get(row, NOTHING) - (come - gone) | (gone - come)
                elif row not in old:
                    rows.pop(row, None)
                elif row in new and row in rows and hasattr(old[row], "__dataclass_fields__"):
                    update(rows, row, **{f.name: getattr(old[row], f.name) for f in fields(old[row])
                                         if getattr(old[row], f.name) != getattr(new[row], f.name)})
                else:
                    rows[row] = old[row]


@dataclass
class Model:
    config: Config = field(default_factory=Config)
    machines: dict = table()
    keys: dict = table()
    volumes: dict = table()  # UUID -> Key
    servers: list = field(default_factory=lambda: ["n1"])
    fault: tuple = ()  # Its kind, and the server that has it.
    stripped: set = field(default_factory=set)  # The disks from which a removal has taken the services.
    stale: Config = None  # What a node that is cut off still serves.

    def member_name(self, machine):
        return next((name for name, disk in self.config.members.items() if disk == machine.disk), None)

    def machine_of(self, name):
        """Returns the running machine that answers for a member, unless there is none or a clone runs too."""
        found = [m for m in self.machines.values() if m.runs and m.disk == self.config.members.get(name)]
        return found[0] if len(found) == 1 else None

    def is_set_up(self, machine):
        """Returns whether the machine has the disk, the TPM and the name of one member. The TPM alone decides
        what a machine may open, but without the rest it may not know where and how to ask."""
        name = self.config.name_of(machine.tpm)
        return (name is not None and self.config.members.get(name) == machine.disk and
                machine.disk not in self.stripped and
                machine.called in (name, *self.config.hosts[name].former_names[-1:]))

    def _answer(self, machine, question, key=None):
        """A stale node may still grant what it has granted. It cannot keep a host from what the others grant,
        unless it knows of a quarantine, a denial or a revocation."""
        answer = question(self.config)
        if self.stale and (not answer or self.stale.shuts_out(machine) or key in self.stale.revoked):
            answer = agreed((answer, question(self.stale)))
        elif self.stale and question(self.stale) is None:
            answer = None
        return None if answer and not self.is_set_up(machine) else answer

    def may_attest(self, machine):
        return self._answer(machine, lambda config: bool(config.images_for(machine)))

    def may_use(self, machine, provider):
        return self._answer(machine, lambda config: config.may_use(machine, provider))

    def key_of(self, name):
        return self.keys.get(name) or self.volumes[name]

    def may_open(self, machine, key):
        return self._answer(machine, lambda config: config.may_open(machine, key, self.key_of(key)), key)

    def _change_holders(self, change):
        for name, key in (*self.keys.items(), *self.volumes.items()):
            before = self.config.holders_of(name, key)
            if key.owner == "host" and (after := frozenset(change(before))) != before:
                self.config.holders[name] = after ^ {Holder(key.maker)}

    def hand_over(self, giver, receiver, moves):
        """The receiver gets the keys that the giver holds now, and no later ones."""
        self._change_holders(lambda holders: [
            *(one for one in holders if not moves or one.tpm != giver),
            *(Holder(receiver, (*(one.origins[-2:] if moves else ()), (giver, moves)))
              for one in holders if one.tpm == giver)])

    def take_back(self, giver, receiver):
        def is_reversed(one):
            return one.tpm == receiver and one.origins and one.origins[-1][0] == giver
        self._change_holders(lambda holders: [
            *(one for one in holders if not is_reversed(one)),
            *(Holder(giver, one.origins[:-1]) for one in holders if is_reversed(one) and one.origins[-1][1])])

    def replace_tpm(self, name, new):
        """Keys, approvals and hand-overs follow the host, and the old TPM keeps nothing."""
        swap = {self.config.hosts[name].tpm: new}
        update(self.config.hosts, name, tpm=new)
        self._change_holders(lambda holders: [
            Holder(swap.get(one.tpm, one.tpm), tuple((swap.get(tpm, tpm), how) for tpm, how in one.origins))
            for one in holders])


def agreed(answers):
    answers = set(answers)
    return answers.pop() if len(answers) == 1 else None


def family(label):
    return label.split("-")[0]


def update(rows, name, **changes):
    rows[name] = replace(rows[name], **changes)
